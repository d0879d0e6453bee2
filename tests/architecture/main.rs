//! The rules that a compiler does not hold: layers, circles, determinism, secrets, and the facts and links of the manual.
//!
//! The tables stand in `table.rs` and are the written form of the architecture: change them on purpose and
//! with a reason. Every rule is a function from a [`project::Project`] to violations; a test here runs it on
//! the checkout, and tests beside it run it on small planted checkouts, where it must find the violations.
//! Comments and strings are removed before anything is matched.
//!
//! Test code (`#[cfg(test)]`, `#[test]`, files behind a `#[cfg(test)] mod`, everything below tests/) may import
//! whatever makes it clear.

#![cfg(test)]
#![allow(clippy::disallowed_methods, reason = "reads the checkout, which is not the data of a node")]

mod circles;
mod foreign;
mod layers;
mod levels;
mod pages;
mod papers;
mod project;
mod secrets;
mod syntax;
mod table;
mod tokens;

use std::path::Path;
use std::sync::LazyLock;

use project::{Project, Violation};

fn check(rule: fn(&Project) -> Vec<Violation>) {
    static PROJECT: LazyLock<Project> =
        LazyLock::new(|| Project::load(Path::new(env!("CARGO_MANIFEST_DIR"))));
    let mut violations = rule(&PROJECT);
    violations.sort();
    violations.dedup();
    let list: String = violations.iter().map(|v| format!("\n  {v}")).collect();
    assert!(violations.is_empty(), "{} broken:{list}", violations.len());
}

#[test]
fn modules_import_only_from_layers_below() {
    check(layers::check);
}

#[test]
fn the_modules_of_raft_keep_their_order() {
    check(layers::check_raft);
}

#[test]
fn files_and_folders_do_not_import_each_other_in_a_circle() {
    check(circles::check);
}

#[test]
fn only_raft_uses_openraft_and_only_disk_uses_files() {
    check(foreign::check_homes);
}

#[test]
fn the_core_is_deterministic() {
    check(foreign::check_determinism);
}

#[test]
fn only_readers_of_stored_data_name_old_levels() {
    check(levels::check);
}

#[test]
fn secrets_are_hidden_from_debug() {
    check(secrets::check);
}

#[test]
fn the_generated_tables_are_current() {
    if std::env::var_os("UPDATE_GOLDEN").is_none() {
        return check(papers::check_tables);
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    for (path, text) in papers::generate(&Project::load(root)) {
        std::fs::write(root.join(path), text).expect("the page is writable");
    }
}

#[test]
fn metric_names_stand_in_their_table() {
    check(papers::check_metrics);
}

#[test]
fn the_index_leads_to_every_page() {
    check(pages::check_index);
}

#[test]
fn links_in_documents_lead_somewhere() {
    check(pages::check_links);
}

#[test]
fn pages_that_code_alerts_and_the_chart_name_exist() {
    check(pages::check_paths);
}
