//! The hook: a program that is told of every change of leadership.
//!
//! It hears `leader` only while this node holds a claim on the lease. The claim is dropped after it has heard
//! `follower`, so a planned successor comes later. If the lease runs out, it hears `follower` shortly before.
//!
//! "Shortly" is a third of the lease. Runs never overlap: if the state changes during one, the hook runs once more with
//! the latest state. A new shared value causes no run. If the hook exits by itself, its children keep running. If the
//! node's output is a full pipe, the hook's output is dropped.

use std::{os::fd::RawFd, path::PathBuf, process::Stdio, time::Duration};

use symphony_adapters::{driver::Status, lease::BootTime};
use symphony_config as config;
use symphony_raft::NodeId;
use tokio::{process::Command, sync::watch, time::timeout};

use crate::{
    NodeError,
    claim::{Claim, Claimant, Leases},
    election, executable,
    process_tree::ProcessTree,
};

/// Longest run of the hook, which is killed after that.
pub(crate) const HOOK_TIME_MAX: Duration = Duration::from_secs(30);

/// The hook of a node.
pub(crate) struct Hook {
    path: PathBuf,
    /// The time between two renewals of the lease.
    renewal: Duration,
}

/// What the hook is told. It is the leader if `leader` is its own node.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Leadership {
    term: u64,
    leader: Option<NodeId>,
}

impl Leadership {
    /// Returns the leadership as a node without a lease sees it.
    fn without_lease(status: &Status) -> Self {
        Self { term: status.term, leader: status.leader.filter(|leader| *leader != status.id) }
    }
}

impl Hook {
    /// Returns the configured hook. Refuses one that cannot be started.
    pub(crate) fn new(node: &config::Node) -> Result<Option<Self>, NodeError> {
        let Some(path) = node.hook.clone() else { return Ok(None) };
        executable::check(path.as_os_str()).map_err(NodeError::Hook)?;
        Ok(Some(Self { path, renewal: node.heartbeat }))
    }

    /// Reports changes one at a time, until the election has ended.
    pub(crate) async fn follow(mut self, mut status: watch::Receiver<Status>, leases: Leases) {
        self.renewal = leases.renewal();
        let mut claimant = Claimant::new(leases, self.renewal);
        let mut told = None;
        loop {
            let now = status.borrow_and_update().clone();
            let leadership = Leadership::without_lease(&now);
            if told.replace(leadership) != Some(leadership) {
                self.run(leadership, &now, std::future::pending()).await;
            }
            tokio::select! {
                biased;
                Some(mut claim) = claimant.claim(None) => {
                    told = Some(self.lead(&mut claim, &status).await);
                    claimant.release(claim);
                }
                changed = status.changed() => if changed.is_err() {
                    return;
                },
            }
        }
    }

    /// Tells the hook of the beginning and the end of a lease, and returns what it was told last.
    async fn lead(&self, claim: &mut Claim, status: &watch::Receiver<Status>) -> Leadership {
        let now = status.borrow().clone();
        let leadership = Leadership { term: claim.hold.term(), leader: Some(now.id) };
        if self.run(leadership, &now, self.lease_ending(claim)).await {
            self.lease_ending(claim).await;
        }
        let now = status.borrow().clone();
        let leadership = Leadership::without_lease(&now);
        self.run(leadership, &now, std::future::pending()).await;
        leadership
    }

    /// Waits until the node wants to hand over, or the lease is about to run out.
    async fn lease_ending(&self, claim: &mut Claim) {
        while !claim.hold.is_release_requested() {
            let lease = claim.lease();
            // The hook is told this long before the lease ends: a third of the time by which a renewal can be late. With a
            // lease of 250 ms that is renewed every 50 ms, that is 67 ms.
            let notice = lease.length.saturating_sub(self.renewal) / 3;
            let Some(wait) = lease.end.checked_sub(BootTime::now().since_boot() + notice) else { return };
            let _ = timeout(wait, claim.hold.changed()).await;
        }
    }

    /// Runs the hook once. Returns false if `interruption` has ended the run.
    async fn run(&self, leadership: Leadership, status: &Status, interruption: impl Future<Output = ()>) -> bool {
        let hook = self.path.display();
        let mut command = Command::new(&self.path);
        command
            .env("SYMPHONY_ROLE", if leadership.leader == Some(status.id) { "leader" } else { "follower" })
            .env("SYMPHONY_TERM", leadership.term.to_string())
            .env("SYMPHONY_LEADER", leadership.leader.map(|leader| leader.0.to_string()).unwrap_or_default())
            .env("SYMPHONY_ID", status.id.0.to_string());
        election::export_value(status, command.as_std_mut());
        // A hook that waits for the reader of the log would hold up the hand-over.
        if is_full(libc::STDOUT_FILENO) {
            tracing::warn!(%hook, "the hook's standard output is dropped, because it is not read");
            command.stdout(Stdio::null());
        }

        if is_full(libc::STDERR_FILENO) {
            tracing::warn!(%hook, "the hook's standard error is dropped, because it is not read");
            command.stderr(Stdio::null());
        }

        let spawned = ProcessTree::spawn(&mut command);
        let Ok(mut tree) = spawned.inspect_err(|error| tracing::warn!(%hook, %error, "the hook could not be run"))
        else {
            return true;
        };
        let ended = tokio::select! {
            biased;
            ended = timeout(HOOK_TIME_MAX, tree.wait()) => Some(ended),
            () = interruption => None,
        };
        tree.kill().await;
        match &ended {
            Some(Ok(Ok(ended))) if ended.success() => {}
            Some(Ok(Ok(ended))) => tracing::warn!(%hook, %ended, "the hook failed"),
            Some(Ok(Err(error))) => tracing::warn!(%hook, %error, "the hook could not be run"),
            Some(Err(_)) => tracing::warn!(%hook, "the hook ran too long and was ended"),
            None => tracing::warn!(%hook, "the hook was ended, because this node's leadership ends"),
        }
        ended.is_some()
    }
}

/// Returns whether a write to this file descriptor would block.
#[expect(unsafe_code, reason = "the standard library has no poll(2)")]
fn is_full(fd: RawFd) -> bool {
    let mut request = libc::pollfd { fd, events: libc::POLLOUT, revents: 0 };
    // SAFETY: the pointer is that of one request, which is valid during the call.
    unsafe { libc::poll(&raw mut request, 1, 0) == 0 }
}
