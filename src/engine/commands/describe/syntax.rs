//! Parses the syntax of a command in the table into the arguments for COMMAND DOCS.
//!
//! ```text
//! key value [NX | XX] [EX seconds | KEEPTTL] <LEFT | RIGHT> [key ...]
//! ```
//!
//! Words in capitals and signs are tokens, others name arguments. A token leads the required arguments that follow it.
//! Brackets enclose an optional part, angle brackets a required choice. Three dots mean more of the same: of the
//! arguments before the brackets, if the brackets repeat those.

/// One argument.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Argument {
    pub(super) name: String,
    /// Its type in the words of Redis.
    pub(super) kind: &'static str,
    /// The keyword before it, or the keyword itself.
    pub(super) keyword: String,
    pub(super) is_optional: bool,
    pub(super) is_multiple: bool,
    /// Whether the keyword repeats with it.
    repeats_keyword: bool,
    /// For a key, the index of its description in COMMAND INFO.
    pub(super) key_spec: Option<usize>,
    /// Its parts, or the options to choose from.
    pub(super) parts: Vec<Argument>,
}

impl Argument {
    pub(super) fn flags(&self) -> impl Iterator<Item = &'static str> {
        let flags = [
            ("optional", self.is_optional),
            ("multiple", self.is_multiple),
            ("multiple_token", self.repeats_keyword),
        ];
        flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name)
    }
}

/// The arguments of a syntax, for a command with this many descriptions of keys.
pub(super) fn parse(syntax: &str, key_specs: usize) -> Vec<Argument> {
    let spaced: String =
        syntax.chars().flat_map(|c| if "[]<>".contains(c) { vec![' ', c, ' '] } else { vec![c] }).collect();
    let words: Vec<&str> = spaced.split_whitespace().collect();
    let mut arguments = sequence(&mut words.as_slice());
    number_keys(&mut arguments, key_specs, &mut 0);
    arguments
}

/// Gives each key its description. An option such as STORE has one of the last.
fn number_keys(arguments: &mut [Argument], key_specs: usize, next: &mut usize) {
    for argument in arguments {
        number_keys(&mut argument.parts, key_specs, next);
        match (argument.kind, key_specs.checked_sub(1)) {
            ("key", None) => argument.kind = "string",
            ("key", Some(last)) => {
                let is_option = argument.is_optional && !argument.keyword.is_empty();
                argument.key_spec = Some(if is_option { last } else { last.min(*next) });
                *next += 1;
            }
            _ => {}
        }
    }
}

fn next<'a>(words: &mut &[&'a str]) -> Option<&'a str> {
    let (first, rest) = words.split_first()?;
    *words = rest;
    Some(first)
}

/// Reads arguments up to a closing bracket, a bar or dots, and leaves that in `words`.
fn sequence(words: &mut &[&str]) -> Vec<Argument> {
    let mut found: Vec<Argument> = Vec::new();
    while let Some(word) = words.first().copied().filter(|word| !matches!(*word, "]" | ">" | "|" | "...")) {
        next(words);
        match word {
            "[" | "<" => {
                let inner = choice(words);
                let is_more = words.first() == Some(&"...");
                if is_more {
                    next(words);
                }
                next(words);
                let inner = if is_more { repeated(inner) } else { inner };
                if !(is_more && absorb(&mut found, &inner)) {
                    found.push(Argument { is_optional: inner.is_optional || word == "[", ..inner });
                }
            }
            token if is_token(token) => {
                let (name, keyword) = (token.to_lowercase(), token.to_owned());
                found.push(Argument { name, kind: "pure-token", keyword, ..Argument::default() });
            }
            name => found.push(plain(name)),
        }
    }
    attach_tokens(found)
}

fn repeated(argument: Argument) -> Argument {
    Argument { is_multiple: true, repeats_keyword: !argument.keyword.is_empty(), ..argument }
}

