//! Parses the syntax of a command in the table into the arguments for COMMAND DOCS.
//!
//! ```text
//! key value [NX | XX] [EX seconds | KEEPTTL] <LEFT | RIGHT> [key ...]
//! ```
//!
//! Words in capitals are tokens, others name arguments. Brackets enclose an optional part, angle brackets a required
//! choice. Three dots mean more of the same.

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
    /// Its parts, or the options to choose from.
    pub(super) parts: Vec<Argument>,
}

impl Argument {
    pub(super) fn flags(&self) -> impl Iterator<Item = &'static str> {
        let flags = [("optional", self.is_optional), ("multiple", self.is_multiple)];
        flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name)
    }
}

/// The arguments of a syntax.
pub(super) fn parse(syntax: &str) -> Vec<Argument> {
    let spaced: String =
        syntax.chars().flat_map(|c| if "[]<>".contains(c) { vec![' ', c, ' '] } else { vec![c] }).collect();
    let words: Vec<&str> = spaced.split_whitespace().collect();
    let mut words = words.as_slice();
    sequence(&mut words)
}

fn next<'a>(words: &mut &[&'a str]) -> Option<&'a str> {
    let (first, rest) = words.split_first()?;
    *words = rest;
    Some(first)
}

/// Reads arguments up to a closing bracket or a bar, and leaves that in `words`.
fn sequence(words: &mut &[&str]) -> Vec<Argument> {
    let mut found: Vec<Argument> = Vec::new();
    while let Some(word) = words.first().copied().filter(|word| !matches!(*word, "]" | ">" | "|")) {
        next(words);
        match word {
            "[" | "<" => {
                let inner = choice(words);
                let is_more = words.first() == Some(&"...");
                if is_more {
                    next(words);
                }
                next(words);
                match found.last_mut() {
                    // `key [key ...]`: the brackets only mean that there may be more.
                    Some(last) if is_more => last.is_multiple = true,
                    _ => found.push(Argument { is_optional: word == "[", ..inner }),
                }
            }
            token if is_token(token) => {
                let name = words.first().copied().filter(|word| !is_token(word) && is_name(word));
                let named = name.map(|name| {
                    next(words);
                    plain(name)
                });
                let kind = if named.is_some() { "" } else { "pure-token" };
                let of_token = Argument { name: token.to_lowercase(), kind, ..Argument::default() };
                found.push(Argument { keyword: token.to_owned(), ..named.unwrap_or(of_token) });
            }
            name => found.push(plain(name)),
        }
        if words.first() == Some(&"...") {
            break;
        }
    }
    found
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
    word.chars().any(char::is_uppercase) && !word.chars().any(char::is_lowercase)
}

fn is_name(word: &str) -> bool {
    !matches!(word, "[" | "]" | "<" | ">" | "|" | "...")
}

fn plain(name: &str) -> Argument {
    let kind = match name {
        "key" | "key1" | "key2" | "newkey" | "source" | "destination" => "key",
        "pattern" => "pattern",
        "unix-time-seconds" | "unix-time-milliseconds" => "unix-time",
        "seconds" | "milliseconds" | "decrement" | "offset" | "start" | "end" | "count" | "cursor"
        | "index" | "len" | "numreplicas" | "numlocal" | "timeout" | "client-id" | "slot" | "protover"
        | "destination-db" => "integer",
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
        let drawn = |syntax| drawn(&parse(syntax), 0);
        assert_eq!(drawn("key value [key value ...]"), "key key\nvalue string  multiple\n");
        let wanted = "key key\nnx oneof  optional\n  nx pure-token NX\n  xx pure-token XX\n\
                      seconds oneof  optional\n  seconds integer EX\n  keepttl pure-token KEEPTTL\n";
        assert_eq!(drawn("key [NX | XX] [EX seconds | KEEPTTL]"), wanted);
        assert_eq!(drawn("[count]"), "count integer  optional\n");
        assert_eq!(drawn(""), "");
    }
}
