//! The facts of one source file that rules ask for: imports, paths, items, and which of them are test code.
//!
//! `syn` parses the file. The arguments of a macro are not Rust until the macro has run, so their tokens are searched
//! for paths instead. Of a `use` inside of such arguments, only the part before its group counts.

use std::ops::Range;

use proc_macro2::TokenStream;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Attribute, Block, Ident, Item, Meta, UseTree};

use crate::tokens::{Kind, Token, flatten, text_of};

/// A path as written, `a::b::c`, with the inline modules around it.
#[derive(Clone, Debug)]
pub(crate) struct Path {
    pub(crate) segments: Vec<String>,
    /// Written with a leading `::`, so its first segment is a foreign crate.
    pub(crate) global: bool,
    /// Names of the inline modules around it, outermost first.
    pub(crate) inside: Vec<String>,
    pub(crate) line: usize,
    /// Stands in test code.
    pub(crate) test: bool,
}

/// One name brought in by a `use`; groups are taken apart.
#[derive(Clone, Debug)]
pub(crate) struct Use {
    /// The imported path, without the `*` of a glob.
    pub(crate) path: Path,
    /// The name it has here; none for a glob and for `as _`.
    pub(crate) name: Option<String>,
    pub(crate) glob: bool,
    /// `pub use` with any visibility.
    pub(crate) public: bool,
}

/// An item outside of functions, imports excepted.
#[derive(Clone, Debug)]
pub(crate) struct Declaration {
    /// Empty for an `impl` or a macro call.
    pub(crate) name: String,
    pub(crate) inside: Vec<String>,
    pub(crate) test: bool,
    /// A `mod name;`, which has a file of its own.
    pub(crate) file: bool,
}

/// One parsed file.
#[derive(Debug, Default)]
pub(crate) struct Source {
    pub(crate) tokens: Vec<Token>,
    pub(crate) paths: Vec<Path>,
    pub(crate) uses: Vec<Use>,
    pub(crate) declared: Vec<Declaration>,
    /// From where to where items of test code reach.
    tests: Vec<Range<Place>>,
}

/// Line and column.
type Place = (usize, usize);

impl Source {
    /// Reads a file; an error says where it is not Rust.
    pub(crate) fn parse(text: &str) -> syn::Result<Self> {
        let stream: TokenStream = text.parse()?;
        let tokens = flatten(stream.clone());
        let mut reader = Reader::default();
        let file: syn::File = syn::parse2(stream)?;
        if file.attrs.iter().any(is_test) {
            reader.test = true;
            reader.source.tests.push((1, 0)..(usize::MAX, 0));
        }
        reader.visit_file(&file);
        Ok(Self { tokens, ..reader.source })
    }

    /// Whether the token of this number stands in test code.
    pub(crate) fn is_test(&self, token: usize) -> bool {
        let place = (self.tokens[token].line, self.tokens[token].column);
        self.tests.iter().any(|test| test.contains(&place))
    }

    /// Token numbers where the given words and punctuation follow each other.
    pub(crate) fn find<'a>(&'a self, pattern: &'a [&str]) -> impl Iterator<Item = usize> + 'a {
        let matches = move |tokens: &[Token]| tokens.iter().zip(pattern).all(|(token, text)| token.is(text));
        self.tokens.windows(pattern.len()).enumerate().filter(move |(_, t)| matches(t)).map(|(at, _)| at)
    }

    /// The string literals with their token numbers.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (usize, &Token)> {
        self.tokens.iter().enumerate().filter(|(_, t)| t.kind == Kind::Text)
    }

    /// Whether an item of this name stands directly in the given inline module.
    pub(crate) fn declares(&self, inside: &[String], name: &str) -> bool {
        self.declared.iter().any(|item| item.name == name && item.inside == inside)
    }

    /// The import that binds the first segment of a path.
    pub(crate) fn import_of(&self, path: &Path) -> Option<&Use> {
        let bound = |u: &&Use| u.name.as_ref() == path.segments.first() && u.path.inside == path.inside;
        self.uses.iter().find(bound).filter(|_| !path.global)
    }

    /// The path with a first segment that an import binds replaced by the imported path.
    pub(crate) fn expand(&self, path: &Path) -> Path {
        let Some(import) = self.import_of(path) else { return path.clone() };
        let mut segments = import.path.segments.clone();
        segments.extend(path.segments.iter().skip(1).cloned());
        Path { segments, global: import.path.global, ..path.clone() }
    }
}