/// Replaces the last arguments by `more`, if it only repeats them.
fn absorb(found: &mut Vec<Argument>, more: &Argument) -> bool {
    let is_repeated = |start: &usize| {
        found.get(*start..).is_some_and(|last| repeated(group(attach_tokens(last.to_vec()))) == *more)
    };
    let Some(start) = (0..found.len()).rev().find(is_repeated) else { return false };
    found.truncate(start);
    found.push(more.clone());
    true
}

/// Joins each required token with the required arguments after it.
fn attach_tokens(arguments: Vec<Argument>) -> Vec<Argument> {
    let (mut joined, mut arguments) = (Vec::new(), arguments.into_iter().peekable());
    while let Some(first) = arguments.next() {
        let leads = first.kind == "pure-token" && !first.is_optional;
        let is_led = |next: &Argument| leads && !next.is_optional && next.keyword.is_empty();
        let led: Vec<_> = std::iter::from_fn(|| arguments.next_if(is_led)).collect();
        joined.push(if led.is_empty() { first } else { Argument { keyword: first.keyword, ..group(led) } });
    }
    joined
}

/// Reads the content of brackets: an argument, a group of them, or a choice.
fn choice(words: &mut &[&str]) -> Argument {
    let mut options = vec![group(sequence(words))];
    while words.first() == Some(&"|") {
        next(words);
        options.push(group(sequence(words)));
    }
    match options.pop() {
        Some(only) if options.is_empty() => only,
        last => {
            options.extend(last);
            let name = options.first().map_or("", |option| option.name.as_str()).to_owned();
            Argument { name, kind: "oneof", parts: options, ..Argument::default() }
        }
    }
}

fn group(mut parts: Vec<Argument>) -> Argument {
    if parts.len() == 1 {
        return parts.pop().unwrap_or_default();
    }
    let name = parts.first().map_or("", |part| part.name.as_str()).to_owned();
    Argument { name, kind: "block", parts, ..Argument::default() }
}

fn is_token(word: &str) -> bool {
    !word.chars().any(char::is_lowercase)
}

fn plain(name: &str) -> Argument {
    let kind = match name {
        "key" | "key1" | "key2" | "newkey" | "source" | "destination" | "destkey" | "sourcekey" | "src"
        | "dst" => "key",
        "pattern" => "pattern",
        "unix-time-seconds" | "unix-time-milliseconds" => "unix-time",
        "seconds" | "milliseconds" | "decrement" | "offset" | "start" | "end" | "count" | "cursor"
        | "index" | "len" | "numreplicas" | "numlocal" | "timeout" | "client-id" | "slot" | "protover"
        | "destination-db" | "numkeys" | "numfields" | "limit" => "integer",
        _ => "string",
    };
    Argument { name: name.to_owned(), kind, ..Argument::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The arguments, a line each.
    fn drawn(arguments: &[Argument], depth: usize) -> String {
        let line = |a: &Argument| {
            let flags: Vec<_> = a.flags().collect();
            let own =
                format!("{}{} {} {} {}", "  ".repeat(depth), a.name, a.kind, a.keyword, flags.join(" "));
            format!("{}\n{}", own.trim_end(), drawn(&a.parts, depth + 1))
        };
        arguments.iter().map(line).collect()
    }

    /// Goal: a line of the table becomes the tree that redis-cli draws its hints from.
    #[test]
    fn a_syntax_becomes_a_tree() {
        let drawn = |syntax| drawn(&parse(syntax, 1), 0);
        assert_eq!(drawn("key value [key value ...]"), "key block  multiple\n  key key\n  value string\n");
        let wanted = "key key\nnx oneof  optional\n  nx pure-token NX\n  xx pure-token XX\n\
                      seconds oneof  optional\n  seconds integer EX\n  keepttl pure-token KEEPTTL\n";
        assert_eq!(drawn("key [NX | XX] [EX seconds | KEEPTTL]"), wanted);
        assert_eq!(drawn("[count]"), "count integer  optional\n");
        assert_eq!(drawn(""), "");
    }
}
