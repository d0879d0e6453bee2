//! Commands that find the members within a circle or a box. They read only the members of the cells that cover it.

use std::cmp::Ordering;

use super::area::Area;
use super::cell;
use super::point::Unit;
use super::query::{Details, Form, Order, Query};
use crate::engine::commands::data::keyed;
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Kind, Score};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("geo", &[
    row("georadius", -6, "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
        "3.2.0", "write denyoom movablekeys geo")
        .summary("Lists or stores the members within a distance of a position").adds("georadiusstore").key(1, "RO access")
        .option_key(&["STORE", "STOREDIST"], 6, "OW update").run(georadius),
    row("georadius_ro", -6, "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
        "3.2.10", "readonly geo")
        .summary("Lists the members within a distance of a position").key(1, "RO access").run(georadius_ro),
    row("georadiusbymember", -5, "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
        "3.2.0", "write denyoom movablekeys geo")
        .summary("Lists or stores the members within a distance of a member").adds("georadiusstore").key(1, "RO access")
        .option_key(&["STORE", "STOREDIST"], 5, "OW update").run(georadiusbymember),
    row("georadiusbymember_ro", -5, "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
        "3.2.10", "readonly geo")
        .summary("Lists the members within a distance of a member").key(1, "RO access").run(georadiusbymember_ro),
    row("geosearch", -7, "key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
        "6.2.0", "readonly geo")
        .summary("Lists the members within a circle or a box").key(1, "RO access").run(geosearch),
    row("geosearchstore", -8, "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
        "6.2.0", "write denyoom geo")
        .summary("Stores the members within a circle or a box").adds("geosearchstore").key(1, "OW update").key(2, "RO access").run(geosearchstore),
]);

/// The work to check one member of a cell.
const CHECK_BYTES: u64 = 8;

/// The list of matches grows by at least this many.
const MIN_GROWTH: usize = 64;

/// A member within the area.
#[derive(Clone, Copy)]
struct Match<'a> {
    member: &'a [u8],
    score: f64,
    meters: f64,
}

impl Order {
    /// Members at the same distance keep the order of the sorted set.
    fn compare(self, a: &Match<'_>, b: &Match<'_>) -> Ordering {
        let by_distance = a.meters.total_cmp(&b.meters);
        let by_distance = if self == Order::Ascending { by_distance } else { by_distance.reverse() };
        by_distance.then_with(|| a.score.total_cmp(&b.score).then_with(|| a.member.cmp(b.member)))
    }

    /// Keeps the first `count` matches, in any order.
    fn select(self, matches: &mut Vec<Match<'_>>, count: usize) {
        if count < matches.len() {
            matches.select_nth_unstable_by(count, |a, b| self.compare(a, b));
            matches.truncate(count);
        }
    }
}

/// The members that a query returns. With COUNT, the memory follows the count and not the number of matches.
fn find<'a>(
    index: &'a Collection,
    area: &Area,
    query: &Query,
    view: &mut View<'_>,
) -> Result<Vec<Match<'a>>, Failure> {
    let (mut matches, count) = (Vec::new(), query.count.unwrap_or(usize::MAX));
    'cells: for cell in area.cells() {
        let scores = cell.scores();
        let members = index.range(index.count_below(scores.start, false)..usize::MAX);
        let members = members.map(|(member, score)| (member, keyed::score(score)));
        for (member, score) in members.take_while(|(_, score)| *score < scores.end) {
            view.spend(CHECK_BYTES)?;
            let Some(meters) = area.meters_to(cell::position(score)) else { continue };
            if matches.len() == matches.capacity() {
                if let Some(order) = query.order.filter(|_| count <= matches.len() / 2) {
                    order.select(&mut matches, count);
                } else {
                    let growth = MIN_GROWTH.max(matches.len() / 2);
                    view.allocate(growth * size_of::<Match<'_>>())?;
                    matches.reserve_exact(growth);
                }
            }
            matches.push(Match { member, score, meters });
            if query.takes_any && matches.len() == count {
                break 'cells;
            }
        }
    }
    if let Some(order) = query.order {
        order.select(&mut matches, count);
        matches.sort_unstable_by(|a, b| order.compare(a, b));
    }
    Ok(matches)
}

fn write(matches: &[Match<'_>], details: Details, unit: Unit, output: &mut Output) {
    output.array(matches.len());
    for found in matches {
        if details.count() > 0 {
            output.array(1 + details.count());
        }
        output.bulk(found.member);
        if details.distance {
            unit.write(found.meters, output);
        }
        if details.hash {
            output.integer(found.score as i64);
        }
        if details.position {
            cell::position(found.score).write(output);
        }
    }
}

fn search(
    form: Form,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let index = view.collection(&request.key(form.source())?, Kind::SortedSet)?.clone();
    let query = Query::parse(form, request, &index)?;
    let (matches, unit) = match query.area() {
        Some(area) => (find(&index, &area, &query, view)?, area.shape.unit),
        None => (Vec::new(), Unit::METER),
    };
    let Some(destination) = query.destination else {
        write(&matches, query.details, unit, output);
        return Ok(());
    };
    output.count(matches.len());
    let score =
        |found: &Match<'_>| if query.stores_distances { unit.convert(found.meters) } else { found.score };
    let members = matches.iter().map(|found| (found.member, Score::new(score(found))));
    Ok(view.store(&request.key(destination)?, Kind::SortedSet, members)?)
}

fn georadius(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    search(Form::Radius { is_by_member: false, may_store: true }, request, view, output)
}

fn georadius_ro(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    search(Form::Radius { is_by_member: false, may_store: false }, request, view, output)
}

fn georadiusbymember(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    search(Form::Radius { is_by_member: true, may_store: true }, request, view, output)
}

fn georadiusbymember_ro(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    search(Form::Radius { is_by_member: true, may_store: false }, request, view, output)
}

fn geosearch(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    search(Form::Search, request, view, output)
}

fn geosearchstore(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    search(Form::SearchStore, request, view, output)
}
