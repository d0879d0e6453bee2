//! The commands of Redis that Kvorum leaves out on purpose, and what to use in their place.
//!
//! Clients detect a missing feature by the error of an unknown command. So these commands have no row, and their advice
//! follows that error.

const ARRAYS: &str = "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset \
     arnext arop arring arscan arseek arset";

const VECTOR_SETS: &str =
    "vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim";

const SLOT_CHANGES: &str = "cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange \
     cluster|flushslots cluster|setslot cluster|bumpepoch cluster|set-config-epoch cluster|syncslots \
     cluster|migrateslots cluster|cancelslotmigrations cluster|getslotmigrations cluster|migration trimslots";

/// Names, separated by spaces, and their advice. A name that ends with a dot stands for all commands of a module.
#[rustfmt::skip]
const ABSENT: &[(&str, &str)] = &[
    ("json.", "Kvorum has no modules: store JSON in a string or a hash, and change it in a script with cjson"),
    ("ft.", "Kvorum has no modules: keep indexes in sets and sorted sets, or use a search engine"),
    ("bf. cf.", "Kvorum has no modules: use a set, or a bitmap with BITFIELD"),
    ("cms. topk. tdigest.", "Kvorum has no modules: count in a hash or a sorted set, or with PFADD"),
    ("ts.", "Kvorum has no modules: keep a time series in a stream or a sorted set"),
    ("graph. ai. rg. module|load module|loadex module|unload", "Kvorum has no modules: use scripts or functions"),
    (ARRAYS, "Kvorum has no arrays: use a list, or a hash with the indexes as fields"),
    (VECTOR_SETS, "Kvorum has no vector sets: use a vector database"),
    ("psync", "Kvorum replicates only among its members: use `kvorum cluster add` for a member, `kvorum import` to copy from Redis, and `kvorum export` for an RDB file"),
    ("migrate restore-asking", "Kvorum does not connect to other servers: use DUMP and RESTORE, or `kvorum export`"),
    ("failover cluster|failover sentinel|failover", "Kvorum fails over by itself: use `kvorum cluster transfer` to move the leadership"),
    ("shutdown", "Kvorum stops on a signal: send SIGTERM to the process"),
    ("debug pfdebug pfselftest", "Kvorum has no debug commands: use INFO, OBJECT, MEMORY USAGE or SLOWLOG"),
    ("script|debug", "Kvorum has no script debugger: use redis.log"),
    ("latency|graph memory|malloc-stats commandlog hotkeys", "Kvorum does not have this report: use INFO, SLOWLOG, LATENCY HISTOGRAM or `redis-cli --hotkeys`"),
    (SLOT_CHANGES, "Kvorum moves hash slots by itself: use `kvorum shard`"),
    ("cluster|meet cluster|forget cluster|replicate cluster|reset cluster|saveconfig", "Kvorum stores its members in its log: use `kvorum cluster` and `kvorum shard`"),
    ("cluster|links cluster|count-failure-reports cluster|slot-stats", "Kvorum does not have this report: use CLUSTER SHARDS or CLUSTER NODES"),
    ("sentinel|monitor sentinel|remove sentinel|set sentinel|reset sentinel|config", "Kvorum needs no Sentinel setup: set resp.sentinel_names"),
];

/// Further commands and ACL categories of Redis and Valkey, for which there is no advice.
const OTHERS: &str = "lolwut himport xcfgset xidmprecord @array @json @search @timeseries @bloom @cuckoo @cms @topk \
     @tdigest";

/// Whether a name of an ACL rule, such as `debug` or `module|load`, stands for commands that Kvorum leaves out.
pub(crate) fn is_absent(name: &str) -> bool {
    let (command, subcommand) = name.split_once('|').unwrap_or((name, ""));
    let has_advice = |subcommand| advice(command.as_bytes(), subcommand).is_some();
    !name.contains(' ')
        && (OTHERS.split(' ').any(|other| other == command)
            || has_advice(None)
            || has_advice(Some(subcommand.as_bytes())))
}

/// The advice for a command, or for its subcommand, that the table lacks.
pub(crate) fn advice(command: &[u8], subcommand: Option<&[u8]>) -> Option<&'static str> {
    let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    let covers = |name: &str| match (name.split_once('|'), subcommand) {
        (Some((container, name)), Some(subcommand)) => is(command, container) && is(subcommand, name),
        (None, None) if name.ends_with('.') => command.get(..name.len()).is_some_and(|start| is(start, name)),
        (None, None) => is(command, name),
        _ => false,
    };
    ABSENT.iter().find(|(names, _)| names.split(' ').any(covers)).map(|(_, advice)| *advice)
}
