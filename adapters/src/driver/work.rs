//! Runs work that can fail, and reports its failures to the election's thread.

use std::{
    any::Any,
    convert::Infallible,
    fmt::Display,
    future::poll_fn,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::pin,
    task::Poll,
    time::Duration,
};

use symphony_raft::WorkFailure;
use tokio::sync::oneshot;

use super::{Commander, Driver, DriverError, Leadership, leadership::work_in_lease};

impl Driver {
    /// Runs `work` in every lease of this node, and moves it to another member if it fails.
    ///
    /// | if | then |
    /// |---|---|
    /// | the work returns an error, or panics | the node hands over, and tries again only after a backoff |
    /// | this call is dropped | the same; while no call is left, the node leads only if no other can |
    /// | the work returns `Ok` | it is done for this lease, and the node leads on |
    ///
    /// A failure raises [`symphony_raft::Alarm::WorkFailed`], and [`super::Status::reason`] has its text. The backoff
    /// doubles from 1 to 64 of the longest election timeouts. A panic is caught, so `work` is called again with what it
    /// has captured. The successor waits until the time that [`Leadership::remaining`] has returned is over. A leader
    /// that hears no successor steps down, so that others can elect one.
    ///
    /// Leases, hand-overs and errors are as with [`Self::while_leading`]. In particular, the work must watch
    /// [`Leadership::handover_wanted`].
    pub async fn try_while_leading<E: Display>(
        &self,
        work: impl AsyncFnMut(Leadership) -> Result<(), E>,
    ) -> Result<Infallible, DriverError> {
        self.commander.try_while_leading(work).await
    }
}

impl Commander {
    /// Runs `work` in every lease of this node, and moves it if it fails: see [`Driver::try_while_leading`].
    pub async fn try_while_leading<E: Display>(
        &self,
        mut work: impl AsyncFnMut(Leadership) -> Result<(), E>,
    ) -> Result<Infallible, DriverError> {
        self.check_leases()?;
        let call = Call::begin(self)?;
        loop {
            let hold = self.next_lease().await?;
            if let Err(failure) =
                work_in_lease(hold, &self.work_deadline, |lease| catch_failure(&mut work, lease)).await
            {
                tracing::error!(error = failure.text, "the leader's work has failed");
                let backoff = call.report(failure).await?;
                self.unless_ended(tokio::time::sleep(backoff)).await?;
            }
        }
    }

    /// Reports the latest test of what the work needs, such as a device. Test on the standby too.
    ///
    /// While the test fails, a voter raises [`symphony_raft::Alarm::WorkFailed`], and leads only if no other can.
    ///
    /// # Errors
    /// [`DriverError::Ended`].
    pub fn set_self_test(&self, has_passed: bool) -> Result<(), DriverError> {
        self.report(WorkReport::SelfTest { has_passed })
    }

    pub(super) fn report(&self, report: WorkReport) -> Result<(), DriverError> {
        self.reports.send(report).map_err(|_| DriverError::Ended)
    }
}

/// What a call tells the election's thread.
#[derive(Debug)]
pub(super) enum WorkReport {
    CallExpected,
    /// A call of [`Commander::while_leading`].
    PlainCallBegan,
    CallBegan,
    CallDropped,
    SelfTest {
        has_passed: bool,
    },
    Failed {
        failure: Failure,
        backoff: oneshot::Sender<Duration>,
    },
}

#[derive(Debug)]
pub(super) struct Failure {
    pub(super) kind: WorkFailure,
    pub(super) text: String,
}

/// A running call of [`Commander::try_while_leading`].
struct Call<'a>(&'a Commander);

impl<'a> Call<'a> {
    fn begin(commander: &'a Commander) -> Result<Self, DriverError> {
        commander.report(WorkReport::CallBegan)?;
        Ok(Self(commander))
    }

    /// Reports a failure, and returns the backoff.
    async fn report(&self, failure: Failure) -> Result<Duration, DriverError> {
        let (backoff, answered) = oneshot::channel();
        self.0.report(WorkReport::Failed { failure, backoff })?;
        answered.await.map_err(|_| DriverError::Ended)
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        // A node that has ended has nothing to hand over.
        let _ = self.0.report(WorkReport::CallDropped);
    }
}

async fn catch_failure<E: Display>(
    work: &mut impl AsyncFnMut(Leadership) -> Result<(), E>,
    lease: Leadership,
) -> Result<(), Failure> {
    // The block also puts the call of `work` inside `catch_unwind`.
    let mut running = pin!(async { work(lease).await });
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| running.as_mut().poll(context))) {
        Ok(poll) => poll.map_err(|error| Failure { kind: WorkFailure::Error, text: format!("{error:#}") }),
        Err(payload) => Poll::Ready(Err(Failure { kind: WorkFailure::Panic, text: panic_text(payload.as_ref()) })),
    })
    .await
}

fn panic_text(payload: &dyn Any) -> String {
    let literal = payload.downcast_ref::<&str>().copied();
    let formatted = payload.downcast_ref::<String>().map(String::as_str);
    literal.or(formatted).unwrap_or("a panic without a message").to_owned()
}
