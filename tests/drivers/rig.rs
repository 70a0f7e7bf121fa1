//! What the stories need from a driver and its surroundings.

use std::time::Duration;

use symphony_raft::{Alarm, Member, ValueError};

use super::{Dice, Program};

/// docs/protocol.md: only a datagram with a document has more than 99 bytes.
const SHORT_SIZE_MAX: usize = 99;

/// Nodes of one driver, with their power, their storage and their network.
pub(crate) trait Rig {
    type Node: Node;

    /// How long any duty may take in real time, where a busy machine can break every bound. None in virtual time.
    const PATIENCE: Option<Duration>;

    /// Starts a node with the state that it has saved, and runs `program` on it.
    async fn switch_on(&mut self, start: Start, program: Program);

    /// Stops a node and its program, without a hand-over.
    async fn switch_off(&mut self, id: u16);

    /// Loses the datagrams in one direction, or lets them pass again.
    fn set_cut(&mut self, from: u16, to: u16, is_cut: bool);

    /// Makes a link slow or lossy in one direction.
    fn set_quality(&mut self, from: u16, to: u16, quality: Quality);

    /// Returns how often each page of a node's flash was erased, on average. A disk has no pages.
    fn erasures_per_page(&self, id: u16) -> f64;

    /// Lets every save of a running node fail, or mends its storage before its next start.
    fn set_storage_broken(&mut self, id: u16, is_broken: bool);

    /// Begins a call of `replace_member` on a node, and ignores its result.
    fn replace_member(&mut self, id: u16, old: u16, new: Member);

    fn view(&self, id: u16) -> View;

    async fn run(&mut self, time: Duration);
}

/// The calls that a program makes. Most are those of the driver's handle and lease.
pub(crate) trait Node {
    type Lease;

    /// The longest election timeout.
    const TIMEOUT: Duration;

    /// Returns the time on a clock that all nodes share.
    fn now() -> Duration;

    async fn sleep(time: Duration);

    /// Spends the time of a step of the work. In a superloop, that blocks the node too.
    async fn take_step(&self, time: Duration) {
        Self::sleep(time).await;
    }

    fn remaining(lease: &Self::Lease) -> Option<Duration>;

    async fn handover_wanted(lease: &Self::Lease);

    async fn try_while_leading(&self, work: impl AsyncFnMut(Self::Lease) -> Result<(), &'static str>);

    async fn feed_watchdog(&self, patience: Duration);

    async fn set_self_test(&self, has_passed: bool);

    fn value(&self) -> Vec<u8>;

    async fn write_value(&self, value: &[u8]) -> Result<(), ValueError>;
}

/// What a link does to datagrams. By default it is perfect.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Quality {
    pub(crate) loss_per_mille: u64,
    pub(crate) delay: Duration,
    /// Loses each datagram that is longer than any message or handshake, as a socket with a small buffer does.
    pub(crate) loses_long: bool,
}

impl Quality {
    /// Returns whether a datagram of `size` bytes is lost.
    pub(crate) fn loses(self, size: usize, dice: &mut Dice) -> bool {
        self.loses_long && size > SHORT_SIZE_MAX || self.loss_per_mille > 0 && dice.chance(self.loss_per_mille)
    }
}

/// The settings for one start of a node.
pub(crate) struct Start {
    pub(crate) id: u16,
    pub(crate) members: Vec<Member>,
    pub(crate) join: bool,
    pub(crate) expects_work: bool,
    /// The node gets a key that no other has.
    pub(crate) has_wrong_key: bool,
}

/// What a program can see in the status of its node.
#[derive(Debug)]
pub(crate) struct View {
    pub(crate) alarms: Vec<Alarm>,
    pub(crate) members: Vec<Member>,
}
