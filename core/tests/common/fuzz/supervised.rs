//! A cluster of supervised nodes with work, whose reports are damaged while its members and its leader change.
//!
//! | module | job |
//! |---|---|
//! | `actions` | Turns the steps of an input into faults, commands and changes of members |
//! | `requests` | Repeats writes and changes of members while they cannot be committed |
//! | `board` | Runs one node with its flash and its work, as a program with its own loop does |
//! | `network` | Delays and loses datagrams |
//! | `damage` | Puts other reports into authentic datagrams |
//! | `oracle` | Judges what the nodes send, and when they work |
//! | `confirmations` | Judges what they confirm to their programs, by the flash of the members |
//! | `situations` | Names what the inputs must reach |
//!
//! The oracle does not judge alarms, and all nodes share one clock.

mod actions;
mod board;
mod confirmations;
mod damage;
#[path = "../../../../tests/sim/src/changes/history.rs"]
mod history;
mod network;
mod oracle;
mod requests;
pub mod situations;

use std::collections::BTreeMap;

use symphony_raft::{Duration, Instant, Member, NodeId, Role, Timing};

use super::{
    inputs::{steps, weighted},
    journal::{self, Entry},
    rng::Rng,
};
use crate::common::{START, VALUE_MAX, ms};
use board::Board;
use damage::Damage;
use network::Network;
use oracle::Oracle;
use situations::Situation;

type Node = symphony_raft::Node<6, VALUE_MAX>;

const HEARTBEAT: Duration = ms(330);

/// The longest election timeout. A supervisor reads its reports once in this time, and no sooner with a shorter one.
const TIMEOUT: Duration = ms(1500);

const TIMING: Timing = Timing {
    heartbeat_interval: HEARTBEAT,
    election_timeout_min: ms(1000),
    election_timeout_max: TIMEOUT,
    ..Timing::LOCAL
};

const FOUNDERS: [&[Member]; 7] = [
    &[Member::voter(1), Member::voter(2)],
    &[Member::voter(1), Member::voter(2), Member::voter(3)],
    &[Member::voter(1), Member::voter(2), Member::witness(3)],
    &[Member::voter(1), Member::voter(9).with_priority(1), Member::voter(u16::MAX)],
    &[Member::voter(1), Member::voter(2), Member::voter(3), Member::observer(4)],
    &[Member::voter(1), Member::voter(2), Member::voter(3), Member::voter(4), Member::witness(5)],
    // All places are taken.
    &[
        Member::voter(1),
        Member::voter(2),
        Member::voter(3),
        Member::voter(4),
        Member::voter(5),
        Member::voter(6),
        Member::voter(7),
    ],
];

/// Runs an input, and returns the situations that it has reached. The first step chooses the founders.
pub fn play(input: &[u8]) -> Vec<Situation> {
    journal::take();
    let mut steps = steps(input);
    let Some(mut first) = steps.next() else { return Vec::new() };
    let mut cluster = SupervisedCluster::new(&mut first);

    let actions = weighted(actions::ALL);
    for mut rng in steps {
        if rng.percent(85) {
            cluster.run_until(TIMEOUT * 4, |cluster| cluster.boards.values().any(Board::is_working));
        }
        rng.pick(&actions)(&mut cluster, &mut rng);
        cluster.run(rng.pick(&[ms(5), HEARTBEAT, TIMEOUT]));
    }
    cluster.oracle.reached
}

struct SupervisedCluster {
    now: Instant,
    /// Former members keep running.
    boards: BTreeMap<NodeId, Board>,
    network: Network,
    damage: Damage,
    oracle: Oracle,
}

impl SupervisedCluster {
    fn new(rng: &mut Rng) -> Self {
        let founders = rng.pick(&FOUNDERS);
        Self {
            now: START,
            boards: founders.iter().map(|member| (member.id, Board::new(member.id, founders, START, rng))).collect(),
            network: Network::new(Rng::new(rng.bits(), 0)),
            damage: Damage::new(Rng::new(rng.bits(), 0)),
            oracle: Oracle::default(),
        }
    }

    /// Returns the leader of the latest term, or else any node in the latest term.
    fn leader(&self) -> &Node {
        self.boards.values().map(Board::node).max_by_key(|node| (node.role() == Role::Leader, node.term())).unwrap()
    }

    /// Notes what happens to a board. Returns the board, and wakes it as a call of its program does.
    fn act_on(&mut self, id: NodeId, what: &str) -> &mut Board {
        note(self.now, id, Entry::Text(what.to_owned()));
        let board = self.boards.get_mut(&id).unwrap();
        board.wake_at = self.now;
        board
    }

    fn run(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    /// Runs until `is_done`, or for the time `limit`.
    fn run_until(&mut self, limit: Duration, is_done: impl Fn(&Self) -> bool) {
        let end = self.now + limit;
        while self.now < end && !is_done(self) {
            let next = self.boards.values().map(Board::next_turn).fold(self.network.next_arrival(), Instant::min);
            self.now = next.clamp(self.now, end);
            self.deliver();
            self.take_turns();
        }
    }

    fn deliver(&mut self) {
        for packet in self.network.take_arrivals(self.now) {
            if let Some(board) = self.boards.get_mut(&packet.to) {
                board.receive(self.now, packet, &mut self.oracle);
            }
        }
    }

    fn take_turns(&mut self) {
        for board in self.boards.values_mut().filter(|board| board.next_turn() <= self.now) {
            for mut packet in board.take_turn(self.now, &mut self.oracle) {
                self.damage.apply(board.node(), &mut packet);
                self.network.send(self.now, packet);
            }
        }
    }
}

fn note(now: Instant, id: NodeId, entry: Entry) {
    journal::write(now, Entry::OfNode(id, Box::new(entry)));
}
