//! Adds, removes and replaces members.
//!
//! A pending replacement is only in the memory of each member. In the document it would need a new format, which
//! members of the previous release cannot read. If all members restart and forget it, an old member that is dead still
//! causes an alarm, and one that runs counts like any other.

use symphony_raft::{Member, NodeId, supervisor::MemberTask};
use tokio::sync::watch;

use super::{Commander, DriverError, Request, open::parse_port};
use crate::udp;

impl Commander {
    /// Adds a member at `HOST:PORT`, or changes its kind, priority or address. Returns when a majority has saved that,
    /// and a new voter has its vote. A new member runs with [`super::Settings::join`].
    ///
    /// Call it on every member. Each uses the address until it restarts, and the leader makes the change.
    ///
    /// # Errors
    /// [`DriverError::Member`]: with [`symphony_raft::MemberError::NotLeader`] at once, and with others within 20
    /// election timeouts.
    pub async fn add_member(&self, member: Member, address: &str) -> Result<(), DriverError> {
        let task = MemberTask::new(Some(member), None)?;
        self.set_address(member.id, address).await?;
        self.change_members(task).await
    }

    /// Removes a member, if it is one. Returns when a majority has saved that. A leader that is removed hands over.
    ///
    /// # Errors
    /// Those of [`Self::add_member`].
    pub async fn remove_member(&self, id: NodeId) -> Result<(), DriverError> {
        self.change_members(MemberTask::new(None, Some(id))?).await
    }

    /// Does what [`Self::add_member`] does for `new`, and then removes `old`. The two may have the same address.
    ///
    /// Call it on every member. Each remembers the call until `old` is gone, even after an error, so a later
    /// leader can finish it. Meanwhile the members raise [`symphony_raft::Alarm::ReplacementUnfinished`]. To give up,
    /// remove `new`.
    pub async fn replace_member(&self, old: NodeId, new: Member, address: &str) -> Result<(), DriverError> {
        let task = MemberTask::new(Some(new), Some(old))?;
        self.set_address(new.id, address).await?;
        self.change_members(task).await
    }

    async fn set_address(&self, id: NodeId, address: &str) -> Result<(), DriverError> {
        parse_port(address).ok_or(DriverError::Address(id))?;

        let (_, names) = watch::channel([(id, address.to_owned())].into());
        let addresses = udp::resolve(self.listen, names);
        self.ask(|answer| Request::Route { id, addresses, answer }).await
    }

    async fn change_members(&self, mut task: MemberTask) -> Result<(), DriverError> {
        self.finish(Box::new(move |node, now| Ok(node.step_members(now, &mut task)?))).await
    }
}
