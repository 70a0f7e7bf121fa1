//! A node behind the separate `handle_*` and `poll_*` functions of release 0.0.

use embassy_time::{Duration, Instant};
use symphony_raft::{
    self as raft, Alarm, Command, CommandError, DatagramError, Event, KeyRing, MEMBERS_MAX, MemberKind, Node, NodeId,
    Output, Role, Term,
    secure::{Envelope, Kind},
};

use crate::{
    config::{Config, Suffrage},
    events::Reported,
    saved::{Incarnation, KnownPeer, Saved},
    stats::Stats,
    time,
};

/// No datagram of an endpoint is longer.
pub const DATAGRAM_SIZE_MAX: usize = 128;

/// A datagram to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Transmit {
    /// The receiver.
    pub to: NodeId,
    /// The number of bytes that it takes in the buffer.
    pub len: usize,
}

/// One peer, as this node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct PeerView {
    /// The peer.
    pub id: NodeId,
    /// What it does in elections.
    pub suffrage: Suffrage,
    /// Milliseconds since the latest heartbeat was sent that the peer has answered. Only a leader knows.
    pub answered_ago_ms: Option<u32>,
}

/// A member of the cluster, without a clock, a socket or storage of its own.
///
/// After every `handle_*` call, and when [`Self::next_deadline`] has come, call [`Self::handle_timeout`]. Then call
/// every `poll_*` function until it returns nothing. `now` comes from a monotonic clock. If it goes back, the latest
/// time counts.
#[derive(Clone, Debug)]
pub struct Endpoint<const PEERS_MAX: usize> {
    node: Node<PEERS_MAX>,
    /// The node's state, without the document.
    saved: Saved<PEERS_MAX>,
    stage: Stage,
    stats: Stats,
    /// The datagrams that did not reach the node: see [`Self::refusal`].
    refusals: u32,
    reported: Reported<PEERS_MAX>,
    /// The latest time that the program has passed in.
    now: raft::Instant,
    /// When the node must be polled again.
    deadline: raft::Instant,
}

/// How far the state has come on its way to stable storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Changed,
    Offered,
    Stored,
}

impl<const PEERS_MAX: usize> Endpoint<PEERS_MAX> {
    /// Starts a node with the state that it saved last, or with [`Saved::provision`] if it has never run.
    #[must_use]
    pub fn new(config: Config<PEERS_MAX>, saved: Saved<PEERS_MAX>, now: Instant) -> Self {
        let peers = config.peers().iter().map(|member| {
            let known = saved.peers.iter().find(|known| known.id == member.id).copied();
            known.unwrap_or(KnownPeer { id: member.id, incarnation: Incarnation::default() })
        });
        let saved = Saved { peers: peers.collect(), ..saved };
        let now = time::to_instant(now);
        let node = Node::new(config.into(), saved.into(), now);
        Self {
            saved: Saved::of(node.state()),
            stage: Stage::Changed,
            stats: Stats::of(&node.stats()),
            refusals: 0,
            reported: Reported::NOTHING,
            now,
            deadline: now,
            node,
        }
    }

    /// Processes a datagram, which is decrypted in place.
    ///
    /// # Errors
    /// [`DatagramError`]: the datagram was ignored.
    pub fn handle_datagram(&mut self, now: Instant, datagram: &mut [u8]) -> Result<(), DatagramError> {
        let now = self.advance(now);
        let result = match self.refusal(datagram) {
            Some(error) => {
                self.refusals = self.refusals.saturating_add(1);
                Err(error)
            }
            None => self.node.handle_datagram(now, datagram),
        };
        if result.is_ok() {
            self.deadline = now;
            self.reported.forget_ended_alarms(&self.node);
        }
        self.update();
        result.map_err(without_too_long)
    }

    /// Lets time pass. Early calls have no effect.
    pub fn handle_timeout(&mut self, now: Instant) {
        let now = self.advance(now);
        let wait = self.node.poll_timers(now);
        self.update();
        // A node that may send keeps its deadline until `poll_transmit` has returned all that is due.
        if self.stage != Stage::Stored {
            self.deadline = now + wait;
        }
    }

    /// Records that `saved` is on stable storage. A state that is not the latest is ignored.
    pub fn handle_persisted(&mut self, now: Instant, saved: &Saved<PEERS_MAX>) {
        self.advance(now);
        if self.stage != Stage::Stored && *saved == self.saved {
            self.stage = Stage::Stored;
            self.deadline = self.now;
            self.update();
        }
    }

    /// Carries out a command.
    ///
    /// # Errors
    /// [`CommandError`]: nothing has changed.
    pub fn handle_command(&mut self, now: Instant, command: Command) -> Result<(), CommandError> {
        let now = self.advance(now);
        self.node.handle_command(now, command)?;
        self.deadline = now;
        self.update();
        Ok(())
    }

    /// Replaces the keys, from the next datagram on.
    pub fn set_keys(&mut self, keys: KeyRing) {
        self.node.set_keys(keys);
    }

    /// Returns the state to save, once for each change. Nothing is sent until [`Self::handle_persisted`] gets it back.
    #[must_use]
    pub fn poll_persist(&mut self) -> Option<Saved<PEERS_MAX>> {
        (self.stage == Stage::Changed).then(|| {
            self.stage = Stage::Offered;
            self.saved.clone()
        })
    }

