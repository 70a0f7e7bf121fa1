//! Summarizes the reports of all members: where the program runs, and where the floating addresses are.

use super::{ClusterReport, MemberReport, MemberState, format_span};
use crate::job::{CheckState, FloatingReport, ProgramState};

/// Where the program runs, or why it does not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramSummary {
    /// Whether it runs; none if the leader does not report that.
    pub is_running: Option<bool>,
    /// The state in words, which follow "the program".
    pub text: String,
}

impl ClusterReport {
    /// Returns where the floating addresses are, and whether a member has them; none if no member reports any.
    pub fn floating(&self) -> Option<(String, bool)> {
        if let Some(stray) = self.stray_address() {
            return Some((stray, false));
        }
        let reports = || self.members.iter().filter_map(|member| Some((member.id, member.floating.as_ref()?)));
        Some(match reports().find(|(_, floating)| floating.active) {
            Some((id, floating)) => (format!("{floating} on node {id}"), true),
            None => (format!("{} on no node that answers", reports().next()?.1), false),
        })
    }

    /// Returns where the program runs; none if no member reports one.
    pub fn program(&self) -> Option<ProgramSummary> {
        let programs = || self.members.iter().filter_map(|member| Some((member.id, member.program.as_ref()?)));
        programs().next()?;
        let active = [ProgramState::Running, ProgramState::Starting, ProgramState::Stopping];
        if let Some((id, program)) = programs().find(|(_, program)| active.contains(&program.state)) {
            let time = format_span(program.for_ms);
            let text = match (program.state, &program.detail) {
                (ProgramState::Running, _) => format!("runs on node {id}, for {time}"),
                (_, Some(why)) => format!("is stopping on node {id}, for {time}, because {why}"),
                _ => format!("is starting on node {id}, for {time}"),
            };
            return Some(ProgramSummary { is_running: Some(program.state == ProgramState::Running), text });
        }

        let why = match self.leader.as_ref().map(|leader| (leader.id, self.leading_member())) {
            None => "there is no leader".to_owned(),
            // The leader has been removed, or does not answer over HTTP.
            Some((id, None | Some(MemberReport { election_timeout_ms: None, .. }))) => {
                return Some(ProgramSummary { is_running: None, text: format!("is not reported by node {id}") });
            }
            Some((id, Some(MemberReport { program: None, .. }))) => {
                format!("node {id} leads, but does not run `symphony exec`")
            }
            Some((id, Some(MemberReport { program: Some(program), .. }))) => match program.state {
                ProgramState::Finished => format!(
                    "it exited with 0 on node {id}, {} ago; it must stay in the foreground",
                    format_span(program.for_ms)
                ),
                ProgramState::Failed => format!("it failed on node {id}, which will try again"),
                _ => format!("node {id} has not started it yet"),
            },
        };
        Some(ProgramSummary { is_running: Some(false), text: format!("runs nowhere: {why}") })
    }

    /// Returns whether the program does not run, or the leader fails its check or lacks the floating addresses.
    pub fn has_job_problem(&self) -> bool {
        let check = self.leading_member().and_then(|leader| leader.check.as_ref());
        self.program().is_some_and(|program| program.is_running == Some(false))
            || self.leading_member().is_some_and(|leader| self.lacks_floating(leader))
            || check.is_some_and(|check| check.state == CheckState::Failing)
    }

    /// Returns why the floating addresses speak against a switchover to a member.
    pub(super) fn floating_obstacle(&self, member: &MemberReport) -> Option<String> {
        if let Some(why) = member.floating.as_ref().and_then(FloatingReport::obstacle) {
            return Some(format!("node {} cannot have the floating address ({why})", member.id));
        }
        if let Some(stray) = self.stray_address() {
            return Some(format!("node {} cannot have the floating address ({stray})", member.id));
        }
        self.lost_address(member)
    }

