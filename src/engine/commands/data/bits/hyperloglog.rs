//! Commands on a HyperLogLog: a string that estimates the number of distinct elements that were added to it.
//!
//! Unlike in Redis, PFCOUNT does not cache its result in the string, so it is a read that any node can answer.

use bytes::Bytes;

use super::registers::{REGISTERS, Register, Registers, Sketch};
use super::{counted, difference, estimate};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::View;
use crate::model::{Expiry, Key};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("hyperloglog", &[
    row("pfadd", -2, "key [element [element ...]]", "2.8.9", "write denyoom fast hyperloglog")
        .summary("Adds elements to a HyperLogLog").adds("pfadd").key(1, "RW insert").run(pfadd),
    row("pfcount", -2, "key [key ...]", "2.8.9", "readonly hyperloglog")
        .summary("Estimates the number of distinct elements in one or more HyperLogLogs").keys(1, -1, 1, "RO access").run(pfcount),
    row("pfmerge", -2, "destkey [sourcekey [sourcekey ...]]", "2.8.9", "write denyoom hyperloglog")
        .summary("Adds the elements of HyperLogLogs to another one").adds("pfadd").key(1, "RW access insert").keys(2, -1, 1, "RO access").run(pfmerge),
]);

/// The work of one pass over all registers.
const PASS_BYTES: u64 = REGISTERS as u64 / 4;

fn sketch(string: Option<&Bytes>) -> Result<Sketch<'_>, Failure> {
    string.map_or(Ok(Sketch::EMPTY), |string| Sketch::parse(string))
}

/// The reply of PFCOUNT for a string. `None` if it is no HyperLogLog.
pub(crate) fn cardinality(string: &[u8]) -> Option<u64> {
    estimate::count(&hyperloglog_registers(string)?).try_into().ok()
}

/// The contents of a HyperLogLog, whatever its encoding. `None` for any other string.
pub(crate) fn hyperloglog_registers(string: &[u8]) -> Option<[u8; REGISTERS]> {
    let (sketch, mut registers) = (Sketch::parse(string).ok()?, [0; REGISTERS]);
    sketch.merge_into(&mut registers).ok().map(|()| registers)
}

fn pfadd(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let raised = request.words(2).map(estimate::register).collect();
    output.integer(raise(view, &request.key(1)?, raised, false)?.into());
    Ok(())
}

fn pfcount(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let count = if request.len() == 2 {
        let key = request.key(1)?;
        view.string(&key)?.map_or(Ok(0), |string| count_one(&key, string))?
    } else {
        let mut registers = [0; REGISTERS];
        merge(request, view, &mut registers)?;
        estimate::count(&registers)
    };
    view.spend(PASS_BYTES)?;
    output.integer(count);
    Ok(())
}

fn count_one(key: &Key, string: &[u8]) -> Result<i64, Failure> {
    let sketch = Sketch::parse(string)?;
    let compute = || {
        let mut registers = [0; REGISTERS];
        sketch.merge_into(&mut registers).map(|()| estimate::count(&registers))
    };
    sketch.cached_count().map_or_else(|| counted::count(key, string, compute), Ok)
}

fn pfmerge(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut registers = [0; REGISTERS];
    let has_dense = merge(request, view, &mut registers)?;
    view.spend(PASS_BYTES)?;
    let raised = (0..).zip(registers).filter(|(_, value)| *value > 0).collect();
    raise(view, &request.key(1)?, raised, has_dense)?;
    output.simple("OK");
    Ok(())
}

/// Merges all keys of a request. Returns whether one of them is dense.
fn merge(request: &Request<'_>, view: &mut View<'_>, registers: &mut Registers) -> Result<bool, Failure> {
    let mut has_dense = false;
    for at in 1..request.len() {
        let string = view.string(&request.key(at)?)?;
        let (sketch, length) = (sketch(string)?, string.map_or(0, Bytes::len));
        sketch.merge_into(registers)?;
        has_dense |= sketch.is_dense();
        view.spend(length as u64 / 4)?;
    }
    Ok(has_dense)
}

/// Raises registers of a key, and creates it if needed. Returns whether the key has changed.
fn raise(view: &mut View<'_>, key: &Key, raised: Vec<Register>, wants_dense: bool) -> Result<bool, Failure> {
    let old = view.string(key)?.cloned();
    let sketch = sketch(old.as_ref())?;
    if !sketch.is_dense() {
        view.spend(old.as_ref().map_or(0, Bytes::len) as u64)?;
    }
    let new = sketch.raise(raised, wants_dense)?.or_else(|| old.is_none().then(|| sketch.to_stale()));
    let Some(new) = new else { return Ok(false) };
    match old {
        Some(old) if old.len() <= new.len() => difference::write(view, key, 0, &old, &new)?,
        // A splice cannot shorten a string, which joined runs may need.
        _ => view.put(key, new.into(), Expiry::Keep)?,
    }
    Ok(true)
}
