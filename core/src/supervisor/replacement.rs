//! Finishes the replacement of a member after its call has returned.
//!
//! The program makes the call on every member. Each remembers it until the old member is gone, and takes the next
//! step while it leads.
//!
//! A restart forgets the call. An old member that is dead then still raises [`Alarm::MemberSilent`].

use heapless::Vec;

use super::{MemberTask, patience};
use crate::{
    Alarm, Change, ChangeError, Document, Instant, Member, MemberError, Node, NodeId, Role, alarm::AlarmState,
};

#[derive(Debug)]
pub(super) struct Replacements<const P: usize> {
    unfinished: Vec<Replacement, P>,
}

#[derive(Clone, Copy, Debug)]
struct Replacement {
    old: NodeId,
    new: Member,
    /// The number of the first document that has listed the new member.
    added_in: Option<u64>,
    alarm_at: Instant,
    alarm: AlarmState,
}

impl<const P: usize> Replacements<P> {
    pub(super) const fn new() -> Self {
        Self { unfinished: Vec::new() }
    }

    /// Remembers or gives up a replacement, after a step of `task` that has ended with `error`.
    pub(super) fn note<const V: usize>(
        &mut self,
        node: &Node<P, V>,
        now: Instant,
        task: &MemberTask,
        error: Option<MemberError>,
    ) {
        match (task.add, task.remove) {
            // The program gives up on a spare.
            (None, Some(removed)) => self.unfinished.retain(|replacement| replacement.new.id != removed),
            // The cluster has no room for the new member, for example. Nothing has changed, and the leader says why.
            (Some(new), Some(old)) if is_refused(node.document(), new, error) => {
                self.unfinished.retain(|replacement| replacement.old != old);
            }
            (Some(new), Some(old)) => self.remember(old, new, now + patience(node)),
            // The program gives a spare another kind or priority. The replacement must not undo that.
            (Some(changed), None) => {
                for replacement in self.unfinished.iter_mut().filter(|replacement| replacement.new.id == changed.id) {
                    replacement.new = changed;
                }
            }
            (None, None) => {}
        }
    }

    pub(super) fn update<const V: usize>(&mut self, node: &mut Node<P, V>, now: Instant) {
        let number = node.document().version().number;
        self.unfinished.retain_mut(|replacement| {
            let is_added = node.document().lists(replacement.new.id);
            // The new member was in the list, and no longer is. If the document has a higher number than that of the
            // addition, somebody has removed it, which ends the replacement. Otherwise the addition was lost with its
            // leader, and is tried again.
            let is_given_up = !is_added && replacement.added_in.is_some_and(|added_in| number > added_in);
            replacement.added_in = is_added.then_some(replacement.added_in.unwrap_or(number));
            replacement.alarm.set(now >= replacement.alarm_at);
            node.document().lists(replacement.old) && !is_given_up
        });

        if node.role() != Role::Leader {
            return;
        }
        for replacement in &self.unfinished {
            if let Ok(Some(change)) = MemberTask::replacing(replacement.old, replacement.new).next_change(node) {
                // A step that is refused is tried again, and the alarm lasts.
                let _ = node.change(now, &Change { member: Some(change), value: None });
            }
        }
    }

    pub(super) fn alarms(&self) -> impl Iterator<Item = Alarm> {
        self.unfinished.iter().copied().filter(|replacement| replacement.alarm.exists()).map(Replacement::to_alarm)
    }

    pub(super) fn poll_alarm(&mut self) -> Option<Alarm> {
        self.unfinished.iter_mut().find_map(|replacement| replacement.alarm.report().then(|| replacement.to_alarm()))
    }

    fn remember(&mut self, old: NodeId, new: Member, alarm_at: Instant) {
        // A repeated call must not put the alarm off.
        if self.unfinished.iter().any(|known| known.old == old && known.new == new) {
            return;
        }

        // A call that corrects an earlier one must not leave that one to be carried out too.
        self.unfinished.retain(|known| known.old != old && known.new.id != new.id);
        // Without room, all peers are being replaced already. A leader can take no further member then.
        let _ = self.unfinished.push(Replacement { old, new, added_in: None, alarm_at, alarm: AlarmState::Clear });
    }
}

impl Replacement {
    const fn to_alarm(self) -> Alarm {
        Alarm::ReplacementUnfinished { old: self.old }
    }
}

/// Returns whether the leader refuses to add `new`. A follower gets no such error, so it tries the change on a copy.
fn is_refused<const P: usize, const V: usize>(
    document: &Document<P, V>,
    new: Member,
    error: Option<MemberError>,
) -> bool {
    let joining = Member { kind: new.kind.joining(), ..new };
    !document.lists(new.id) && (is_final(error) || document.clone().set_member(joining).is_err())
}

/// Returns whether waiting would not help.
const fn is_final(error: Option<MemberError>) -> bool {
    match error {
        Some(MemberError::Refused(ChangeError::InProgress { .. } | ChangeError::NoQuorum)) => false,
        Some(MemberError::Refused(_)) => true,
        _ => false,
    }
}
