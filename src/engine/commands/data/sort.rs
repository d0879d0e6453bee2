//! SORT: orders the elements of a list, set or sorted set, by themselves or by the values of other keys.
//!
//! ALPHA compares bytes, so the order does not depend on a node's locale. The table cannot declare the keys of BY,
//! GET and STORE: the view checks the right to each when the handler opens it. As in Redis, a user with key patterns
//! needs all keys for BY and GET.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

use super::keyed::sort_intset;
use super::object::is_intset;
use crate::engine::commands::protocol::{Failure, Output, Request, float};
use crate::engine::commands::spec::{Family, finders, row};
use crate::engine::store::{Collection, Fault, Value, View};
use crate::model::{Access, Database, Key, Kind};

#[rustfmt::skip]
pub(crate) const COMMANDS: Family = Family::new("generic", &[
    row("sort", -2, "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]", "1.0.0", "write denyoom movablekeys set sortedset list dangerous")
        .summary("Sorts a list, set or sorted set, and returns or stores the result").adds("sortstore").other_keys(&["RO access", "OW update"]).find_keys(finders::sort).key(1, "RO access").run(|request, view, output| sort(request, view, output, true)),
    row("sort_ro", -2, "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]", "7.0.0", "readonly movablekeys set sortedset list dangerous")
        .summary("Sorts a list, set or sorted set, and returns the result").other_keys(&["RO access"]).key(1, "RO access").run(|request, view, output| sort(request, view, output, false)),
]);

/// The memory of each element that is sorted.
const ELEMENT_BYTES: usize = 32;

/// The work for each key that a pattern opens, in addition to its value.
const LOOKUP_BYTES: u64 = 16;

/// This many bytes of a name count as one byte of work.
const NAME_BYTES: usize = 8;

/// A value that a pattern has found.
type Found<'e> = Option<Cow<'e, [u8]>>;

/// The argument of BY or GET.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pattern<'a> {
    /// `#`: the element itself.
    Element,
    /// A pattern without `*` finds nothing.
    Constant,
    /// `prefix*suffix` names a string, and `prefix*suffix->field` a field of a hash.
    Key { prefix: &'a [u8], suffix: &'a [u8], field: Option<&'a [u8]> },
}

impl<'a> Pattern<'a> {
    fn parse(word: &'a [u8]) -> Pattern<'a> {
        let Some(star) = word.iter().position(|byte| *byte == b'*') else {
            return if word == b"#" { Pattern::Element } else { Pattern::Constant };
        };
        let (prefix, rest) = (&word[..star], &word[star + 1..]);
        // An arrow without a field is part of the key.
        match rest.windows(3).position(|window| window.starts_with(b"->")) {
            Some(arrow) => Pattern::Key { prefix, suffix: &rest[..arrow], field: Some(&rest[arrow + 2..]) },
            None => Pattern::Key { prefix, suffix: rest, field: None },
        }
    }

    /// An invalid key and a key of another type count as absent.
    fn find<'e>(
        self,
        element: &'e [u8],
        database: Database,
        view: &mut View<'_>,
    ) -> Result<Found<'e>, Fault> {
        view.spend((element.len() / NAME_BYTES) as u64)?;
        let Pattern::Key { prefix, suffix, field } = self else {
            return Ok((self == Pattern::Element).then_some(element.into()));
        };
        view.spend(
            LOOKUP_BYTES + ((prefix.len() + suffix.len() + field.map_or(0, <[u8]>::len)) / NAME_BYTES) as u64,
        )?;
        let Ok(key) = Key::new([prefix, element, suffix].concat()) else { return Ok(None) };
        let value = match (view.get_once(&key.in_database(database))?.map(|entry| entry.value), field) {
            (Some(Value::String(string)), None) => Some(string.to_vec()),
            (Some(Value::Collection(hash)), Some(field)) if hash.kind() == Kind::Hash => {
                hash.field(field, view.now()).map(|field| field.value.to_vec())
            }
            _ => None,
        };
        view.allocate(value.as_ref().map_or(0, Vec::len))?;
        Ok(value.map(Cow::Owned))
    }
}

