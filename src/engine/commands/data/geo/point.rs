//! Positions on the earth, and distances between them.
//!
//! The earth is a sphere with the radius that Redis uses. The order of floating-point operations decides the last bits
//! of a distance, which STOREDIST shows, so do not rearrange the formulas.

use std::f64::consts::PI;

use crate::engine::commands::decimal::Decimal;
use crate::engine::commands::protocol::{Args, Failure, Output, float};

pub(super) const EARTH_RADIUS_METERS: f64 = 6_372_797.560_856;

/// The bounds of the Web Mercator projection, in degrees.
pub(super) const MAX_LONGITUDE: f64 = 180.0;
pub(super) const MAX_LATITUDE: f64 = 85.051_128_78;

pub(super) const RADIANS_PER_DEGREE: f64 = PI / 180.0;

/// A position in degrees.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Point {
    pub(super) longitude: f64,
    pub(super) latitude: f64,
}

/// A unit of length, as a number of meters.
#[derive(Clone, Copy)]
pub(super) struct Unit(pub(super) f64);

impl Point {
    pub(super) fn parse(args: &mut Args<'_>) -> Result<Point, Failure> {
        let mut degrees = || float(args.word()?).ok_or(Failure::NOT_A_FLOAT);
        let (longitude, latitude) = (degrees()?, degrees()?);
        if longitude.abs() > MAX_LONGITUDE || latitude.abs() > MAX_LATITUDE {
            let text = format!("ERR invalid longitude,latitude pair {longitude:.6},{latitude:.6}");
            return Err(Failure::new(text));
        }
        Ok(Point { longitude, latitude })
    }

    /// The great-circle distance, by the haversine formula.
    pub(super) fn meters_to(self, other: Point) -> f64 {
        let half_sine = |from: f64, to: f64| ((radians(to) - radians(from)) / 2.0).sin();
        let across = half_sine(self.longitude, other.longitude);
        if across == 0.0 {
            return self.meters_along_meridian(other);
        }
        let along = half_sine(self.latitude, other.latitude);
        let cosines = radians(self.latitude).cos() * radians(other.latitude).cos();
        // Rounding can pass 1 for opposite points.
        let haversine = (along * along + cosines * across * across).min(1.0);
        2.0 * EARTH_RADIUS_METERS * haversine.sqrt().asin()
    }

    /// The distance between the two latitudes.
    pub(super) fn meters_along_meridian(self, other: Point) -> f64 {
        EARTH_RADIUS_METERS * (radians(other.latitude) - radians(self.latitude)).abs()
    }

    /// Writes both coordinates with up to 17 decimals.
    pub(super) fn write(self, output: &mut Output) {
        output.array(2);
        for degrees in [self.longitude, self.latitude] {
            output.double_text(Decimal::of_finite(degrees).write().as_bytes());
        }
    }
}

impl Unit {
    pub(super) const METER: Unit = Unit(1.0);

    pub(super) fn parse(args: &mut Args<'_>) -> Result<Unit, Failure> {
        let units = [("M", 1.0), ("KM", 1_000.0), ("FT", 0.3048), ("MI", 1_609.34)];
        let unit = units.into_iter().find(|(name, _)| args.flag(name)).map(|(_, meters)| Unit(meters));
        unit.ok_or(Failure::of("ERR unsupported unit provided. please use M, KM, FT, MI"))
    }

    /// A distance in this unit.
    pub(super) fn convert(self, meters: f64) -> f64 {
        meters / self.0
    }

    /// Writes a distance with four decimals, as a string in both protocols.
    pub(super) fn write(self, meters: f64, output: &mut Output) {
        let scaled = (self.convert(meters) * 1e4).round_ties_even() as u64;
        output.bulk(format!("{}.{:04}", scaled / 10_000, scaled % 10_000).as_bytes());
    }
}

pub(super) fn radians(degrees: f64) -> f64 {
    degrees * RADIANS_PER_DEGREE
}
