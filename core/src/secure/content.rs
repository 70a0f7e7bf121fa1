//! The content of handshake requests and replies, and its encoding.

use serde::{Deserialize, Serialize};

use crate::{
    capacity::Capacity,
    types::{Incarnation, Term},
};

/// The bits of [`Handshake::voted_term`] in a request.
const EXCLUSIVE_LEASES: u64 = 1;
const HAS_LEADER: u64 = 2;
const REPORT_SHIFT: u32 = 2;
const COUNTER_SHIFT: u32 = 16;
const CAPACITY_SHIFT: u32 = 48;

/// What the sender of a handshake request says about itself, and remembers about the receiver.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Request {
    /// See [`crate::Document::origin`].
    pub(crate) origin: u32,
    pub(crate) has_exclusive_leases: bool,
    /// Whether it leads, or follows a leader.
    pub(crate) has_leader: bool,
    /// The 14 bits in which the sender's supervisor reports faults.
    pub(crate) report: u16,
    /// [`Capacity::UNKNOWN`] unless the sender has heard that the receiver leads and writes documents.
    pub(crate) capacity: Capacity,
    /// The latest incarnation of the receiver that the sender knows.
    pub(crate) known: Incarnation,
    /// The highest counter that the sender has received from that incarnation.
    pub(crate) highest_counter: u32,
}

/// What the sender of a handshake reply says about itself, and remembers about the receiver.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Reply {
    /// See [`crate::Document::origin`].
    pub(crate) origin: u32,
    /// The sender does not know the receiver's present incarnation, so this reply is a request too.
    pub(crate) wants_reply: bool,
    /// The latest incarnation of the receiver that the sender knows.
    pub(crate) known: Incarnation,
    /// The latest term in which the receiver voted for the sender.
    pub(crate) voted_term: Term,
}

/// The encrypted content of a handshake. A request is as long as a reply.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Handshake {
    /// The sender of this reply wants a reply, too.
    pub wants_reply: bool,
    /// The sender's [`crate::Document::origin`]. For a new cluster it is the FNV-1a hash (32 bits) of its members in
    /// the order of their ids, or 1 if that hash is zero. Each member has four bytes: its id (2, little-endian), its
    /// kind (0 voter, 1 witness, 2 observer) and its priority.
    #[serde(with = "postcard::fixint::le")]
    pub members_digest: u32,
    /// The latest incarnation of the receiver that the sender knows.
    pub known: Incarnation,
    /// The latest term in which the receiver voted for the sender, as far as the sender knows in this incarnation.
    ///
    /// In a request, the lowest bit says that the sender has exclusive leases, and the next one that it has a leader.
    /// The highest 6 bits may have its `PEERS_MAX`, the next 10 its `VALUE_MAX`, up to 1,023, and the next 32 the
    /// highest counter that it has received from `known`. The other 14 bits report faults.
    #[serde(with = "postcard::fixint::le")]
    pub voted_term: u64,
}

impl Request {
    pub(super) fn encode(self) -> Handshake {
        let mut bits = u64::from(self.capacity.to_bits()) << CAPACITY_SHIFT;
        bits |= u64::from(self.highest_counter) << COUNTER_SHIFT;
        bits |= u64::from(self.report << REPORT_SHIFT);
        if self.has_exclusive_leases {
            bits |= EXCLUSIVE_LEASES;
        }
        if self.has_leader {
            bits |= HAS_LEADER;
        }
        Handshake { wants_reply: false, members_digest: self.origin, known: self.known, voted_term: bits }
    }

    pub(super) const fn decode(handshake: &Handshake) -> Self {
        let bits = handshake.voted_term;
        Self {
            origin: handshake.members_digest,
            has_exclusive_leases: bits & EXCLUSIVE_LEASES != 0,
            has_leader: bits & HAS_LEADER != 0,
            report: bits as u16 >> REPORT_SHIFT,
            capacity: Capacity::from_bits((bits >> CAPACITY_SHIFT) as u16),
            known: handshake.known,
            highest_counter: (bits >> COUNTER_SHIFT) as u32,
        }
    }
}

impl Reply {
    pub(super) const fn encode(self) -> Handshake {
        let Self { origin, wants_reply, known, voted_term } = self;
        Handshake { wants_reply, members_digest: origin, known, voted_term: voted_term.0 }
    }

    pub(super) const fn decode(handshake: &Handshake) -> Self {
        let Handshake { wants_reply, members_digest, known, voted_term } = *handshake;
        Self { origin: members_digest, wants_reply, known, voted_term: Term(voted_term) }
    }
}