struct Options<'a> {
    database: Database,
    /// `None` keeps the order of the collection.
    by: Option<Pattern<'a>>,
    get: Vec<Pattern<'a>>,
    offset: usize,
    count: usize,
    is_descending: bool,
    is_alpha: bool,
    /// The position of the destination.
    store: Option<usize>,
}

impl<'a> Options<'a> {
    fn parse(request: &Request<'a>, may_store: bool, may_look_up: bool) -> Result<Options<'a>, Failure> {
        let mut options = Options {
            database: request.database,
            by: Some(Pattern::Element),
            get: Vec::new(),
            offset: 0,
            count: usize::MAX,
            is_descending: false,
            is_alpha: false,
            store: None,
        };
        let mut args = request.args(2);
        while !args.is_empty() {
            if args.flag("ASC") {
                options.is_descending = false;
            } else if args.flag("DESC") {
                options.is_descending = true;
            } else if args.flag("ALPHA") {
                options.is_alpha = true;
            } else if args.option("LIMIT", 2) {
                options.offset = usize::try_from(args.integer()?).unwrap_or(0);
                options.count = usize::try_from(args.integer()?).unwrap_or(usize::MAX);
            } else if may_store && args.option("STORE", 1) {
                options.store = Some(args.skip()?);
            } else if args.option("BY", 1) {
                // One pattern without `*` turns sorting off, whatever follows.
                let pattern = Pattern::parse(args.word()?);
                if !may_look_up && matches!(pattern, Pattern::Key { .. }) {
                    return Err(Failure::of(
                        "ERR BY option of SORT denied due to insufficient ACL permissions.",
                    ));
                }
                options.by = options.by.and(matches!(pattern, Pattern::Key { .. }).then_some(pattern));
            } else if args.option("GET", 1) {
                if !may_look_up {
                    return Err(Failure::of(
                        "ERR GET option of SORT denied due to insufficient ACL permissions.",
                    ));
                }
                options.get.push(Pattern::parse(args.word()?));
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        if options.get.is_empty() {
            options.get.push(Pattern::Element);
        }
        Ok(options)
    }

    /// The positions in the result that LIMIT selects.
    fn window(&self, length: usize) -> Range<usize> {
        self.offset.min(length)..self.offset.saturating_add(self.count).min(length)
    }

    fn direct(&self, ascending: Ordering) -> Ordering {
        if self.is_descending { ascending.reverse() } else { ascending }
    }

    /// The selected elements, in the order of the result.
    fn select<'e>(&self, source: &'e Collection, view: &mut View<'_>) -> Result<Vec<&'e [u8]>, Failure> {
        let window = self.window(source.len());
        let Some(by) = self.by else {
            view.allocate(window.len() * size_of::<&[u8]>())?;
            return Ok(self.unsorted(source, window));
        };
        view.allocate(source.len() * ELEMENT_BYTES)?;
        let weighted = elements(source).map(|element| Ok((by.find(element, self.database, view)?, element)));
        if self.is_alpha {
            let mut items = weighted.collect::<Result<Vec<_>, Failure>>()?;
            items.sort_by(|a, b| self.direct(a.0.cmp(&b.0)));
            return Ok(items[window].iter().map(|item| item.1).collect());
        }
        let scored = weighted.map(|item| item.and_then(|(weight, element)| Ok((score(weight)?, element))));
        let mut items = scored.collect::<Result<Vec<_>, Failure>>()?;
        items.sort_unstable_by(|a, b| self.direct(a.0.total_cmp(&b.0).then_with(|| a.1.cmp(b.1))));
        Ok(items[window].iter().map(|item| item.1).collect())
    }

    fn unsorted<'e>(&self, source: &'e Collection, window: Range<usize>) -> Vec<&'e [u8]> {
        match source.kind() {
            Kind::Set if is_intset(source) => {
                elements(source).skip(window.start).take(window.len()).collect()
            }
            Kind::List | Kind::SortedSet if self.is_descending => {
                let ranks = source.len() - window.end..source.len() - window.start;
                source.range_rev(ranks).map(|(element, _)| element).collect()
            }
            _ => source.range(window).map(|(element, _)| element).collect(),
        }
    }
}

/// All elements. A small set of integers ascends, as in Redis.
fn elements(source: &Collection) -> Box<dyn Iterator<Item = &[u8]> + '_> {
    if source.kind() != Kind::Set || !is_intset(source) {
        return Box::new(source.iter().map(|(element, _)| element));
    }
    let mut members: Vec<_> = source.iter().collect();
    sort_intset(&mut members);
    Box::new(members.into_iter().map(|(member, _)| member))
}

