//! Ends the start of a server that would be open, although a variable of another image has a password for it.
//!
//! Stored users may close the server, so the full check needs the store. A first start has none, and fails before it
//! loads the files of Redis or joins a cluster.

use crate::server::app::error::Error;
use crate::server::app::first_admin::FirstAdmin;
use crate::server::app::setup::Setup;
use crate::server::config::RedisServer;
use crate::service::Door;

/// Call this before the first start opens the node.
pub(in crate::server::app) fn check_new_server_is_closed(setup: &Setup) -> Result<(), Error> {
    // A backup may bring users.
    if setup.config.restore_from.is_some() {
        return Ok(());
    }
    let must_log_in =
        setup.config.service.accounts.required || setup.redis.as_ref().is_some_and(RedisServer::needs_login);
    check_server_is_closed(setup, Door { must_log_in, may_register: false, has_users: false })
}

pub(in crate::server::app) fn check_server_is_closed(setup: &Setup, door: Door) -> Result<(), Error> {
    let awaits_admin = !door.has_users && FirstAdmin::configured(&setup.config).is_some();
    match setup.redis.as_ref().and_then(|redis| redis.ignored_password.clone()) {
        Some(variable) if !door.must_log_in && !awaits_admin => Err(Error::IgnoredPassword(variable)),
        _ => Ok(()),
    }
}
