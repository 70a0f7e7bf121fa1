//! One supervised node with its storage and its work, run as a program with its own loop does.

use symphony_raft::{
    Config, DATAGRAM_SIZE_MAX, Duration, Instant, Member, NodeId, Output, SupervisedNode,
    supervised::{Setup, Work},
};

use super::{Node, TIMING, network::Packet, note, oracle::Oracle};
use crate::common::{
    CLUSTER, State, VALUE_MAX, config,
    fuzz::{failure::fail, journal::Entry, rng::Rng, rules::Rule},
    keys, ms,
};

/// How long an output takes to go off.
const STOP_TIME: Duration = ms(50);

/// A node that has not waited after this many polls never will.
const POLLS_MAX: usize = 200;

pub struct Board {
    pub supervised: SupervisedNode<6, VALUE_MAX>,
    pub wake_at: Instant,
    /// Until then the board takes no turn, and loses all datagrams.
    pub frozen_until: Instant,
    pub saves_fail_until: Instant,
    pub self_test_fails_until: Instant,
    /// Until then the program polls, but does not ask for its work.
    pub work_hangs_until: Instant,
    /// The members in its configuration. A node that is not among them joins.
    members: Vec<Member>,
    is_working: bool,
    /// Whether the program clears the output's timer when its work stops. Otherwise the timer runs out.
    clears_timer: bool,
    saved: State,
    save_time: Duration,
    saving: Option<State>,
    save_ends_at: Instant,
}

impl Board {
    pub fn new(id: NodeId, members: &[Member], now: Instant, rng: &mut Rng) -> Self {
        let state = State::with_value(rng.bits().to_le_bytes());
        Self::start(id, members, state, now, rng)
    }

    /// Lets the node crash, and starts it with the state that it has saved. The output's timer goes on.
    pub fn restart(&mut self, now: Instant, rng: &mut Rng) {
        *self = Self::start(self.node().id(), &self.members, self.saved.clone(), now, rng);
    }

    pub const fn node(&self) -> &Node {
        self.supervised.node()
    }

    pub const fn is_working(&self) -> bool {
        self.is_working
    }

    pub fn next_turn(&self) -> Instant {
        self.wake_at.min(self.save_ends_at).max(self.frozen_until)
    }

    pub fn receive(&mut self, now: Instant, mut packet: Packet, oracle: &mut Oracle) {
        if now < self.frozen_until {
            return;
        }
        if let Some(report) = packet.damaged_report {
            note(now, packet.to, Entry::Report(packet.from, report.bits));
        }

        if self.supervised.receive(now, &mut packet.bytes).is_ok() {
            oracle.record_received(self.node(), &packet);
        }
        oracle.judge_node(now, self.node());
        self.wake_at = now;
    }

    /// Takes one turn of the loop, and returns what the node has sent.
    pub fn take_turn(&mut self, now: Instant, oracle: &mut Oracle) -> Vec<Packet> {
        self.supervised.set_self_test(now >= self.self_test_fails_until);
        self.finish_save(now);
        self.work(now, oracle);

        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        let mut sent = Vec::new();
        for _ in 0..POLLS_MAX {
            let output = self.supervised.poll(now, &mut buffer);
            oracle.judge_node(now, self.node());
            match output {
                Output::Save(state) => {
                    self.saving = Some(state);
                    self.save_ends_at = now + self.save_time;
                }
                Output::Send { to, datagram } => {
                    let packet = Packet::new(self.node(), to, datagram);
                    packet.note(now);
                    oracle.judge_sent(now, self.node(), &self.saved, &packet);
                    sent.push(packet);
                }
                Output::Event(event) => {
                    note(now, self.node().id(), Entry::Event(event));
                    // A program shows its alarms, which must not panic either.
                    self.supervised.alarms().for_each(|alarm| drop(alarm.to_string()));
                }
                Output::Wait(Duration::ZERO) => {}
                Output::Wait(time) => {
                    self.wake_at = now + time;
                    return sent;
                }
            }
        }
        fail(Rule::NoPanic, &format!("n{} never waits", self.node().id().0))
    }

    fn start(id: NodeId, members: &[Member], saved: State, now: Instant, rng: &mut Rng) -> Self {
        note(now, id, Entry::Text("starts".to_owned()));
        let config = if members.iter().any(|member| member.id == id) {
            config(id.0, members, TIMING, rng.bits())
        } else {
            Config::join(CLUSTER, id, members, TIMING, keys(), rng.bits()).unwrap()
        };

        Self {
            supervised: SupervisedNode::new(Setup::new(config, saved.clone(), STOP_TIME).unwrap(), now),
            wake_at: now,
            frozen_until: now,
            saves_fail_until: now,
            self_test_fails_until: now,
            work_hangs_until: now,
            members: members.to_vec(),
            is_working: false,
            clears_timer: rng.percent(70),
            saved,
            save_time: ms(rng.pick(&[1, 1, 20, 150])),
            saving: None,
            save_ends_at: Instant::MAX,
        }
    }

    fn finish_save(&mut self, now: Instant) {
        let Some(state) = self.saving.take_if(|_| now >= self.save_ends_at) else { return };
        self.save_ends_at = Instant::MAX;
        if now < self.saves_fail_until {
            self.supervised.handle_save_failed(now);
        } else {
            self.supervised.handle_saved(now, &state);
            self.saved = state;
        }
    }

    fn work(&mut self, now: Instant, oracle: &mut Oracle) {
        self.is_working = false;
        if now < self.work_hangs_until {
            return;
        }

        let id = self.node().id();
        match self.supervised.work(now) {
            Work::Run(lease) => {
                if lease.is_first() {
                    note(now, id, Entry::Text(format!("begins to work in term {}", lease.token().0)));
                }
                self.is_working = true;
                oracle.judge_work(now, id, lease.token(), now + lease.remaining(now) + STOP_TIME);
            }
            Work::Stop if self.clears_timer => {
                self.supervised.work_stopped(now);
                oracle.record_stop(id, now + STOP_TIME);
            }
            Work::Stop | Work::Skip => {}
        }
    }
}
