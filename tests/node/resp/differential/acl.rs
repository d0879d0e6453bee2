//! Random ACL rules, commands, keys and channels. Kvorum allows nothing that Redis denies, and denies more only at a fence.

use super::generate::{Generator, Scope, words};
use super::pair::Pair;
use super::pools::Luck;
use super::reply::ask;
use super::suites::{FIELDS, GEO, REDIS_8};
use crate::harness::layout::Layout;
use crate::harness::link::{Link, Words};
use crate::harness::reply::Reply;

const KEYS: &[&str] =
    &["*", "?*", "h*", "l1", "[hl]1", "?1", "*2", "[^z]*", "d*t", "z\\1", "[a-s]*", "x*", "a", "p?"];
const SIGNS: &[&str] = &["~", "~", "%R~", "%W~", "%RW~"];
const CHANNELS: &[&str] = &["*", "news", "news:*", "*:1", "n?ws", "[a-h]*"];
const NAMES: &[&str] = &["news", "news:1", "news:*", "a", "h1", "*", "x:1", "__keyspace@0__:h1"];
const COMMANDS: &str = "@all @read @write @admin @dangerous @keyspace @string @hash @list @set @sortedset @stream @pubsub \
                        @fast @slow @blocking @connection @scripting @transaction @geo @bitmap @hyperloglog get set del \
                        config config|get client client|list slowlog acl|list publish sort monitor script|kill";

/// Commands that need `~*`, because they change all keys or what all users run.
const ALL_KEYS: &str =
    "flushall flushdb swapdb script|flush function|load function|delete function|flush function|restore";

/// Commands that need read access where any pattern suffices in Redis. DRYRUN does not know that.
const NEED_READS: &str = "watch object|freq";

/// Commands that would change the connection or block it.
const NOT_RUN: &str = "multi exec discard reset auth hello quit client select wait blpop brpop blmove blmpop \
                       brpoplpush bzpopmin bzpopmax bzmpop";

fn rules(luck: &mut Luck) -> String {
    let commands: Vec<_> = COMMANDS.split(' ').collect();
    let mut rules = vec![luck.of(&["+@all", "+@all", "-@all"]).to_owned()];
    for _ in 0..luck.below(6) {
        rules.push(format!("{}{}", luck.of(&["+", "+", "-"]), luck.of(&commands)));
    }
    // No pattern may follow one for all keys or all channels.
    for (signs, patterns) in [(SIGNS, KEYS), (&["&"], CHANNELS)] {
        let mut drawn: Vec<_> = (0..luck.below(5)).map(|_| luck.of(patterns)).collect();
        drawn.sort_by_key(|pattern| *pattern == "*");
        drawn.dedup_by(|a, b| *a == "*" && a == b);
        rules.extend(drawn.iter().map(|pattern| format!("{}{pattern}", luck.of(signs))));
    }
    rules.join(" ")
}

/// Each command that both servers have, with the least number of arguments.
fn every_command(pair: &mut Pair, luck: &mut Luck) -> Vec<Words> {
    let names = ask(&mut pair.ours, words("COMMAND LIST"));
    let mut commands = Vec::new();
    for name in names.items().iter().map(Reply::text) {
        let info = ask(&mut pair.theirs, words(&format!("COMMAND INFO {name}")));
        let Some(arity) = info.items()[0].items().get(1) else { continue };
        let mut command = words(&name.replace('|', " "));
        // A count of 1 is valid wherever a command has a number of keys.
        let word =
            if info.leaves().iter().any(|flag| flag.text() == "movablekeys") { "1" } else { luck.of(NAMES) };
        command.resize(arity.text().parse::<isize>().unwrap().unsigned_abs().max(command.len()), word.into());
        commands.push(command);
    }
    commands
}

fn dry_run(link: &mut Link, commands: &[Words]) -> Vec<Reply> {
    let ask = |chunk: &[Words]| {
        link.send(&Vec::from_iter(
            chunk.iter().map(|command| [words("ACL DRYRUN u"), command.clone()].concat()),
        ));
        Vec::from_iter(chunk.iter().map(|_| link.tree()))
    };
    commands.chunks(100).flat_map(ask).collect()
}

fn is_in(list: &str, command: &Words) -> bool {
    let has = |name: &str| {
        name.split('|').zip(command).all(|(part, word)| word.eq_ignore_ascii_case(part.as_bytes()))
    };
    list.split(' ').any(has)
}

/// Whether Kvorum may deny a command that Redis allows.
fn is_fenced(rules: &str, admin_commands: &str, command: &Words) -> bool {
    let has = |wanted: &str| rules.split(' ').any(|rule| rule == wanted);
    // A group of consumers is part of its key, so reading as a group needs write access.
    let is_key_fence =
        is_in(admin_commands, command) || is_in(ALL_KEYS, command) || is_in("xreadgroup", command);
    is_key_fence && !has("~*") && !has("%RW~*")
        || is_in("script|kill function|kill", command)
        || is_in("wait waitaof", command) && has("+@blocking")
}

