//! Writes the shared value and changes the members, for a program with its own loop.

use core::{ops::ControlFlow, task::Poll};

use heapless::Vec;

use super::SupervisedNode;
use crate::{
    ChangeError, Document, Instant, Member, MemberError, NodeId, Role, ValueError,
    supervisor::{MemberTask, Progress, WriteTask},
};

#[derive(Debug)]
pub(super) struct Requests<const V: usize> {
    /// The value of the running work. The node's document may have a later one that is not committed.
    value: Vec<u8, V>,
    wanted_value: Vec<u8, V>,
    write: Operation<WriteTask, ValueError>,
    change: Operation<MemberTask, MemberError>,
}

#[derive(Clone, Copy, Debug)]
enum Operation<T, E> {
    Running(T),
    Ended(Result<(), E>),
}

impl<const P: usize, const V: usize> SupervisedNode<P, V> {
    /// Returns the shared value; empty until the first write. While the work runs, a new value shows only when a
    /// majority has saved it. Otherwise it is the latest that this node has heard of.
    #[must_use]
    pub fn value(&self) -> &[u8] {
        if self.own_loop.runs.is_running() { &self.own_loop.requests.value } else { self.node.document().value() }
    }

    /// Begins to write the shared value, in place of a write that still runs. [`Self::write_status`] has the result.
    ///
    /// Only the leader can write. Each new value wears the flash of all members. Do not call it if a member runs the
    /// program `symphony`, which keeps addresses there.
    ///
    /// A value waits if the flash would not last for 20 days at this pace: see [`Self::handle_stored`].
    ///
    /// # Errors
    /// [`ValueError`], if the write has failed at once.
    pub fn write_value(&mut self, now: Instant, value: &[u8]) -> Result<(), ValueError> {
        let requests = &mut self.own_loop.requests;
        // A program may pass its set-point in every turn. That must not keep the write from ending.
        if requests.write.status().is_ready() || requests.wanted_value != value {
            requests.wanted_value.clear();
            requests.write = match requests.wanted_value.extend_from_slice(value) {
                Ok(()) => Operation::Running(WriteTask::default()),
                Err(_) => Operation::Ended(Err(ValueError::Refused(ChangeError::ValueTooLong))),
            };
        }

        self.update_requests(now);
        self.own_loop.requests.write.result_so_far()
    }

    /// Returns the result of the latest [`Self::write_value`], which takes at most 20 election timeouts. After `Ok`,
    /// the work of every later leader starts with that value. It is also `Ok` before the first write.
    pub fn write_status(&self) -> Poll<Result<(), ValueError>> {
        self.own_loop.requests.write.status()
    }

    /// Begins to add or change one member, and to remove another, in place of a change that still runs.
    /// [`Self::members_status`] has the result. A new member runs with [`crate::Config::join`].
    ///
    /// With both, it is a replacement: the old member is removed when the new one has its vote. Make that call on every
    /// member. Each remembers it even after an error, so that a later leader can finish it, and raises
    /// [`crate::Alarm::ReplacementUnfinished`] meanwhile. To give up, remove the new member.
    ///
    /// # Errors
    /// [`MemberError`], if the change has failed at once. A follower returns [`MemberError::NotLeader`].
    pub fn change_members(
        &mut self,
        now: Instant,
        add: Option<Member>,
        remove: Option<NodeId>,
    ) -> Result<(), MemberError> {
        self.own_loop.requests.change = match MemberTask::new(add, remove) {
            Ok(task) => Operation::Running(task),
            Err(error) => Operation::Ended(Err(error)),
        };
        self.update_requests(now);
        self.own_loop.requests.change.result_so_far()
    }

    /// Returns the result of the latest [`Self::change_members`], which takes at most 20 election timeouts. It is `Ok`
    /// before the first change.
    pub fn members_status(&self) -> Poll<Result<(), MemberError>> {
        self.own_loop.requests.change.status()
    }

    /// Returns whether a new value waits, to spare the flash. A follower refuses it at once.
    pub(super) fn delays_values(&self, now: Instant) -> bool {
        self.node.role() == Role::Leader && self.supervisor.redundancy.wear.delays_values(now)
    }

    /// Takes the next step of both requests.
    pub(super) fn update_requests(&mut self, now: Instant) {
        // A new value waits for the work's next step. With one save after the other, that step would never come.
        let must_wait = self.is_work_held_up() || self.delays_values(now);
        let requests = &mut self.own_loop.requests;
        if self.node.election.committed() == self.node.document().version() {
            requests.adopt_value(self.node.document());
        }

        if let Operation::Running(task) = &mut requests.write
            && (task.is_proposed() || !must_wait)
        {
            let progress = task.step(&mut self.node, now, &requests.wanted_value);
            requests.write.note(progress);
            if progress == Ok(ControlFlow::Break(())) {
                // The leader may have begun a change of members since, which keeps the value.
                requests.adopt_value(self.node.document());
            }
        }
        if let Operation::Running(task) = &mut requests.change {
            let progress = self.supervisor.change_members(&mut self.node, now, task);
            requests.change.note(progress);
        }
    }
}

impl<const V: usize> Requests<V> {
    pub(super) const fn new() -> Self {
        Self {
            value: Vec::new(),
            wanted_value: Vec::new(),
            write: Operation::Ended(Ok(())),
            change: Operation::Ended(Ok(())),
        }
    }

    pub(super) fn adopt_value<const P: usize>(&mut self, document: &Document<P, V>) {
        self.value.clear();
        // Both have the same room.
        let _ = self.value.extend_from_slice(document.value());
    }
}

impl<T, E: Copy> Operation<T, E> {
    fn note(&mut self, progress: Progress<E>) {
        if !matches!(progress, Ok(ControlFlow::Continue(_))) {
            *self = Self::Ended(progress.map(drop));
        }
    }

    const fn status(&self) -> Poll<Result<(), E>> {
        match self {
            Self::Running(_) => Poll::Pending,
            Self::Ended(result) => Poll::Ready(*result),
        }
    }

    const fn result_so_far(&self) -> Result<(), E> {
        if let Self::Ended(result) = self { *result } else { Ok(()) }
    }
}
