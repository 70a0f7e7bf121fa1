//! Chooses the next node for the program: a healthy one on which it has failed least recently.

use std::{cmp::Reverse, time::Duration};

use futures_util::future::join_all;
use symphony_adapters::driver::DriverError;
use symphony_model::api::MemberInfo;
use symphony_raft::{Command, CommandError, NodeId};
use tokio::time::{Instant, sleep};
use tracing::debug;

use super::{Cluster, MemberState, report::NodeReport};
use crate::job::{ADDRESS_FAILED, CheckReport, CheckState, FloatingReport, HandoverReason};

/// Longest wait for a member. The job runs nowhere meanwhile, and the choice can do without the response.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(250);
/// Heartbeats after which a leader knows that a called member is available.
const CALL_HEARTBEATS: u32 = 3;
/// Time between two searches of a leader that cannot have the floating addresses.
const SEARCH_EVERY: Duration = Duration::from_secs(1);

/// A possible successor.
struct Candidate {
    member: MemberInfo,
    is_reluctant: bool,
}

impl Cluster {
    /// Begins a transfer to the best successor. Returns false if there is none.
    pub(crate) async fn hand_over_after_failure(&self, reason: HandoverReason) -> bool {
        for Candidate { member, is_reluctant } in self.candidates().await {
            let is_called = is_reluctant && self.call(&member, false).await;
            let deadline = Instant::now() + self.book.node.heartbeat * if is_called { CALL_HEARTBEATS } else { 0 };
            loop {
                self.commander.explain_as(reason.code, reason.text).await;
                match self.commander.command(Command::Transfer(Some(NodeId(member.id)))).await {
                    Ok(()) | Err(DriverError::Command(CommandError::HandingOver { .. })) => return true,
                    Err(_) if Instant::now() < deadline => sleep(self.book.node.heartbeat / 4).await,
                    Err(_) => break,
                }
            }
        }
        false
    }

    /// Hands over whenever this node leads and cannot have the floating addresses, even to a reluctant node. Ends with
    /// the election.
    pub(super) async fn hand_over_without_address(self) {
        let mut status = self.status.clone();
        while status.wait_for(|status| status.lease.is_some()).await.is_ok() {
            tokio::select! {
                biased;
                changed = status.changed() => if changed.is_err() {
                    return;
                },
                () = self.monitor.address_failed() => {
                    self.hand_over_after_failure(ADDRESS_FAILED).await;
                    sleep(SEARCH_EVERY).await;
                }
            }
        }
    }

    /// Calls the best successor if it is reluctant, so that a planned hand-over needs no election timeout.
    pub(crate) async fn prepare_successor(&self) {
        if self.monitor.program().is_none() || !self.status.borrow().is_leader() {
            return;
        }
        let candidates = self.candidates().await;
        if let Some(best) = candidates.first().filter(|_| candidates.iter().all(|other| other.is_reluctant))
            && self.call(&best.member, false).await
        {
            sleep(self.book.node.heartbeat * CALL_HEARTBEATS).await;
        }
    }

    /// Asks a member to suspend its reluctance, and returns whether it has. See [`crate::job`].
    pub(super) async fn call(&self, member: &MemberInfo, is_repaired: bool) -> bool {
        let Some(url) = &member.url else { return false };
        let path = format!("/v1/node/call?node={}&repaired={is_repaired}", member.id);
        let response = self.client.post_json::<()>(url, &path, &(), RESPONSE_TIMEOUT).await;
        response
            .inspect_err(|error| debug!(member = member.id, %error, "a possible successor has not answered in time"))
            .is_ok()
    }

    /// Answers a call. It lasts until the leader's program has stopped and the election is over.
    pub(super) fn accept_call(&self, is_repaired: bool) {
        self.monitor.call(self.monitor.settings().stop_timeout + 4 * self.election_timeout_max, is_repaired);
    }

    /// Returns the members that could take over, the best first.
    async fn candidates(&self) -> Vec<Candidate> {
        let mut members = self.members().await.unwrap_or_default();
        members.retain(|member| member.id != self.id && member.kind == "voter" && !member.joining);
        let reports = join_all(members.iter().map(|member| self.fetch(member, "/v1/node", RESPONSE_TIMEOUT))).await;
        let own_check = self.monitor.check();
        let own_floating = self.monitor.floating();
        let mut ranked: Vec<_> = members
            .into_iter()
            .zip(reports.into_iter().map(Result::<NodeReport, _>::ok))
            .filter_map(|(member, report)| {
                if report.is_none() {
                    debug!(member = member.id, "a possible successor has not answered in time");
                }
                let rank =
                    (rank(report.as_ref(), own_check.as_ref(), own_floating.as_ref())?, Reverse(member.priority));
                Some((rank, Candidate { member, is_reluctant: report.is_some_and(|report| report.reluctant) }))
            })
            .collect();
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, candidate)| candidate).collect()
    }
}

/// Returns a key that is lower for a better successor; none for a member that is worse than this node.
///
/// Healthy members come first. Among those, the one whose program failed longest ago comes first, and `u64::MAX` stands for
/// "never".
fn rank(
    report: Option<&NodeReport>,
    own_check: Option<&CheckReport>,
    own_floating: Option<&FloatingReport>,
) -> Option<(bool, Reverse<u64>)> {
    // A member that does not answer over HTTP comes right after those that are known never to have failed.
    let Some(report) = report else { return Some((false, Reverse(u64::MAX - 1))) };
    let is_failing = |check: &CheckReport| check.state == CheckState::Failing;
    // A check that tests the program fails on every follower.
    let is_unhealthy =
        report.check.as_ref().is_some_and(is_failing) && !own_check.is_some_and(|check| check.needs_program);
    let lacks_address = report.floating.as_ref().is_some_and(|floating| floating.obstacle().is_some())
        || own_floating.is_some_and(|own| own.missing_in(report.floating.as_ref()).is_some());
    if report.paused
        || lacks_address
        || report.state == MemberState::Retired
        || is_unhealthy && !own_check.is_some_and(is_failing)
    {
        return None;
    }
    let failed_ms_ago = report.program.as_ref().and_then(|program| program.failed_ms_ago);
    Some((is_unhealthy, Reverse(failed_ms_ago.unwrap_or(u64::MAX))))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn report(failed_ms_ago: Option<u64>) -> NodeReport {
        let program = json!({"state": "standby", "for_ms": 0, "failures": 0, "failed_ms_ago": failed_ms_ago});
        let report = json!({
            "id": 2, "version": "", "state": "follower", "reason": "", "term": 1, "accepts_writes": false,
            "paused": false, "alarms": [], "contacts": [], "tenures": [], "program": program,
            "alarm_details": [], "stray_addresses": [], "reluctant": false, "election_timeout_ms": 250,
        });
        serde_json::from_value(report).unwrap()
    }

    #[test]
    fn the_successor_is_the_member_whose_program_has_failed_least_recently() {
        let silent = None;
        let best_first = [Some(report(None)), silent, Some(report(Some(60_000))), Some(report(Some(10)))];
        let ranks = best_first.map(|report| rank(report.as_ref(), None, None).unwrap());
        assert!(ranks.is_sorted_by(|better, worse| better < worse), "{ranks:?}");
    }
}