/// Whether the servers disagree on the keys of a damaged command, such as one that repeats STORE.
fn has_other_keys(pair: &mut Pair, command: &Words) -> bool {
    let question = [words("COMMAND GETKEYS"), command.clone()].concat();
    let theirs = ask(&mut pair.theirs, question.clone());
    !theirs.is_success() || theirs != ask(&mut pair.ours, question)
}

/// Commands that a user may run, with the keys and options of the other comparisons.
fn data_commands(luck: &mut Luck, seed: u64) -> Vec<Words> {
    let suites = [&REDIS_8, &FIELDS, &GEO].map(Scope::Suite);
    let scope = if luck.one_in(2) { Scope::AllTypes } else { luck.of(&suites) };
    let publish = |name| ["PUBLISH", "SPUBLISH"].map(|verb| words(&format!("{verb} {name} m")));
    let mut commands = Generator::new(scope, seed).sequence(false);
    commands.extend(NAMES.iter().flat_map(publish));
    commands
}

/// Compares one user. Returns the differences, and counts the commands that were denied and allowed.
fn compare(pair: &mut Pair, seed: u64, counts: &mut [usize; 2]) -> Vec<String> {
    let mut luck = Luck(seed);
    let rules = rules(&mut luck);
    for link in [&mut pair.ours, &mut pair.theirs] {
        link.check(&[(&format!("ACL SETUSER u reset resetchannels on >u-password {rules}"), "OK")]);
    }
    let admin_commands = ask(&mut pair.theirs, words("ACL CAT admin"));
    let admin_commands = Vec::from_iter(admin_commands.items().iter().map(Reply::text)).join(" ");
    let [mut user, _] = pair.connect();
    user.check(&[("AUTH u u-password", "OK")]);

    let mut commands = data_commands(&mut luck, seed);
    let runnable = commands.len();
    let subscribe = |name| ["", "P", "S"].map(|kind| words(&format!("{kind}SUBSCRIBE {name}")));
    commands.extend(NAMES.iter().flat_map(subscribe));
    commands.extend(every_command(pair, &mut luck));
    let verdicts = dry_run(&mut pair.ours, &commands).into_iter().zip(dry_run(&mut pair.theirs, &commands));
    let mut differences = Vec::new();
    for (at, (command, (ours, theirs))) in commands.iter().zip(verdicts).enumerate() {
        let reply = (at < runnable && !is_in(NOT_RUN, command)).then(|| ask(&mut user, command.clone()));
        // Redis also finds keys in a command that it would reject, such as one with the count `01`.
        let is_invalid = |reply: &Reply| !reply.is_success() && reply.text().starts_with("ERR");
        if !ours.is_success() || !theirs.is_success() || reply.as_ref().is_some_and(is_invalid) {
            continue;
        }
        let is_allowed = ours.text() == "OK";
        counts[usize::from(is_allowed)] += 1;
        let agrees = is_allowed == (theirs.text() == "OK")
            || !is_allowed
                && (is_fenced(&rules, &admin_commands, command)
                    || ours.text().ends_with(" key") && has_other_keys(pair, command));
        let holds = reply.as_ref().is_none_or(|reply| {
            is_allowed != reply.text().starts_with("NOPERM") || is_allowed && is_in(NEED_READS, command)
        });
        if !agrees || !holds {
            let command = String::from_utf8_lossy(&command.join(&b' ')).into_owned();
            differences
                .push(format!("{rules} / {command:.80}: {ours:?}, then {reply:.60?}; Redis: {theirs:?}"));
        }
    }
    differences
}

/// Goal: DRYRUN agrees with Redis, and a command that runs meets the same decision.
#[test]
fn acl_rules_allow_what_redis_allows() {
    for mut pair in Pair::with(REDIS_8.peer) {
        pair.ours.check(&[("ACL SETUSER root on >root-password ~* &* +@all", "OK")]);
        let seeds = std::env::var("KVORUM_RESP_SEEDS").map(|seeds| seeds.parse().expect("a number"));
        let seeds = seeds.unwrap_or(if pair.layout() == Layout::Single { 24 } else { 6 });
        let mut counts = [0; 2];
        let differences = Vec::from_iter((0..seeds).flat_map(|seed| compare(&mut pair, seed, &mut counts)));
        assert!(differences.is_empty(), "{}", differences.join("\n"));
        assert!(counts.iter().all(|count| *count > 200), "denied and allowed: {counts:?}");
    }
}
