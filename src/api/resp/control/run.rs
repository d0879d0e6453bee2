//! Runs commands that are no functions of keys and values.

use super::cluster::{map, members, sentinel, wait};
use super::operator::{connections, monitor, pause};
use super::{
    acl, client, configuration, connection, info, keyspace, login, persistence, pubsub, server, tracking,
};
use crate::api::resp::session::Session;
use crate::engine::commands::{Control, Failure, Output, Request, check_search, describer, find};
use crate::platform::boxed::boxed;

/// Runs a command of the connection or the node. Commands of transactions do not run here.
pub(crate) async fn run(
    control: Control,
    session: &mut Session,
    request: Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    boxed(async move {
        if request.is(0, "CLUSTER") && !session.is_on_cluster_port() && !session.shared.announces_cluster() {
            return Err(map::DISABLED);
        }
        match control {
            Control::AclSetuser => return acl::users::set(session, &request, output).await,
            Control::ConfigSet => return boxed(configuration::set(session, &request, output)).await,
            Control::Shutdown => return boxed(persistence::shut_down(session, &request)).await,
            Control::Monitor => return monitor::start(session, output).await,
            Control::Auth => return login::auth(session, &request, output).await,
            Control::Select => return connection::select(session, &request, output),
            Control::Hello => return login::hello(session, &request, output).await,
            Control::Subscribe(scope) => return pubsub::subscribe(session, scope, &request, output).await,
            Control::Unsubscribe(scope) => {
                return pubsub::unsubscribe(session, scope, &request, output).await;
            }
            Control::ClientKill => return connections::kill(session, &request, output).await,
            Control::ClientList => return connections::list(session, &request, output).await,
            Control::ClientPause | Control::ClientUnpause => {
                return pause::run(session, &request, output).await;
            }
            Control::ClientUnblock => return connections::unblock(session, &request, output).await,
            Control::ClientTracking => return tracking::switch(session, &request, output).await,
            Control::ClusterShards => return members::shards(session, output).await,
            Control::ClusterSlots => return members::slots(session, output).await,
            Control::Keys | Control::Scan | Control::ConfigGet => check_search(&request)?,
            _ => {}
        }
        if let Some(done) = on_connection(control, session, &request, output) {
            return done;
        }
        session.requester.command = find(&request).ok();
        let done = on_node(control, session, &request, output).await;
        session.requester.command = None;
        done
    })
    .await
}

/// Runs a command that the connection answers by itself. `None`: the command is about the node.
fn on_connection(
    control: Control,
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Option<Result<(), Failure>> {
    Some(match control {
        Control::Ping => connection::ping(session, request, output),
        Control::Echo => connection::echo(request, output),

        Control::Quit => connection::quit(session, output),
        Control::Reset => connection::reset(session, output),
        Control::Readonly | Control::Readwrite => {
            connection::choose_consistency(session, control == Control::Readonly, output)
        }
        // UNWATCH in a transaction, which watches nothing any more.
        Control::Unwatch | Control::Ok | Control::MemoryPurge => connection::ok(output),
        Control::AclCat => acl::info::categories(request, output),
        Control::AclGenpass => acl::info::generate_password(request, output),
        Control::AclLog => acl::log::list(session, request, output),
        Control::AclWhoami => acl::info::who_am_i(session, output),
        Control::ClientCaching => tracking::caching(session, request, output),
        Control::ClientCapa => client::capa(session, request, output),
        Control::ClientConsistency => client::consistency(session, request, output),
        Control::ClientEviction => client::eviction(session, request, output),
        Control::ClientGetredir => tracking::redirection(session, output),
        Control::ClientGetname => client::name(session, output),
        Control::ClientId => client::id(session, output),
        Control::ClientInfo => client::info(session, output),
        Control::ClientNoEvict => client::no_evict(session, request, output),
        Control::ClientNoTouch => client::no_touch(session, request, output),
        Control::ClientReply => client::reply(session, request, output),
        Control::ClientSetinfo => client::set_info(session, request, output),
        Control::ClientSetname => client::set_name(session, request, output),
        Control::ClientTrackinginfo => tracking::info(session, output),
        Control::Replicaof => persistence::replicate(request, output),
        Control::Replconf => persistence::prepare_sync(session, request, output),
        Control::Time => server::time(session, output),
        _ => describer(control)?(request, output),
    })
}

async fn on_node(
    control: Control,
    session: &Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    match control {
        Control::AclDeluser => acl::users::remove(session, request, output).await,
        Control::AclDryrun => acl::users::dry_run(session, request, output).await,
        Control::AclGetuser => acl::users::get(session, request, output).await,
        Control::AclList => acl::users::list(session, output).await,
        Control::AclLoad => boxed(acl::users::load(session, output)).await,
        Control::AclSave => boxed(acl::users::save(session, output)).await,
        Control::AclUsers => acl::users::names(session, output).await,
        Control::Keys => keyspace::keys(session, request, output).await,
        Control::Scan => keyspace::scan(session, request, output).await,
        Control::Randomkey => keyspace::random(session, output).await,
        Control::ObjectFreq => keyspace::frequency(session, request, output).await,
        Control::Why => boxed(keyspace::why(session, request, output)).await,
        Control::Info => info::info(session, request, output).await,
        Control::ConfigGet => configuration::get(session, request, output).await,
        Control::ConfigResetstat => configuration::reset(session, output),
        Control::ConfigRewrite => configuration::rewrite(),
        Control::Save => persistence::save(session, output).await,
        Control::Bgsave => persistence::save_in_background(session, request, output).await,
        Control::Bgrewriteaof => persistence::rewrite_log(session, output).await,
        Control::Lastsave => persistence::last_save(session, output),
        Control::Wait => wait::wait(session, request, output).await,
        Control::Waitaof => wait::wait_for_disks(session, request, output).await,
        Control::Role => members::role(session, output).await,
        Control::ClusterInfo => members::cluster_info(session, output).await,
        Control::ClusterMyid => members::my_id(session, output),
        Control::ClusterMyshardid => members::shard_id(session, output),
        Control::ClusterNodes => members::nodes(session, output).await,
        Control::ClusterReplicas => members::replicas_of(session, request, output).await,
        Control::ClusterKeyslot => members::key_slot(request, output),
        Control::ClusterCountkeysinslot => members::count_keys_in_slot(session, request, output).await,
        Control::ClusterGetkeysinslot => members::keys_in_slot(session, request, output).await,
        Control::ScriptKill => server::kill_script(session, output).await,
        Control::SentinelAddress => sentinel::address(session, request, output),
        Control::SentinelCkquorum => sentinel::check_quorum(session, output),
        Control::SentinelMaster => sentinel::master(session, request, output).await,
        Control::SentinelMasters => sentinel::masters(session, output).await,
        Control::SentinelReplicas => sentinel::replicas(session, output).await,
        Control::SentinelSentinels => sentinel::sentinels(session, output).await,
        Control::SlowlogGet => server::slow_log(session, request, output),
        Control::SlowlogLen => server::slow_log_length(session, output),
        Control::SlowlogReset => server::slow_log_reset(session, output),
        Control::LatencyDoctor => server::latency_doctor(output),
        Control::LatencyHistogram => server::latency_histogram(session, request, output),
        Control::LatencyHistory | Control::LatencyLatest | Control::ModuleList => server::empty_list(output),
        Control::LatencyReset => server::latency_reset(output),
        Control::MemoryDoctor => server::memory_doctor(session, output),
        Control::MemoryStats => server::memory_stats(session, output),
        // Commands of transactions run elsewhere. A container never runs.
        _ => Err(Failure::NOT_HERE),
    }
}
