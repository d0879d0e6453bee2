//! BITFIELD: reads and changes big-endian integers of any width at any bit offset of a string.

use std::ops::{Range, RangeInclusive};

use super::bitmap::parse_offset;
use super::difference;
use crate::engine::commands::protocol::{Args, Failure, Output, Request, integer};
use crate::engine::commands::spec::{Family, finders, row};
use crate::engine::store::View;
use crate::model::Key;

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("bitmap", &[
    row("bitfield", -2, "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> ...]", "3.2.0", "write denyoom bitmap")
        .summary("Reads, sets and increments integers of any width in a string").adds("setbit").find_keys(finders::bitfield).key(1, "RW access update").run(bitfield),
    row("bitfield_ro", -2, "key [GET encoding offset ...]", "6.0.0", "readonly fast bitmap")
        .summary("Reads integers of any width from a string").key(1, "RO access").run(bitfield_ro),
]);

/// The bytes of a string from the first byte of a field on, padded with zeros. A field covers at most nine.
type Window = [u8; 16];

/// An integer in a string.
#[derive(Clone, Copy, Debug)]
struct Field {
    is_signed: bool,
    bits: u32,
    offset: usize,
}

/// The handling of a value that does not fit its field.
#[derive(Clone, Copy, Debug)]
enum Overflow {
    Wrap,
    Saturate,
    Fail,
}

#[derive(Clone, Copy)]
enum Action {
    Get,
    Set(i64, Overflow),
    Increment(i64, Overflow),
}

impl Field {
    fn parse(args: &mut Args<'_>) -> Result<Field, Failure> {
        let (is_signed, bits) = match args.word()?.split_first().map(|(sign, bits)| (sign, integer(bits))) {
            Some((b'i', Some(bits @ 1..=64))) => (true, bits as u32),
            Some((b'u', Some(bits @ 1..=63))) => (false, bits as u32),
            _ => {
                return Err(Failure::of(
                    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
                ));
            }
        };
        let offset = match args.word()? {
            [b'#', index @ ..] => parse_offset(index, bits)?,
            offset => parse_offset(offset, 1)?,
        };
        Ok(Field { is_signed, bits, offset })
    }

    /// The bytes of the string that it covers.
    fn bytes(self) -> Range<usize> {
        self.offset / 8..(self.offset + self.bits as usize).div_ceil(8)
    }

    fn values(self) -> RangeInclusive<i128> {
        let minimum = if self.is_signed { -(1 << (self.bits - 1)) } else { 0 };
        minimum..=minimum + self.mask()
    }

    fn mask(self) -> i128 {
        (1 << self.bits) - 1
    }

    /// The number of bits after it in its window.
    fn shift(self) -> u32 {
        i128::BITS - self.bits - (self.offset % 8) as u32
    }

    /// The value of the field that has the same low bits.
    fn wrap(self, value: i128) -> i128 {
        let minimum = *self.values().start();
        (value.wrapping_sub(minimum) & self.mask()) + minimum
    }

    fn fit(self, value: i128, overflow: Overflow) -> Option<i128> {
        let values = self.values();
        match overflow {
            Overflow::Wrap => Some(self.wrap(value)),
            Overflow::Saturate => Some(value.clamp(*values.start(), *values.end())),
            Overflow::Fail => values.contains(&value).then_some(value),
        }
    }

    fn read(self, window: Window) -> i128 {
        self.wrap(i128::from_be_bytes(window) >> self.shift())
    }

    fn write(self, window: Window, value: i128) -> Window {
        let others = i128::from_be_bytes(window) & !(self.mask() << self.shift());
        (others | (value & self.mask()) << self.shift()).to_be_bytes()
    }
}

impl Overflow {
    fn parse(args: &mut Args<'_>) -> Result<Overflow, Failure> {
        let names = [("WRAP", Overflow::Wrap), ("SAT", Overflow::Saturate), ("FAIL", Overflow::Fail)];
        let overflow = names.into_iter().find_map(|(name, overflow)| args.flag(name).then_some(overflow));
        overflow.ok_or(Failure::of("ERR Invalid OVERFLOW type specified"))
    }
}

impl Action {
    fn writes(self) -> bool {
        !matches!(self, Action::Get)
    }

