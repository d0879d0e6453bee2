//! Takes a lock with the `redis` crate, and writes a report while it holds the lock.
//!
//! ```sh
//! cargo run --example lock -- redis://127.0.0.1:6379
//! ```

use redis::{Client, Commands, ExistenceCheck, RedisResult, SetExpiry, SetOptions};

/// Stores the report and releases the lock, unless the lock has expired meanwhile.
const FINISH: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return redis.call('DEL', KEYS[1])";

fn main() -> RedisResult<()> {
    let url = std::env::args().nth(1).unwrap_or_else(|| "redis://127.0.0.1:6379".to_owned());
    println!("{}", write_report(&url)?);
    Ok(())
}

fn write_report(url: &str) -> RedisResult<&'static str> {
    let mut connection = Client::open(url)?.get_connection()?;
    // A failover loses no increment, so no two clients get the same ticket.
    let ticket: u64 = connection.incr("lock:{report}:tickets", 1)?;
    let options =
        SetOptions::default().conditional_set(ExistenceCheck::NX).with_expiration(SetExpiry::EX(30));
    let is_locked: bool = connection.set_options("lock:{report}", ticket, options)?;
    if !is_locked {
        return Ok("Another client holds the lock.");
    }

    let keys = ["lock:{report}", "{report}"];
    let is_written: bool = redis::cmd("EVAL")
        .arg(FINISH)
        .arg(keys.len())
        .arg(&keys)
        .arg(ticket)
        .arg("42 orders")
        .query(&mut connection)?;
    Ok(if is_written { "The report is written." } else { "The lock has expired." })
}
