//! How the replies to a command are compared. They must be equal, except where Redis specifies less.

use std::collections::BTreeSet;

use super::generate::words;
use crate::harness::link::Words;
use crate::harness::reply::Reply;

/// The maximum difference of two TTLs in milliseconds, because the servers run one after the other.
const SLOWER_MS: i64 = 120_000;

/// The fields of XINFO that describe features of Redis 8 which Kvorum lacks.
const NEWER_FIELDS: &[&str] = &[
    "idmp-duration",
    "idmp-maxsize",
    "pids-tracked",
    "iids-tracked",
    "iids-added",
    "iids-duplicates",
    "nacked-count",
];

/// The comparison for one command. A width is the number of scalars that belong together, such as a field and its value.
#[derive(Clone, Copy)]
pub(super) enum Rule {
    Equal,
    /// Equal but for the sign of a zero score, which Redis keeps only in large sorted sets, and for the choice among
    /// the long texts of one number.
    Scores,
    /// The same items in any order.
    Unordered {
        width: usize,
    },
    /// TTLs or expiration times.
    Time {
        unit_ms: i64,
    },
    /// XINFO and XPENDING: equal but for times, and for the figures of the radix tree of Redis.
    Report,
    /// A generated id, or a figure about the server's own memory: only the type of the reply is the same.
    Shape,
    /// As many elements as Redis returns, all from the reply to `all`, and distinct unless the count is negative.
    Random {
        all: &'static str,
        width: usize,
    },
    /// SPOP: as many members as Redis pops from a copy. Redis then removes the members that Kvorum chose.
    Pop,
    /// A part of a complete scan, and all of it if the cursor is 0.
    Scan {
        width: usize,
    },
}

impl Rule {
    pub(super) fn of(command: &Words) -> Rule {
        match command[0].to_ascii_uppercase().as_slice() {
            b"KEYS" | b"HKEYS" | b"HVALS" | b"SMEMBERS" | b"SINTER" | b"SUNION" | b"SDIFF" => {
                Rule::Unordered { width: 1 }
            }
            b"HGETALL" => Rule::Unordered { width: 2 },
            b"TTL" | b"EXPIRETIME" | b"HTTL" | b"HEXPIRETIME" => Rule::Time { unit_ms: 1_000 },
            b"PTTL" | b"PEXPIRETIME" | b"HPTTL" | b"HPEXPIRETIME" => Rule::Time { unit_ms: 1 },
            b"RANDOMKEY" => Rule::Random { all: "KEYS *", width: 1 },
            _ if command.len() == 1 => Rule::Equal,
            b"OBJECT" | b"MEMORY" if command[1] != b"ENCODING" => Rule::Shape,
            b"XADD" if command[1] == b"auto" => Rule::Shape,
            b"XINFO" | b"XPENDING" => Rule::Report,
            b"SRANDMEMBER" => Rule::Random { all: "SMEMBERS $", width: 1 },
            b"HRANDFIELD" if command.len() > 3 => Rule::Random { all: "HGETALL $", width: 2 },
            b"HRANDFIELD" => Rule::Random { all: "HKEYS $", width: 1 },
            b"ZRANDMEMBER" if command.len() > 3 => Rule::Random { all: "ZRANGE $ 0 -1 WITHSCORES", width: 2 },
            b"ZRANDMEMBER" => Rule::Random { all: "ZRANGE $ 0 -1", width: 1 },
            b"SPOP" => Rule::Pop,
            b"SCAN" | b"SSCAN" => Rule::Scan { width: 1 },
            b"HSCAN" | b"ZSCAN" if command.iter().any(|word| word == b"NOVALUES" || word == b"NOSCORES") => {
                Rule::Scan { width: 1 }
            }
            b"HSCAN" | b"ZSCAN" => Rule::Scan { width: 2 },
            [b'Z', ..] | [b'B', b'Z', ..] => Rule::Scores,
            _ => Rule::Equal,
        }
    }

    /// The commands that Redis runs in place of `command`, after Kvorum replied with `ours`.
    pub(super) fn for_redis(self, command: &Words, ours: &Reply) -> Vec<Words> {
        let on_key = |line: &str| -> Words {
            words(line).into_iter().map(|word| if word == b"$" { command[1].clone() } else { word }).collect()
        };
        match self {
            _ if !ours.is_success() => vec![command.clone()],
            Rule::Random { all, .. } => vec![command.clone(), on_key(all)],
            Rule::Scan { .. } => vec![command.clone(), [command.clone(), words("COUNT 100000")].concat()],
            Rule::Pop if !ours.leaves().is_empty() => {
                let members = ours.leaves().iter().map(|member| member.text().into_bytes()).collect();
                let pop = [&words("SPOP copy"), &command[2..]].concat();
                vec![on_key("COPY $ copy"), pop, words("DEL copy"), [on_key("SREM $"), members].concat()]
            }
            _ => vec![command.clone()],
        }
    }

