//! The page of Redis commands.

use std::path::Path;

use kvorum::resp::command_table;

const BEGIN: &str = "<!-- commands: begin -->\n";
const END: &str = "<!-- commands: end -->";

/// Goal: the page lists the commands that there are. `UPDATE_GOLDEN=1` writes the list anew.
#[test]
fn the_page_lists_every_command() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/docs/redis_commands.md");
    let page = std::fs::read_to_string(&path).expect("the page");
    let (before, rest) = page.split_once(BEGIN).expect("the list begins");
    let (written, after) = rest.split_once(END).expect("the list ends");
    let table = command_table();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, format!("{before}{BEGIN}{table}{END}{after}")).expect("the page is writable");
        return;
    }
    assert_eq!(written, table, "UPDATE_GOLDEN=1 writes the list anew");
}
