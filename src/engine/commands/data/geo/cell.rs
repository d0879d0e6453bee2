//! Geohashes: the cells of a grid that has 2^depth columns and as many rows.
//!
//! The hash of a cell interleaves the bits of its column and its row, the column first. So the cells within a larger
//! cell have consecutive hashes. The score of a member is the hash of its cell in the finest grid.

use std::ops::Range;

use super::point::{MAX_LATITUDE, MAX_LONGITUDE, Point};

/// The depth of the finest grid. Its hashes have 52 bits, so a score holds them exactly.
pub(super) const MAX_DEPTH: u32 = 26;

/// The digits of a geohash as text.
const DIGITS: &[u8; 32] = b"0123456789bcdefghjkmnpqrstuvwxyz";

/// A cell. As in Redis, a point on the eastern or northern edge of the grid is in a column or row beyond the last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cell {
    column: u32,
    row: u32,
    depth: u32,
}

impl Cell {
    pub(super) fn of(point: Point, depth: u32) -> Cell {
        Cell::in_grid(point, depth, MAX_LATITUDE)
    }

    fn in_grid(point: Point, depth: u32, max_latitude: f64) -> Cell {
        let index = |degrees: f64, max: f64| ((degrees + max) / (2.0 * max) * f64::from(1 << depth)) as u32;
        Cell {
            column: index(point.longitude, MAX_LONGITUDE),
            row: index(point.latitude, max_latitude),
            depth,
        }
    }

    /// The cell that is up to one column east and one row north, or west and south if negative. The grid wraps around.
    pub(super) fn neighbor(self, east: i32, north: i32) -> Cell {
        let shift = |index: u32, by: i32| {
            if by == 0 { index } else { index.wrapping_add_signed(by) % (1 << self.depth) }
        };
        Cell { column: shift(self.column, east), row: shift(self.row, north), ..self }
    }

    pub(super) fn longitudes(self) -> Range<f64> {
        self.span(self.column, MAX_LONGITUDE)
    }

    pub(super) fn latitudes(self) -> Range<f64> {
        self.span(self.row, MAX_LATITUDE)
    }

    /// The scores of the members within it.
    pub(super) fn scores(self) -> Range<f64> {
        let score = |hash: u64| (hash << (2 * (MAX_DEPTH - self.depth))) as f64;
        score(self.hash())..score(self.hash() + 1)
    }

    fn span(self, index: u32, max: f64) -> Range<f64> {
        let edge = |index: f64| index / f64::from(1 << self.depth) * (2.0 * max) - max;
        edge(f64::from(index))..edge(f64::from(index) + 1.0)
    }

    fn hash(self) -> u64 {
        spread(self.column) << 1 | spread(self.row)
    }
}

pub(super) fn score(point: Point) -> f64 {
    Cell::of(point, MAX_DEPTH).hash() as f64
}

/// The center of the cell with this score. A score that is no geohash gives some valid point.
pub(super) fn position(score: f64) -> Point {
    let hash = (score as i64).cast_unsigned();
    let cell = Cell { column: gather(hash >> 1), row: gather(hash), depth: MAX_DEPTH };
    let center = |span: Range<f64>, max: f64| span.start.midpoint(span.end).clamp(-max, max);
    Point {
        longitude: center(cell.longitudes(), MAX_LONGITUDE),
        latitude: center(cell.latitudes(), MAX_LATITUDE),
    }
}

/// The standard geohash, whose grid reaches the poles. Redis writes ten digits and a zero.
pub(super) fn text(point: Point) -> [u8; 11] {
    let hash = Cell::in_grid(point, MAX_DEPTH, 90.0).hash();
    std::array::from_fn(|at| if at < 10 { DIGITS[(hash >> (47 - 5 * at)) as usize % 32] } else { b'0' })
}

/// Masks of alternating runs of ones and zeros, with runs of 1, 2, 4, 8, 16 and 32 bits.
const RUNS: [u64; 6] = [
    u64::MAX / 0x3,
    u64::MAX / 0x5,
    u64::MAX / 0x11,
    u64::MAX / 0x101,
    u64::MAX / 0x1_0001,
    u64::MAX / 0x1_0000_0001,
];

/// Moves bit `n` to bit `2n`.
fn spread(index: u32) -> u64 {
    (0..5).rev().fold(u64::from(index), |bits, step| (bits | bits << (1 << step)) & RUNS[step])
}

/// Moves bit `2n` to bit `n`, and drops the odd bits.
fn gather(hash: u64) -> u32 {
    (0..5).fold(hash & RUNS[0], |bits, step| (bits | bits >> (1 << step)) & RUNS[step + 1]) as u32
}
