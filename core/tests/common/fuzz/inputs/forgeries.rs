//! Datagrams that no member has made for the node. The genuine datagram follows each, and must still be accepted.

use std::sync::Arc;

use symphony_raft::{NodeId, Session};

use super::{STEP_SIZE, network::KEY_IDS};
use crate::common::{
    fuzz::{
        Subject,
        datagram::{Datagram, Declaration, KINDS},
        journal,
        rng::Rng,
        setup::{Keys, Stage},
    },
    ms,
    peer::{REPLY, REQUEST},
};

/// The input itself reaches a node, and then genuine datagrams with changes. Each step makes one change: to which
/// datagram, where, which bits, and whether the datagram is cut there.
pub fn forgeries(input: &[u8]) {
    journal::take();
    let mut subject = Subject::at(Stage::JustStarted);
    subject.save();
    let genuine = KINDS.map(|kind| {
        let heading = subject.heading(NodeId(2), kind);
        subject.seal(heading, &subject.plausible_plaintext(&mut Rng::new(0, 0), heading))
    });
    let undisturbed = subject.clone();

    let mut forge = |original: &Datagram, bytes: Vec<u8>| {
        if genuine.iter().all(|genuine| genuine.bytes != bytes) {
            // The limits for handshakes depend on time.
            subject.wait(ms(10));
            subject.deliver(&Arc::new(original.forged("changed on its way", bytes)));
        }
    };
    forge(&genuine[0], input.to_vec());
    for [which, at, bits, cut] in input.as_chunks::<STEP_SIZE>().0 {
        let original = &genuine[usize::from(*which) % genuine.len()];
        let mut bytes = original.bytes.clone();
        let at = usize::from(*at) % bytes.len();
        bytes[at] ^= bits;
        if cut % 4 == 0 {
            bytes.truncate(at);
        }
        forge(original, bytes);
    }
    for datagram in &genuine {
        subject.on_copy(|copy| copy.deliver_after_forgeries(datagram, undisturbed.would_accept(datagram)));
    }
}

impl Subject {
    /// Passes in forgeries of a datagram that is on its way, and then that datagram.
    pub(super) fn send_forged(&mut self, rng: &mut Rng) {
        let from = if rng.percent(30) { self.any_stranger(rng) } else { self.any_peer(rng) };
        if self.known(from).is_none() {
            self.request(from, Declaration::default());
        }
        let heading = self.heading(from, rng.pick(&KINDS));
        let plaintext = self.plausible_plaintext(rng, heading);
        let genuine = self.seal(heading, &plaintext);
        // A flood may hold strangers and copies back.
        let was_acceptable = self.is_acceptable(heading.from, heading.sender) && self.would_accept(&genuine);

        // Twenty exhaust a rate limit.
        for _ in 0..rng.pick(&[2, 2, 2, 2, 20]) {
            let mut bytes = genuine.bytes.clone();
            let forgery = match rng.below(8) {
                0 => genuine.forged("the node's own datagram", self.record.outbox.bytes.clone()),
                1 => genuine.forged("one byte longer", [bytes, vec![0]].concat()),
                2..4 => {
                    bytes[rng.index(genuine.bytes.len())] ^= 1 << rng.below(8);
                    genuine.forged("one bit changed", bytes)
                }
                _ => self.misaddress(rng, &genuine, &plaintext),
            };
            self.deliver(&Arc::new(forgery));
        }
        self.deliver_after_forgeries(&genuine, was_acceptable);
    }

    fn would_accept(&self, datagram: &Datagram) -> bool {
        self.node.clone().receive(self.clock, &mut datagram.bytes.clone()).is_ok()
    }

    fn deliver_after_forgeries(&mut self, genuine: &Arc<Datagram>, was_acceptable: bool) {
        let error = self.deliver(genuine);
        require!(OnlyAuthentic, error.is_none() || !was_acceptable, "lets forgeries shut out the genuine datagram");
    }

    /// Encrypts a datagram again, with one wrong ingredient.
    fn misaddress(&self, rng: &mut Rng, genuine: &Datagram, plaintext: &[u8]) -> Datagram {
        let Datagram { from, kind, mut receiver, mut answers, .. } = *genuine;
        let mut peer = self.peers[&from].clone();
        let is_peer = self.known(from).is_some();
        let how = match rng.below(11) {
            0 => {
                peer.cluster.0[rng.pick(&[0, 2, 15])] ^= 1;
                "of another cluster"
            }
            1 => {
                peer.node = self.any_peer(rng);
                "for another node"
            }
            2 => {
                peer.id = self.id;
                "under the node's own id"
            }
            3 if kind != REQUEST => {
                receiver.boot.0 ^= 1;
                "for another boot with the same session"
            }
            4 if kind != REQUEST => {
                receiver.salt[0] ^= 1;
                "for another device with the same session"
            }
            5 if is_peer && matches!(kind, REQUEST | REPLY) => {
                peer.incarnation.session = Session(0);
                "without a session"
            }
            5 if is_peer => {
                peer.incarnation = Default::default();
                "of no run"
            }
            6 if kind != REQUEST => {
                receiver.session.0 ^= 1;
                "for another session of the same boot"
            }
            7 if is_peer && kind == REQUEST => {
                answers = 1;
                "a request that answers"
            }
            8 if self.known(from) == Some(peer.incarnation) => {
                peer.counter = u32::MAX;
                "with counter 0"
            }
            9 => {
                peer.key = (u8::MAX, Keys::secret(rng.pick(&KEY_IDS)));
                "with the number of no key"
            }
            _ => {
                peer.key.1 = Keys::secret((peer.key.0 + 1) % KEY_IDS.len() as u8);
                "with the secret of another key"
            }
        };
        Datagram { forgery: Some(how), ..Datagram::new(&mut peer, kind, receiver, answers, plaintext) }
    }
}
