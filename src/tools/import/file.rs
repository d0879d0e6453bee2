//! Imports a file: joins its reader to the target.

use std::path::Path;

use super::error::Error;
use super::input::failed;
use super::load::Loader;
use super::options::Options;
use super::reader::Reader;
use super::report::Report;
use super::server::layout::Layout;
use super::server::store::Store;
use super::server::{connect, sources};
use crate::engine::rdb::Origin;
use crate::platform::disk::{Disk, Real};
use crate::storage::bucket::Location;
use crate::storage::snapshot;

pub(crate) fn from_file(options: &Options) -> Result<Report, Error> {
    let path = Path::new(&options.source);
    let is_piped = options.source == "-";
    if !is_piped && !Location::is_url(path) && !Real.exists(path).map_err(|error| failed(path, &error))? {
        // The message omits the path, which may be a mistyped URL with a password.
        return Err(Error::Invalid("SOURCE: no such file; give a server as redis://HOST:PORT".to_owned()));
    }
    let reader = Reader::open(&Real, path, options.progress)?;
    let mut target = connect::target(options, None)?;
    let layout = Layout::read(&mut target)?;
    let mut warnings = Vec::new();
    let mut origin = Origin::default();
    let is_off = !target.offset.is_zero() || !target.voters_offset.is_zero();
    let has_same_time = is_off && !is_piped && is_backup_of(path, &mut target)?;
    let mut loader = Loader::new(&mut target, &layout, options)?;
    if has_same_time {
        loader.expect_cluster_time();
    }
    let mut report = loader.run(|visit| {
        reader.read(&mut warnings, &mut |item| {
            origin.note(&item);
            visit(item)
        })
    })?;
    if origin.is_standalone() {
        sources::advise_standalone(options, &mut target);
    }
    if options.only.is_some() && report.verified == 0 && report.omissions.is_empty() {
        report.omit("the file does not have the key, or its TTL has run out".to_owned());
    }
    report.warnings.append(&mut warnings);
    Ok(report)
}

fn is_backup_of(path: &Path, target: &mut Store) -> Result<bool, Error> {
    let Ok(header) = snapshot::header(&Real, path) else { return Ok(false) };
    Ok(target.info("server")?.text("run_id").starts_with(&format!("{:032x}", header.meta.cluster)))
}
