//! The replies to a sequence of commands.

use crate::harness::link::{Link, Words};
use crate::harness::reply::Reply;

/// Runs the command in its arguments.
const SCRIPT: &str = "return redis.call(unpack(ARGV))";

/// Commands on the connection, which a script cannot send or whose effect ends with it.
const DIRECT: &[&str] = &["AUTH", "DISCARD", "EXEC", "MULTI", "RESET", "SELECT", "UNWATCH", "WATCH"];

/// Sends one command and reads its reply.
pub(super) fn ask(link: &mut Link, command: Words) -> Reply {
    link.send(&[command]);
    link.tree()
}

/// The result of a command.
pub(super) struct Outcome {
    /// For a command of an executed transaction, its part of the reply to EXEC.
    pub(super) reply: Reply,
    pub(super) was_queued: bool,
}

/// Sends commands, and returns the outcome of each.
pub(super) fn play(link: &mut Link, commands: &[Words], is_pipelined: bool) -> Vec<Outcome> {
    if is_pipelined {
        link.send(commands);
    }
    let (mut outcomes, mut queued) = (Vec::<Outcome>::new(), Vec::new());
    for command in commands {
        if !is_pipelined {
            link.send(std::slice::from_ref(command));
        }
        let mut reply = link.tree();
        let (name, was_queued) = (command[0].to_ascii_uppercase(), reply.is_queued());
        match (name.as_slice(), &mut reply) {
            _ if was_queued => queued.push(outcomes.len()),
            (b"MULTI", Reply::Scalar(b'+', _)) => queued.clear(),
            (b"EXEC", Reply::Aggregate(_, items)) => {
                assert_eq!(items.len(), queued.len(), "EXEC returns one reply for each queued command");
                queued.drain(..).zip(items.drain(..)).for_each(|(at, item)| outcomes[at].reply = item);
            }
            _ => {}
        }
        outcomes.push(Outcome { reply, was_queued });
    }
    outcomes
}

/// As [`play`], with each data command in a script of its own.
pub(super) fn play_in_scripts(link: &mut Link, commands: &[Words], is_pipelined: bool) -> Vec<Outcome> {
    let wrap = |command: &Words| {
        let is_direct = DIRECT.iter().any(|name| command[0].eq_ignore_ascii_case(name.as_bytes()));
        let call = ["EVAL", SCRIPT, "0"].into_iter().filter(|_| !is_direct).map(Vec::from);
        call.chain(command.iter().cloned()).collect()
    };
    let mut outcomes = play(link, &commands.iter().map(wrap).collect::<Vec<Words>>(), is_pipelined);
    for Outcome { reply, .. } in outcomes.iter_mut().filter(|outcome| outcome.reply.kind() == b'-') {
        // Valkey words the place of an error in another way, and leaves out the name of Redis.
        let text = reply.text().replace("Redis command", "command");
        let cause = text.rsplit_once(" script: ").map_or(text.as_str(), |(cause, _)| cause);
        *reply = Reply::Scalar(b'-', cause.into());
    }
    outcomes
}
