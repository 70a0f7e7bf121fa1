//! Adds, removes and replaces members.

use std::ops::ControlFlow;

use symphony_raft::{DocumentVersion, Duration, Instant, Member, MemberError, Node, NodeId, supervisor::MemberTask};
use tokio::sync::{oneshot, watch};

use super::{Commander, DriverError, PEERS_MAX, Request, VALUE_MAX, open::parse_port};
use crate::udp;

impl Commander {
    /// Adds a member at `HOST:PORT`, or changes its kind, priority or address. Returns when a majority has saved that,
    /// and a new voter has its vote. A new member runs with [`super::Settings::join`].
    ///
    /// Call it on every member. Each uses the address until it restarts, and the leader makes the change.
    ///
    /// # Errors
    /// [`DriverError::Member`]: with [`MemberError::NotLeader`] at once, and with others within 20 election timeouts.
    pub async fn add_member(&self, member: Member, address: &str) -> Result<(), DriverError> {
        let task = MemberTask::new(Some(member), None)?;
        self.set_address(member.id, address).await?;
        self.finish(task).await
    }

    /// Removes a member, if it is one. Returns when a majority has saved that. A leader that is removed hands over.
    ///
    /// # Errors
    /// Those of [`Self::add_member`].
    pub async fn remove_member(&self, id: NodeId) -> Result<(), DriverError> {
        self.finish(MemberTask::new(None, Some(id))?).await
    }

    /// Does what [`Self::add_member`] does for `new`, and then removes `old`. The two may have the same address.
    pub async fn replace_member(&self, old: NodeId, new: Member, address: &str) -> Result<(), DriverError> {
        let task = MemberTask::new(Some(new), Some(old))?;
        self.set_address(new.id, address).await?;
        self.finish(task).await
    }

    async fn set_address(&self, id: NodeId, address: &str) -> Result<(), DriverError> {
        parse_port(address).ok_or(DriverError::Address(id))?;

        let (_, names) = watch::channel([(id, address.to_owned())].into());
        let addresses = udp::resolve_for(self.listen, names);
        self.ask(|answer| Request::Route { id, addresses, answer }).await
    }

    async fn finish(&self, mut task: MemberTask) -> Result<(), DriverError> {
        while let ControlFlow::Continue(rest) =
            self.ask(|answer| Request::Members(MemberStep { task, answer })).await??
        {
            task = rest.task;
            tokio::time::sleep(rest.wait.into()).await;
        }
        Ok(())
    }
}

/// A request to the election's thread, for the next step of a task.
#[derive(Debug)]
pub(super) struct MemberStep {
    task: MemberTask,
    answer: oneshot::Sender<Result<ControlFlow<(), Unfinished>, MemberError>>,
}

#[derive(Debug)]
struct Unfinished {
    task: MemberTask,
    wait: Duration,
}

impl MemberStep {
    pub(super) fn take(self, node: &mut Node<PEERS_MAX, VALUE_MAX>, now: Instant, committed: Option<DocumentVersion>) {
        let Self { mut task, answer } = self;
        let progress = task.step(node, now, committed);
        // The program may no longer wait for the answer.
        let _ = answer.send(progress.map(|flow| flow.map_continue(|wait| Unfinished { task, wait })));
    }
}