    /// Whether `ours` is a reply that Redis could give. `theirs` has the replies to [`Rule::for_redis`].
    pub(super) fn accepts(self, command: &Words, ours: &Reply, theirs: &[&Reply]) -> bool {
        match (self, theirs) {
            (_, [theirs]) if ours == *theirs => true,
            (_, [theirs, ..]) if !ours.is_success() || !theirs.is_success() => false,
            (Rule::Scores, [theirs]) => ours.map(&plain_score) == theirs.map(&plain_score),
            (Rule::Unordered { width }, [theirs]) => {
                shape(ours) == shape(theirs) && groups(ours, width) == groups(theirs, width)
            }
            (Rule::Time { unit_ms }, [theirs]) => {
                let number = |reply: &Reply| reply.text().parse::<i64>().ok().filter(|number| *number > 0);
                let is_close = |(a, b): (i64, i64)| (a - b).abs() < SLOWER_MS / unit_ms;
                let agree =
                    |(a, b): (&Reply, Reply)| *a == b || number(a).zip(number(&b)).is_some_and(is_close);
                shape(ours) == shape(theirs) && ours.leaves().iter().zip(theirs.leaves()).all(agree)
            }
            (Rule::Report, [theirs]) => is_same_report(ours, &without_newer_fields(theirs)),
            (Rule::Shape, [theirs]) => shape(ours) == shape(theirs),
            (Rule::Random { width, .. }, [theirs, all]) => {
                let chosen = groups(&ours.map(&unsigned_zero), width);
                let may_repeat = command.get(2).is_some_and(|count| count.starts_with(b"-"));
                shape(ours) == shape(theirs)
                    && is_subset(&chosen, &groups(&all.map(&unsigned_zero), width))
                    && (may_repeat || chosen.is_sorted_by(|a, b| a < b))
            }
            (Rule::Pop, [_, theirs, _, removed]) => {
                shape(ours) == shape(theirs) && removed.text() == ours.leaves().len().to_string()
            }
            (Rule::Scan { width }, [_, all]) => match (ours, all.items()) {
                (Reply::Aggregate(b'*', page), [_, all]) if page.len() == 2 => {
                    let [found, all] = [&page[1], all].map(|items| scanned(command, items, width));
                    let is_complete = page[0].text() == "0";
                    (page[0].kind(), page[1].kind()) == (b'$', b'*')
                        && if is_complete { found == all } else { is_subset(&found, &all) }
                }
                _ => false,
            },
            _ => false,
        }
    }
}

fn is_same_report(ours: &Reply, theirs: &Reply) -> bool {
    let (Reply::Aggregate(_, items), true) = (ours, shape(ours) == shape(theirs)) else {
        return ours == theirs;
    };
    // A pending entry ends with a time and a count.
    let is_pending =
        matches!(items.as_slice(), [_, .., time, count] if [time.kind(), count.kind()] == *b"::");
    items.iter().zip(theirs.items()).enumerate().all(|(at, (ours, theirs))| {
        let label = if at % 2 == 1 && ours.kind() == b':' { items[at - 1].text() } else { String::new() };
        let is_time = matches!(label.as_str(), "idle" | "inactive" | "seen-time" | "active-time");
        if is_time || (is_pending && at == items.len() - 2) {
            let [ours, theirs] = [ours, theirs].map(|time| time.text().parse::<i64>().expect("a time"));
            return (ours < 0) == (theirs < 0) && (ours - theirs).abs() < SLOWER_MS;
        }
        label.starts_with("radix-tree") || is_same_report(ours, theirs)
    })
}

fn without_newer_fields(report: &Reply) -> Reply {
    let Reply::Aggregate(kind, items) = report else { return report.clone() };
    let fields = items.chunks(2).filter(|field| !NEWER_FIELDS.contains(&field[0].text().as_str()));
    Reply::Aggregate(*kind, fields.flatten().map(without_newer_fields).collect())
}

/// For a few numbers in a thousand, Redis picks other last digits of the same number.
fn plain_score(text: &[u8]) -> Vec<u8> {
    let is_long = text.len() > 16 && text.contains(&b'.');
    let number = String::from_utf8_lossy(text).parse::<f64>().ok().filter(|_| is_long);
    number.map_or_else(|| unsigned_zero(text), |number| number.to_string().into_bytes())
}

fn unsigned_zero(text: &[u8]) -> Vec<u8> {
    if text == b"-0" { b"0".to_vec() } else { text.to_vec() }
}

/// The types and lengths of a reply.
fn shape(reply: &Reply) -> Reply {
    reply.map(&|_| Vec::new())
}

/// The scalars of a reply in groups of `width`, sorted.
fn groups(reply: &Reply, width: usize) -> Vec<Vec<Reply>> {
    let mut groups: Vec<_> = reply.leaves().chunks(width).map(<[Reply]>::to_vec).collect();
    groups.sort();
    groups
}

/// The items of a scan. Redis writes the scores of a large sorted set with more digits than those of a small one.
fn scanned(command: &Words, items: &Reply, width: usize) -> Vec<Vec<Reply>> {
    let mut groups = groups(items, width);
    if command[0].eq_ignore_ascii_case(b"ZSCAN") {
        for score in groups.iter_mut().filter_map(|group| group.get_mut(1)) {
            let number = score.text().parse::<f64>().expect("a score is a number") + 0.0;
            *score = Reply::Scalar(score.kind(), number.to_string().into_bytes());
        }
    }
    groups
}

fn is_subset(some: &[Vec<Reply>], all: &[Vec<Reply>]) -> bool {
    let all: BTreeSet<_> = all.iter().collect();
    some.iter().all(|group| all.contains(group))
}
