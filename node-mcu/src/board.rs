//! What a board adds to its node.

use core::future::{Future, pending};

use symphony_raft::{Command, Duration, Event};

/// The longest time between two calls of [`Board::feed_watchdog`], unless a state is being saved.
pub const FEED_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// The LEDs, buttons and watchdog of a board. By default it has none.
pub trait Board {
    /// Shows an event.
    fn on_event(&mut self, _event: &Event) {}

    /// Feeds the watchdog. It is called at least every [`FEED_INTERVAL_MAX`], but not while a state is being saved. So
    /// the watchdog must wait for as long as the flash takes to erase a page, and some seconds more.
    fn feed_watchdog(&mut self) {
        #[expect(deprecated, reason = "boards of release 0.0 implement it")]
        self.on_turn();
    }

    /// Feeds the watchdog of a board that does not implement [`Board::feed_watchdog`].
    #[deprecated(since = "0.2.0", note = "use `Board::feed_watchdog`")]
    fn on_turn(&mut self) {}

    /// Waits for a command from somebody at the board. The future may be dropped at any time, and is then created anew.
    fn command(&mut self) -> impl Future<Output = Command> {
        pending()
    }
}
