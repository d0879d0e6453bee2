//! Finds commands by name.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::control::absent::advice;
use super::control::{
    accounts, cluster, connection, functions, generic, pubsub, scripting, sentinel, server, transactions,
};
use super::data;
use super::protocol::{Failure, Request};
use super::spec::{Family, Spec};

/// Places of the hash table: a power of two, far more than there are commands.
const PLACES: usize = 2_048;

/// Most bytes of a name in an error.
const SHOWN_BYTES: usize = 128;

/// All commands, and a hash table from the names without a bar to their numbers.
struct Table {
    specs: Vec<Spec>,
    places: Vec<u16>,
}

static IS_REDIS_SERVER: AtomicBool = AtomicBool::new(false);

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    let control = [
        generic::COMMANDS,
        connection::COMMANDS,
        transactions::COMMANDS,
        scripting::COMMANDS,
        functions::COMMANDS,
        pubsub::COMMANDS,
        accounts::COMMANDS,
        server::COMMANDS,
        cluster::COMMANDS,
        sentinel::COMMANDS,
    ];
    let mut families = [data::FAMILIES, &control].concat();
    families.extend(IS_REDIS_SERVER.load(Ordering::Relaxed).then_some(server::REDIS_SERVER_COMMANDS));
    let mut specs: Vec<Spec> = families.iter().flat_map(Family::specs).collect();
    // Groups keep the order in which they first appear.
    let groups: Vec<_> = specs.iter().map(|spec| spec.group).collect();
    specs.sort_by_key(|spec| (groups.iter().position(|group| *group == spec.group), spec.name));
    specs.iter_mut().enumerate().for_each(|(number, spec)| spec.number = number);
    for at in 0..specs.len() {
        let name = specs[at].name.split_once('|').map(|(name, _)| name);
        let Some(container) = specs.iter_mut().find(|spec| Some(spec.name) == name) else { continue };
        container.has_subcommands = true;
        let flags = container.flags;
        specs[at].flags.inherit(flags);
    }
    let mut places = vec![u16::MAX; PLACES];
    for (number, spec) in specs.iter().enumerate().filter(|(_, spec)| !spec.name.contains('|')) {
        let free = probe(spec.name.as_bytes()).find(|place| places.get(*place) == Some(&u16::MAX));
        if let Some(place) = free.and_then(|place| places.get_mut(place)) {
            *place = number as u16;
        }
    }
    Table { specs, places }
});

/// Adds the commands that only `redis-server` has. Call this before the first use of the table.
pub(crate) fn add_redis_server_commands() {
    IS_REDIS_SERVER.store(true, Ordering::Relaxed);
}

/// The places to search for a name, the same for upper and lower case.
fn probe(name: &[u8]) -> impl Iterator<Item = usize> {
    let hash = name
        .iter()
        .fold(0_u32, |hash, byte| (hash ^ u32::from(*byte | 0x20)).wrapping_mul(0x0100_0193).rotate_left(5));
    (0..PLACES).map(move |step| (hash as usize ^ (hash >> 16) as usize).wrapping_add(step) % PLACES)
}

/// The command of this name, subcommands aside.
pub(crate) fn named(name: &[u8]) -> Option<&'static Spec> {
    let table = &*TABLE;
    for place in probe(name) {
        let spec = table.specs.get(usize::from(*table.places.get(place)?))?;
        if has_name(spec, name) {
            return Some(spec);
        }
    }
    None
}

/// Every command without a bar in its name, by group and name.
pub(crate) fn commands() -> impl Iterator<Item = &'static Spec> {
    TABLE.specs.iter().filter(|spec| !spec.name.contains('|'))
}

/// The subcommands of a command.
pub(crate) fn subcommands(of: &'static Spec) -> impl Iterator<Item = &'static Spec> {
    let prefix = move |spec: &&Spec| spec.name.split_once('|').is_some_and(|(name, _)| name == of.name);
    TABLE.specs.iter().filter(prefix)
}

/// Every command and subcommand, by its number.
pub(crate) fn all() -> &'static [Spec] {
    &TABLE.specs
}

/// Finds the command of a request, and remembers the last one: pipelines repeat themselves.
#[derive(Debug, Default)]
pub(crate) struct Lookup {
    last: Option<&'static Spec>,
}

