//! COMMAND: describes the commands in the table to clients and shells.

use super::syntax::{self, Argument};
use crate::commands::{
    Failure, Keys, Output, Request, Requests, Spec, all, commands, find, glob, named, subcommands,
};

pub(in crate::resp::control) fn every(output: &mut Output) -> Result<(), Failure> {
    output.array(commands().count());
    commands().for_each(|spec| describe(spec, output));
    Ok(())
}

pub(in crate::resp::control) fn count(output: &mut Output) -> Result<(), Failure> {
    output.count(commands().count());
    Ok(())
}

/// The command of this name; `client|list` and `client list` name a subcommand.
fn by_name(name: &[u8]) -> Option<&'static Spec> {
    let name = name.to_ascii_lowercase();
    named(&name).or_else(|| all().iter().find(|spec| spec.name.as_bytes() == name))
}

pub(in crate::resp::control) fn info(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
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
    output.set(0);
    output.set(spec.declared_keys().count());
    spec.declared_keys().for_each(|keys| describe_keys(keys, output));
    output.set(subcommands(spec).count());
    subcommands(spec).for_each(|spec| describe(spec, output));
}

fn describe_keys(keys: &Keys, output: &mut Output) {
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
    output.set(keys.access.split(' ').count());
    keys.access.split(' ').for_each(|flag| output.simple(flag));
    output.bulk(b"begin_search");
    if keys.are_streams {
        output.map(2);
        ["type", "keyword", "spec"].iter().for_each(|word| output.bulk(word.as_bytes()));
        output.map(2);
        ["keyword", "STREAMS", "startfrom"].iter().for_each(|word| output.bulk(word.as_bytes()));
        output.integer(keys.first);
        output.bulk(b"find_keys");
        return step("range", &[("lastkey", -1), ("keystep", keys.step), ("limit", 2)], output);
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

pub(in crate::resp::control) fn docs(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let wanted: Vec<_> = match request.len() {
        2 => commands().collect(),
        _ => request.words(2).filter_map(by_name).collect(),
    };
    output.map(wanted.len());
    wanted.into_iter().for_each(|spec| document(spec, output));
    Ok(())
}

fn document(spec: &'static Spec, output: &mut Output) {
    let arguments = syntax::parse(spec.syntax);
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
    output.map(2 + usize::from(has_token) + usize::from(!flags.is_empty()) + usize::from(has_parts));
    output.bulk(b"name");
    output.bulk(argument.name.as_bytes());
    output.bulk(b"type");
    output.bulk(argument.kind.as_bytes());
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

pub(in crate::resp::control) fn list(request: &Request<'_>, output: &mut Output) -> Result<(), Failure> {
    let names = all().iter();
    let word = request.word(4);
    let names: Vec<_> = match request.len() {
        2 => names.collect(),
        5 if request.is(2, "FILTERBY") && request.is(3, "PATTERN") => {
            names.filter(|spec| glob::matches(&word.to_ascii_lowercase(), spec.name.as_bytes())).collect()
        }
        5 if request.is(2, "FILTERBY") && request.is(3, "ACLCAT") => {
            let is_in = |spec: &&Spec| spec.flags.categories().iter().any(|name| name.as_bytes() == word);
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
pub(in crate::resp::control) fn keys(
    request: &Request<'_>,
    with_flags: bool,
    output: &mut Output,
) -> Result<(), Failure> {
    let inner = Requests::of(&request.words(2).collect::<Vec<_>>());
    let Some(inner) = inner.iter().next() else { return Err(Failure::SYNTAX) };
    let spec = find(&inner).map_err(|_| Failure::of("ERR Invalid command specified"))?;
    if spec.declared_keys().next().is_none() {
        return Err(Failure::of("ERR The command has no key arguments"));
    }
    if !spec.takes(inner.len()) {
        return Err(Failure::of("ERR Invalid number of arguments specified for command"));
    }
    let places = |keys: &'static Keys| keys.positions(&inner).map(|at| (at, keys.access));
    let found: Vec<_> = spec.declared_keys().flat_map(places).collect();
    if found.is_empty() {
        return Err(Failure::of("ERR Invalid arguments specified for command"));
    }
    output.array(found.len());
    for (at, access) in found {
        if with_flags {
            output.array(2);
        }
        output.bulk(inner.word(at));
        if with_flags {
            output.set(access.split(' ').count());
            access.split(' ').for_each(|flag| output.simple(flag));
        }
    }
    Ok(())
}
