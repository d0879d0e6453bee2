//! The area of a search, and the cells that cover it.
//!
//! A search reads the cell of the center and up to eight neighbors. The size and the order of these cells are those of
//! Redis, because they decide the order of an unsorted reply, and the members that `COUNT .. ANY` finds.

use std::ops::Range;

use super::cell::{Cell, MAX_DEPTH};
use super::point::{EARTH_RADIUS_METERS, Point, RADIANS_PER_DEGREE, Unit, radians};
use crate::engine::commands::protocol::{Args, Failure, float};

/// Half the width of the Web Mercator projection.
const HALF_EQUATOR_METERS: f64 = 20_037_726.37;

/// Exceeds the rounding error of a distance.
const ROUNDING_METERS: f64 = 1.0;

/// The steps east and north to each cell, in the order of the search.
const NEIGHBORS: [(i32, i32); 9] =
    [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];

/// A circle or a box.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    is_box: bool,
    /// From the center to the eastern and to the northern edge, in `unit`.
    half_width: f64,
    half_height: f64,
    pub(super) unit: Unit,
}

/// A shape around a point.
#[derive(Clone, Copy)]
pub(super) struct Area {
    pub(super) center: Point,
    pub(super) shape: Shape,
}

impl Shape {
    pub(super) fn parse_circle(args: &mut Args<'_>) -> Result<Shape, Failure> {
        let radius = float(args.word()?).ok_or(Failure::of("ERR need numeric radius"))?;
        if radius < 0.0 {
            return Err(Failure::of("ERR radius cannot be negative"));
        }
        Ok(Shape { is_box: false, half_width: radius, half_height: radius, unit: Unit::parse(args)? })
    }

    pub(super) fn parse_box(args: &mut Args<'_>) -> Result<Shape, Failure> {
        let width = float(args.word()?).ok_or(Failure::of("ERR need numeric width"))?;
        let height = float(args.word()?).ok_or(Failure::of("ERR need numeric height"))?;
        if width < 0.0 || height < 0.0 {
            return Err(Failure::of("ERR height or width cannot be negative"));
        }
        Ok(Shape {
            is_box: true,
            half_width: width / 2.0,
            half_height: height / 2.0,
            unit: Unit::parse(args)?,
        })
    }

    pub(super) fn is_box(self) -> bool {
        self.is_box
    }

    /// Half the width and half the height.
    fn half_meters(self) -> [f64; 2] {
        [self.half_width * self.unit.0, self.half_height * self.unit.0]
    }

    /// The distance of its farthest point from the center.
    fn reach_meters(self) -> f64 {
        let Shape { is_box, half_width: east, half_height: north, unit } = self;
        unit.0 * if is_box { (east * east + north * north).sqrt() } else { east }
    }
}

impl Area {
    /// The distance of a point from the center, if the point is within the area.
    pub(super) fn meters_to(&self, point: Point) -> Option<f64> {
        let [half_width, half_height] = self.shape.half_meters();
        let north = self.center.meters_along_meridian(point);
        if self.shape.is_box {
            let abreast = Point { longitude: self.center.longitude, ..point };
            let is_within = north <= half_height && point.meters_to(abreast) <= half_width;
            is_within.then(|| self.center.meters_to(point))
        } else if north > half_height + ROUNDING_METERS {
            // This saves the trigonometry for many points of a cell.
            None
        } else {
            Some(self.center.meters_to(point)).filter(|meters| *meters <= half_width)
        }
    }

    /// The cells to search. None is repeated.
    pub(super) fn cells(&self) -> Vec<Cell> {
        let (longitudes, latitudes) = self.bounds();
        let mut depth = self.estimated_depth();
        let mut middle = Cell::of(self.center, depth);
        let sticks_out = middle.neighbor(0, 1).latitudes().end < latitudes.end
            || middle.neighbor(0, -1).latitudes().start > latitudes.start
            || middle.neighbor(1, 0).longitudes().end < longitudes.end
            || middle.neighbor(-1, 0).longitudes().start > longitudes.start;
        if sticks_out && depth > 1 {
            depth -= 1;
            middle = Cell::of(self.center, depth);
        }
        let is_beyond = |step: i32, cell: Range<f64>, bounds: &Range<f64>| {
            depth > 1 && (step < 0 && cell.start < bounds.start || step > 0 && cell.end > bounds.end)
        };
        let mut cells = Vec::with_capacity(NEIGHBORS.len());
        for (east, north) in NEIGHBORS {
            let cell = middle.neighbor(east, north);
            let is_outside = is_beyond(east, middle.longitudes(), &longitudes)
                || is_beyond(north, middle.latitudes(), &latitudes);
            if !is_outside && !cells.contains(&cell) {
                cells.push(cell);
            }
        }
        cells
    }

    /// The longitudes and latitudes that enclose the area. It spans the most degrees at the edge nearer to a pole.
    fn bounds(&self) -> (Range<f64>, Range<f64>) {
        let Point { longitude, latitude } = self.center;
        let [east, north] = self.shape.half_meters().map(|meters| meters / EARTH_RADIUS_METERS);
        let north = north / RADIANS_PER_DEGREE;
        let polar_edge = if latitude < 0.0 { latitude - north } else { latitude + north };
        let east = east / radians(polar_edge).cos() / RADIANS_PER_DEGREE;
        (longitude - east..longitude + east, latitude - north..latitude + north)
    }

    /// The depth at which a cell is about as large as the area. Cells are narrower near the poles.
    fn estimated_depth(&self) -> u32 {
        let reach = self.shape.reach_meters();
        let doublings = std::iter::successors(Some(reach), |meters| Some(meters * 2.0))
            .take_while(|meters| *meters < HALF_EQUATOR_METERS)
            .take(2 * MAX_DEPTH as usize)
            .count() as u32;
        let latitude = self.center.latitude.abs();
        doublings
            .saturating_sub(1 + u32::from(latitude > 66.0) + u32::from(latitude > 80.0))
            .clamp(1, MAX_DEPTH)
    }
}