    /// Writes the next datagram into `buffer`.
    #[must_use]
    pub fn poll_transmit(&mut self, now: Instant, buffer: &mut [u8; DATAGRAM_SIZE_MAX]) -> Option<Transmit> {
        self.handle_timeout(now);
        let mut large = [0; Node::<{ MEMBERS_MAX - 1 }>::BUFFER_SIZE_MIN];
        while self.stage == Stage::Stored {
            match self.node.poll(self.now, &mut large) {
                Output::Send { to, datagram } => {
                    // Only the document of a large cluster does not fit. It gets lost.
                    if let Some(part) = buffer.get_mut(..datagram.len()) {
                        part.copy_from_slice(datagram);
                        self.deadline = self.now;
                        return Some(Transmit { to, len: part.len() });
                    }
                }
                Output::Save(_) | Output::Event(_) => self.update(),
                Output::Wait(wait) => {
                    self.deadline = self.now + wait;
                    break;
                }
            }
        }
        None
    }

    /// Returns the next event.
    #[must_use]
    pub fn poll_event(&mut self, now: Instant) -> Option<Event> {
        self.advance(now);
        self.news().inspect(|event| self.reported.record(*event))
    }

    /// Returns when to call [`Self::handle_timeout`] next. That time has passed while a `poll_*` function has a result.
    #[must_use]
    pub fn next_deadline(&self) -> Instant {
        let has_result = self.stage == Stage::Changed || self.news().is_some();
        time::from_instant(if has_result { self.now } else { self.deadline.max(self.now) })
    }

    /// Returns the role of this node.
    #[must_use]
    pub fn role(&self) -> Role {
        self.node.role()
    }

    /// Returns the latest term known.
    #[must_use]
    pub fn term(&self) -> Term {
        self.node.term()
    }

    /// Returns the leader of that term, if known.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.node.leader()
    }

    /// Returns how much longer this node is certain to be the only leader: see [`Node::lease`].
    #[must_use]
    pub fn lease(&self, now: Instant) -> Option<Duration> {
        let left = self.node.lease(self.now.max(time::to_instant(now)))?;
        Some(time::from_duration(left)).filter(|left| left.as_ticks() > 0)
    }

    /// Returns this run of this node, as its peers know it.
    #[must_use]
    pub fn incarnation(&self) -> Incarnation {
        Incarnation::of(self.node.incarnation())
    }

    /// Returns the state in memory. It may not be saved yet.
    #[must_use]
    pub fn saved(&self) -> &Saved<PEERS_MAX> {
        &self.saved
    }

    /// Returns the other members, as this node sees them.
    pub fn peers(&self, now: Instant) -> impl Iterator<Item = PeerView> + '_ {
        self.node.peers(self.now.max(time::to_instant(now))).map(|peer| PeerView {
            id: peer.id,
            suffrage: match peer.kind {
                MemberKind::Voter => Suffrage::Voter,
                MemberKind::Witness => Suffrage::Witness,
                _ => Suffrage::Observer,
            },
            answered_ago_ms: peer.answered_ago.map(time::millis),
        })
    }

    /// Returns the alarms that go on.
    pub fn alarms(&self) -> impl Iterator<Item = Alarm> + '_ {
        self.node.alarms()
    }

    /// Returns counters, and the reasons for the role.
    #[must_use]
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    fn advance(&mut self, now: Instant) -> raft::Instant {
        self.now = self.now.max(time::to_instant(now));
        self.now
    }

    /// Returns why the node must not get this datagram. To the protocol, it is then lost on the network.
    fn refusal(&self, datagram: &[u8]) -> Option<DatagramError> {
        let header = Envelope::read(datagram).ok()?.header;
        match header.kind {
            // The node would confirm the document, and the leader relies on that. But the next start would forget it.
            Kind::Document => Some(DatagramError::DocumentTooLarge),
            // The node would answer a member that was added later. But the program has no address for it.
            Kind::HandshakeRequest if self.saved.peers.iter().all(|peer| peer.id != header.from) => {
                Some(DatagramError::Sender)
            }
            _ => None,
        }
    }

    fn news(&self) -> Option<Event> {
        self.reported.news(&self.node, self.now, self.stage == Stage::Stored)
    }

    /// Copies the node's state and counters, and tells the node if its state is stored.
    ///
    /// The document counts as stored with the rest. It differs from the configuration only if this node has written its
    /// own term into it, as a leader. No change builds on that version, because an endpoint proposes none.
    fn update(&mut self) {
        let saved = Saved::of(self.node.state());
        if saved != self.saved {
            (self.saved, self.stage) = (saved, Stage::Changed);
        } else if self.stage == Stage::Stored && self.node.stats().waits_for_save {
            self.node.handle_saved(self.now, &self.node.state().clone());
        }
        self.stats = Stats::of(&self.node.stats());
        self.stats.datagrams_refused = self.stats.datagrams_refused.saturating_add(self.refusals);
    }
}

/// Release 0.0 calls a datagram that is too long malformed.
pub(crate) fn without_too_long(error: DatagramError) -> DatagramError {
    if error == DatagramError::TooLong { DatagramError::Malformed } else { error }
}
