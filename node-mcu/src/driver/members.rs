//! Adds, removes and replaces members.

use core::net::SocketAddrV4;

use embassy_futures::yield_now;
use symphony_raft::{ChangeError, Member, MemberError, NodeId, supervisor::MemberTask};

use super::Handle;
use crate::board::now;

impl Handle<'_> {
    /// Adds a member, or changes its kind, priority or address. Returns when a majority has saved that, and a new voter
    /// has its vote. A new member runs with [`super::Config::join`].
    ///
    /// Call it on every member. Each uses the address until it restarts, and the leader makes the change.
    ///
    /// # Errors
    /// [`MemberError::NotLeader`] at once, and the others within 20 election timeouts.
    pub async fn add_member(&self, member: Member, address: SocketAddrV4) -> Result<(), MemberError> {
        let task = MemberTask::new(Some(member), None)?;
        self.set_address(member.id, address)?;
        self.finish(task).await
    }

    /// Removes a member, if it is one. Returns when a majority has saved that. A leader that is removed hands over.
    ///
    /// # Errors
    /// Those of [`Self::add_member`].
    pub async fn remove_member(&self, id: NodeId) -> Result<(), MemberError> {
        self.finish(MemberTask::new(None, Some(id))?).await
    }

    /// Does what [`Self::add_member`] does for `new`, and then removes `old`. The two may have the same address.
    ///
    /// Call it on every member. Each remembers the call until `old` is gone, even after an error, so a later
    /// leader can finish it. Meanwhile the members raise [`symphony_raft::Alarm::ReplacementUnfinished`]. To give up,
    /// remove `new`.
    pub async fn replace_member(&self, old: NodeId, new: Member, address: SocketAddrV4) -> Result<(), MemberError> {
        let task = MemberTask::new(Some(new), Some(old))?;
        self.set_address(new.id, address)?;
        self.finish(task).await
    }

    fn set_address(&self, id: NodeId, address: SocketAddrV4) -> Result<(), MemberError> {
        self.shared.needs_poll.signal(());
        let inserted = self.shared.new_addresses.borrow_mut().insert(id, address);
        inserted.map(drop).map_err(|_| MemberError::Refused(ChangeError::TooManyMembers))
    }

    async fn finish(&self, mut task: MemberTask) -> Result<(), MemberError> {
        // A caller that retries in a loop must not block the runner.
        yield_now().await;
        self.shared.finish(|node| node.step_members(now(), &mut task)).await
    }
}
