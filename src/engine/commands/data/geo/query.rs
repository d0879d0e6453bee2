//! The arguments of a search. They are checked in the order of Redis, so that the same error comes first.

use super::area::{Area, Shape};
use super::members::position;
use super::point::Point;
use crate::engine::commands::protocol::{Args, Failure, Request};
use crate::engine::store::Collection;

/// The way in which a command takes its arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// GEOSEARCH: options give the center and the shape.
    Search,
    /// GEOSEARCHSTORE: the same after a destination.
    SearchStore,
    /// The GEORADIUS family: the center and the radius come before the options.
    Radius { is_by_member: bool, may_store: bool },
}

/// The order of a reply, by distance.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    Ascending,
    Descending,
}

#[derive(Clone, Copy)]
enum Center {
    Member(Point),
    Position(Point),
}

/// The fields that follow each member in a reply.
#[derive(Clone, Copy, Default)]
pub(super) struct Details {
    pub(super) distance: bool,
    pub(super) hash: bool,
    pub(super) position: bool,
}

/// A valid search.
#[derive(Default)]
pub(super) struct Query {
    center: Option<Center>,
    shape: Option<Shape>,
    pub(super) order: Option<Order>,
    pub(super) count: Option<usize>,
    /// Whether the search ends at the first `count` matches.
    pub(super) takes_any: bool,
    pub(super) details: Details,
    /// The position of the key that gets the result.
    pub(super) destination: Option<usize>,
    pub(super) stores_distances: bool,
}

impl Form {
    /// The position of the key that is searched.
    pub(super) fn source(self) -> usize {
        if self == Form::SearchStore { 2 } else { 1 }
    }
}

impl Details {
    pub(super) fn count(self) -> usize {
        usize::from(self.distance) + usize::from(self.hash) + usize::from(self.position)
    }
}

impl Query {
    pub(super) fn parse(form: Form, request: &Request<'_>, index: &Collection) -> Result<Query, Failure> {
        let mut args = request.args(form.source() + 1);
        let mut query = Query { destination: (form == Form::SearchStore).then_some(1), ..Query::default() };
        match form {
            // Redis does not check the radius for an absent key.
            Form::Radius { is_by_member: true, .. } if index.is_empty() => args = request.args(5),
            Form::Radius { is_by_member, .. } => {
                query.center = Some(Center::parse(is_by_member, &mut args, index)?);
                query.shape = Some(Shape::parse_circle(&mut args)?);
            }
            Form::Search | Form::SearchStore => {}
        }
        while !args.is_empty() {
            let is_known = query.read_reply_option(&mut args)?
                || match form {
                    Form::Radius { may_store, .. } => may_store && query.read_destination(&mut args)?,
                    Form::SearchStore if args.flag("STOREDIST") => {
                        query.stores_distances = true;
                        true
                    }
                    Form::Search | Form::SearchStore => query.read_area_option(&mut args, index)?,
                };
            if !is_known {
                return Err(Failure::SYNTAX);
            }
        }
        query.check(form, request)?;
        if query.count.is_some() && !query.takes_any {
            query.order.get_or_insert(Order::Ascending);
        }
        Ok(query)
    }

    /// `None` only if the key is absent.
    pub(super) fn area(&self) -> Option<Area> {
        let (Center::Member(center) | Center::Position(center)) = self.center?;
        Some(Area { center, shape: self.shape? })
    }

    /// Reads the next option, and returns whether it is one that all searches have.
    fn read_reply_option(&mut self, args: &mut Args<'_>) -> Result<bool, Failure> {
        if args.flag("ASC") {
            self.order = Some(Order::Ascending);
        } else if args.flag("DESC") {
            self.order = Some(Order::Descending);
        } else if args.option("COUNT", 1) {
            let count = usize::try_from(args.integer()?).ok().filter(|count| *count > 0);
            self.count = Some(count.ok_or(Failure::of("ERR COUNT must be > 0"))?);
        } else if args.flag("ANY") {
            self.takes_any = true;
        } else if args.flag("WITHDIST") {
            self.details.distance = true;
        } else if args.flag("WITHHASH") {
            self.details.hash = true;
        } else if args.flag("WITHCOORD") {
            self.details.position = true;
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn read_destination(&mut self, args: &mut Args<'_>) -> Result<bool, Failure> {
        let stores_distances = args.option("STOREDIST", 1);
        if !stores_distances && !args.option("STORE", 1) {
            return Ok(false);
        }
        self.destination = Some(args.skip()?);
        self.stores_distances = stores_distances;
        Ok(true)
    }

    /// An option may be repeated, but excludes its alternative.
    fn read_area_option(&mut self, args: &mut Args<'_>, index: &Collection) -> Result<bool, Failure> {
        if !matches!(self.center, Some(Center::Position(_))) && args.option("FROMMEMBER", 1) {
            self.center = Some(Center::parse(true, args, index)?);
        } else if !matches!(self.center, Some(Center::Member(_))) && args.option("FROMLONLAT", 2) {
            self.center = Some(Center::parse(false, args, index)?);
        } else if !self.shape.is_some_and(Shape::is_box) && args.option("BYRADIUS", 2) {
            self.shape = Some(Shape::parse_circle(args)?);
        } else if self.shape.is_none_or(Shape::is_box) && args.option("BYBOX", 3) {
            self.shape = Some(Shape::parse_box(args)?);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn check(&self, form: Form, request: &Request<'_>) -> Result<(), Failure> {
        let is_radius = matches!(form, Form::Radius { .. });
        let missing = |options: &str| {
            let name = String::from_utf8_lossy(request.word(0));
            Err(Failure::new(format!("ERR exactly one of {options} can be specified for {name}")))
        };
        if self.destination.is_some() && self.details.count() > 0 {
            let subject = if is_radius { "STORE option in GEORADIUS" } else { "GEOSEARCHSTORE" };
            Err(Failure::new(format!(
                "ERR {subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options"
            )))
        } else if !is_radius && self.center.is_none() {
            missing("FROMMEMBER or FROMLONLAT")
        } else if !is_radius && self.shape.is_none() {
            missing("BYRADIUS and BYBOX")
        } else if self.takes_any && self.count.is_none() {
            Err(Failure::of("ERR the ANY argument requires COUNT argument"))
        } else {
            Ok(())
        }
    }
}

impl Center {
    /// Any member is valid for an absent key.
    fn parse(is_member: bool, args: &mut Args<'_>, index: &Collection) -> Result<Center, Failure> {
        if !is_member {
            return Point::parse(args).map(Center::Position);
        }
        let point = position(index, args.word()?).or_else(|| index.is_empty().then(Point::default));
        point.map(Center::Member).ok_or(Failure::of("ERR could not decode requested zset member"))
    }
}
