//! Commands on the connection and the node, where they meet commands on keys.

mod pipelined;
mod replies;
mod tracking;
mod transactions;

use crate::harness::Node;
use crate::harness::link::Link;

/// A connection that speaks RESP3.
fn resp3(node: &mut Node) -> Link {
    let mut link = Link::to_node(node);
    link.call("HELLO 3");
    link
}

/// Runs commands, separated by semicolons, in a transaction. Returns the reply to EXEC.
fn exec(link: &mut Link, commands: &str) -> String {
    let lines: Vec<_> = ["MULTI"].into_iter().chain(commands.split(';')).chain(["EXEC"]).collect();
    link.calls(&lines).pop().expect("a reply")
}

/// The pushes for all writes that were acknowledged so far, sorted. A subscription passes a barrier.
fn pushes(link: &mut Link) -> Vec<String> {
    link.begin(&["SSUBSCRIBE mark", "SUNSUBSCRIBE mark"]);
    let all = std::iter::repeat_with(|| link.text()).take_while(|text| !text.contains("sunsubscribe mark"));
    let mut found: Vec<_> = all.filter(|text| !text.contains("ssubscribe mark")).collect();
    found.sort();
    found
}

fn invalidations(keys: &[&str]) -> Vec<String> {
    keys.iter().map(|key| format!(">[invalidate [{key}]]")).collect()
}