impl Lookup {
    /// The command that the request names, if it has the right number of words.
    pub(crate) fn find(&mut self, request: &Request<'_>) -> Result<&'static Spec, Failure> {
        let name = request.word(0);
        let spec = match self.last.filter(|last| has_name(last, name)) {
            Some(last) => last,
            None => {
                let spec = find(request)?;
                // The first word alone does not tell a command from its subcommands.
                self.last = Some(spec).filter(|spec| !spec.has_subcommands && spec.name.len() == name.len());
                spec
            }
        };
        if spec.takes(request.len()) { Ok(spec) } else { Err(Failure::arity(spec.name)) }
    }
}

/// The names in the table are in lower case.
fn has_name(spec: &Spec, name: &[u8]) -> bool {
    spec.name.len() == name.len()
        && spec.name.bytes().zip(name).all(|(own, byte)| own == byte.to_ascii_lowercase())
}

/// The command or subcommand that a request names.
pub(crate) fn find(request: &Request<'_>) -> Result<&'static Spec, Failure> {
    let spec = named(request.word(0)).ok_or_else(|| unknown(request))?;
    if request.len() == 1 || !spec.has_subcommands {
        return Ok(spec);
    }
    let sub = request.word(1);
    let mut subcommands = subcommands(spec);
    let found = subcommands.find(|spec| {
        spec.name.split_once('|').is_some_and(|(_, name)| name.as_bytes().eq_ignore_ascii_case(sub))
    });
    found.ok_or_else(|| {
        let advice = advice(request.word(0), Some(sub)).map(|text| format!(" ({text})")).unwrap_or_default();
        let (sub, name) = (shown(sub, SHOWN_BYTES), spec.name.to_uppercase());
        Failure::new(format!("ERR unknown subcommand '{sub}'. Try {name} HELP.{advice}"))
    })
}

pub(super) fn unknown(request: &Request<'_>) -> Failure {
    let mut arguments = String::new();
    for word in request.words(1) {
        if arguments.len() >= SHOWN_BYTES {
            break;
        }
        let word = shown(word, SHOWN_BYTES - arguments.len());
        arguments += &format!("'{word}' ");
    }
    let name = shown(request.word(0), SHOWN_BYTES);
    let advice = advice(request.word(0), None).map(|text| format!("({text})")).unwrap_or_default();
    Failure::new(format!("ERR unknown command '{name}', with args beginning with: {arguments}{advice}"))
}

fn shown(word: &[u8], most: usize) -> String {
    String::from_utf8_lossy(word.get(..most).unwrap_or(word)).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::commands::Requests;

    fn found(words: &[&str]) -> Result<&'static str, String> {
        let words: Vec<_> = words.iter().map(|word| word.as_bytes()).collect();
        let requests = Requests::of(&words);
        let request = requests.iter().next().expect("one request");
        Lookup::default().find(&request).map(|spec| spec.name).map_err(|failure| failure.text().to_owned())
    }

    /// Goal: every command is found under its name in any case, and nothing else is.
    #[test]
    fn commands_are_found_by_name() {
        for spec in &TABLE.specs {
            let words: Vec<_> = spec.name.split('|').map(str::to_uppercase).collect();
            let mut words: Vec<_> = words.iter().map(String::as_str).collect();
            words.resize(words.len().max(spec.arity.unsigned_abs() as usize), "x");
            if !spec.is_container() {
                assert_eq!(found(&words), Ok(spec.name));
            }
        }
        assert_eq!(
            found(&["gett"]),
            Err("ERR unknown command 'gett', with args beginning with: ".to_owned())
        );
        let text = "ERR unknown command 'a', with args beginning with: 'b' 'c' ";
        assert_eq!(found(&["a", "b", "c"]), Err(text.to_owned()));
        assert_eq!(found(&["get"]), Err("ERR wrong number of arguments for 'get' command".to_owned()));
        assert_eq!(found(&["client"]), Err("ERR wrong number of arguments for 'client' command".to_owned()));
        let text = "ERR unknown subcommand 'x'. Try CLIENT HELP.";
        assert_eq!(found(&["CLIENT", "x"]), Err(text.to_owned()));
    }

    /// Goal: the table agrees with itself: names are single, and a syntax needs as many words as the arity says.
    #[test]
    fn rows_agree_with_themselves() {
        let mut names: Vec<_> = TABLE.specs.iter().map(|spec| spec.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), TABLE.specs.len());
        for spec in &TABLE.specs {
            assert!(spec.arity != 0 && !spec.summary.is_empty(), "{}", spec.name);
            assert!(spec.arity < 0 || !spec.syntax.contains('['), "{} has options", spec.name);
        }
    }
}
