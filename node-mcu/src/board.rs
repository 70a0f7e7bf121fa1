//! What a board adds to its node.

use core::future::{Future, pending};

use symphony_raft::{Alarm, Command, Duration, Event, Node};

use crate::capacity::{PEERS_MAX, Supervised, VALUE_MAX};

/// The longest time between two calls of [`Board::feed_watchdog`], unless a state is being saved.
pub const FEED_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// The LEDs, buttons and watchdog of a board. By default it has none.
pub trait Board {
    /// Shows an event.
    fn on_event(&mut self, _event: &Event) {}

    /// Reads the lease and the status. It is called after every poll of the node, before the result is carried out, and
    /// at least every [`FEED_INTERVAL_MAX`]. It must return at once.
    fn on_status(&mut self, _status: &Status<'_>) {}

    /// Feeds the watchdog. It is called at least every [`FEED_INTERVAL_MAX`], but not while a state is being saved. So
    /// the watchdog must wait for as long as the flash takes to erase a page, and some seconds more.
    fn feed_watchdog(&mut self) {}

    /// Waits for a command from somebody at the board. The future may be dropped at any time, and is then created anew.
    fn command(&mut self) -> impl Future<Output = Command> {
        pending()
    }
}

/// A running node, as [`Board::on_status`] sees it.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Status<'a> {
    /// The node, with its role, term, leader, peers and counters. [`Self::lease`] and [`Self::alarms`] add what only
    /// the driver knows.
    pub node: &'a Node<PEERS_MAX, VALUE_MAX>,
    /// The saves that have failed in a row. A node that cannot save cannot vote, so a person must replace the board.
    pub failed_saves: u32,
    pub(crate) supervised: &'a Supervised,
}

impl Status<'_> {
    /// Returns how much longer, from now on, this node is certain to be the only leader: see [`Node::lease`].
    ///
    /// A hand-over can end that time early. Work that loads a timer takes [`crate::driver::Lease::remaining`].
    #[must_use]
    pub fn lease(&self) -> Option<Duration> {
        self.supervised.visible_lease(now())
    }

    /// Returns the alarms that go on: those of the node, and those about its work and about other members.
    pub fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.supervised.alarms()
    }
}

pub(crate) fn now() -> symphony_raft::Instant {
    embassy_time::Instant::now().into()
}
