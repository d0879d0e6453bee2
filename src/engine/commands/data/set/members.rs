//! Commands on the members of a set.

use crate::engine::commands::data::keyed;
use crate::engine::commands::data::object::is_intset;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Edit, Elements, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("set", &[
    row("sadd", -3, "key member [member ...]", "1.0.0", "write denyoom fast set")
        .summary("Adds members to a set and counts the new ones").adds("sadd").key(1, "RW insert").run(sadd),
    row("scard", 2, "key", "1.0.0", "readonly fast set")
        .summary("Counts the members of a set").key(1, "RO").run(scard),
    row("sismember", 3, "key member", "1.0.0", "readonly fast set")
        .summary("Checks whether a set has a member").key(1, "RO").run(sismember),
    row("smembers", 2, "key", "1.0.0", "readonly set unordered")
        .summary("Lists the members of a set").key(1, "RO access").run(smembers),
    row("smismember", -3, "key member [member ...]", "6.2.0", "readonly fast set")
        .summary("Checks for each of several members whether a set has it").key(1, "RO access").run(smismember),
    row("smove", 4, "source destination member", "1.0.0", "write fast set reverses_events")
        .summary("Moves a member to another set").adds("sadd").removes("srem").key(1, "RW access delete").key(2, "RW insert").run(smove),
    row("spop", -2, "key [count]", "1.0.0", "write fast set takes_count random")
        .summary("Removes and returns random members of a set").removes("spop").key(1, "RW access delete").run(spop),
    row("srandmember", -2, "key [count]", "1.0.0", "readonly set random")
        .summary("Picks members of a set at random").key(1, "RO access").run(srandmember),
    row("srem", -3, "key member [member ...]", "1.0.0", "write fast set")
        .summary("Removes members from a set").removes("srem").key(1, "RW delete").run(srem),
    row("sscan", -3, "key cursor [MATCH pattern] [COUNT count]", "2.8.0", "readonly set random")
        .summary("Returns a page of the members of a set").key(1, "RO access").run(sscan),
]);

pub(super) fn write_set<'a, T>(members: impl ExactSizeIterator<Item = (&'a [u8], T)>, output: &mut Output) {
    output.set(members.len());
    members.for_each(|(member, _)| output.bulk(member));
}

fn write_all(set: &Collection, output: &mut Output) {
    if !is_intset(set) {
        output.set(set.len());
        return output.elements(set.slice(0..usize::MAX, false), |(member, _), output| output.bulk(member));
    }
    let mut members: Vec<_> = set.iter().collect();
    keyed::sort_intset(&mut members);
    write_set(members.into_iter(), output);
}

fn sadd(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let members = request.words(2).map(|member| (member, &[][..]));
    output.count(keyed::put(view, &request.key(1)?, Kind::Set, members)?);
    Ok(())
}

fn srem(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::remove(Kind::Set, request, view, output)
}

fn smove(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (from, to, member) = (request.key(1)?, request.key(2)?, request.word(3));
    let source = view.collection(&from, Kind::Set)?;
    // Without a source, the destination may have any type.
    if source.is_empty() {
        output.integer(0);
        return Ok(());
    }
    let is_member = source.get(member).is_some();
    let is_new = view.collection(&to, Kind::Set)?.get(member).is_none();
    if is_member && from != to {
        let elements = Elements::from_names([member]);
        if is_new {
            view.edit(&to, Kind::Set, Edit::Put(elements.clone()))?;
        }
        view.edit(&from, Kind::Set, Edit::Remove(elements))?;
    }
    output.integer(i64::from(is_member));
    Ok(())
}

fn spop(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let (count, key) = (keyed::parse_pop_count(request)?, request.key(1)?);
    let set = view.collection(&key, Kind::Set)?;
    let popped = match count {
        None => {
            let member = keyed::choose_one(set)?;
            output.bulk_or_null(member);
            Elements::from_names(member)
        }
        Some(count) if count >= set.len() => {
            write_all(set, output);
            view.delete(&key)?;
            return Ok(());
        }
        Some(count) => {
            // The clone ends before the edit, which would otherwise copy the nodes that they share.
            let set = set.clone();
            let members = keyed::choose(&set, count, view)?;
            write_set(members.iter().copied(), output);
            Elements::from_pairs(members)
        }
    };
    Ok(view.edit(&key, Kind::Set, Edit::Remove(popped))?)
}

fn scard(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::length(Kind::Set, request, view, output)
}

fn sismember(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let set = view.collection(&request.key(1)?, Kind::Set)?;
    output.integer(i64::from(set.get(request.word(2)).is_some()));
    Ok(())
}

fn smismember(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let set = view.collection(&request.key(1)?, Kind::Set)?;
    output.array(request.len() - 2);
    request.words(2).for_each(|member| output.integer(i64::from(set.get(member).is_some())));
    Ok(())
}

fn smembers(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    write_all(view.collection(&request.key(1)?, Kind::Set)?, output);
    Ok(())
}

fn srandmember(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::random(Kind::Set, request, view, output)
}

fn sscan(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    keyed::scan(Kind::Set, request, view, output)
}
