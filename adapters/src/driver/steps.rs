//! Tasks that take several steps on the election's thread, such as the replacement of a member.

use std::{fmt, ops::ControlFlow};

use symphony_raft::{Instant, supervisor::Progress};
use tokio::{sync::oneshot, time::timeout};

use super::{Commander, DriverError, Request, Supervised};

/// Takes the next step of a task.
pub(super) type Step = Box<dyn FnMut(&mut Supervised, Instant) -> Progress<DriverError> + Send + Sync>;

impl Commander {
    /// Takes the steps of a task until it is done.
    pub(super) async fn finish(&self, mut step: Step) -> Result<(), DriverError> {
        let mut status = self.status.clone();
        loop {
            status.mark_unchanged();
            let taken = self.ask(|answer| Request::Step(StepRequest { step, answer })).await?;
            let ControlFlow::Continue(wait) = taken.progress? else { return Ok(()) };
            step = taken.step;

            // A commit wakes the watchers of the status.
            let _ = timeout(wait.into(), status.changed()).await;
        }
    }
}

/// A request to the election's thread, for the next step of a task.
pub(super) struct StepRequest {
    step: Step,
    answer: oneshot::Sender<TakenStep>,
}

struct TakenStep {
    step: Step,
    progress: Progress<DriverError>,
}

impl StepRequest {
    pub(super) fn take(self, node: &mut Supervised, now: Instant) {
        let Self { mut step, answer } = self;
        let progress = step(node, now);
        // The program may no longer wait for the answer.
        let _ = answer.send(TakenStep { step, progress });
    }
}

impl fmt::Debug for StepRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StepRequest").finish_non_exhaustive()
    }
}
