//! Delays the shutdown of a follower while the leader's program stops.
//!
//! The program needs the lease until it has stopped, and the lease needs the followers' replies to heartbeats.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{Cluster, MemberState};
use crate::job::ProgramState;

/// How long a follower waits for the leader's running program to begin to stop. When all nodes are stopped together, the
/// leader may get its signal last.
const SIGNAL_SPREAD_MAX: Duration = Duration::from_secs(1);
/// Time between two polls of the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

impl Cluster {
    /// Returns when no program on another node needs this one's vote to stop in peace.
    pub(crate) async fn wait_for_leaders_program(&self) {
        let began = Instant::now();
        let mut has_seen_stop = false;
        let leader = self.status.borrow().leader.map(|leader| leader.0).filter(|leader| *leader != self.id);
        let members = self.members().await.unwrap_or_default();
        let has_vote = members.iter().any(|member| member.id == self.id && member.kind != "observer");
        let Some(leader) = members.iter().find(|member| has_vote && Some(member.id) == leader) else { return };
        loop {
            let is_early = began.elapsed() < SIGNAL_SPREAD_MAX;
            let stays = match self.report_of(leader).await {
                Ok(report) if report.state != MemberState::Leader => false,
                Ok(report) => match report.program.map(|program| program.state) {
                    Some(ProgramState::Stopping) => {
                        if !std::mem::replace(&mut has_seen_stop, true) {
                            tracing::info!(leader = leader.id, "voting on until the leader's program has stopped");
                        }
                        true
                    }
                    Some(ProgramState::Starting | ProgramState::Running) => is_early,
                    _ => false,
                },
                // The leader may be too busy to answer while its program stops. So stay as long as its heartbeats arrive.
                Err(_) => {
                    (has_seen_stop || is_early && self.monitor.program().is_some()) && self.hears(leader.id).await
                }
            };
            if !stays {
                return;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn hears(&self, id: u16) -> bool {
        let contacts = self.commander.inspect().await.map(|inspection| inspection.contacts).unwrap_or_default();
        contacts.iter().any(|contact| contact.id.0 == id && contact.ago < self.silence_max())
    }
}
