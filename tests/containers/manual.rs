//! The Compose commands of the README and of the manual work as written, with accounts on.

use crate::cluster::{Cluster, NODES, root};
use crate::image;

const START: &str = "src/docs/guide/start.md";
const CLUSTER: &str = "src/docs/cluster.md";
const DOCKER: &str = "src/docs/docker.md";
const README: &str = "README.md";

/// The pages whose inline admin commands must run in a container.
const OPERATOR_PAGES: [&str; 8] =
    ["backup", "cluster", "docker", "memory", "operations", "runbooks", "security", "upgrade"];

/// The first block of commands in a page that contains these words. The image under test is built already.
pub(crate) fn block(page: &str, words: &str) -> String {
    let text = std::fs::read_to_string(root().join(page)).expect("the page exists");
    let mut blocks = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.find(|block| block.contains(words)).expect("such a block").replace("docker compose build\n", "")
}

/// Goal: a reader of the README writes and reads a key, and sees the count go on after the leader is killed.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn the_readme_works() {
    let cluster = Cluster::up(&image(), "readme");
    cluster.settled(NODES[0], &NODES);
    let leader = cluster.leader();
    let script = block(README, "REDISCLI_AUTH") + &block(START, "compose kill");
    let output = cluster.shell(&script).expect("the commands succeed");
    assert!(output.ends_with("hello\n1\n2\n3\n4\n5\n6\n7\n8\n9\n10"), "{output}");
    assert_eq!(cluster.inspect(leader)["State"]["Running"], false);
    cluster.shell(&block(README, "compose up")).expect("the node starts again");
    cluster.assert_holds(leader, "count", "10");
}

/// Goal: the load of the Docker page outlives the killed node.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn the_load_outlives_a_node() {
    let cluster = Cluster::up(&image(), "load");
    cluster.shell(&(block(DOCKER, "compose kill") + "wait $!")).expect("the load runs to its end");
    cluster.settled(NODES[0], &NODES);

    cluster.compose(&["up", "-d", "--wait", "load"]).expect("the load starts");
    cluster.compose(&["stop", "load"]).expect("the load stops");
    assert_eq!(cluster.inspect("load")["State"]["ExitCode"], 0);
}

/// Goal: the runbooks need no login in the container of a node.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn the_runbooks_work() {
    let cluster = Cluster::up(&image(), "runbooks");
    let read = |name| std::fs::read_to_string(root().join(format!("src/docs/{name}.md")));
    let manual = OPERATOR_PAGES.map(|name| read(name).expect("the page exists")).concat().replace('\n', " ");
    for start in ["cluster status", "cluster level", "cluster settings", "audit", "backup FILE", "compact"] {
        let start = format!("kvorum {start}");
        let commands: Vec<_> = manual.split('`').filter(|code| code.starts_with(&start)).collect();
        assert!(!commands.is_empty(), "the manual lacks {start}");
        for (n, command) in commands.iter().enumerate() {
            let command = command.replace("DIR", "/data").replace("FILE", &format!("/tmp/{n}"));
            let command = command.replace("TIME", "1ms");
            cluster.shell(&format!("docker compose exec kvorum-1 {command}")).expect(&command);
        }
    }
    let maintenance = block(CLUSTER, "kvorum-2 maintenance").replace("kvorum-repair", &cluster.project);
    cluster.shell(&maintenance).expect("the log is verified");
    cluster.settled(NODES[0], &NODES);
}
