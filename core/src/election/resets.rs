//! A preferred peer whose work makes it reset.
//!
//! Such a peer forgets each failure, answers like a healthy one, and would get the leadership back every time. So the
//! node that hands over keeps the wait. A supervisor's deferral is for the failures that a program survives.
//!
//! That node counts how often the peer has restarted after a leadership of at most 30 minutes. After the second restart,
//! the peer must answer without a gap for 8 times as long as it has last led, after the third for 16 times, and from then
//! on for 32 times. So a peer that always resets after a minute of work waits for 8, 16 and then 32 minutes. A leadership
//! of more than 30 minutes clears the count.
//!
//! The wait does not apply to elections, so two nodes that both keep restarting can succeed each other beside a healthy
//! third.

use crate::time::Duration;

/// The longest time that a failing attempt at the work is taken to last.
///
/// Work that runs for longer was not merely waiting for a timeout: Linux gives up a TCP connection after about 15
/// minutes.
pub(crate) const ATTEMPT_TIME_MAX: Duration = Duration::from_secs(30 * 60);

/// The resets of the peer that got this node's latest transfer. The counts are small, because a [`crate::Node`] cannot
/// grow. Recordings have the fields in this order.
#[derive(Clone, Copy, Debug, Default)]
#[cfg_attr(feature = "record", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Resets {
    /// How long its latest leadership has lasted.
    led_seconds: u16,
    /// How many of its leaderships were followed by a restart, since one has lasted for [`ATTEMPT_TIME_MAX`].
    count: u8,
    /// The peer has led in its present incarnation.
    has_led: bool,
}

impl Resets {
    /// Records that the peer has led for this long so far.
    pub(super) fn note_leadership(&mut self, time: Duration) {
        if time > ATTEMPT_TIME_MAX {
            *self = Self::default();
        } else {
            self.led_seconds = (time.as_micros() / 1_000_000) as u16;
            self.has_led = true;
        }
    }

    pub(super) const fn note_restart(&mut self) {
        if self.has_led {
            self.has_led = false;
            self.count = self.count.saturating_add(1);
        }
    }

    /// Returns how long the peer must answer without a gap before it leads again.
    pub(super) fn wait(self) -> Duration {
        let factor: u32 = match self.count {
            // The latest leadership has not ended in a reset.
            _ if self.has_led => 0,
            // A single restart is usually an operator's.
            0 | 1 => 0,
            2 => 8,
            3 => 16,
            _ => 32,
        };
        Duration::from_secs((u32::from(self.led_seconds) * factor).into())
    }
}
