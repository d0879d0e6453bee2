//! COMMAND: describes the commands in the table to clients and shells.

use super::help::help;
use super::syntax::{self, Argument};
use crate::engine::commands::protocol::{Failure, Output, Request, Requests};
use crate::engine::commands::renames::is_renamed;
use crate::engine::commands::spec::{Control, Keys, Spec};
use crate::engine::commands::table::{self, all, find, named, subcommands};
use crate::model::glob;

/// Most bytes of patterns or names in one command: twice the longest key. Each byte multiplies the work or the reply.
const MAX_SEARCH_BYTES: usize = 8 << 10;

/// Writes a reply that follows from the table alone.
type Describer = fn(&Request<'_>, &mut Output) -> Result<(), Failure>;

/// The code of a command that describes commands. Connections and scripts run the same.
pub(crate) fn describer(control: Control) -> Option<Describer> {
    Some(match control {
        Control::Command => |_, output| every(output),
        Control::CommandCount => |_, output| count(output),
        Control::CommandDocs => docs,
        Control::CommandGetkeys => |request, output| keys(request, false, output),
        Control::CommandGetkeysandflags => |request, output| keys(request, true, output),
        Control::CommandInfo => info,
        Control::CommandList => list,
        Control::Help => help,
        _ => return None,
    })
}

/// Checks the size of the patterns or names in a request.
pub(crate) fn check_search(request: &Request<'_>) -> Result<(), Failure> {
    if request.words(1).map(|word| word.len() + 1).sum::<usize>() > MAX_SEARCH_BYTES {
        return Err(Failure::of("ERR the patterns or names are too long"));
    }
    Ok(())
}

fn commands() -> impl Iterator<Item = &'static Spec> {
    table::commands().filter(|spec| !is_renamed(spec.name))
}

fn every(output: &mut Output) -> Result<(), Failure> {
    output.array(commands().count());
    commands().for_each(|spec| describe(spec, output));
    Ok(())
}

fn count(output: &mut Output) -> Result<(), Failure> {
    output.count(commands().count());
    Ok(())
}

/// The command of this name; `client|list` and `client list` name a subcommand.
fn by_name(name: &[u8]) -> Option<&'static Spec> {
    let name = name.to_ascii_lowercase();
    named(&name)
        .or_else(|| all().iter().find(|spec| spec.name.as_bytes() == name))
        .filter(|spec| !is_renamed(spec.name))
}

fn info(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    check_search(request)?;
    if request.len() == 2 {
        return every(output);
    }
    output.array(request.len() - 2);
    for name in request.words(2) {
        match by_name(name) {
            Some(spec) => describe(spec, output),
            None => output.null(),
        }
    }
    Ok(())
}

fn describe(spec: &'static Spec, output: &mut Output) {
    // Older clients read only one range. It spans all keys.
    let range = spec.declared_keys().fold([0; 3], |range, keys| match (range, keys.last) {
        (_, None) => range,
        ([0, _, _], Some(last)) => [keys.first, last, keys.step],
        ([first, _, _], Some(last)) => [first, last, keys.step],
    });
    output.array(10);
    output.bulk(spec.name.as_bytes());
    output.integer(spec.arity);
    let flags: Vec<_> = spec.flags.names().collect();
    output.set(flags.len());
    flags.iter().for_each(|flag| output.simple(flag));
    range.into_iter().for_each(|number| output.integer(number));
    let categories = spec.flags.categories();
    output.set(categories.len());
    categories.iter().for_each(|category| output.simple(&format!("@{category}")));
    let tips = spec.tips();
    output.set(tips.len());
    tips.iter().for_each(|tip| output.bulk(tip.as_bytes()));
    let key_specs: Vec<_> = spec.declared_keys().flat_map(Keys::by_option).collect();
    output.set(key_specs.len() + spec.other_keys.len());
    key_specs.iter().for_each(|keys| {
        describe_keys(keys, spec.key_finder.is_some() && spec.other_keys.is_empty(), output)
    });
    spec.other_keys.iter().for_each(|access| describe_other_keys(access, output));
    if spec.has_subcommands {
        output.array(subcommands(spec).count());
    } else {
        output.set(0);
    }
    subcommands(spec).for_each(|spec| describe(spec, output));
}