/// Whether an attribute makes its item test code: `#[test]`, `#[tokio::test]`, `#[cfg(test)]`, `#[cfg(all(test, ..))]`.
fn is_test(attribute: &Attribute) -> bool {
    fn asks_for_test(meta: &Meta) -> bool {
        let parts = |list: &syn::MetaList| {
            list.parse_args_with(syn::punctuated::Punctuated::<Meta, syn::Token![,]>::parse_terminated)
        };
        match meta {
            Meta::Path(path) => path.is_ident("test"),
            Meta::List(list) if list.path.is_ident("all") => {
                parts(list).is_ok_and(|parts| parts.iter().any(asks_for_test))
            }
            _ => false,
        }
    }
    let marks_test = attribute.path().segments.last().is_some_and(|name| name.ident == "test");
    let is_cfg = attribute.path().is_ident("cfg");
    marks_test || (is_cfg && attribute.parse_args().is_ok_and(|meta: Meta| asks_for_test(&meta)))
}

/// Name and attributes of an item.
fn head(item: &Item) -> (Option<&Ident>, &[Attribute]) {
    match item {
        Item::Const(i) => (Some(&i.ident), &i.attrs),
        Item::Enum(i) => (Some(&i.ident), &i.attrs),
        Item::ExternCrate(i) => (Some(&i.ident), &i.attrs),
        Item::Fn(i) => (Some(&i.sig.ident), &i.attrs),
        Item::ForeignMod(i) => (None, &i.attrs),
        Item::Impl(i) => (None, &i.attrs),
        Item::Macro(i) => (i.ident.as_ref(), &i.attrs),
        Item::Mod(i) => (Some(&i.ident), &i.attrs),
        Item::Static(i) => (Some(&i.ident), &i.attrs),
        Item::Struct(i) => (Some(&i.ident), &i.attrs),
        Item::Trait(i) => (Some(&i.ident), &i.attrs),
        Item::TraitAlias(i) => (Some(&i.ident), &i.attrs),
        Item::Type(i) => (Some(&i.ident), &i.attrs),
        Item::Union(i) => (Some(&i.ident), &i.attrs),
        Item::Use(i) => (None, &i.attrs),
        _ => (None, &[]),
    }
}

/// Walks through a file and notes its facts.
#[derive(Default)]
struct Reader {
    source: Source,
    /// The inline modules around this place.
    inside: Vec<String>,
    /// Inside of a block, whose items nobody else can name.
    local: bool,
    test: bool,
    /// The number of segments that belong to the trait in `<T as a::Trait>::name`, from its `<..>` to its path.
    qualified: Option<usize>,
}

impl Reader {
    /// Visits something that its attributes may make test code.
    fn within(&mut self, attributes: &[Attribute], node: &impl Spanned, visit: impl FnOnce(&mut Self)) {
        let outer = self.test;
        if !outer && attributes.iter().any(is_test) {
            self.test = true;
            let (start, end) = (node.span().start(), node.span().end());
            self.source.tests.push((start.line, start.column)..(end.line, end.column));
        }
        visit(self);
        self.test = outer;
    }

    fn path(&self, segments: Vec<String>, global: bool, line: usize) -> Path {
        Path { segments, global, inside: self.inside.clone(), line, test: self.test }
    }

    fn declare(&mut self, item: &Item) {
        let (name, _) = head(item);
        if self.local || matches!(item, Item::Use(_)) {
            return;
        }
        self.source.declared.push(Declaration {
            name: name.map(text_of).unwrap_or_default(),
            inside: self.inside.clone(),
            test: self.test,
            file: matches!(item, Item::Mod(module) if module.content.is_none()),
        });
    }

