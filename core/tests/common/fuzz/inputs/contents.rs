//! Authentic datagrams whose plaintext is any bytes, or a well-formed one that is cut or damaged at each place.

use symphony_raft::{DocumentVersion, NodeId, Term};

use super::noise;
use crate::common::fuzz::{
    Subject,
    datagram::{Declaration, KINDS, PlainDocument, encode_message},
    journal,
    rng::Rng,
    setup::{MEMBERS, Stage},
};

const SENDER: NodeId = NodeId(2);

/// The plaintext reaches a node in each role, in each kind of datagram.
pub fn contents(plaintext: &[u8]) {
    const STAGES: [Stage; 4] = [Stage::MayVote, Stage::AsksForPreVotes, Stage::AsksForVotes, Stage::HasLease];
    thread_local! {
        static SUBJECTS: [Subject; 4] = STAGES.map(|stage| Subject::at(stage).awaiting_reply(SENDER));
    }
    SUBJECTS.with(|subjects| {
        for subject in subjects {
            for kind in KINDS {
                journal::take();
                subject.clone().receive_content(SENDER, kind, plaintext);
            }
        }
    });
}

/// Returns a plaintext of each kind: cut at every length, with a change of each byte, and with trailing bytes.
pub fn damaged_plaintexts(rng: &mut Rng) -> Vec<Vec<u8>> {
    let subject = Subject::at(Stage::JustStarted);
    let version = DocumentVersion { term: Term(2), number: 2 };
    let document = PlainDocument { version, origin: subject.origin(), members: MEMBERS.to_vec(), value: noise(3, rng) };
    let messages = subject.fields(SENDER).in_next_term().all_messages().map(|message| encode_message(&message));
    let others = [document.encode(SENDER), Declaration::default().encode(subject.origin())];

    let mut damaged = Vec::new();
    for plaintext in messages.into_iter().chain(others) {
        for at in 0..plaintext.len() {
            let mut changed = plaintext.clone();
            changed[at] ^= 1 << rng.below(8);
            damaged.extend([plaintext[..at].to_vec(), changed]);
        }
        damaged.extend([vec![0], noise(1, rng), noise(8, rng)].map(|tail| [&plaintext[..], &tail].concat()));
    }
    damaged
}
