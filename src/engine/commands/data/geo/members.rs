//! Commands that name the members of a geo index.

use super::cell;
use super::point::{Point, Unit};
use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Collection, View};
use crate::model::{Kind, Score};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("geo", &[
    row("geoadd", -5, "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]", "3.2.0", "write denyoom geo")
        .summary("Sets the positions of members of a geo index").adds("zadd").key(1, "RW update").run(geoadd),
    row("geodist", -4, "key member1 member2 [M | KM | FT | MI]", "3.2.0", "readonly geo")
        .summary("Returns the distance between two members").key(1, "RO access").run(geodist),
    row("geohash", -2, "key [member [member ...]]", "3.2.0", "readonly geo")
        .summary("Returns the positions of members as geohash strings").key(1, "RO access").run(geohash),
    row("geopos", -2, "key [member [member ...]]", "3.2.0", "readonly geo")
        .summary("Returns the longitude and latitude of members").key(1, "RO access").run(geopos),
]);

pub(super) fn position(index: &Collection, member: &[u8]) -> Option<Point> {
    index.score(member).map(cell::position)
}

fn geoadd(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut args = request.args(2);
    let (mut only_new, mut only_existing, mut counts_updates) = (false, false, false);
    loop {
        if args.flag("NX") {
            only_new = true;
        } else if args.flag("XX") {
            only_existing = true;
        } else if args.flag("CH") {
            counts_updates = true;
        } else {
            break;
        }
    }
    if args.is_empty() || !args.len().is_multiple_of(3) || only_new && only_existing {
        return Err(Failure::SYNTAX);
    }
    let mut members = Vec::with_capacity(args.len() / 3);
    while !args.is_empty() {
        let score = Score::new(cell::score(Point::parse(&mut args)?));
        members.push((args.word()?, score));
    }
    let allows = |old: Option<&[u8]>, _: &Score| if old.is_some() { !only_new } else { !only_existing };
    let (changed, added) =
        view.put_elements(&request.key(1)?, Kind::SortedSet, members.iter().copied(), allows)?;
    output.count(if counts_updates { changed } else { added });
    Ok(())
}

fn geodist(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let unit = match request.len() {
        4 => Unit::METER,
        5 => Unit::parse(&mut request.args(4))?,
        _ => return Err(Failure::SYNTAX),
    };
    let index = view.collection(&request.key(1)?, Kind::SortedSet)?;
    match position(index, request.word(2)).zip(position(index, request.word(3))) {
        Some((from, to)) => unit.write(from.meters_to(to), output),
        None => output.null(),
    }
    Ok(())
}

fn geohash(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let index = view.collection(&request.key(1)?, Kind::SortedSet)?;
    output.array(request.len() - 2);
    request.words(2).for_each(|member| output.bulk_or_null(position(index, member).map(cell::text)));
    Ok(())
}

fn geopos(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let index = view.collection(&request.key(1)?, Kind::SortedSet)?;
    output.array(request.len() - 2);
    for member in request.words(2) {
        match position(index, member) {
            Some(point) => point.write(output),
            None => output.null_array(),
        }
    }
    Ok(())
}
