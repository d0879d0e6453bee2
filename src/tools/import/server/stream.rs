//! Reads and rebuilds a stream with its groups, consumers and pending entries.
//!
//! A pending entry may have been deleted from the stream, but XCLAIM accepts only entries that exist. So the copy gets
//! a placeholder for each such entry, until the groups are complete. No command sets the idle time of a consumer.

use std::collections::BTreeSet;
use std::fmt;

use super::link::{Link, bytes, count, field, items, text, tuple, words};
use super::value::{Detail, Fingerprint, Words};
use super::write::{check_sizes, send};
use crate::tools::client::{Cmd, Value, cmd};
use crate::tools::import::error::KeyError;

/// Pending entries that one command reads.
const PENDING_PAGE: u64 = 1_000;

/// The ID of an entry: its milliseconds in the upper half, and its sequence number in the lower.
#[derive(Clone, Copy, Debug, Hash, PartialEq, Eq, PartialOrd, Ord)]
struct Id(u128);

impl Id {
    fn parse(value: Value) -> Result<Id, String> {
        let text = text(value);
        let halves =
            text.split_once('-').and_then(|(time, number)| time.parse().ok().zip(number.parse().ok()));
        let (time, number): (u64, u64) = halves.ok_or_else(|| format!("invalid stream ID {text:?}"))?;
        Ok(Id(u128::from(time) << 64 | u128::from(number)))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.0 >> 64, self.0 as u64)
    }
}

/// A stream without its entries.
struct Head {
    last: Id,
    /// The number of entries ever added, and the greatest deleted ID. Redis has them from 7.0.
    history: Option<(u64, Id)>,
    groups: Vec<Group>,
}

struct Group {
    name: Vec<u8>,
    delivered: Id,
    entries_read: Option<u64>,
    consumers: Words,
    pending: Vec<Pending>,
}

struct Pending {
    id: Id,
    consumer: Vec<u8>,
    /// `None` for an entry that XNACK has released.
    idle_ms: Option<u64>,
    deliveries: u64,
}

/// Adds the entries, the last ID and the groups. Idle times pass and old servers lack counters, so neither counts.
pub(crate) fn fingerprint(
    link: &mut Link,
    key: &[u8],
    step: u64,
    detail: Detail,
    into: &mut Fingerprint,
) -> Result<(), KeyError> {
    let head = head(link, key)?;
    into.add(head.last);
    for group in &head.groups {
        into.add(("group", &group.name, group.delivered));
        // The consumer with the empty name holds the released entries, which have none in Redis.
        for consumer in group.consumers.iter().filter(|name| detail == Detail::All && !name.is_empty()) {
            into.add(("consumer", &group.name, consumer));
        }
        for pending in &group.pending {
            let deliveries = (detail == Detail::All).then_some(pending.deliveries);
            into.add(("pending", &group.name, pending.id, &pending.consumer, deliveries));
        }
    }
    let range =
        |start: Id| cmd("XRANGE").arg(key).arg(start.to_string()).arg("+").arg("COUNT").arg(step).take();
    pages(link, step, range, |page| {
        page.into_iter().for_each(|(id, [_, fields])| into.add((id, words(fields))));
        Ok(())
    })
}

/// Copies the stream `key` to the new key `copy`, `step` entries at a time.
pub(crate) fn copy(
    source: &mut Link,
    key: &[u8],
    step: u64,
    target: &mut Link,
    copy: &[u8],
) -> Result<(), KeyError> {
    let head = head(source, key)?;
    let mut pending: BTreeSet<Id> =
        head.groups.iter().flat_map(|group| &group.pending).map(|one| one.id).collect();
    let placeholder = |id: &Id| cmd("XADD").arg(copy).arg(id.to_string()).arg("deleted").arg("").take();
    // This pair creates an empty stream.
    target.all(&[
        cmd("XGROUP").arg("CREATE").arg(copy).arg("import").arg(0).arg("MKSTREAM").take(),
        cmd("XGROUP").arg("DESTROY").arg(copy).arg("import").take(),
    ])?;
    let mut deleted = Vec::new();
    let mut first = None;
    let last = head.last.to_string();
    let range =
        |start: Id| cmd("XRANGE").arg(key).arg(start.to_string()).arg(&last).arg("COUNT").arg(step).take();
    pages(source, step, range, |page| {
        let mut commands = Vec::new();
        for (id, [_, fields]) in page {
            first.get_or_insert(id);
            while let Some(earlier) = pending.first().copied().filter(|earlier| *earlier <= id) {
                pending.remove(&earlier);
                if earlier < id {
                    commands.push(placeholder(&earlier));
                    deleted.push(earlier);
                }
            }
            let fields = words(fields);
            check_sizes(&fields)?;
            commands.push(cmd("XADD").arg(copy).arg(id.to_string()).arg(fields).take());
        }
        send(target, commands)
    })?;
    send(target, pending.iter().map(placeholder))?;
    deleted.extend(pending);

    let mut set_id = cmd("XSETID").arg(copy).arg(&last).take();
    if let Some((added, greatest)) = head.history {
        set_id.arg("ENTRIESADDED").arg(added).arg("MAXDELETEDID").arg(greatest.to_string());
    }
    target.call(&set_id)?;
    head.groups.iter().try_for_each(|group| create_group(target, copy, group))?;
    send(target, removals(copy, first, &deleted))
}

