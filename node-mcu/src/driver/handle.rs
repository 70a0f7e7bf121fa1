//! The application's side of a node.

use core::convert::Infallible;

use embassy_futures::yield_now;
use embassy_time::Duration;
use symphony_raft::{Command, CommandError, KeyRing};

use super::{Lease, shared::Shared};
use crate::{Status, log};

/// The application's access to a node. Copy it into every task that needs it.
#[derive(Clone, Copy)]
pub struct Handle<'d> {
    pub(super) shared: &'d Shared,
}

impl<'d> Handle<'d> {
    pub(super) const fn new(shared: &'d Shared) -> Self {
        Self { shared }
    }

    /// Runs `work` once in every lease of this node. For work that can fail, use [`Self::try_while_leading`].
    ///
    /// The work is never polled after its lease has ended: it is dropped at the `await` where it stands. A hand-over
    /// waits until the work has returned, so the work must watch [`Lease::handover_wanted`]. If it returns earlier, the
    /// node leads on. Up to eight tasks can call this at once, and a hand-over waits for all of them.
    ///
    /// It cannot stop code that blocks, tasks that the work has spawned, or hardware such as a pin or a DMA transfer.
    /// Fence those with [`Lease::token`], or give [`Lease::remaining`] to a hardware timer.
    pub async fn while_leading(&self, mut work: impl AsyncFnMut(Lease<'d>)) -> ! {
        self.shared.change(|node| node.supervisor_mut().plain_call_began());
        let mut never_fails = async |lease| {
            work(lease).await;
            Ok::<(), Infallible>(())
        };

        let mut previous = None;
        loop {
            let lease = Lease::next(self.shared, previous).await;
            previous = Some(lease);
            lease.run(&mut never_fails).await;
        }
    }

    /// Gives the node a command, such as [`Command::Transfer`] or [`Command::Pause`].
    ///
    /// [`Command::ReleaseLease`] asks running work to finish, as a hand-over does, and takes effect afterwards. The
    /// driver for tokio drops the work instead.
    ///
    /// # Errors
    /// [`CommandError`]: nothing has changed.
    pub async fn command(&self, command: Command) -> Result<(), CommandError> {
        let result = self.shared.handle_command(command);
        // A caller that retries in a loop must not block the runner.
        yield_now().await;
        result
    }

    /// Replaces the cluster's keys, from the next datagram on. [`KeyRing`] has the three steps of a change.
    ///
    /// The driver stores no keys. Save them first, and pass them in the [`super::Config`] of the next start. A key that
    /// is all zeros or all 0xff is refused, with an error in the log.
    ///
    /// # Panics
    /// Inside [`Self::with_status`] and [`crate::Board::on_status`], which borrow the node.
    pub fn set_keys(&self, keys: KeyRing) {
        if self.shared.change(|node| node.set_keys(keys)).is_err() {
            log::error!("a new key is all zeros or all 0xff, so the keys stay as they are");
        }
    }

    /// Confirms that this node can serve as leader for the next `patience`.
    ///
    /// When that time is over, the node hands the leadership over, raises [`symphony_raft::Alarm::WorkFailed`], and
    /// campaigns again only after the next call. So feed it on followers too, and not only from the work.
    /// The lease is no longer renewed, so the hand-over waits for hung work only until the lease has run out.
    /// Without a first call, there is no such watchdog. It is independent of [`crate::Board::feed_watchdog`].
    pub fn feed_watchdog(&self, patience: Duration) {
        self.shared.feed_watchdog(patience.into());
    }

    /// Reports the latest test of what the work needs, such as a sensor. Test on the standby too.
    ///
    /// While the test fails, a voter raises [`symphony_raft::Alarm::WorkFailed`], and leads only if no other can. On a
    /// leader, one failed test moves the work as an error does, with the same backoff and alarm.
    ///
    /// # Panics
    /// Inside [`Self::with_status`] and [`crate::Board::on_status`], which borrow the node.
    pub fn set_self_test(&self, has_passed: bool) {
        self.shared.change(|node| node.set_self_test(has_passed));
    }

    /// Reads the status: `handle.with_status(|status| status.node.leader())`.
    pub fn with_status<T>(&self, read: impl FnOnce(&Status<'_>) -> T) -> T {
        let supervised = &self.shared.node.borrow();
        read(&Status { node: supervised.node(), failed_saves: self.shared.failed_saves.get(), supervised })
    }
}