    /// Returns a sentence about a floating address that would be nowhere after a switchover to a member.
    pub(super) fn lost_address(&self, member: &MemberReport) -> Option<String> {
        let theirs = member.floating.as_ref();
        let leaders = self.leading_member().and_then(|leader| leader.floating.as_ref());
        let anybodys = self.members.iter().find_map(|member| member.floating.as_ref());
        let expected = leaders.or(theirs).or(anybodys).filter(|_| member.is_answering_voter())?;
        expected.missing_in(theirs)?;
        expected.disagreement(member.id, theirs)
    }

    /// Returns a sentence for each voter whose floating addresses differ from those of node `id`.
    pub(super) fn floating_disagreements(&self, id: u16) -> Vec<String> {
        let own = self.members.iter().find(|member| member.id == id).and_then(|member| member.floating.as_ref());
        let voters = self.members.iter().filter(|member| member.is_answering_voter());
        voters.filter_map(|voter| own?.disagreement(voter.id, voter.floating.as_ref())).collect()
    }

    /// Returns whether the check passes only where the program runs.
    pub(super) fn check_needs_program(&self) -> bool {
        self.leading_member().and_then(|leader| leader.check.as_ref()).is_some_and(|check| check.needs_program)
    }

    /// Returns advice about the members' settings.
    pub(super) fn find_warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let timeouts: Vec<_> =
            self.members.iter().filter_map(|member| Some((member.id, member.election_timeout_ms?))).collect();
        if timeouts.iter().any(|(_, ms)| timeouts.first().is_some_and(|(_, first)| first != ms)) {
            let each: Vec<_> = timeouts.iter().map(|(id, ms)| format!("node {id} has {ms} ms")).collect();
            warnings.push(format!(
                "node.election_timeout_min differs ({}), so a lease may be as short as the shortest; give all members \
                 the same",
                each.join(", ")
            ));
        }

        let states = || self.members.iter().filter_map(|member| Some(member.check.as_ref()?.state));
        if self.check_needs_program() && states().filter(|state| *state == CheckState::Passing).count() == 1 {
            warnings.push(
                "node.check passes only where the program runs, which slows a failover down; if it tests the program, \
                 set node.check_scope to \"program\""
                    .to_owned(),
            );
        }
        warnings
    }

    /// Returns whether the leader lacks an address of its own settings, or of another voter's.
    fn lacks_floating(&self, leader: &MemberReport) -> bool {
        let own = leader.floating.as_ref();
        let mut all = self.members.iter().filter_map(|member| member.floating.as_ref());
        own.is_some_and(|own| !own.active)
            || leader.is_answering_voter() && all.any(|theirs| theirs.missing_in(own).is_some())
    }

    fn stray_address(&self) -> Option<String> {
        self.members.iter().find_map(|member| {
            Some(format!("{} is on node {} from another tool", member.stray_addresses.first()?, member.id))
        })
    }

    fn leading_member(&self) -> Option<&MemberReport> {
        self.members.iter().find(|member| self.leader.as_ref().is_some_and(|leader| leader.id == member.id))
    }
}

impl MemberReport {
    /// Returns a sentence for the last failure of its program, and one for that of its check.
    pub fn job_problems(&self) -> Vec<String> {
        let program =
            self.program.as_ref().filter(|program| program.state != ProgramState::Standby).and_then(|program| {
                let ago = format_span(program.failed_ms_ago?);
                let why = program.last_failure.as_ref()?;
                Some(format!(
                    "the program failed {ago} ago: {why} (failures since the node started: {})",
                    program.failures
                ))
            });
        let check = self.check.as_ref().and_then(|check| Some(format!("the check fails: {}", check.detail.as_ref()?)));
        program.into_iter().chain(check).collect()
    }

    /// Returns whether it can lead, and has told its settings.
    fn is_answering_voter(&self) -> bool {
        self.kind == "voter" && self.state != MemberState::Joining && self.version.is_some()
    }
}
