//! Keeps the history of leaders on disk, and exchanges it with the other members.
//!
//! Only a leader knows why its leadership began and ended. It tells the others at once, because it may be gone when an
//! operator asks.
//!
//! A *tenure* is the record of one leadership: its term, its leader, and how it began and ended.

use std::time::Duration;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use symphony_adapters::{driver::TenureReport, http::Problem};
use symphony_model::api::MemberInfo;

use super::{Cluster, LeaderChange, records::TENURES_MAX, unavailable};
use crate::job::JobEvent;

/// Longest exchange with a member.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(1);
/// Longest delay of a shutdown, in case the disk hangs.
const FINISH_TIMEOUT: Duration = Duration::from_secs(3);
/// How many tenures a leader sends, for members that have missed some.
const ANNOUNCED_MAX: usize = 16;

/// Response to `GET /v1/cluster/history`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct History {
    /// The changes of leadership, the oldest first.
    pub changes: Vec<LeaderChange>,
    /// The members that did not answer.
    pub missing: Vec<u16>,
    /// What happened to the programs and checks of the members since their start, the oldest first.
    #[serde(default)]
    pub events: Vec<JobEvent>,
}

impl Cluster {
    /// Merges the records of all members.
    pub(crate) async fn history(&self) -> Result<History, Problem> {
        self.histories.get(self.gather_history()).await
    }

    /// Returns the changes that this node knows without asking, the oldest first.
    pub fn known_history(&self) -> Vec<LeaderChange> {
        self.records.borrow().changes()
    }

    /// Returns the change that began `term`, as far as this node knows it without asking the others.
    pub async fn change_in(&self, term: u64) -> Option<LeaderChange> {
        self.learn_from_driver().await.ok()?;
        self.known_history().into_iter().rfind(|change| change.term == term)
    }

    /// Returns when the latest leadership ended, if its leader has recorded that.
    pub fn leadership_ended_ms(&self) -> Option<i64> {
        Some(self.records.borrow().latest(1).pop()?.end?.at_ms)
    }

    /// Saves and announces the end of this node's leadership. Call it after the node has resigned, and before it stops.
    pub(crate) async fn finish(&self) {
        if tokio::time::timeout(FINISH_TIMEOUT, self.update_history()).await.is_err() {
            tracing::warn!("the history was not saved in time");
        }
    }

    /// Updates the history after every change, until the driver ends.
    pub(super) async fn keep_history(self) {
        let mut status = self.status.clone();
        let mut records = self.records.subscribe();
        let mut first = self.status.clone();
        let catch_up = async {
            if first.wait_for(|status| status.leader.is_some()).await.is_ok() {
                // It fails only if the driver has ended.
                let _ = self.history().await;
            }
        };
        let follow = async {
            while self.update_history().await.is_ok() {
                tokio::select! {
                    _ = status.changed() => {}
                    _ = records.changed() => {}
                }
            }
        };
        tokio::join!(catch_up, follow);
    }

    pub(super) fn learn(&self, tenures: Vec<TenureReport>) {
        self.records.send_if_modified(|records| records.merge(tenures));
    }

    pub(super) async fn tenures(&self) -> Result<Vec<TenureReport>, Problem> {
        self.learn_from_driver().await?;
        Ok(self.records.borrow().latest(TENURES_MAX))
    }

    /// Adds the tenures that this node has seen since its start to the records, and returns them.
    pub(super) async fn learn_from_driver(&self) -> Result<Vec<TenureReport>, Problem> {
        let tenures = self.commander.tenures().await.map_err(unavailable)?;
        self.learn(tenures.clone());
        Ok(tenures)
    }

    async fn gather_history(&self) -> Result<History, Problem> {
        let members = self.members().await?;
        let others = members.iter().filter(|member| member.id != self.id);
        let responses = others
            .map(|member| async move { (member.id, self.fetch(member, "/v1/node/history", EXCHANGE_TIMEOUT).await) });
        let (responses, events) = tokio::join!(join_all(responses), self.gather_events(&members));
        let mut missing = Vec::new();
        for (id, response) in responses {
            match response {
                Ok(tenures) => self.learn(tenures),
                Err(_) => missing.push(id),
            }
        }
        self.learn_from_driver().await?;
        Ok(History { changes: self.known_history(), missing, events })
    }

    pub(super) fn own_events(&self) -> Vec<JobEvent> {
        self.monitor.events(self.id)
    }

    /// Leaves out members that do not answer.
    async fn gather_events(&self, members: &[MemberInfo]) -> Vec<JobEvent> {
        let others = members.iter().filter(|member| member.id != self.id);
        let responses = others.map(|member| self.fetch::<Vec<JobEvent>>(member, "/v1/node/events", EXCHANGE_TIMEOUT));
        let mut events = self.own_events();
        events.extend(join_all(responses).await.into_iter().flatten().flatten());
        events.sort_by_key(|event| event.at_ms);
        events
    }

    async fn update_history(&self) -> Result<(), Problem> {
        let own = self.learn_from_driver().await?.into_iter().rfind(|tenure| tenure.leader == self.id);
        tokio::join!(self.announce(own), self.save_history()).0
    }

    async fn announce(&self, own: Option<TenureReport>) -> Result<(), Problem> {
        let mut announced = self.announced.lock().await;
        if *announced == own {
            return Ok(());
        }

        let members = self.members().await?;
        let tenures = &self.records.borrow().latest(ANNOUNCED_MAX);
        // A member that misses this asks at its next start, and whenever an operator asks it.
        let requests = members.iter().filter(|member| member.id != self.id).map(|member| async move {
            let path = format!("/v1/node/history?node={}", member.id);
            self.client.post_json::<()>(member.url.as_ref()?, &path, tenures, EXCHANGE_TIMEOUT).await.ok()
        });
        if self.client.has_token() {
            join_all(requests).await;
        }
        *announced = own;
        Ok(())
    }

    async fn save_history(&self) {
        let Some(file) = &self.history_file else { return };
        let mut saved = self.saved.lock().await;
        if *saved == *self.records.borrow() {
            return;
        }
        *saved = self.records.borrow().clone();
        file.save(&saved.latest(TENURES_MAX)).await;
    }
}
