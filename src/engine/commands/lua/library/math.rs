//! `math.random` with a state of its own for each run.
//!
//! The generator is POSIX `lrand48`, so a seed gives the same numbers as in Redis. A run that sets no seed gets a random
//! one.

use std::hash::{BuildHasher, RandomState};

use crate::engine::commands::lua::call::{Call, Library};
use crate::engine::commands::lua::fault::{Fallible, Fault};

const MULTIPLIER: u64 = 0x5_DEEC_E66D;
const INCREMENT: u64 = 0xB;
const STATE_MASK: u64 = (1 << 48) - 1;

/// The low 16 bits of the state after a seed.
const SEED_SUFFIX: u64 = 0x330E;

pub(super) fn add(library: &Library<'_>) -> mlua::Result<()> {
    library.add("random", random)?;
    library.add("randomseed", |call| {
        let seed = u64::from(call.int(1)? as u32);
        call.context.configure(|settings| settings.random = Some(seed << 16 | SEED_SUFFIX));
        Ok(())
    })
}

fn random(call: &Call<'_>) -> Fallible<f64> {
    let state = call.context.configure(|settings| {
        let state = settings.random.unwrap_or_else(|| RandomState::new().hash_one(()));
        *settings.random.insert(state.wrapping_mul(MULTIPLIER).wrapping_add(INCREMENT) & STATE_MASK)
    });
    let fraction = ((state >> 17) % i32::MAX as u64) as f64 / f64::from(i32::MAX);
    let (low, high) = match call.values.len() {
        0 => return Ok(fraction),
        1 => (1, call.int(1)?),
        2 => (call.int(1)?, call.int(2)?),
        _ => return Err(Fault::text("wrong number of arguments")),
    };
    if low > high {
        return Err(Fault::argument(call.values.len(), "interval is empty"));
    }
    Ok((fraction * (high - low + 1) as f64).floor() + low as f64)
}