/// The flags of a key. `is_variable` if the options of a request may lower them.
fn describe_access(access: &str, is_variable: bool, output: &mut Output) {
    let flags: Vec<_> = access.split(' ').chain(is_variable.then_some("variable_flags")).collect();
    output.set(flags.len());
    flags.iter().for_each(|flag| output.simple(flag));
}

/// Keys that only COMMAND GETKEYS or the command itself can find.
fn describe_other_keys(access: &str, output: &mut Output) {
    output.map(3);
    output.bulk(b"flags");
    describe_access(access, false, output);
    for step in ["begin_search", "find_keys"] {
        output.bulk(step.as_bytes());
        output.map(2);
        ["type", "unknown", "spec"].iter().for_each(|word| output.bulk(word.as_bytes()));
        output.map(0);
    }
}

fn describe_keys(keys: &Keys, is_variable: bool, output: &mut Output) {
    let step = |kind: &str, numbers: &[(&str, i64)], output: &mut Output| {
        output.map(2);
        output.bulk(b"type");
        output.bulk(kind.as_bytes());
        output.bulk(b"spec");
        output.map(numbers.len());
        for (name, number) in numbers {
            output.bulk(name.as_bytes());
            output.integer(*number);
        }
    };
    output.map(3);
    output.bulk(b"flags");
    describe_access(keys.access, is_variable, output);
    output.bulk(b"begin_search");
    if let Some(keyword) = if keys.are_streams { Some("STREAMS") } else { keys.options.first().copied() } {
        output.map(2);
        ["type", "keyword", "spec"].iter().for_each(|word| output.bulk(word.as_bytes()));
        output.map(2);
        ["keyword", keyword, "startfrom"].iter().for_each(|word| output.bulk(word.as_bytes()));
        output.integer(keys.first);
        output.bulk(b"find_keys");
        let (last, limit) = if keys.are_streams { (-1, 2) } else { (0, 0) };
        return step("range", &[("lastkey", last), ("keystep", keys.step), ("limit", limit)], output);
    }
    step("index", &[("index", keys.first)], output);
    output.bulk(b"find_keys");
    let Some(last) = keys.last else {
        return step("keynum", &[("keynumidx", 0), ("firstkey", 1), ("keystep", keys.step)], output);
    };
    // The last key is counted from the first, or from the end of the command.
    let last = if last < 0 { last } else { last - keys.first };
    step("range", &[("lastkey", last), ("keystep", keys.step), ("limit", 0)], output);
}

fn docs(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    check_search(request)?;
    let wanted: Vec<_> = match request.len() {
        2 => commands().collect(),
        _ => request.words(2).filter_map(by_name).collect(),
    };
    output.map(wanted.len());
    wanted.into_iter().for_each(|spec| document(spec, output));
    Ok(())
}

fn document(spec: &'static Spec, output: &mut Output) {
    let arguments = syntax::parse(
        spec.syntax,
        spec.declared_keys().flat_map(Keys::by_option).count() + spec.other_keys.len(),
    );
    let subcommands: Vec<_> = subcommands(spec).collect();
    output.bulk(spec.name.as_bytes());
    output.map(3 + usize::from(!arguments.is_empty()) + usize::from(!subcommands.is_empty()));
    for (name, text) in [("summary", spec.summary), ("since", spec.since), ("group", spec.group)] {
        output.bulk(name.as_bytes());
        output.bulk(text.as_bytes());
    }
    if !arguments.is_empty() {
        output.bulk(b"arguments");
        output.array(arguments.len());
        arguments.iter().for_each(|argument| document_argument(argument, output));
    }
    if !subcommands.is_empty() {
        output.bulk(b"subcommands");
        output.map(subcommands.len());
        subcommands.into_iter().for_each(|spec| document(spec, output));
    }
}