    /// Notes the names that one branch of a `use` brings in.
    fn import(&mut self, tree: &UseTree, mut path: Path, public: bool) {
        let (last, name) = match tree {
            UseTree::Path(branch) => {
                path.segments.push(text_of(&branch.ident));
                return self.import(&branch.tree, path, public);
            }
            UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.import(tree, path.clone(), public));
            }
            UseTree::Name(leaf) => (Some(&leaf.ident), None),
            UseTree::Rename(leaf) => (Some(&leaf.ident), Some(text_of(&leaf.rename))),
            UseTree::Glob(_) => (None, None),
        };
        path.segments.extend(last.filter(|name| path.segments.is_empty() || *name != "self").map(text_of));
        path.line = tree.span().start().line;
        let name =
            name.or_else(|| path.segments.last().cloned()).filter(|name| last.is_some() && name != "_");
        self.source.uses.push(Use { path, name, glob: last.is_none(), public });
    }
}

/// Visits the syntax nodes that can follow `#[cfg(test)]`.
macro_rules! maybe_tests {
    ($($visit:ident($node:ty);)*) => {
        $(fn $visit(&mut self, node: &$node) {
            self.within(&node.attrs, node, |reader| visit::$visit(reader, node));
        })*
    };
}

impl Visit<'_> for Reader {
    maybe_tests! {
        visit_arm(syn::Arm);
        visit_expr_block(syn::ExprBlock);
        visit_field(syn::Field);
        visit_field_value(syn::FieldValue);
        visit_impl_item_const(syn::ImplItemConst);
        visit_impl_item_fn(syn::ImplItemFn);
        visit_local(syn::Local);
        visit_stmt_macro(syn::StmtMacro);
        visit_trait_item_fn(syn::TraitItemFn);
        visit_variant(syn::Variant);
    }

    fn visit_item(&mut self, item: &Item) {
        self.within(head(item).1, item, |reader| {
            reader.declare(item);
            visit::visit_item(reader, item);
        });
    }

    fn visit_item_mod(&mut self, item: &syn::ItemMod) {
        self.inside.push(text_of(&item.ident));
        visit::visit_item_mod(self, item);
        self.inside.pop();
    }

    fn visit_block(&mut self, block: &Block) {
        let outer = std::mem::replace(&mut self.local, true);
        visit::visit_block(self, block);
        self.local = outer;
    }

    fn visit_item_use(&mut self, item: &syn::ItemUse) {
        let path = self.path(Vec::new(), item.leading_colon.is_some(), 0);
        self.import(&item.tree, path, !matches!(item.vis, syn::Visibility::Inherited));
    }

    /// `pub(in a::b)` uses nothing.
    fn visit_visibility(&mut self, _: &syn::Visibility) {}

    fn visit_qself(&mut self, qself: &syn::QSelf) {
        visit::visit_qself(self, qself);
        self.qualified = Some(qself.position);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let named = self.qualified.take();
        let global = path.leading_colon.is_some() && named != Some(0);
        let count = named.unwrap_or(path.segments.len());
        if global || count > 1 {
            let segments = path.segments.iter().take(count).map(|s| text_of(&s.ident)).collect();
            let path = self.path(segments, global, path.span().start().line);
            self.source.paths.push(path);
        }
        visit::visit_path(self, path);
    }

    /// The arguments of macros and attributes.
    fn visit_token_stream(&mut self, stream: &TokenStream) {
        let tokens = flatten(stream.clone());
        let mut at = 0;
        while at < tokens.len() {
            let (segments, global) = path_at(&tokens, at);
            let length = (2 * segments.len()).saturating_sub(usize::from(!global));
            if global || segments.len() > 1 {
                let path = self.path(segments, global, tokens[at].line);
                self.source.paths.push(path);
            }
            at += length.max(1);
        }
    }
}

/// The segments of the path that begins at a token, and whether it has a leading `::`.
fn path_at(tokens: &[Token], at: usize) -> (Vec<String>, bool) {
    let before = at.checked_sub(1).map(|at| &tokens[at]);
    let global = tokens[at].is("::");
    // `a.b`, and the end of `<T as Trait>::name` or of `a::<T>::name`.
    if before.is_some_and(|t| t.is(".") || t.is("::") || (global && t.is(">"))) {
        return (Vec::new(), false);
    }
    let mut segments = Vec::new();
    for pair in tokens[at + usize::from(global)..].chunks(2) {
        if pair[0].kind != Kind::Word {
            break;
        }
        segments.push(pair[0].text.clone());
        if !pair.get(1).is_some_and(|t| t.is("::")) {
            break;
        }
    }
    let global = global && !segments.is_empty();
    (segments, global)
}

#[cfg(test)]
mod tests;
