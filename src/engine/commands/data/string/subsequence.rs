//! LCS: the longest common subsequence of two values.

use crate::engine::commands::protocol::{Failure, Output, Request};
use crate::engine::commands::spec::{Family, row};
use crate::engine::store::{Fault, View};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("string", &[
    row("lcs", -3, "key1 key2 [LEN] [IDX] [MINMATCHLEN len] [WITHMATCHLEN]", "7.0.0", "readonly string")
        .summary("Finds the longest common subsequence of two values").keys(1, 2, 1, "RO access").run(lcs),
]);

/// Most cells of the table, four bytes each. Other requests wait while it is filled.
const MAX_CELLS: usize = 16 << 20;

/// The options of LCS.
#[derive(Default)]
struct Options {
    length: bool,
    places: bool,
    with_length: bool,
    least: i64,
}

impl Options {
    fn read(request: &Request<'_>) -> Result<Options, Failure> {
        let (mut options, mut args) = (Options::default(), request.args(3));
        while !args.is_empty() {
            if args.flag("LEN") {
                options.length = true;
            } else if args.flag("IDX") {
                options.places = true;
            } else if args.flag("WITHMATCHLEN") {
                options.with_length = true;
            } else if args.option("MINMATCHLEN", 1) {
                options.least = args.integer()?.max(0);
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        if options.length && options.places {
            let text = "ERR If you want both the length and indexes, please just use IDX.";
            return Err(Failure::of(text));
        }
        Ok(options)
    }
}

/// A piece that both values share: its start in each, and its length.
#[derive(Clone, Copy)]
struct Match {
    first: usize,
    second: usize,
    length: usize,
}

/// Length of the subsequence for all pairs of prefixes, a row for each of the first value.
struct Table {
    cells: Vec<u32>,
    width: usize,
}

impl Table {
    /// `None`: it would take more than `most_bytes`.
    fn new(first: &[u8], second: &[u8], most_bytes: u64) -> Option<Table> {
        let width = second.len() + 1;
        let count = (first.len() + 1).checked_mul(width).filter(|count| *count <= MAX_CELLS)?;
        if count as u64 * 4 > most_bytes {
            return None;
        }
        let mut cells = vec![0; count];
        for (row, a) in first.iter().enumerate() {
            let (above, below) = cells.split_at_mut((row + 1) * width);
            let above = above.get(row * width..).unwrap_or_default();
            let (mut left, mut diagonal) = (0, 0);
            let pairs = second.iter().zip(above.iter().skip(1)).zip(below.iter_mut().skip(1));
            for ((b, up), cell) in pairs {
                left = if a == b { diagonal + 1 } else { left.max(*up) };
                diagonal = *up;
                *cell = left;
            }
        }
        Some(Table { cells, width })
    }

    fn at(&self, row: usize, column: usize) -> u32 {
        self.cells.get(row * self.width + column).copied().unwrap_or(0)
    }

    /// The pieces of the subsequence, the last one first.
    fn matches(&self, first: &[u8], second: &[u8]) -> Vec<Match> {
        let (mut row, mut column) = (first.len(), second.len());
        let (mut found, mut is_open) = (Vec::<Match>::new(), false);
        while row > 0 && column > 0 {
            if first.get(row - 1) == second.get(column - 1) {
                (row, column) = (row - 1, column - 1);
                match found.last_mut() {
                    Some(last) if is_open => {
                        *last = Match { first: row, second: column, length: last.length + 1 };
                    }
                    _ => found.push(Match { first: row, second: column, length: 1 }),
                }
                is_open = true;
            } else {
                is_open = false;
                if self.at(row - 1, column) > self.at(row, column - 1) {
                    row -= 1;
                } else {
                    column -= 1;
                }
            }
        }
        found
    }
}

fn lcs(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let mut value = |at| match view.string(&request.key(at)?) {
        Err(Fault::WrongType) => Err(Failure::of("ERR The specified keys must contain string values")),
        string => Ok(string?.cloned().unwrap_or_default()),
    };
    let (first, second) = (value(1)?, value(2)?);
    let options = Options::read(request)?;
    let text = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len";
    let table = Table::new(&first, &second, view.max_value_bytes()).ok_or(Failure::of(text))?;
    view.spend(size_of_val(table.cells.as_slice()) as u64)?;
    let length = table.at(first.len(), second.len());
    if options.length {
        output.integer(i64::from(length));
        return Ok(());
    }
    let matches = table.matches(&first, &second);
    if !options.places {
        let pieces = matches.iter().rev().filter_map(|m| first.get(m.first..m.first + m.length));
        output.bulk(&pieces.collect::<Vec<_>>().concat());
        return Ok(());
    }
    let shown: Vec<_> = matches.iter().filter(|found| found.length as i64 >= options.least).collect();
    output.map(2);
    output.bulk(b"matches");
    output.array(shown.len());
    for found in shown {
        output.array(2 + usize::from(options.with_length));
        for start in [found.first, found.second] {
            output.array(2);
            output.count(start);
            output.count(start + found.length - 1);
        }
        if options.with_length {
            output.count(found.length);
        }
    }
    output.bulk(b"len");
    output.integer(i64::from(length));
    Ok(())
}
