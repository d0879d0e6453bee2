//! Parses the arguments, and runs their command.

use std::any::TypeId;
use std::path::PathBuf;

use clap::builder::{PathBufValueParser, Resettable, TypedValueParser};
use clap::{CommandFactory, FromArgMatches};

use super::arguments::cluster::Lifecycle;
use super::arguments::help::with_groups;
use super::arguments::root::{Arguments, Command};
use super::commands::{
    accounts, analyze, backup, bucket, cluster, command, deployment_test, evict, export, files, generate,
    keys, lifecycle, many, node, redis_server, secret, serve, settings, shard, undo, watch,
};
use super::exit::{Exit, Failure};
use super::process_list::hide_secrets;
use super::terminal::output;
use super::{bench, import};
use crate::platform::disk::Real;
use crate::platform::text::{trim, trim_path};
use crate::server::config::is_redis_argument;

/// Runs the command line of this process, and returns its exit status.
#[expect(clippy::print_stderr, reason = "this is where the program says why it failed")]
pub fn run() -> Exit {
    let line = redis_server::command_line();
    hide_secrets(&line);
    if line.get(1).and_then(|first| first.to_str()).is_some_and(is_redis_argument) {
        output::notice("the flags and the configuration file of Redis follow `kvorum redis-server`");
        return Exit::Usage;
    }
    let matches = with_clean_variables(with_groups(Arguments::command())).get_matches_from(line);
    let json = wants_json(&matches);
    let arguments = Arguments::from_arg_matches(&matches);
    let arguments = arguments.unwrap_or_else(|error| error.exit());
    output::choose_colours(arguments.color);
    match dispatch(arguments) {
        Ok(exit) => exit,
        Err(failure) => {
            let exit = failure.exit;
            match json {
                true => eprintln!("{}", output::for_stderr(&failure.document().to_string())),
                false => output::notice(&failure.message),
            }
            exit
        }
    }
}

/// Whether the command, at whatever depth, has the flag `--json`.
fn wants_json(matches: &clap::ArgMatches) -> bool {
    let here = matches.try_get_one::<bool>("json").ok().flatten().copied().unwrap_or_default();
    here || matches.subcommand().is_some_and(|(_, below)| wants_json(below))
}

/// Applies the rule for environment values to the variables of all options.
fn with_clean_variables(command: clap::Command) -> clap::Command {
    command.mut_args(clean_variable).mut_subcommands(with_clean_variables)
}

fn clean_variable(arg: clap::Arg) -> clap::Arg {
    let Some(value) = arg.get_env().and_then(|name| std::env::var(name).ok()) else { return arg };
    // Compose and shells write `NAME=` for variables that are not set.
    if trim(&value).is_empty() {
        return arg.env(Resettable::Reset);
    }
    // The help would print the password of a URL.
    let arg = arg.hide_env_values(true);
    if arg.get_value_parser().type_id() != TypeId::of::<PathBuf>() {
        return arg;
    }
    let trimmed = |path: PathBuf| path.to_str().map(|text| trim_path(&Real, text).into()).unwrap_or(path);
    arg.value_parser(PathBufValueParser::new().map(trimmed))
}

fn dispatch(arguments: Arguments) -> Result<Exit, Failure> {
    match arguments.command {
        None => serve::serve(&arguments.settings),
        Some(Command::Serve(settings)) => serve::serve(&settings),
        Some(Command::RedisServer { arguments }) => redis_server::run(&arguments),
        Some(Command::Get(get)) => keys::get(&get),
        Some(Command::Set(set)) => keys::set(&set),
        Some(Command::Del(del)) => keys::del(&del),
        Some(Command::Incr(incr)) => keys::incr(&incr),
        Some(Command::Ttl(ttl)) => keys::ttl(&ttl),
        Some(Command::Keys(keys)) => many::keys(&keys),
        Some(Command::Analyze(arguments)) => analyze::analyze(&arguments),
        Some(Command::Watch(arguments)) => watch::watch(&arguments),
        Some(Command::Clear(clear)) => many::clear(&clear),
        Some(Command::Batch(batch)) => many::batch(&batch),
        Some(Command::Data(data)) => command::command(&data),
        Some(Command::Login(login)) => accounts::login(&login),
        Some(Command::Logout(server)) => accounts::logout(&server),
        Some(Command::User(command)) => accounts::user(&command),
        Some(Command::Token(command)) => accounts::token(&command),
        Some(Command::Audit(audit)) => accounts::audit(&audit),
        Some(Command::Stats { totals: false, server }) => node::stats(&server),
        Some(Command::Stats { totals: true, server }) => node::totals(&server),
        Some(Command::Cluster(command)) => cluster::run(&command),
        Some(Command::Shard(command)) => shard::run(&command),
        Some(Command::Evict(command)) => evict::run(&command),
        Some(Command::Lifecycle(Lifecycle::PreStop(arguments))) => lifecycle::pre_stop(&arguments),
        Some(Command::Lifecycle(Lifecycle::Test(arguments))) => deployment_test::run(*arguments),
        Some(Command::Compact(server)) => node::compact(&server),
        Some(Command::Bench(options)) => bench::run(&options),
        Some(Command::Backup(backup)) => bucket::backup(&backup),
        Some(Command::Undo(arguments)) => undo::undo(&arguments),
        Some(Command::Import(arguments)) => import::run(&arguments),
        Some(Command::Export(arguments)) => export::export(&arguments),
        Some(Command::Restore(restore)) => backup::restore(&restore),
        Some(Command::Recover(recover)) => backup::recover(&recover),
        Some(Command::Maintenance(settings)) => serve::maintenance(&settings),
        Some(Command::Healthcheck(check)) => node::healthcheck(&check),
        Some(Command::Config(config)) => settings::run(&config),
        Some(Command::Openapi) => output::print(&crate::api::http::document()),
        Some(Command::Wal(wal)) => files::wal(&wal),
        Some(Command::Snapshot(snapshot)) => files::snapshot(&snapshot),
        Some(Command::Generate(generate)) => secret::generate(&generate),
        Some(Command::Completions(completions)) => generate::completions(&completions),
        Some(Command::Man(man)) => generate::man(&man),
    }
}
