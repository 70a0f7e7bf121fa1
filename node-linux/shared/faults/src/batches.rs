//! Decides what a manager does after a failed request, and how many items its next request may have.
//!
//! While single messages can be stored, the queue must drain. So a batch that fails is halved, whatever the leader says of
//! its health: a batch that is too slow also makes the leader's other writes fail. Halving blames no message.
//!
//! For example, a trigger takes 0.2 s for each row, and a statement may take 15 s:
//!
//! 1. A batch of 100 items fails after 15 s, and is halved.
//! 2. The next batches have at most 50 items, and take 10 s each.
//! 3. After 32 stored batches, the limit doubles, because the database may have become faster.

use std::time::Duration;

/// Quick failures of one request after which it is not just repeated.
const FAILURES_MAX: u32 = 3;
/// A request that fails after this time has probably met a timeout, and would meet that again.
const SLOW_FAILURE_TIME: Duration = Duration::from_secs(5);
/// Stored batches in a row after which the limit doubles. If the larger size times out again, that costs at most a
/// sixteenth of the time, because each of these batches has taken more than half of the timeout.
const SUCCESSES_TO_DOUBLE: u32 = 32;

/// What follows a failed request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    /// The same request.
    Repeat,
    /// Smaller requests.
    Split,
    /// Its only message is blamed if the leader is healthy. Otherwise the request is repeated.
    Suspect,
    /// Its only message has timed out, and may have made the leader's trial time out behind it. So the request is repeated when
    /// the leader is healthy again, and the message is blamed if it then times out too.
    AwaitHealth,
}

/// The most items in one request. There is no limit until a batch has failed.
#[derive(Clone, Copy, Debug)]
pub struct BatchLimit {
    len_max: usize,
    /// Batches that were stored since the limit has last changed.
    successes: u32,
}

impl AfterFailure {
    /// Decides about a request with so many `messages`. The latest of its `failures` has taken `time`.
    #[must_use]
    pub fn decide(messages: usize, failures: u32, time: Duration) -> Self {
        let keeps_failing = failures >= FAILURES_MAX;
        let has_timed_out = time >= SLOW_FAILURE_TIME;
        if messages > 1 && (keeps_failing || has_timed_out) {
            Self::Split
        } else if has_timed_out {
            Self::AwaitHealth
        } else if keeps_failing {
            Self::Suspect
        } else {
            Self::Repeat
        }
    }
}

impl Default for BatchLimit {
    fn default() -> Self {
        Self { len_max: usize::MAX, successes: 0 }
    }
}

impl BatchLimit {
    /// Returns the limit, which is at least 1.
    #[must_use]
    pub fn len_max(self) -> usize {
        self.len_max
    }

    /// Notes that a batch of `len` items has failed, and is split.
    pub fn note_split(&mut self, len: usize) {
        *self = Self { len_max: len.div_ceil(2).clamp(1, self.len_max), successes: 0 };
    }

    /// Notes a stored batch.
    pub fn note_success(&mut self) {
        self.successes += 1;
        if self.successes >= SUCCESSES_TO_DOUBLE {
            *self = Self { len_max: self.len_max.saturating_mul(2), successes: 0 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{AfterFailure::*, *};

    #[test]
    fn a_batch_is_split_and_only_a_single_message_is_suspected() {
        let decisions = |messages, time| [1, 2, 3].map(|failures| AfterFailure::decide(messages, failures, time));
        assert_eq!(decisions(2, Duration::ZERO), [Repeat, Repeat, Split]);
        assert_eq!(decisions(2, SLOW_FAILURE_TIME), [Split; 3]);
        assert_eq!(decisions(1, Duration::ZERO), [Repeat, Repeat, Suspect]);
        assert_eq!(decisions(1, SLOW_FAILURE_TIME), [AwaitHealth; 3]);
    }

    #[test]
    fn batches_regain_their_size_after_an_outage() {
        let mut limit = BatchLimit::default();
        limit.note_split(2);
        limit.note_split(100);
        assert_eq!(limit.len_max(), 1, "a failure has raised the limit");

        (0..7 * SUCCESSES_TO_DOUBLE).for_each(|_| limit.note_success());
        assert_eq!(limit.len_max(), 128);
    }
}
