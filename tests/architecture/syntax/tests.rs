//! The facts that the parser must find in a file.

use super::*;

fn parse(text: &str) -> Source {
    Source::parse(text).expect("planted code is Rust")
}

fn joined(paths: impl IntoIterator<Item = Path>) -> Vec<String> {
    paths.into_iter().map(|p| p.segments.join("::")).collect()
}

fn imports(text: &str) -> Vec<String> {
    joined(parse(text).uses.into_iter().map(|u| u.path))
}

fn paths(text: &str) -> Vec<String> {
    joined(parse(text).paths)
}

#[test]
fn groups_are_taken_apart() {
    let text = "use crate::{a, b::{self, C as D, d::*}, e::F};";
    assert_eq!(imports(text), ["crate::a", "crate::b", "crate::b::C", "crate::b::d", "crate::e::F"]);
    assert_eq!(imports("use {std::fs, poem::Route,}; use x as _;"), ["std::fs", "poem::Route", "x"]);
}

#[test]
fn an_import_knows_its_name_and_its_visibility() {
    let source = parse("pub(crate) use a::B as C; use d::*; pub use e::{self}; use f as _;");
    let names: Vec<_> = source.uses.iter().map(|u| (u.name.as_deref(), u.glob, u.public)).collect();
    let expected =
        [(Some("C"), false, true), (None, true, false), (Some("e"), false, true), (None, false, false)];
    assert_eq!(names, expected);
}

#[test]
fn paths_are_found_anywhere() {
    let text =
        "fn f(x: crate::a::B) -> ::poem::C { super::d::e(); <crate::g::H as I>::j(); x.k::<crate::l::M>() }";
    assert_eq!(paths(text), ["crate::a::B", "poem::C", "super::d::e", "crate::g::H", "crate::l::M"]);
    assert_eq!(paths("type A = <B as ::c::D<e::F>>::G; type H = <I>::J;"), ["c::D", "e::F"]);
    assert_eq!(paths("#[derive(clap::Parser)] struct S;"), ["clap::Parser"]);
    assert_eq!(
        paths("// crate::a\n fn f() { /* crate::b */ \"crate::c\"; a.b::<u8>() }"),
        Vec::<String>::new()
    );
    assert_eq!(paths("pub(in crate::a) fn f() -> impl I<J = u8> + use<'_, T> {}"), Vec::<String>::new());
}

#[test]
fn the_arguments_of_a_macro_count() {
    let text =
        "fn f() { tracing::info!(x = %crate::a::B::c(), \"crate::d\"); assert!(y.z::<::e::F>(super::g::H)) }";
    assert_eq!(paths(text), ["tracing::info", "crate::a::B::c", "e::F", "super::g::H"]);
    assert_eq!(paths("macro_rules! m { ($a:ident) => { $crate::p::$a(Vec::<u8>::new()) } }"), ["crate::p"]);
}

#[test]
fn inline_modules_are_remembered() {
    let source = parse("mod a; mod b { mod c; use super::d; struct E { f: u8 } } fn g() { fn h() {} }");
    let modules: Vec<_> = source.declared.iter().filter(|item| item.file).collect();
    let modules: Vec<_> = modules.iter().map(|m| (m.inside.join("::"), m.name.as_str())).collect();
    assert_eq!(modules, [(String::new(), "a"), ("b".into(), "c")]);
    assert_eq!(source.uses[0].path.inside, ["b"]);
    let declared: Vec<_> =
        source.declared.iter().map(|i| format!("{}/{}", i.inside.join("::"), i.name)).collect();
    assert_eq!(declared, ["/a", "/b", "b/c", "b/E", "/g"]);
    assert!(source.declares(&["b".into()], "E") && !source.declares(&[], "E"));
}

#[test]
fn test_items_are_told_apart() {
    let text = "fn a() { b::c() }\n#[cfg(test)]\n#[allow(x)]\nmod tests {\n    fn d() { e::f() }\n}\nfn g() { h::i() }\n\
                #[test] fn j() { k::l() }\n#[tokio::test(x = 1)]\nasync fn m() { n::o() }\n#[cfg(test)] use p::q; fn r() { s::t() }";
    let source = parse(text);
    let tests: Vec<_> = source.paths.iter().filter(|p| !p.test).map(|p| p.segments.join("::")).collect();
    assert_eq!(tests, ["b::c", "h::i", "s::t"]);
    assert!(source.uses[0].path.test);
    assert!(parse("//! x\n#![cfg(test)]\nfn a() { b::c() }").paths[0].test);
}

#[test]
fn an_imported_name_stands_for_its_path() {
    let source = parse(
        "use std::{fs, sync as s}; use config::Config; fn f() { fs::read(x); s::Mutex::new(); u::v() }",
    );
    let expanded: Vec<_> = source.paths.iter().map(|p| source.expand(p).segments.join("::")).collect();
    assert_eq!(expanded, ["std::fs::read", "std::sync::Mutex::new", "u::v"]);
}
