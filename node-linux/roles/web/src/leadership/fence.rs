//! The fence in the database, and the sources that tell who its holder is.

use std::{ops::RangeInclusive, time::Duration};

use async_trait::async_trait;
use symphony_adapters::http::health::DependencyStatus;
use symphony_client::WebClient;
use symphony_cluster::operate::{Cluster, LeaderChange, ReasonCode};
use symphony_config::LeaderMails;
use symphony_faults::FENCE;
use symphony_model::records::Leader;
use symphony_notify::wording;
use symphony_store::{DatabaseError, Holder, Store};
use tokio::{sync::watch, time::timeout};

use super::mail::LeaderMail;

/// Longest wait for the reason of an election. It is in the memory of this process, and normally there at once.
const REASON_TIMEOUT: Duration = Duration::from_millis(50);
/// Longest wait for the history, or for another node.
const QUESTION_TIMEOUT: Duration = Duration::from_secs(1);
/// Milliseconds from an election to its promotion. The database's clock may be a little behind, and the leader may have
/// waited for its predecessor to go.
const PROMOTION_DELAY_MS: RangeInclusive<i64> = -1_000..=30_000;

/// The fence: the latest leader that may write.
#[async_trait]
pub(super) trait Fence: Send + Sync + 'static {
    /// See [`Store::succeed`].
    async fn promote(&self, predecessor: Option<&Leader>, leader: &Leader) -> Result<(), DatabaseError>;

    /// See [`Store::holder`].
    async fn holder(&self, own_term: u64) -> Result<Option<Holder>, DatabaseError>;

    /// See [`Store::rest`].
    async fn rest(&self);

    /// Returns whether this cluster's history has the election that led to this holder.
    async fn is_in_history(&self, holder: &Holder) -> bool;

    /// Returns whether the member `leader` says that it may not have the fence; none if it cannot be asked.
    async fn waits_for_fence(&self, leader: u16) -> Option<bool>;

    /// Returns whether the holder says that it leads; none if it is not asked, or keeps the question waiting.
    async fn ask_holder(&self, holder: &Holder) -> Option<bool>;
}

/// The fence in the database. Raising it adds the mail about the new leader to the outbox.
pub(super) struct DatabaseFence {
    pub(super) database: Store,
    /// The cluster, which knows its members and its history.
    pub(super) cluster: watch::Receiver<Option<Cluster>>,
    pub(super) client: WebClient,
    /// Base URL of this node.
    pub(super) url: String,
    pub(super) mails: LeaderMails,
}

#[async_trait]
impl Fence for DatabaseFence {
    async fn promote(&self, predecessor: Option<&Leader>, leader: &Leader) -> Result<(), DatabaseError> {
        let sends_mail = LeaderMail::decide(self.mails, predecessor.is_some()) == LeaderMail::WithPromotion;
        let reason = timeout(REASON_TIMEOUT, self.reason(leader.token.term)).await.ok().flatten();
        let mail = sends_mail.then(|| wording::new_leader(leader, reason.as_deref()));
        self.database.succeed(predecessor, leader, mail).await
    }

    async fn holder(&self, own_term: u64) -> Result<Option<Holder>, DatabaseError> {
        self.database.holder(own_term).await
    }

    async fn rest(&self) {
        self.database.rest().await;
    }

    async fn is_in_history(&self, holder: &Holder) -> bool {
        let search = async {
            let cluster = self.cluster().await?;
            let election = cluster.change_in(holder.leader.token.term).await?;
            let member_url = cluster.member_url(election.to).await.ok()?;
            let has_our_url = [&member_url, &self.url].contains(&&holder.leader.url);
            Some(has_our_url && has_led_to(&election, holder))
        };
        timeout(QUESTION_TIMEOUT, search).await.ok().flatten().unwrap_or(false)
    }

    async fn waits_for_fence(&self, leader: u16) -> Option<bool> {
        let question = async {
            // The URL in the fence is no help, because it may be that of the other cluster's leader.
            let url = self.cluster().await?.member_url(leader).await.ok()?;
            let report = self.client.health(&url).await.ok()?;
            let fence = report.dependencies.into_iter().find(|dependency| dependency.name == FENCE)?;
            Some(fence.status == DependencyStatus::Down)
        };
        timeout(QUESTION_TIMEOUT, question).await.ok().flatten()
    }

    async fn ask_holder(&self, holder: &Holder) -> Option<bool> {
        // SQLite's pulse is too slow to wait for. But all who use one file run on one machine, and can reach each other.
        if !self.database.is_sqlite() {
            return None;
        }
        let response = timeout(QUESTION_TIMEOUT, self.client.leader(&holder.leader.url)).await.ok()?;
        Some(matches!(response, Ok(Some(leader)) if leader.term == holder.leader.token.term))
    }
}

impl DatabaseFence {
    async fn cluster(&self) -> Option<Cluster> {
        self.cluster.clone().wait_for(Option::is_some).await.ok()?.clone()
    }

    async fn reason(&self, term: u64) -> Option<String> {
        let change = self.cluster().await?.change_in(term).await?;
        (change.reason_code != ReasonCode::HistoryBegins).then_some(change.reason)
    }
}

/// Returns whether the holder is the winner of this election. Term and id are not enough, because every cluster has had
/// a term 1. With a wrong clock, the holder is merely not recognized.
fn has_led_to(election: &LeaderChange, holder: &Holder) -> bool {
    let delay_ms = holder.raised_at_ms.saturating_sub(election.at_ms);
    election.to == holder.leader.token.holder && PROMOTION_DELAY_MS.contains(&delay_ms)
}
