//! Chooses the kind of import, and checks both sides.

use super::connect::{self, Address};
use super::copy::Copy;
use super::report::Report;
use super::store::Info;
use super::{file, follow, sources};
use crate::cli::arguments::import::Import;
use crate::cli::exit::{Exit, Failure};
use crate::text::trim;

const MAY_EVICT: &str = "the target evicts keys when it is full, and the source does not: for queues and locks, run \
     `kvorum cluster settings --eviction noeviction`";

const SLOTS_MOVED: &str = "slots of the Redis Cluster have moved during the import: run it again";

const CANNOT_FOLLOW: &str = "--follow needs one server: for a file or a Redis Cluster, stop the writers and run the import without --follow";

pub(crate) fn run(import: &Import) -> Result<Exit, Failure> {
    let report = match import.source.contains("://") {
        true if import.only.is_some() => {
            return Err(Failure::new(Exit::Usage, "--only needs a file: use --match"));
        }
        true => from_server(import)?,
        false if import.follow => return Err(Failure::new(Exit::Usage, CANNOT_FOLLOW)),
        false => file::import(import)?,
    };
    report.print(import.server.json)
}

fn from_server(import: &Import) -> Result<Report, Failure> {
    let address = Address::parse(trim(&import.source));
    let address = address.map_err(|reason| Failure::new(Exit::Usage, format!("SOURCE: {reason}")))?;
    let mut address = connect::with_password(import, address)?;
    address.database = import.database.map(u32::from).or(address.database);
    let mut source = connect::source(import, &address)?;
    let mut target = connect::target(&import.server, Some(&address))?;
    let (theirs, ours) = (source.info("default")?, target.info("default")?);
    sources::check(&theirs, &ours)?;
    let is_cluster = sources::is_cluster_node(&theirs);
    let mut report = if import.follow {
        if is_cluster {
            return Err(Failure::new(Exit::Usage, CANNOT_FOLLOW));
        }
        follow::run(import, &address)?
    } else if is_cluster && !import.shard {
        let primaries = sources::primaries(&mut source)?;
        let open = |(primary, _): &(String, String)| sources::open_primary(import, &address, primary);
        let mut all = primaries.iter().map(open).collect::<Result<Vec<_>, _>>()?;
        all.extend(all.is_empty().then_some(source));
        let mut report = copy_and_compare(Copy::new(import, all, target, address.database)?)?;
        if sources::primaries(&mut connect::source(import, &address)?)? != primaries {
            report.omit(SLOTS_MOVED.to_owned());
        }
        report
    } else {
        copy_and_compare(Copy::new(import, vec![source], target, address.database)?)?
    };
    if evicts(&ours) && !evicts(&theirs) {
        report.warnings.push(MAY_EVICT.to_owned());
    }
    Ok(report)
}

fn copy_and_compare(mut copy: Copy) -> Result<Report, Failure> {
    copy.copy()?;
    copy.compare()
}

fn evicts(info: &Info) -> bool {
    info.text("maxmemory_policy") != "noeviction" && info.number("maxmemory") > 0
}