fn document_argument(argument: &Argument, output: &mut Output) {
    let flags: Vec<_> = argument.flags().collect();
    let has_token = !argument.keyword.is_empty();
    let has_parts = !argument.parts.is_empty();
    let has_text = !has_parts;
    let optional = [has_text, argument.key_spec.is_some(), has_token, !flags.is_empty(), has_parts];
    output.map(2 + optional.into_iter().filter(|is_present| *is_present).count());
    output.bulk(b"name");
    output.bulk(argument.name.as_bytes());
    output.bulk(b"type");
    output.bulk(argument.kind.as_bytes());
    if has_text {
        output.bulk(b"display_text");
        output.bulk(argument.name.as_bytes());
    }
    if let Some(index) = argument.key_spec {
        output.bulk(b"key_spec_index");
        output.count(index);
    }
    if has_token {
        output.bulk(b"token");
        output.bulk(argument.keyword.as_bytes());
    }
    if !flags.is_empty() {
        output.bulk(b"flags");
        output.set(flags.len());
        flags.iter().for_each(|flag| output.simple(flag));
    }
    if has_parts {
        output.bulk(b"arguments");
        output.array(argument.parts.len());
        argument.parts.iter().for_each(|part| document_argument(part, output));
    }
}

fn list(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    check_search(request)?;
    let names = all().iter().filter(|spec| !is_renamed(spec.name));
    let word = request.word(4);
    let names: Vec<_> = match request.len() {
        2 => names.collect(),
        5 if request.is(2, "FILTERBY") && request.is(3, "PATTERN") => {
            names.filter(|spec| glob::matches(&word.to_ascii_lowercase(), spec.name.as_bytes())).collect()
        }
        5 if request.is(2, "FILTERBY") && request.is(3, "ACLCAT") => {
            let is_in = |spec: &&Spec| {
                spec.flags.categories().iter().any(|name| name.as_bytes().eq_ignore_ascii_case(word))
            };
            names.filter(is_in).collect()
        }
        5 if request.is(2, "FILTERBY") && request.is(3, "MODULE") => Vec::new(),
        _ => return Err(Failure::SYNTAX),
    };
    output.array(names.len());
    names.iter().for_each(|spec| output.bulk(spec.name.as_bytes()));
    Ok(())
}

/// The keys of the command in the arguments.
fn keys(request: &Request<'_>, with_flags: bool, output: &mut Output) -> Result<(), Failure> {
    let inner = Requests::of(&request.words(2).collect::<Vec<_>>());
    let Some(inner) = inner.iter().next() else { return Err(Failure::SYNTAX) };
    let spec = find(&inner).map_err(|_| Failure::of("ERR Invalid command specified"))?;
    if spec.declared_keys().all(|keys| keys.access == "not_key") {
        return Err(Failure::of("ERR The command has no key arguments"));
    }
    if !spec.takes(inner.len()) {
        return Err(Failure::of("ERR Invalid number of arguments specified for command"));
    }
    let places = |keys: &'static Keys| keys.positions(&inner).map(|at| (at, keys.access));
    let declared = || spec.declared_keys().flat_map(places).collect();
    let found = spec.key_finder.map_or_else(declared, |find| find(&inner));
    // Only a script may have a number of keys that is 0 or invalid.
    let lacks_count = |keys: &Keys| keys.is_counted() && keys.positions(&inner).next().is_none();
    if spec.scripting.is_none() && (found.is_empty() || spec.declared_keys().any(lacks_count)) {
        return Err(Failure::of("ERR Invalid arguments specified for command"));
    }
    output.array(found.len());
    for (at, access) in found {
        if with_flags {
            output.array(2);
        }
        output.bulk(inner.word(at));
        if with_flags {
            describe_access(access, false, output);
        }
    }
    Ok(())
}