/// The commands that remove placeholders. Those before the `first` entry are trimmed, which leaves the greatest deleted
/// ID as it is.
fn removals(key: &[u8], first: Option<Id>, placeholders: &[Id]) -> Vec<Cmd> {
    let Some(first) = first else { return vec![cmd("XTRIM").arg(key).arg("MAXLEN").arg(0).take()] };
    let trim = cmd("XTRIM").arg(key).arg("MINID").arg(first.to_string()).take();
    let later = placeholders.iter().filter(|id| **id > first);
    [trim].into_iter().chain(later.map(|id| cmd("XDEL").arg(key).arg(id.to_string()).take())).collect()
}

fn create_group(target: &mut Link, key: &[u8], group: &Group) -> Result<(), KeyError> {
    let name = &group.name;
    let mut create = cmd("XGROUP").arg("CREATE").arg(key).arg(name).arg(group.delivered.to_string()).take();
    if let Some(read) = group.entries_read {
        create.arg("ENTRIESREAD").arg(read);
    }
    let consumer = |consumer| cmd("XGROUP").arg("CREATECONSUMER").arg(key).arg(name).arg(consumer).take();
    let claim = |pending: &Pending| {
        let mut claim = cmd("XCLAIM");
        claim.arg(key).arg(name).arg(&pending.consumer).arg(0).arg(pending.id.to_string());
        claim.arg(if pending.idle_ms.is_some() { "IDLE" } else { "TIME" }).arg(pending.idle_ms.unwrap_or(0));
        claim.arg("RETRYCOUNT").arg(pending.deliveries);
        claim.arg("FORCE").arg("JUSTID").take()
    };
    let consumers = group.consumers.iter().map(consumer);
    send(target, [create].into_iter().chain(consumers).chain(group.pending.iter().map(claim)))
}

fn head(link: &mut Link, key: &[u8]) -> Result<Head, KeyError> {
    let stream = items(link.call(cmd("XINFO").arg("STREAM").arg(key))?);
    let greatest_deleted = Id::parse(field(&stream, "max-deleted-entry-id")).ok();
    let groups = items(link.call(cmd("XINFO").arg("GROUPS").arg(key))?);
    Ok(Head {
        last: Id::parse(field(&stream, "last-generated-id"))?,
        history: count(&field(&stream, "entries-added")).zip(greatest_deleted),
        groups: groups.into_iter().map(|one| group(link, key, &items(one))).collect::<Result<_, _>>()?,
    })
}

fn group(link: &mut Link, key: &[u8], info: &[Value]) -> Result<Group, KeyError> {
    let name = bytes(field(info, "name"));
    let consumers = items(link.call(cmd("XINFO").arg("CONSUMERS").arg(key).arg(&name))?);
    let mut pending = Vec::new();
    let range = |start: Id| {
        cmd("XPENDING").arg(key).arg(&name).arg(start.to_string()).arg("+").arg(PENDING_PAGE).take()
    };
    pages(link, PENDING_PAGE, range, |page| {
        pending.extend(page.into_iter().map(|(id, [_, consumer, idle, deliveries])| Pending {
            id,
            consumer: bytes(consumer),
            idle_ms: count(&idle),
            deliveries: count(&deliveries).unwrap_or(0),
        }));
        Ok(())
    })?;
    Ok(Group {
        name,
        delivered: Id::parse(field(info, "last-delivered-id"))?,
        entries_read: count(&field(info, "entries-read")),
        consumers: consumers.into_iter().map(|one| bytes(field(&items(one), "name"))).collect(),
        pending,
    })
}

/// Reads pages of `step` rows that begin with an ID. `range` makes the command for the rows from an ID on.
fn pages<const N: usize>(
    link: &mut Link,
    step: u64,
    range: impl Fn(Id) -> Cmd,
    mut take: impl FnMut(Vec<(Id, [Value; N])>) -> Result<(), KeyError>,
) -> Result<(), KeyError> {
    let mut next = Some(Id(0));
    while let Some(start) = next {
        let mut page = Vec::new();
        for row in items(link.call(&range(start))?) {
            let row: [Value; N] = tuple(row);
            page.push((Id::parse(row.first().cloned().unwrap_or_default())?, row));
        }
        let is_full = page.len() as u64 == step;
        next = page.last().filter(|_| is_full).and_then(|(id, _)| id.0.checked_add(1)).map(Id);
        take(page)?;
    }
    Ok(())
}
