//! Decides what a node does when another one remembers a past that the node itself lacks.
//!
//! Retirement cannot be undone, so a node retires only if going on could break a safety rule. The table "Retirement" in
//! `docs/protocol.md` has one row for each arm of [`decide`], in the same order.
//!
//! # What retirement does not catch
//!
//! These cases are the reasons for the rules in `docs/security.md`.
//!
//! **All founders lose their states**, and elect a second leader. The only founder retires when it hears any other
//! member. Several founders retire only when they hear the real leader or one of its followers; members without a
//! leader only cause an alarm. If the founders were removed, nobody sends them anything.
//!
//! **A state is restored.**
//!
//! - A state from when the node had the only vote leads until it hears another member. `join` prevents that only in the
//!   program `symphony`, and only if the state has never had a peer.
//! - A state from the node's latest run, or with more starts than its peers know, passes for a restart, unless a peer
//!   remembers a later vote. A confirmed change can be lost. A board that spares its flash and restarts forgets its
//!   peers' starts of the last five minutes.
//! - A restored majority can bring back the old list of members. If those were removed since, their leader can last
//!   beside the real one.
//! - With the same seed as before, the node repeats nonces.
//!
//! **A cluster is founded again with the same key and name, and old machines come back.** One old machine usually
//! causes only an alarm that names it, with these exceptions:
//!
//! - New nodes retire if the old machine leads or follows any leader, even a new one that it has never met. They also
//!   retire if it is a founder with a vote and the new cluster has made no change yet, or if the new cluster has only
//!   one vote.
//! - A new node that it has never met can take the old members and value from it, and pass them on. The new nodes may
//!   then be no majority, or elect the old machine.
//! - A majority of old machines retires some new nodes. If the others are still a majority, both clusters keep a
//!   leader, perhaps without an alarm in the new one.
//!
//! **A cluster is cloned with the same key and name.** A node of the one can retire nodes of the other. After any
//! change of members or value, the clone also keeps the original's addresses, whatever its settings say.
//!
//! **A machine resumes from a snapshot of its memory.**
//!
//! - Until the node starts over, it may use the rest of an old lease, vote a second time, and repeat nonces. Two
//!   datagrams with one nonce reveal something of their contents, but not the key. Afterwards the node is like a
//!   restored state that passes for a restart.
//! - A copy beside its running original, or a second copy, can pass for a restart, and the original then retires.
//!   Copies that start over at the same reading of their clocks go on repeating nonces.
//! - Snapshots retire if another machine remembers a later election or restart, even if they are the majority. Resuming
//!   counts as a start, so a machine that goes back to one snapshot twice retires too.
//!
//! A resumed node learns of the snapshot from a peer that remembers one of its later datagrams. With heartbeats of 250
//! ms, that takes two seconds if the peer leads, and about ten otherwise. A snapshot goes unnoticed in these cases:
//!
//! - No peer remembers a later datagram. All that got one have restarted since, or have gone back at least as far.
//! - The snapshot is only seconds old, so that the node's counters catch up before a peer asks.
//! - The peers that remember are followers with the bare core or the C library. The node then starts over in a later
//!   election.

use core::cmp::Ordering;

use super::{
    Reply, Request,
    claim::{Claim, check_claim},
};
use crate::{
    alarm::Retirement,
    state::PersistentState,
    types::{Incarnation, NodeId, Term},
};

/// A handshake whose sender remembers something that this node does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Conflict {
    pub(crate) by: NodeId,
    pub(crate) sender: Standing,
    pub(crate) remembers: Memory,
}

/// What the sender of a handshake is to this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    /// A peer that this node has met.
    ///
    /// Until the node gets a document from a leader, two more kinds of sender are familiar: to a founder, the founders with a
    /// vote; to a joining node, the members in its configuration.
    Familiar,
    /// Any other node with the key. It may be left over from an earlier founding of the cluster.
    ///
    /// A follower counts like its leader, because that leader may be unable to speak: two foundings can give its id to
    /// two devices.
    Unfamiliar { has_leader: bool },
}

/// What the sender of a handshake remembers of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Memory {
    /// Another salt: this node has lost its state, or another device has had its id.
    OtherDevice,
    /// A later boot, another session of this boot, or a vote that this node's state lacks.
    LaterState,
    /// A datagram that this incarnation has yet to send: the machine has resumed from a snapshot.
    LaterCounter,
    /// The sender has met this node, but this node does not know the sender.
    ///
    /// A node forgets a peer only when its table of peers is full. This node's table has room, so its state may be older than
    /// the meeting.
    Meeting,
}

/// What the decision needs to know of this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Situation {
    /// It has no origin yet.
    pub(crate) is_joining: bool,
    /// It has just started and knows several other members, so another one than the sender may still answer its handshake.
    pub(crate) others_may_answer: bool,
    pub(crate) has_only_vote: bool,
    pub(crate) has_lease: bool,
}

/// What a node does about a [`Conflict`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    Retire(Retirement),
    NewIncarnation,
    /// Go on, and name the sender as the one that may be outdated.
    Alarm,
    Nothing,
}

