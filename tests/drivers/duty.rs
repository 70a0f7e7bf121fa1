//! What a cluster must do, and how soon. The numbers are timeouts.

use std::time::Duration;

use symphony_raft::Alarm;

use super::{program::WATCHDOG, story::SLOW_FAILURE_MAX, weakness::Weakness};

/// `Alarm::MemberSilent`: "silent for 20 of the longest election timeouts, and for at least 30 seconds".
pub(super) const SILENCE: u32 = 20;
const SILENCE_MIN: Duration = Duration::from_secs(30);

/// `Alarm::KeepsRestarting`: "has restarted five times".
pub(super) const LOOP_RESTARTS: u32 = 5;

/// `write_value` and `replace_member` give up after this time, and `Alarm::ReplacementUnfinished` begins.
pub(super) const CALL_PATIENCE: u32 = 20;

/// `try_while_leading`: "the backoff doubles from 1 to 64 of the longest election timeouts". A leader without a call
/// repeats its step-down after the same time.
const BACKOFF_MAX: u32 = 64;

/// docs/firmware.md: a node that has heard nobody speaks again within "eight of the longest election timeouts".
const RECONNECTION: u32 = 8;

/// docs/firmware.md: another node "leads within three election timeouts". A reluctant one stands back for two more.
const ELECTION: u32 = 3 + 2;

/// The longest time for which broken work keeps the leadership: until it fails or its watchdog expires, and a lease.
const ATTEMPT: u32 = 1 + if SLOW_FAILURE_MAX > WATCHDOG { SLOW_FAILURE_MAX } else { WATCHDOG };

/// Of five voters, four may try their broken work before the healthy one has its turn.
const BROKEN_VOTERS_MAX: u32 = 4;

/// Something that the cluster has still to do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Duty {
    /// No output is on and no alarm is raised, although a connected majority has a healthy voter.
    WorkOrRaiseAlarm,
    /// With such a voter, healthy work must keep its output on for a whole timeout. No alarm excuses that.
    BringOutputBack,
    /// The same after a death that no alarm has warned of, whatever else is broken.
    Survive,
    WriteSetPoint,
    /// An alarm of the worker must show this.
    Show(Weakness),
    /// This member is dead, or has the wrong key.
    Name(u16),
    /// The old member is still listed, and no alarm says so.
    ReportReplacement,
    /// The worker knows of the replacement, and reaches the spare and a majority.
    FinishReplacement,
    /// This node has an alarm without a cause, such as one that names a member that is well.
    EndAlarm(u16, Alarm),
}

impl Duty {
    /// Returns how long the duty may stay open while the story changes nothing.
    pub(super) fn bound(self, timeout: Duration) -> Duration {
        let silence = grace_time(timeout);
        match self {
            // The slowest alarms are those about a silent member and about a call that has not begun.
            Self::WorkOrRaiseAlarm => silence + timeout,
            // The healthy voter may have failed before, and must sit out its backoff.
            Self::BringOutputBack | Self::Survive => {
                timeout * (BACKOFF_MAX + RECONNECTION + BROKEN_VOTERS_MAX * (ELECTION + ATTEMPT) + ELECTION)
            }
            // A worker has its majority, so a write takes a few round trips.
            Self::WriteSetPoint => timeout,
            // A follower does not listen for the others, so the count may begin only after an election.
            Self::Name(_) => silence + timeout * (RECONNECTION + ELECTION),
            Self::ReportReplacement => timeout * (CALL_PATIENCE + 1),
            Self::Show(_) => alarm_time(timeout),
            // These last until the next probe, or until a report is too old.
            Self::EndAlarm(_, Alarm::Unreachable { .. } | Alarm::CannotSave { .. } | Alarm::CannotWork { .. }) => {
                silence + timeout * RECONNECTION
            }
            // Each needs a handshake, and then a few heartbeats.
            Self::FinishReplacement | Self::EndAlarm(..) => timeout * (RECONNECTION + 2),
        }
    }

    /// Returns whether the duty is an alarm that comes only after a long wait.
    pub(super) const fn is_slow_alarm(self) -> bool {
        matches!(self, Self::Name(_) | Self::Show(_) | Self::ReportReplacement)
    }
}

/// docs/library.md: a fault shows "within two grace times".
pub(super) fn alarm_time(timeout: Duration) -> Duration {
    grace_time(timeout) * 2
}

fn grace_time(timeout: Duration) -> Duration {
    SILENCE_MIN.max(timeout * SILENCE)
}
