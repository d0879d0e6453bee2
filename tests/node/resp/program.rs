//! A program in Rust, with the `redis` crate.

use redis::{Commands, RedisResult};

use crate::harness::layout::layouts;

/// Uses a connection as programs do: options, pipelines, transactions with watched keys, pages of keys.
fn work(connection: &mut redis::Connection) -> RedisResult<()> {
    let () = redis::cmd("FLUSHALL").query(connection)?;
    let () = connection.set_ex("session", "yes", 60)?;
    let (value, left): (String, i64) = redis::pipe().get("session").ttl("session").query(connection)?;
    assert!(value == "yes" && (1..=60).contains(&left), "{value} for {left} s");
    let sum: i64 = redis::transaction(connection, &["count"], |connection, pipe| {
        let before: Option<i64> = connection.get("count")?;
        let sums: Option<(i64,)> =
            pipe.set("count", before.unwrap_or(0) + 5).ignore().incr("count", 1).query(connection)?;
        Ok(sums.map(|(sum,)| sum))
    })?;
    assert_eq!(sum, 6);
    let values: Vec<Option<String>> = connection.mget(&["count", "nothing"])?;
    assert_eq!(values, [Some("6".to_owned()), None]);
    let mut keys = connection.scan::<String>()?.collect::<RedisResult<Vec<_>>>()?;
    keys.sort();
    assert_eq!(keys, ["count", "session"]);
    let error = connection.incr::<_, _, i64>("session", 1).expect_err("it is no number");
    assert!(error.to_string().contains("not an integer"), "{error}");
    Ok(())
}

/// Goal: the `redis` crate works with a node as with Redis, in both protocols.
#[test]
fn the_redis_crate_works_unchanged() {
    for mut node in layouts(&[]) {
        for protocol in ["resp2", "resp3"] {
            let url = format!("redis://{}/?protocol={protocol}", node.redis_address());
            let client = redis::Client::open(url).expect("a URL");
            let mut connection = client.get_connection().expect("the node accepts it");
            work(&mut connection).unwrap_or_else(|error| panic!("{protocol}: {error}"));
        }
    }
}