/// Returns what a node does about a conflict. The first arm that matches decides.
pub(crate) const fn decide(conflict: Conflict, node: Situation) -> Decision {
    use Standing::{Familiar, Unfamiliar};
    let Conflict { by, sender, remembers } = conflict;
    let retire = Decision::Retire(match remembers {
        Memory::OtherDevice => Retirement::IdTaken { by },
        Memory::LaterState | Memory::LaterCounter | Memory::Meeting => Retirement::RolledBack { by },
    });

    match (remembers, sender) {
        // New nonces are all that the node needs (rule 4). Its next handshakes show whether it has forgotten a vote.
        (Memory::LaterCounter, _) => Decision::NewIncarnation,

        // The sender may be from before a recovery, when another node had this id. A joiner has no vote to repeat.
        (_, Unfamiliar { .. }) if node.is_joining => Decision::Nothing,
        (_, Familiar) if node.is_joining && node.others_may_answer => Decision::Nothing,

        // Two leaders (rule 11). For example, nodes 1 and 2 of three are backed up and keep running. Nodes 4 and 5 are added,
        // and node 4 leads. Then both backups are restored. That looks like a restart, and 1 and 2 are a majority of the three
        // members that they know, so they elect node 1. Node 4 remembers node 1, but node 1 does not know node 4. So node 1 is
        // the outdated leader, and retires.
        (Memory::Meeting, Unfamiliar { has_leader: true }) if node.has_lease => retire,
        (Memory::Meeting, _) => Decision::Nothing,

        // The node could vote twice in one term (rule 7).
        (_, Familiar) => retire,
        // The node could keep a second leader in office, or elect one (rule 9).
        (_, Unfamiliar { has_leader: true }) => retire,
        // The node elects itself, and no other voter checks its state (rule 9).
        (_, Unfamiliar { has_leader: false }) if node.has_only_vote => retire,
        // The other voters check this node's state, and no second leader is in sight.
        (_, Unfamiliar { has_leader: false }) => Decision::Alarm,
    }
}

impl Memory {
    /// Compares this node's incarnation, and the highest counter that it has `sent`, with those in a request.
    pub(super) fn from_request(own: &Incarnation, sent: u32, request: &Request) -> Option<Self> {
        if request.known == *own && request.highest_counter > sent {
            return Some(Self::LaterCounter);
        }
        Self::from_incarnation(&request.known, own)
    }

    /// Compares this node's incarnation with the latest one that another node has met under its id.
    fn from_incarnation(known: &Incarnation, own: &Incarnation) -> Option<Self> {
        match check_claim(known, own) {
            Claim::Impostor => Some(Self::OtherDevice),
            Claim::RolledBack => Some(Self::LaterState),
            Claim::Known | Claim::New => None,
        }
    }

    /// Compares this node's incarnation and vote with those that the reply of node `by` remembers.
    pub(super) fn from_reply<const PEERS_MAX: usize, const VALUE_MAX: usize>(
        state: &PersistentState<PEERS_MAX, VALUE_MAX>,
        own: &Incarnation,
        by: NodeId,
        reply: &Reply,
    ) -> Option<Self> {
        // The state must have the vote that the sender has got, or be of a later term.
        let has_forgotten_vote = match reply.voted_term.cmp(&state.term) {
            Ordering::Greater => true,
            // Term 0 stands for no vote.
            Ordering::Equal => state.term > Term(0) && state.vote != Some(by),
            Ordering::Less => false,
        };
        Self::from_incarnation(&reply.known, own).or(has_forgotten_vote.then_some(Self::LaterState))
    }
}

#[cfg(test)]
mod tests {
    use super::{Decision::*, Memory::*, Standing::*, *};

    #[test]
    fn each_row_of_the_table_acts_and_its_neighbour_does_not() {
        let by = NodeId(4);
        let id_taken = Retire(Retirement::IdTaken { by });
        let rolled_back = Retire(Retirement::RolledBack { by });
        let with_leader = Unfamiliar { has_leader: true };
        let bystander = Unfamiliar { has_leader: false };
        let voter = Situation { is_joining: false, others_may_answer: false, has_only_vote: false, has_lease: false };
        let working = Situation { has_lease: true, ..voter };
        let alone = Situation { has_only_vote: true, ..working };
        let joiner = Situation { is_joining: true, ..voter };

        for (remembers, sender, node, expected) in [
            (LaterCounter, Familiar, alone, NewIncarnation),
            (OtherDevice, with_leader, joiner, Nothing),
            (OtherDevice, Familiar, Situation { others_may_answer: true, ..joiner }, Nothing),
            (OtherDevice, Familiar, joiner, id_taken),
            (Meeting, with_leader, working, rolled_back),
            (Meeting, with_leader, voter, Nothing),
            (Meeting, bystander, alone, Nothing),
            (LaterState, Familiar, Situation { others_may_answer: true, ..voter }, rolled_back),
            (OtherDevice, with_leader, voter, id_taken),
            (LaterState, bystander, alone, rolled_back),
            (OtherDevice, bystander, working, Alarm),
            (LaterState, bystander, voter, Alarm),
        ] {
            let conflict = Conflict { by, sender, remembers };
            assert_eq!(decide(conflict, node), expected, "{conflict:?}, {node:?}");
        }
    }
}
