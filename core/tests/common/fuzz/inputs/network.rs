//! The network: it delivers the datagrams of the peers at once, late, again, or never.

use std::sync::Arc;

use symphony_raft::{DatagramError, Incarnation, NodeId};

use super::noise;
use crate::common::{
    fuzz::{
        Subject,
        datagram::{Datagram, KINDS},
        rng::Rng,
        setup::{IDS, Keys},
    },
    peer::{DOCUMENT, MESSAGE, REPLY, REQUEST},
};

/// How many of the latest datagrams a burst repeats.
const BURST: usize = 5;

/// All keys that the cluster ever has.
pub(super) const KEY_IDS: [u8; 3] = [0, 1, 2];

/// All of a datagram that its sender chooses, apart from the plaintext.
#[derive(Clone, Copy)]
pub(super) struct Heading {
    pub from: NodeId,
    pub sender: Incarnation,
    pub receiver: Incarnation,
    pub kind: u8,
    pub key_id: u8,
    pub answers: u32,
}

impl<const PEERS: usize, const VALUE: usize> Subject<PEERS, VALUE> {
    /// Passes in an ordinary datagram, if its sender runs. Returns why the node has refused it, if it has.
    pub(super) fn receive_content(&mut self, from: NodeId, kind: u8, plaintext: &[u8]) -> Option<DatagramError> {
        self.peers.get(&from)?;
        let datagram = self.seal(self.heading(from, kind), plaintext);
        self.deliver(&datagram)
    }

    /// Returns the heading of an ordinary datagram between the present runs.
    pub(super) fn heading(&self, from: NodeId, kind: u8) -> Heading {
        Heading {
            from,
            sender: self.peers[&from].incarnation,
            receiver: self.node.incarnation(),
            kind,
            key_id: self.options.keys.primary,
            answers: self.record.outbox.requests.get(&from).copied().filter(|_| kind == REPLY).unwrap_or(0),
        }
    }

    pub(super) fn seal(&mut self, heading: Heading, plaintext: &[u8]) -> Arc<Datagram> {
        let Heading { from, sender, receiver, kind, key_id, answers } = heading;
        let mut runs = self.peers.values_mut().chain(&mut self.other_runs);
        let peer = runs.find(|peer| peer.id == from && peer.incarnation == sender).unwrap();
        peer.key = (key_id, Keys::secret(key_id));

        let datagram = Arc::new(Datagram::new(peer, kind, receiver, answers, plaintext));
        self.recording.push(Arc::clone(&datagram));
        datagram
    }
}

impl Subject {
    /// Lets a peer send any kind of datagram, mostly in its present run and with the present key.
    pub(super) fn send_any_kind(&mut self, rng: &mut Rng) {
        let mut heading = self.heading(self.any_peer(rng), rng.pick(&[MESSAGE, MESSAGE, MESSAGE, REQUEST, REPLY]));
        match rng.below(10) {
            0 => heading.sender = self.other_run(rng, heading.from),
            1 => heading.key_id = rng.pick(&KEY_IDS),
            _ => {}
        }
        self.send(rng, heading);
    }

    /// Lets a peer damage a well-formed plaintext before it encrypts it.
    pub(super) fn send_damaged(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        let kind = rng.pick(&KINDS);
        self.on_copy(|copy| {
            if kind == REPLY {
                copy.provoke_request(from);
            }
            let mut plaintext = copy.plausible_plaintext(rng, copy.heading(from, kind));
            let at = rng.index(plaintext.len());
            match rng.below(8) {
                0 => plaintext.truncate(at),
                1 => plaintext.truncate(plaintext.len() - 1 - rng.index(3)),
                2 => plaintext.push(0),
                3 => plaintext.extend(noise(1 + rng.index(8), rng)),
                4 => drop(plaintext.remove(at)),
                5 => plaintext[at] = rng.pick(&[0, 2, 8, 0x7F, 0x80, 0xFF]),
                _ => plaintext[at] ^= 1 << rng.below(8),
            }
            copy.receive_content(from, kind, &plaintext);
            copy.save();
        });
    }

    /// Delivers some of the datagrams that were held back.
    pub(super) fn release_delayed(&mut self, rng: &mut Rng) {
        for _ in 0..self.delayed.len().min(3) {
            let datagram = self.delayed.swap_remove(rng.index(self.delayed.len()));
            self.deliver(&datagram);
        }
    }

    /// Repeats any datagram, and the latest ones, which still fit the node's state.
    pub(super) fn replay(&mut self, rng: &mut Rng) {
        let end = self.recording.len();
        let any = (end > 0).then(|| rng.index(end));
        for index in any.into_iter().chain(end.saturating_sub(BURST)..end) {
            self.deliver(&Arc::clone(&self.recording[index]));
        }
    }

    /// Loses about as many datagrams of a peer as the replay window remembers. The first and the last come late.
    pub(super) fn lose_many(&mut self, rng: &mut Rng) {
        let from = self.any_peer(rng);
        let is_new_run = rng.percent(40);
        if is_new_run {
            self.begin_run_of(from, true);
        } else {
            self.send(rng, self.heading(from, MESSAGE));
        }

        let heading = self.heading(from, MESSAGE);
        let plaintext = self.plausible_plaintext(rng, heading);
        self.seal(heading, &plaintext);
        self.peers.get_mut(&heading.from).unwrap().counter += rng.pick(&[29, 30, 59, 60, 61, 62, 63, 1 << 16]);
        self.seal(heading, &plaintext);
        if is_new_run {
            self.meet(from);
        } else {
            self.send(rng, heading);
        }
        self.replay(rng);
        self.replay(rng);
    }

    /// Lets a peer send a plausible plaintext.
    pub(super) fn send(&mut self, rng: &mut Rng, mut heading: Heading) {
        match heading.kind {
            REQUEST if rng.percent(30) => heading.receiver = Incarnation::default(),
            REPLY if rng.percent(15) => heading.answers = rng.pick(&[0, heading.answers / 2, heading.answers + 1]),
            _ => {}
        }
        let plaintext = self.plausible_plaintext(rng, heading);
        self.transmit(rng, heading, &plaintext);
    }

    /// Delivers most datagrams at once, and holds the others back.
    pub(super) fn transmit(&mut self, rng: &mut Rng, heading: Heading, plaintext: &[u8]) {
        let datagram = self.seal(heading, plaintext);
        if rng.percent(88) {
            self.deliver(&datagram);
        } else {
            self.delayed.push(datagram);
        }
    }

    pub(super) fn plausible_plaintext(&self, rng: &mut Rng, heading: Heading) -> Vec<u8> {
        match heading.kind {
            MESSAGE => self.plausible_message(rng, heading.from),
            DOCUMENT => self.plausible_document(rng, heading.from).encode(heading.from),
            REQUEST => self.plausible_request(rng, heading.sender),
            _ => self.plausible_reply(rng, heading),
        }
    }

    /// Returns any other node. One comes up most often, because many faults need several events of one peer.
    pub(super) fn any_peer(&self, rng: &mut Rng) -> NodeId {
        let placed = self.placed_peers();
        match rng.below(10) {
            0..3 if !placed.is_empty() => placed[0],
            3..8 if !placed.is_empty() => rng.pick(&placed),
            _ => *self.peers.keys().nth(rng.index(IDS.len() - 1)).unwrap(),
        }
    }
}
