//! Actions that change the members and the shared value.

use symphony_raft::{
    Change, DocumentVersion, Member, MemberChange,
    MemberKind::{self, JoiningVoter, JoiningWitness, NonMember, Observer, Voter, Witness},
    NodeId, Role,
};

use super::{messages::version_near, noise};
use crate::common::{
    VALUE_MAX,
    fuzz::{Subject, datagram::PlainDocument, rng::Rng, setup::IDS},
    peer::DOCUMENT,
};

const MEMBER_KINDS: [MemberKind; 8] = [Voter, Voter, Voter, Witness, Observer, JoiningVoter, JoiningWitness, NonMember];

impl Subject {
    /// Lets the program propose several changes. The peers confirm each fully, in part, or not at all.
    pub(super) fn change_as_leader(&mut self, rng: &mut Rng) {
        if self.node.role() != Role::Leader && rng.percent(90) {
            self.elect(rng);
        }
        if rng.percent(10) {
            self.withhold_confirmations();
        }
        for _ in 0..rng.range(1, 4) {
            self.propose_any(rng);
            if self.node.role() != Role::Leader {
                return;
            }
            if rng.percent(75) {
                self.save();
            }
            self.meet_peers();
            match rng.below(10) {
                0..5 => self.placed_peers().into_iter().for_each(|from| self.support(from)),
                5..8 => self.answer(rng),
                8 => self.withhold_confirmations(),
                _ => {}
            }
        }
    }

    pub(super) fn send_document(&mut self, rng: &mut Rng) {
        let heading = self.heading(self.any_peer(rng), DOCUMENT);
        self.send(rng, heading);
    }

    /// Passes in a document that no leader would write, to a copy of the node.
    pub(super) fn send_wild_document(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        let members = (0..rng.below(8)).map(|_| any_member(rng)).collect();
        let document = PlainDocument { members, ..self.plausible_document(rng, from) };
        self.on_copy(|copy| {
            copy.receive_content(from, DOCUMENT, &document.encode(from));
            copy.campaign(rng);
        });
    }

    /// Returns a document that is mostly newer than the node's, and differs in a member or two.
    pub(super) fn plausible_document(&self, rng: &mut Rng, from: NodeId) -> PlainDocument {
        let present = &self.record.document;
        let mut member = any_member(rng);
        if self.kind_of(self.id) != Voter && rng.percent(60) {
            member = Member::voter(self.id.0);
        }
        let mut members = present.members.clone();
        if self.kind_of(from) == NonMember && members.len() > 1 && rng.percent(60) {
            // The sender has replaced a member.
            members.last_mut().unwrap().id = from;
        }
        members.retain(|other| other.id != member.id);
        members.extend((member.kind != NonMember).then_some(member));

        let next = DocumentVersion { term: self.node.term(), number: present.version.number + 1 };
        let version = match rng.below(4) {
            0 => version_near(rng, present.version),
            1 => version_near(rng, next),
            _ => next,
        };
        PlainDocument { version, origin: self.any_origin(rng), members, value: any_value(rng) }
    }

    fn propose_any(&mut self, rng: &mut Rng) {
        let member = any_member(rng);
        let set = Some(MemberChange::Set(member));
        let member = rng.pick(&[None, Some(MemberChange::Remove(member.id)), set, set]);
        let value = (member.is_none() || rng.percent(30)).then(|| any_value(rng));
        self.propose(Change { member, value: value.as_deref() });
    }

    /// Lets the voters answer with an old document for an election timeout, as if they had no room for the new one.
    fn withhold_confirmations(&mut self) {
        let timing = self.options.timing;
        for beat in 0..timing.election_timeout_max.as_micros() / timing.heartbeat_interval.as_micros() {
            self.wait(timing.heartbeat_interval);
            // One answer, halfway through the timeout, keeps the leader from stepping down.
            for from in self.record.document.electorate().into_iter().filter(|_| beat == 3) {
                let mut fields = self.fields(from);
                fields.document = DocumentVersion::FIRST;
                self.receive(from, fields.awaited_by(Role::Leader));
            }
        }
    }
}

fn any_member(rng: &mut Rng) -> Member {
    Member { id: rng.pick(&IDS), kind: rng.pick(&MEMBER_KINDS), priority: rng.pick(&[0, 0, 1, 3]) }
}

/// Returns a value that mostly fits.
fn any_value(rng: &mut Rng) -> Vec<u8> {
    noise(rng.index(VALUE_MAX + 2), rng)
}
