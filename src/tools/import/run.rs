//! Checks both sides of an import from a server, and copies the source.

use super::copy::Copy;
use super::error::{Error, KeyError};
use super::options::Options;
use super::report::Report;
use super::server::store::{Info, Store};
use super::server::{connect, sources};
use crate::tools::client::{Address, cmd};

const MAY_EVICT: &str = "the target evicts keys when it is full, and the source does not: for queues and locks, run \
     `kvorum cluster settings --eviction noeviction`";

const SLOTS_MOVED: &str = "slots of the Redis Cluster have moved during the import: run it again";

/// A source and a target that are fit for an import.
pub(crate) struct Servers {
    pub(super) options: Options,
    pub(super) address: Address,
    pub(super) source: Store,
    pub(super) target: Store,
    pub(super) is_cluster: bool,
    pub(super) warning: Option<String>,
}

impl Servers {
    pub(crate) fn connect(options: Options, address: Address) -> Result<Servers, Error> {
        let mut source = connect::source(&options, &address)?;
        let theirs = source.info("default")?;
        let mut target = connect::target(&options, Some(&address))?;
        let ours = target.info("default")?;
        sources::check(&theirs, &ours)?;
        let is_cluster = sources::is_cluster_node(&theirs);
        if is_cluster && theirs.text("role") == "slave" && options.shard {
            source.link.require(&cmd("READONLY"))?;
        }
        source.select(address.database.unwrap_or(0)).map_err(KeyError::into_fatal)?;
        let warning = (evicts(&ours) && !evicts(&theirs)).then(|| MAY_EVICT.to_owned());
        if !is_cluster && theirs.text("server_name") != "kvorum" {
            sources::advise_standalone(&options, &mut target);
        }
        Ok(Servers { options, address, source, target, is_cluster, warning })
    }

    /// Copies the keys once, and compares both sides.
    pub(crate) fn copy(self) -> Result<Report, Error> {
        let Servers { options, address, mut source, target, is_cluster, warning } = self;
        let mut report = if is_cluster && !options.shard {
            let primaries = sources::primaries(&mut source)?;
            let open = |(primary, _): &(String, String)| sources::open_primary(&options, &address, primary);
            let mut all = primaries.iter().map(open).collect::<Result<Vec<_>, _>>()?;
            all.extend(all.is_empty().then_some(source));
            let mut report = copy_and_compare(Copy::new(&options, all, target, address.database)?)?;
            if sources::primaries(&mut connect::source(&options, &address)?)? != primaries {
                report.omit(SLOTS_MOVED.to_owned());
            }
            report
        } else {
            copy_and_compare(Copy::new(&options, vec![source], target, address.database)?)?
        };
        report.warnings.extend(warning);
        Ok(report)
    }
}

fn copy_and_compare(mut copy: Copy) -> Result<Report, Error> {
    copy.copy()?;
    copy.compare()
}

fn evicts(info: &Info) -> bool {
    info.text("maxmemory_policy") != "noeviction" && info.number("maxmemory") > 0
}
