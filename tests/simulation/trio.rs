//! [`Trio`]: three hosts whose faults a test chooses.

use std::sync::Arc;

use kvorum::raft::Node;
use tokio::task::JoinHandle;
use tokio::time::{Duration, Instant, sleep};

use crate::host::{Crash, Host, World};
use crate::net::{Net, WHOLE, Way};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

const CUT: Way = Way { cut: true, ..WHOLE };

/// Long enough for a message to cross the network and to be committed, and shorter than any timeout.
pub(crate) const MOMENT: Duration = Duration::from_millis(40);

pub(crate) struct Trio {
    pub(crate) hosts: Vec<Arc<Host>>,
    pub(crate) net: Net,
}

impl Trio {
    pub(crate) fn start(world: &World, random: &mut Random) -> Trio {
        let hosts =
            (0..3).map(|number| Host::new(number, &[0, 1, 2], false, world, random.fork(number as u64)));
        let trio = Trio { hosts: hosts.collect(), net: world.net.clone() };
        trio.hosts.iter().for_each(Host::start);
        trio
    }

    /// The leader and its followers, once each of them has forwarded both kinds of writes.
    pub(crate) async fn roles(&self) -> [usize; 3] {
        eventually("all serve", async || self.hosts.iter().all(|host| host.is_ready())).await;
        // A node that has restarted does not vote at once.
        sleep(Duration::from_secs(1)).await;
        for at in 0..3 {
            for command in ["INCR warm", "HINCRBY warm-hash field 1"] {
                assert!(matches!(self.call(at, command).await, Reply::Number(_)));
            }
        }
        let leader = (0..3).find(|at| self.node(*at).status().role == "leader").expect("a leader");
        [leader, (leader + 1) % 3, (leader + 2) % 3]
    }

    pub(crate) fn node(&self, at: usize) -> Arc<Node> {
        self.hosts[at].node().expect("it serves").0
    }

    pub(crate) fn connect(&self, at: usize) -> Connection {
        Connection::open(&self.hosts[at]).expect("it serves")
    }

    pub(crate) async fn call(&self, at: usize, command: &str) -> Reply {
        self.connect(at).call(command).await
    }

    /// Sends a command, and lets it get as far as it can.
    pub(crate) async fn begin(&self, at: usize, command: &'static str) -> JoinHandle<Reply> {
        let mut connection = self.connect(at);
        let reply = tokio::spawn(async move { connection.call(command).await });
        sleep(MOMENT).await;
        reply
    }

    pub(crate) fn cut(&self, ways: &[(usize, usize)]) {
        ways.iter().for_each(|(from, to)| self.net.set(*from, *to, CUT));
    }

    /// Breaks all connections, so that the bytes in them are lost.
    pub(crate) fn break_links(&self) {
        self.net.break_some(100);
        self.net.heal();
    }
}

impl Drop for Trio {
    fn drop(&mut self) {
        self.hosts.iter().for_each(|host| host.crash(Crash::Kill));
    }
}

pub(crate) fn with_trio(seed: u64, test: impl AsyncFnOnce(&Trio, Random)) {
    in_simulated_time(seed, |world, mut random| async move {
        test(&Trio::start(&world, &mut random), random).await;
    });
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    Crash(Crash),
    /// The leader sends nothing, receives nothing, or neither, as in a pause.
    Cut {
        sends: bool,
        receives: bool,
    },
    BreakLinks,
    /// The connections of the followers go silent.
    ForgetLinks,
    Transfer,
}

pub(crate) const FAULTS: [Fault; 9] = [
    Fault::Crash(Crash::Kill),
    Fault::Crash(Crash::Power),
    Fault::Cut { sends: false, receives: false },
    Fault::Cut { sends: true, receives: false },
    Fault::Cut { sends: false, receives: true },
    Fault::BreakLinks,
    Fault::BreakLinks,
    Fault::ForgetLinks,
    Fault::Transfer,
];

pub(crate) async fn inflict(trio: &Trio, fault: Fault, [leader, a, b]: [usize; 3], random: &mut Random) {
    match fault {
        Fault::Crash(crash) => {
            trio.hosts[leader].crash(crash);
            sleep(random.millis(1, 1_500)).await;
            trio.hosts[leader].start();
        }
        Fault::Cut { sends, receives } => {
            if !sends {
                trio.cut(&[(leader, a), (leader, b)]);
            }
            if !receives {
                trio.cut(&[(a, leader), (b, leader)]);
            }
            sleep(random.millis(100, 2_000)).await;
            if random.percent(50) { trio.break_links() } else { trio.net.heal() }
        }
        Fault::BreakLinks => {
            for _ in 0..3 {
                trio.net.break_some(30 + random.below(71));
                sleep(random.millis(1, 100)).await;
            }
        }
        Fault::ForgetLinks => [a, b].into_iter().for_each(|at| trio.net.forget_connections(at, leader)),
        Fault::Transfer => {
            let deadline = Instant::now() + Duration::from_secs(2);
            trio.node(leader).transfer_leadership(None, deadline).await.expect("a follower takes over");
        }
    }
}
