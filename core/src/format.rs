//! `defmt::Format` for the public types that cannot derive it, because they hold secrets or internals.

use defmt::{Format, Formatter, write};

use crate::{SupervisedNode, election::Election, keys::Key, node::Node, supervisor::Supervisor};

impl Format for Key {
    fn format(&self, formatter: Formatter<'_>) {
        write!(formatter, "Key({})", self.id());
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Format for Election<PEERS_MAX, VALUE_MAX> {
    fn format(&self, formatter: Formatter<'_>) {
        write!(formatter, "{}: {} in {}, leader {}", self.settings().id, self.role(), self.term(), self.leader());
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Format for Node<PEERS_MAX, VALUE_MAX> {
    fn format(&self, formatter: Formatter<'_>) {
        let election: &Election<PEERS_MAX, VALUE_MAX> = &self.election;
        election.format(formatter);
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Format for Supervisor<PEERS_MAX, VALUE_MAX> {
    fn format(&self, formatter: Formatter<'_>) {
        write!(formatter, "resting: {}, watchdog expired: {}", self.is_resting(), self.is_watchdog_expired());
    }
}

impl<const PEERS_MAX: usize, const VALUE_MAX: usize> Format for SupervisedNode<PEERS_MAX, VALUE_MAX> {
    fn format(&self, formatter: Formatter<'_>) {
        write!(formatter, "{}, {}", self.node(), self.supervisor());
    }
}
