//! Hand-overs whose successor never campaigns, while the other peers go on answering the leader.

use symphony_raft::{Command, Role};

use super::{Action, play};
use crate::common::{
    fuzz::{Subject, rng::Rng},
    ms, value,
};

const ACTIONS: &[Action] = &[(4, Subject::lose_successor), (1, Subject::change_as_leader), (1, Subject::restart_node)];

/// A node with plain or exclusive leases hands over in vain, again and again.
pub fn failed_handovers(input: &[u8]) {
    play(input, ACTIONS);
}

impl Subject {
    fn lose_successor(&mut self, rng: &mut Rng) {
        self.elect(rng);
        let successor = self.any_peer(rng);
        self.command(Command::Transfer(Some(successor)));
        self.command(Command::ReleaseLease);

        let is_silent = rng.percent(70);
        let timing = self.options.timing;
        let end = self.now + timing.election_timeout_max * 2;
        while self.now < end && self.node.role() == Role::Leader {
            self.wait(timing.heartbeat_interval - ms(rng.below(10)));
            self.save();
            for from in self.placed_peers().into_iter().filter(|id| *id != successor || !is_silent) {
                self.receive(from, self.fields(from).awaited_by(Role::Leader));
            }

            match rng.below(8) {
                0 => self.command(Command::Transfer(Some(self.any_peer(rng)))),
                1 => self.command(rng.pick(&[Command::Transfer(None), Command::Resume, Command::ReleaseLease])),
                2 => self.propose(value(&rng.bits().to_le_bytes())),
                3 => self.restart_peer(rng),
                _ => {}
            }
        }
    }
}
