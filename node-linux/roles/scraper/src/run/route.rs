//! Decides how the result of a run reaches the leader. [`ResultRoute::choose`] has the whole decision.

use symphony_model::work::Routine;

use super::finish::Finished;

/// The kind of a run, which is fixed when it begins.
///
/// The leader hands out a run with a *grant*. A run is *routine* if nobody has asked for it, and it follows a good run of
/// the same scraper. Its grant has the baseline, so it need not wait until its start has passed the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunKind {
    /// Not routine.
    Full,
    /// Routine, and its start and its result always go into the queue.
    Routine,
    /// Routine, and it uses the queue only if it has something to tell.
    Quiet,
}

/// What a run has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunYield {
    /// The run is good, counts no change, and has put nothing into the queue.
    Nothing,
    /// The run is good and counts no change, but has used the queue: for example, for an item whose doubts alone have changed.
    Messages,
    /// Items have changed, or the run is not good.
    ChangesOrFaults,
}

/// The way of a result to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ResultRoute {
    /// Through the queue, behind the items.
    Queue,
    /// Likewise, but the leader may not know yet that the run has started. A checked run first waits for that.
    QueueAfterStart,
    /// With the scraper's next poll, past the queue.
    NextPoll,
}

impl RunKind {
    /// `routine` is that of the grant, if the state of the site allows a routine run.
    pub(super) fn new(routine: Option<&Routine>, queue_has_server: bool) -> Self {
        match routine {
            None => Self::Full,
            // On a server, other programs may read the messages about runs.
            Some(routine) if routine.may_skip_queue && !queue_has_server => Self::Quiet,
            Some(_) => Self::Routine,
        }
    }
}

impl RunYield {
    /// `has_published` tells whether the run has put any message into the queue.
    pub(super) fn new(finished: &Finished, has_published: bool) -> Self {
        if !finished.is_good() || finished.end.result.changes() > 0 {
            Self::ChangesOrFaults
        } else if has_published {
            Self::Messages
        } else {
            Self::Nothing
        }
    }
}

impl ResultRoute {
    /// A result must never overtake a message of its run, so only a run without any may bypass the queue.
    pub(super) fn choose(kind: RunKind, found: RunYield) -> Self {
        match (kind, found) {
            (RunKind::Quiet, RunYield::Nothing) => Self::NextPoll,
            (RunKind::Quiet | RunKind::Routine, RunYield::ChangesOrFaults) => Self::QueueAfterStart,
            (RunKind::Quiet, RunYield::Messages)
            | (RunKind::Routine, RunYield::Nothing | RunYield::Messages)
            | (RunKind::Full, _) => Self::Queue,
        }
    }
}
