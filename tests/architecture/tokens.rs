//! A source file as flat tokens, for rules about words: `syn` does not look into the arguments of macros.

use proc_macro2::{Delimiter, Spacing, Span, TokenStream, TokenTree};

/// The kind of a token, as far as the rules distinguish it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// An identifier or a keyword; a raw identifier without its `r#`.
    Word,
    /// A bracket, one character of punctuation, or `::`.
    Punct,
    /// The value of a string literal.
    Text,
    /// Any other literal.
    Other,
}

/// One token and where it starts: lines count from 1, columns from 0.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    pub(crate) kind: Kind,
    pub(crate) text: String,
    pub(crate) line: usize,
    pub(crate) column: usize,
}

impl Token {
    fn new(kind: Kind, text: impl Into<String>, span: Span) -> Self {
        let start = span.start();
        Self { kind, text: text.into(), line: start.line, column: start.column }
    }

    /// Whether this is the given word or punctuation; a string literal never is.
    pub(crate) fn is(&self, text: &str) -> bool {
        matches!(self.kind, Kind::Word | Kind::Punct) && self.text == text
    }
}

/// The tokens of a stream with its brackets, without documentation.
pub(crate) fn flatten(stream: TokenStream) -> Vec<Token> {
    let mut tokens = Vec::new();
    append(stream, &mut tokens);
    tokens
}

fn append(stream: TokenStream, tokens: &mut Vec<Token>) {
    let mut trees = stream.into_iter().peekable();
    while let Some(tree) = trees.next() {
        match tree {
            // `/// text` arrives as `#[doc = "text"]`, each token of which spans the whole comment.
            TokenTree::Punct(mark) if mark.as_char() == '#' && mark.span().byte_range().len() > 1 => {
                while trees.next_if(|next| !matches!(next, TokenTree::Group(_))).is_some() {}
                trees.next();
            }
            TokenTree::Punct(mark) => {
                let is_colon = |next: &TokenTree| matches!(next, TokenTree::Punct(p) if p.as_char() == ':');
                let joined = mark.as_char() == ':' && mark.spacing() == Spacing::Joint;
                let double = joined && trees.next_if(is_colon).is_some();
                let text = if double { "::".into() } else { String::from(mark.as_char()) };
                tokens.push(Token::new(Kind::Punct, text, mark.span()));
            }
            TokenTree::Ident(word) => tokens.push(Token::new(Kind::Word, text_of(&word), word.span())),
            TokenTree::Literal(literal) => {
                let span = literal.span();
                tokens.push(match syn::Lit::new(literal) {
                    syn::Lit::Str(text) => Token::new(Kind::Text, text.value(), span),
                    _ => Token::new(Kind::Other, "", span),
                });
            }
            TokenTree::Group(group) => {
                let (open, close) = brackets(group.delimiter());
                tokens.push(Token::new(Kind::Punct, open, group.span_open()));
                append(group.stream(), tokens);
                tokens.push(Token::new(Kind::Punct, close, group.span_close()));
            }
        }
    }
}

/// An identifier without its `r#`.
pub(crate) fn text_of(word: &syn::Ident) -> String {
    let text = word.to_string();
    text.strip_prefix("r#").map(str::to_owned).unwrap_or(text)
}

fn brackets(delimiter: Delimiter) -> (&'static str, &'static str) {
    match delimiter {
        Delimiter::Parenthesis => ("(", ")"),
        Delimiter::Brace => ("{", "}"),
        Delimiter::Bracket => ("[", "]"),
        Delimiter::None => ("", ""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<String> {
        let tokens = flatten(text.parse().expect("planted code has tokens"));
        tokens.into_iter().filter(|t| t.kind == Kind::Word).map(|t| t.text).collect()
    }

    #[test]
    fn comments_and_strings_hold_no_words() {
        assert_eq!(words("a // b\n c /* d /* e */ f */ g"), ["a", "c", "g"]);
        assert_eq!(words(r#"a "b \" c" d b"e" f"#), ["a", "d", "f"]);
        assert_eq!(words("//! a\n/// b\n/** c */ d r#type"), ["d", "type"]);
    }

    #[test]
    fn a_string_is_its_value_and_never_a_word() {
        let tokens = flatten("\"fn \\\"\" a::b : c".parse().expect("tokens"));
        assert!(!tokens[0].is("fn \""));
        assert_eq!(tokens[0].text, "fn \"");
        assert!(tokens[2].is("::") && tokens[4].is(":"));
        assert_eq!((tokens[2].line, tokens[2].column), (1, 9));
    }
}
