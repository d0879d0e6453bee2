//! Takes a lock with the `redis` crate, and writes a report while it holds the lock. It takes the URLs of the nodes.
//!
//! ```sh
//! cargo run --example lock -- redis://127.0.0.1:6379
//! ```

use std::error::Error;
use std::time::{Duration, Instant};

use redis::{Client, Cmd, FromRedisValue, RedisResult, cmd};

const LOCK: &str = "lock:{report}";
const TTL: Duration = Duration::from_secs(30);

/// The holder stops this long before the TTL ends, which allows for clock drift.
const MARGIN: Duration = Duration::from_secs(3);

/// Far below the TTL, so that a frozen node does not cost the lock.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Takes the lock. A repetition succeeds too.
const TAKE: &str = "
    redis.call('SET', KEYS[1], ARGV[1], 'NX', 'EX', ARGV[2])
    return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0";

/// Stores the report, unless the lock is lost.
const WRITE: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return 1";

/// The URLs of the nodes, of which the first gets the next command.
struct Nodes(Vec<String>);

impl Nodes {
    /// Tries each node once. The command must be safe to repeat, because a failed attempt may have been applied.
    fn query<T: FromRedisValue>(&mut self, command: &Cmd) -> RedisResult<T> {
        for _ in 1..self.0.len() {
            match self.query_first(command) {
                Ok(reply) => return Ok(reply),
                Err(_) => self.0.rotate_left(1),
            }
        }
        self.query_first(command)
    }

    fn query_first<T: FromRedisValue>(&self, command: &Cmd) -> RedisResult<T> {
        let url = self.0.first().map_or("redis://127.0.0.1:6379", String::as_str);
        let mut connection = Client::open(url)?.get_connection_with_timeout(TIMEOUT)?;
        connection.set_read_timeout(Some(TIMEOUT))?;
        connection.set_write_timeout(Some(TIMEOUT))?;
        command.query(&mut connection)
    }
}

#[expect(clippy::disallowed_methods, reason = "a client counts the TTL on its own clock")]
fn main() -> Result<(), Box<dyn Error>> {
    let mut nodes = Nodes(std::env::args().skip(1).collect());
    // A failover loses no increment, so no two clients get the same ticket.
    let ticket: u64 = nodes.query(cmd("INCR").arg("lock:{report}:tickets"))?;
    // The TTL starts no earlier than the request is sent.
    let deadline = Instant::now() + TTL.saturating_sub(MARGIN);
    if !nodes.query::<bool>(cmd("EVAL").arg(TAKE).arg(1).arg(LOCK).arg(ticket).arg(TTL.as_secs()))? {
        println!("Another client holds the lock.");
        return Ok(());
    }

    // Longer work checks the deadline before each of its steps.
    let report = "42 orders";
    let is_written = Instant::now() < deadline
        && nodes
            .query::<bool>(cmd("EVAL").arg(WRITE).arg(2).arg(LOCK).arg("{report}").arg(ticket).arg(report))?;
    if !is_written {
        return Err("the lock may have been lost".into());
    }
    println!("The report is written.");
    Ok(nodes.query(cmd("DELIFEQ").arg(LOCK).arg(ticket))?)
}