    /// The reply and the new value of a field. `None` if it overflows and must fail.
    fn apply(self, field: Field, old: i128) -> Option<(i128, i128)> {
        match self {
            Action::Get => Some((old, old)),
            Action::Set(value, overflow) => {
                // Redis takes a negative value for an unsigned field as a large one.
                let value = if field.is_signed { value.into() } else { value.cast_unsigned().into() };
                field.fit(value, overflow).map(|new| (old, new))
            }
            Action::Increment(by, overflow) => {
                field.fit(old + i128::from(by), overflow).map(|new| (new, new))
            }
        }
    }
}

fn parse(request: &Request<'_>) -> Result<Vec<(Field, Action)>, Failure> {
    let (mut args, mut overflow, mut operations) = (request.args(2), Overflow::Wrap, Vec::new());
    while !args.is_empty() {
        if args.option("GET", 2) {
            operations.push((Field::parse(&mut args)?, Action::Get));
        } else if args.option("SET", 3) {
            operations.push((Field::parse(&mut args)?, Action::Set(args.integer()?, overflow)));
        } else if args.option("INCRBY", 3) {
            operations.push((Field::parse(&mut args)?, Action::Increment(args.integer()?, overflow)));
        } else if args.option("OVERFLOW", 1) {
            overflow = Overflow::parse(&mut args)?;
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    Ok(operations)
}

fn bitfield(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let operations = parse(request)?;
    run(&request.key(1)?, &operations, view, output)
}

fn bitfield_ro(request: &Request<'_>, view: &mut View<'_>, output: &mut Output) -> Result<(), Failure> {
    let operations = parse(request)?;
    if operations.iter().any(|(_, action)| action.writes()) {
        return Err(Failure::of("ERR BITFIELD_RO only supports the GET subcommand"));
    }
    run(&request.key(1)?, &operations, view, output)
}

fn run(
    key: &Key,
    operations: &[(Field, Action)],
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    let length = view.string_length(key)?;
    // The string grows to hold every field that may be written, even if the write then fails.
    let ends = operations.iter().filter(|(_, action)| action.writes()).map(|(field, _)| field.bytes().end);
    if let Some(end) = ends.max().filter(|end| *end > length) {
        difference::write(view, key, end - 1, &[], &[0])?;
    }
    output.array(operations.len());
    for (field, action) in operations {
        let bytes = field.bytes();
        let old = view.string_window(key, bytes.start);
        let Some((reply, value)) = action.apply(*field, field.read(old)) else {
            output.null();
            continue;
        };
        difference::write(view, key, bytes.start, &old, &field.write(old, value))?;
        output.integer(reply as i64);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_changes_only_its_field() {
        let field = Field { is_signed: false, bits: 7, offset: 21 };
        assert_eq!(field.bytes(), 2..4);
        assert_eq!(field.write([0xff; 16], 0b010_0110)[..3], [0b1111_1010, 0b0110_1111, 0xff]);
        for (offset, bits, is_signed) in [(0, 64, true), (7, 64, true), (0, 63, false), (7, 1, true)] {
            let field = Field { is_signed, bits, offset };
            for value in [*field.values().start(), *field.values().end()] {
                let written = field.write([0xa5; 16], value);
                assert_eq!(field.read(written), value, "{field:?}");
                assert_eq!(field.write(written, field.read([0xa5; 16])), [0xa5; 16], "{field:?}");
            }
        }
    }

    #[test]
    fn a_value_that_does_not_fit_wraps_saturates_or_fails() {
        let fit = |is_signed, bits, value| {
            let field = Field { is_signed, bits, offset: 0 };
            [Overflow::Wrap, Overflow::Saturate, Overflow::Fail].map(|overflow| field.fit(value, overflow))
        };
        assert_eq!(fit(true, 8, 127), [Some(127); 3]);
        assert_eq!(fit(true, 8, 128), [Some(-128), Some(127), None]);
        assert_eq!(fit(false, 8, -1), [Some(255), Some(0), None]);
        let (minimum, maximum) = (i64::MIN.into(), i64::MAX.into());
        assert_eq!(fit(true, 64, minimum - 1), [Some(maximum), Some(minimum), None]);
    }
}
