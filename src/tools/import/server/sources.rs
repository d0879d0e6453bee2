//! Finds the servers that hold the keys of a source, and rejects one that lacks data.

use std::collections::{BTreeMap, BTreeSet};

use super::connect;
use super::link::{count, text};
use super::store::{Info, Store};
use crate::model::Database;
use crate::tools::client::{Address, cmd};
use crate::tools::import::error::{Error, KeyError};
use crate::tools::import::options::{Notice, Options};

/// The digits at the start of a node's `run_id` that name its cluster.
const CLUSTER_DIGITS: usize = 32;

const SAME_STORE: &str = "the source and the target are the same store: give the Redis server as SOURCE, and a Kvorum \
     node as --url redis://HOST:PORT";

const SENTINEL: &str =
    "the source is a Sentinel: give the server that `SENTINEL GET-MASTER-ADDR-BY-NAME` returns";

const STALE_REPLICA: &str = "the source is a replica whose link to its primary is down, so it may lack data: give the \
     primary, or wait until `INFO replication` shows master_link_status:up";

const ANNOUNCES_CLUSTER: &str = "the target replies to CLUSTER, and the source does not: unless you have cluster clients, run \
     `CONFIG SET announce-cluster no`, or applications such as JuiceFS will not find their keys";

/// The address of each primary of a Redis Cluster, with its slots.
pub(crate) type Primaries = BTreeSet<(String, String)>;

pub(crate) fn check(source: &Info, target: &Info) -> Result<(), Error> {
    let identity = |info: &Info| info.text("run_id").chars().take(CLUSTER_DIGITS).collect::<String>();
    if identity(source) == identity(target) {
        Err(Error::Invalid(SAME_STORE.to_owned()))
    } else if [source.text("redis_mode"), source.text("server_mode")].contains(&"sentinel") {
        Err(Error::Invalid(SENTINEL.to_owned()))
    } else {
        check_link(source)
    }
}

pub(crate) fn check_link(source: &Info) -> Result<(), Error> {
    match source.text("master_link_status") {
        "down" => Err(Error::Unavailable(STALE_REPLICA.to_owned())),
        _ => Ok(()),
    }
}

pub(crate) fn is_cluster_node(source: &Info) -> bool {
    source.number("cluster_enabled") == 1 && source.text("server_name") != "kvorum"
}

/// Tells the user of a standalone source if applications could take the target for a cluster. This is not in the report, because
/// scripts expect no warnings there after a whole import.
pub(crate) fn advise_standalone(options: &Options, target: &mut Store) {
    if target.link.call(cmd("CLUSTER").arg("KEYSLOT").arg("")).is_ok() {
        (options.notify)(&Notice::Warning(ANNOUNCES_CLUSTER.to_owned()));
    }
}

pub(crate) fn primaries(node: &mut Store) -> Result<Primaries, Error> {
    let nodes = text(node.link.require(cmd("CLUSTER").arg("NODES"))?);
    let primary = |line: &str| {
        let words: Vec<_> = line.split(' ').collect();
        let slots = words.get(8..).filter(|slots| !slots.is_empty())?;
        Some((words[1].to_owned(), slots.join(" ")))
    };
    Ok(nodes.lines().filter_map(primary).collect())
}

/// Connects to an address of CLUSTER NODES, which is `IP:PORT@BUS[,HOSTNAME]`, with the login of `seed`.
pub(crate) fn open_primary(options: &Options, seed: &Address, address: &str) -> Result<Store, Error> {
    let (socket, rest) = address.split_once('@').unwrap_or((address, ""));
    let (ip, port) = socket.rsplit_once(':').unwrap_or_default();
    let host = [rest.split(',').nth(1).unwrap_or_default(), ip].into_iter().find(|host| !host.is_empty());
    let host = host.unwrap_or(&seed.host).to_owned();
    connect::source(options, &Address { host, port: port.parse().unwrap_or_default(), ..seed.clone() })
}

/// The databases that have keys, with the number of their keys. INFO of a sharded Kvorum counts only one shard.
pub(crate) fn databases(source: &mut Store, only: Option<u32>) -> Result<BTreeMap<u32, u64>, Error> {
    let info = source.info("keyspace")?;
    let mut databases = info.databases();
    for number in (0..Database::COUNT as u32).filter(|_| info.number("keyspace_shards") > 0) {
        source.select(number).map_err(KeyError::into_fatal)?;
        databases.insert(number, count(&source.link.require(&cmd("DBSIZE"))?).unwrap_or(0));
    }
    databases.retain(|number, keys| *keys > 0 && only.is_none_or(|only| only == *number));
    Ok(databases)
}