/// The number in a weight. Unlike an argument, a weight may be empty or start with spaces.
fn score(weight: Found<'_>) -> Result<f64, Failure> {
    let Some(weight) = weight.filter(|weight| !weight.is_empty()) else { return Ok(0.0) };
    // Adding zero removes the sign of a zero, which `total_cmp` would order.
    let number = float(weight.trim_ascii_start()).map(|number| number + 0.0);
    number.ok_or(Failure::of("ERR One or more scores can't be converted into double"))
}

fn sort(
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
    may_store: bool,
) -> Result<(), Failure> {
    let rights = view.rights();
    let may_look_up = rights.patterns().is_none() || rights.on_all_keys(Access::Read).is_ok();
    let mut options = Options::parse(request, may_store, may_look_up)?;
    let destination = options.store.map(|at| request.key(at)).transpose()?;
    if let Some(destination) = &destination {
        view.authorize(Access::Write, destination.as_bytes())?;
    }
    let source = match view.get(&request.key(1)?)?.map(|entry| &entry.value) {
        Some(Value::Collection(source)) if !matches!(source.kind(), Kind::Hash | Kind::Stream) => {
            source.clone()
        }
        Some(_) => return Err(Failure::WRONG_TYPE),
        None => Collection::new(Kind::List),
    };
    if options.by.is_none() && source.kind() == Kind::Set && (destination.is_some() || view.is_scripted) {
        // A set has no order that could be stored, or that a script could rely on.
        options = Options { by: Some(Pattern::Element), is_alpha: true, ..options };
    }
    let selected = options.select(&source, view)?;
    let count = selected.len().saturating_mul(options.get.len());
    view.allocate(count.saturating_mul(size_of::<Found<'_>>()))?;
    let mut values = Vec::with_capacity(count);
    for element in selected {
        for pattern in &options.get {
            values.push(pattern.find(element, options.database, view)?);
        }
    }
    if let Some(destination) = destination {
        output.count(values.len());
        let elements = values.iter().map(|value| (value.as_deref().unwrap_or_default(), []));
        view.store(&destination, Kind::List, elements)?;
    } else {
        output.array(values.len());
        values.into_iter().for_each(|value| output.bulk_or_null(value));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_star_and_the_first_arrow_after_it_split_a_pattern() {
        let key = |prefix: &'static str, suffix: &'static str, field: Option<&'static str>| Pattern::Key {
            prefix: prefix.as_bytes(),
            suffix: suffix.as_bytes(),
            field: field.map(str::as_bytes),
        };
        for (word, pattern) in [
            ("#", Pattern::Element),
            ("nosort", Pattern::Constant),
            ("a->b", Pattern::Constant),
            ("*", key("", "", None)),
            ("a*b*", key("a", "b*", None)),
            ("a->*->", key("a->", "->", None)),
            ("a*b->c->*", key("a", "b", Some("c->*"))),
        ] {
            assert_eq!(Pattern::parse(word.as_bytes()), pattern, "{word}");
        }
    }
}
