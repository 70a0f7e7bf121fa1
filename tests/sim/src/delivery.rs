//! Datagrams: each one is checked when it is sent, and again when it arrives.

use std::collections::VecDeque;

use symphony_raft::{Body, DatagramError, Instant, Message, Node, NodeId, secure::Envelope};

use crate::{
    invariant::Invariant,
    ledger::Receiver,
    machine::Machine,
    network::Datagram,
    plan::PEERS_MAX,
    world::{Action, World},
};

impl World {
    /// Delivers a datagram now.
    pub fn inject(&mut self, datagram: Datagram) {
        self.schedule(self.now_us, Action::Deliver(datagram));
    }

    pub(super) fn send(&mut self, machine: usize, node: &Node<PEERS_MAX>, to: NodeId, bytes: &[u8]) {
        self.datagrams += 1;
        let sender = (node.id(), node.incarnation());
        let (kind, message) = match self.ledger.send(self.plan.cluster, sender, to, bytes) {
            Ok(sent) => sent,
            Err((invariant, detail)) => return self.checker.fail(self.now_us, invariant, || detail),
        };
        self.checker.check_sent(self.now_us, machine, to, message, node.state(), self.machines[machine].disk.read());
        if let Some(Message { term, body: Body::TimeoutNow { .. }, .. }) = message
            && self.machines[machine].expectations.names_another(term, to)
        {
            let detail = || format!("n{} asks n{} to take over", machine + 1, to.0);
            self.checker.fail(self.now_us, Invariant::TransferGoesToNamedPeer, detail);
        }
        self.trace.record(self.now_us, machine, "sends", bytes, || {
            let content = message.map_or_else(|| format!("{kind:?}"), |message| format!("{message:?}"));
            format!("to n{}: {content}", to.0)
        });
        for receiver in 0..self.machines.len() {
            if self.machines[receiver].member.id == to {
                self.transmit(Datagram { from: machine, to: receiver, injected: false, bytes: bytes.to_vec() });
            }
        }
    }

    fn transmit(&mut self, datagram: Datagram) {
        let mut arrivals = std::mem::take(&mut self.arrivals);
        let overheard = (self.plan.members.len(), &self.ledger);
        let passes = self
            .attacker
            .as_mut()
            .is_none_or(|attacker| attacker.intercept(self.now_us, self.stormy, overheard, &datagram, &mut arrivals));
        if passes && !self.network.send(&mut self.rng, self.now_us, datagram.clone(), &mut arrivals) {
            self.record_loss(datagram);
        }
        self.arrivals = arrivals;
        self.schedule_arrivals();
    }

    /// Tells the attacker that a datagram has not arrived.
    fn record_loss(&mut self, datagram: Datagram) {
        if let Some(attacker) = &mut self.attacker {
            attacker.record_loss(&self.ledger, datagram);
        }
    }

    pub(super) fn deliver(&mut self, datagram: Datagram) {
        let to = datagram.to;
        if self.machines[to].node.is_none() {
            return self.record_loss(datagram);
        }
        if self.clock_went_back(to) {
            // The node starts over. That is not an effect of the datagram.
            self.poll(to);
        }
        if self.machines[to].is_busy(self.plan.disk_blocks) {
            self.machines[to].queue(datagram);
        } else {
            self.receive(datagram);
        }
    }

    fn receive(&mut self, mut datagram: Datagram) {
        let (from, to) = (datagram.from, datagram.to);
        let now = self.read_clock(to);
        let bytes = datagram.bytes.clone();
        let Some(mut node) = self.machines[to].node.take() else { return };
        let (own, before) = (node.incarnation(), node.state().clone());
        let result = node.handle_datagram(now, &mut datagram.bytes);
        self.trace.record(self.now_us, to, "receives", &bytes, || {
            let kind = Envelope::read(&bytes).map(|envelope| envelope.header.kind);
            format!("from n{}: {kind:?}: {result:?}", from + 1)
        });
        let receiver = Receiver { own, before: &before, after: node.state() };
        if let Err((invariant, detail)) = self.ledger.receive(receiver, &bytes, result) {
            self.checker.fail(self.now_us, invariant, || format!("n{}: {detail}", to + 1));
        }
        self.machines[to].node = Some(node);
        if result == Err(DatagramError::Session) && !datagram.injected {
            // The receiver may accept it after the next handshake.
            self.record_loss(Datagram { bytes, ..datagram });
        }
        let Machine { deadline, latest, .. } = self.machines[to];
        let is_due = deadline <= latest || self.machines[to].program.stops_us <= self.now_us;
        let outputs = self.poll(to);
        let next_deadline = self.machines[to].deadline;
        let has_changed = outputs > 0 || deadline != Instant::MAX && deadline != next_deadline;
        if result.is_err() && !is_due && has_changed {
            let detail = || format!("n{}: {outputs} outputs, next at {next_deadline:?}, not {deadline:?}", to + 1);
            self.checker.fail(self.now_us, Invariant::RefusedChangesNothing, detail);
        }
    }

    /// Polls a node whose program was busy, and reads what has arrived meanwhile.
    pub(super) fn resume(&mut self, machine: usize) {
        self.poll(machine);
        let mut waiting: VecDeque<_> = std::mem::take(&mut self.machines[machine].socket);
        while let Some(datagram) = waiting.pop_front() {
            if self.machines[machine].node.is_none() {
                return;
            }
            if self.machines[machine].is_busy(self.plan.disk_blocks) {
                waiting.push_front(datagram);
                break;
            }
            self.receive(datagram);
        }
        self.machines[machine].socket = waiting;
    }
}
