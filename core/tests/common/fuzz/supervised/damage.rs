//! Damages reports before they are encrypted, as a faulty member or one of a later release would.
//!
//! A healthy cluster sends few reports, so some other datagrams are replaced too. The replacement keeps the counter: with
//! one that its sender has not used yet, the sender would look like a resumed snapshot.

use symphony_raft::NodeId;

use super::{Node, network::Packet};
use crate::common::{
    fuzz::{
        datagram::Content,
        inputs::reports::{REPORTS, plain_request, seal_report},
        rng::Rng,
    },
    peer::REQUEST,
};

/// Where the name of a member begins in a report. The bits below say what is wrong: see `docs/protocol.md`.
const NAME_SHIFT: u32 = 5;
const RANK_BITS: u32 = 6;

/// The sender can neither save nor work.
const OWN_FAULTS: u16 = 0b11;

/// A report that its sender has not made.
#[derive(Clone, Copy)]
pub struct DamagedReport {
    pub bits: u16,
    /// The member that it names, or has named in an earlier document; none for random bits.
    pub about: Option<NodeId>,
}

pub struct Damage {
    /// The share of all datagrams that get a damaged report. Requests get one more often.
    pub percent: u64,
    /// The name of the member that is leaving, or has left last.
    leaver: Option<DamagedReport>,
    rng: Rng,
}

impl Damage {
    pub const fn new(rng: Rng) -> Self {
        Self { percent: 10, leaver: None, rng }
    }

    /// Lets later reports name a member as this node does now.
    pub fn remember_leaver(&mut self, node: &Node, id: NodeId) {
        self.leaver = Some(name(node, id));
    }

    /// Sometimes replaces a packet by a handshake request with a damaged report.
    pub fn apply(&mut self, sender: &Node, packet: &mut Packet) {
        let Some(plaintext) = &packet.plaintext else { return };
        let percent = if plaintext.kind == REQUEST { self.percent * 4 } else { self.percent };
        if !self.rng.percent(percent) {
            return;
        }

        let request = match Content::parse(plaintext.kind, &plaintext.content) {
            Content::Request(request) => request,
            _ => plain_request(sender, packet.to),
        };
        let report = self.any_report(sender);
        packet.bytes = seal_report(sender, packet.to, plaintext.counter, request, report.bits);
        packet.message = None;
        packet.damaged_report = Some(report);
    }

    fn any_report(&mut self, sender: &Node) -> DamagedReport {
        let members: Vec<_> = sender.document().members().map(|member| member.id).chain([sender.id()]).collect();
        let member = name(sender, self.rng.pick(&members));
        let noise = DamagedReport { bits: self.rng.below(REPORTS.into()) as u16, about: None };

        let mut report = self.rng.pick(&[member, self.leaver.unwrap_or(member), noise]);
        report.bits ^= self.rng.below(1 << NAME_SHIFT) as u16;
        if self.rng.percent(50) {
            // Together, such reports have more faults than a leader has room for alarms.
            report.bits |= OWN_FAULTS;
        }
        report
    }
}

/// Returns a report that has only the name of a member: the lowest bits of its id, and its rank in the node's document.
fn name(node: &Node, id: NodeId) -> DamagedReport {
    let rank = node.document().members().filter(|member| member.id < id).count() as u16;
    let name = (id.0 & 0b111) << RANK_BITS | rank;
    DamagedReport { bits: name << NAME_SHIFT, about: Some(id) }
}
