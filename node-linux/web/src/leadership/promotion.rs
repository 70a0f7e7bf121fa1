//! Raises the fence after a won election, and finds the leader's URL after a lost one.

use std::{future::pending, time::Duration};

use async_trait::async_trait;
use symphony_cluster::operate::{Cluster, ReasonCode};
use symphony_config::LeaderMails;
use symphony_model::{
    api::LeaderInfo,
    records::{Leader, Token},
};
use symphony_pipeline::wording;
use symphony_protocols::{backoff::Backoff, driver::Status, http::Dependency, task};
use symphony_store::{DatabaseError, Store};
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use super::{LeadershipHandle, announce::Announcer, mail::LeaderMail};

/// Longest request to the database.
const FENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for the reason of an election. It is in the memory of this process, and normally there at once.
const REASON_TIMEOUT: Duration = Duration::from_millis(50);
/// Backoff between requests to the database.
const RETRY_MIN: Duration = Duration::from_millis(50);
const RETRY_MAX: Duration = Duration::from_secs(2);
/// Reports of a refused write that can wait. One is enough, because all of them have the same effect.
const REPORTS_MAX: usize = 1;

/// The fence: the latest leader that may write.
#[async_trait]
pub(super) trait Fence: Send + Sync + 'static {
    /// See [`Store::take_over`].
    async fn promote(&self, leader: &Leader) -> Result<(), DatabaseError>;
    /// See [`Store::leader`].
    async fn leader(&self) -> Result<Option<Leader>, DatabaseError>;
}

/// The fence in the database. Raising it adds the mail about the new leader to the outbox.
pub(super) struct DatabaseFence {
    pub(super) database: Store,
    /// The cluster whose history knows why a leader was elected. Other programs have none.
    pub(super) cluster: watch::Receiver<Option<Cluster>>,
    pub(super) mails: LeaderMails,
}

impl DatabaseFence {
    async fn reason(&self, term: u64) -> Option<String> {
        let cluster = self.cluster.clone().wait_for(Option::is_some).await.ok()?.clone()?;
        let change = cluster.change_in(term).await?;
        (change.reason_code != Some(ReasonCode::HistoryBegins)).then_some(change.reason)
    }
}

#[async_trait]
impl Fence for DatabaseFence {
    async fn promote(&self, leader: &Leader) -> Result<(), DatabaseError> {
        let has_predecessor = self.database.leader().await?.is_some();
        let sends_mail = LeaderMail::decide(self.mails, has_predecessor) == LeaderMail::WithPromotion;
        let reason = timeout(REASON_TIMEOUT, self.reason(leader.token.term)).await.ok().flatten();
        self.database.take_over(leader, sends_mail.then(|| wording::new_leader(leader, reason.as_deref()))).await
    }

    async fn leader(&self) -> Result<Option<Leader>, DatabaseError> {
        self.database.leader().await
    }
}

/// Promotes this node. The fields are those of [`super::PromotionConfig`].
pub(super) struct Promoter<F> {
    pub(super) url: String,
    pub(super) fence: F,
    pub(super) announcer: Announcer,
    pub(super) raise: mpsc::Sender<u64>,
    /// Down while the database belongs to another cluster.
    pub(super) ownership: Dependency,
}

/// Starts the task that promotes this node.
pub(super) fn start(
    promoter: Promoter<impl Fence>,
    election: watch::Receiver<Status>,
    shutdown: CancellationToken,
) -> (LeadershipHandle, JoinHandle<()>) {
    let (publish, fence) = watch::channel(None);
    let (fenced, reports) = mpsc::channel(REPORTS_MAX);
    let handle = LeadershipHandle { election: election.clone(), original: None, fence, fenced };
    promoter.ownership.up();
    let me = election.borrow().id.0;
    (handle, task::spawn(Task { me, promoter, publish }.run(election, reports, shutdown)))
}

struct Task<F> {
    me: u16,
    promoter: Promoter<F>,
    /// The leader at the fence.
    publish: watch::Sender<Option<Leader>>,
}

impl<F: Fence> Task<F> {
    async fn run(
        self,
        mut election: watch::Receiver<Status>,
        mut reports: mpsc::Receiver<Token>,
        shutdown: CancellationToken,
    ) {
        loop {
            self.show(None);
            let leader = leader(&election.borrow_and_update());
            tokio::select! {
                () = shutdown.cancelled() => break,
                () = until_leader_changes(&mut election, leader.as_ref()) => {}
                () = self.act_on(leader.as_ref(), &mut reports) => {}
            }
            if election.has_changed().is_err() {
                break;
            }
        }
        self.show(None);
    }

    /// Publishes the leader at the fence, and measures whether that is this node.
    fn show(&self, fence: Option<Leader>) {
        let promoted = fence.as_ref().is_some_and(|at| at.token.holder == self.me);
        metrics::gauge!("symphony_promoted", "node" => self.me.to_string()).set(f64::from(u8::from(promoted)));
        self.publish.send_replace(fence);
    }

    /// Leads or follows, until dropped.
    async fn act_on(&self, leader: Option<&Token>, reports: &mut mpsc::Receiver<Token>) {
        match leader {
            Some(token) if token.holder == self.me => self.lead(token, reports).await,
            Some(token) => self.follow(token).await,
            None => {}
        }
        pending::<()>().await;
    }

    /// Keeps the fence at `token`. Returns when a later leader holds it.
    async fn lead(&self, token: &Token, reports: &mut mpsc::Receiver<Token>) {
        loop {
            tokio::select! {
                () = self.promote(token) => break,
                () = until_reported(reports, token) => {}
            }
            self.show(None);
            if self.has_moved_on(token).await {
                break;
            }
            warn!(
                term = token.term,
                "the database has lost the fence of this term, or does not answer; raising it again"
            );
        }
        warn!(term = token.term, "another leader holds the fence; this node does not write in this term");
    }

    /// Returns whether a later leader holds the fence. If not, the database may have been restored from a backup.
    async fn has_moved_on(&self, token: &Token) -> bool {
        match timeout(FENCE_TIMEOUT, self.promoter.fence.leader()).await {
            Ok(Ok(Some(at))) => at.token.term >= token.term && at.token != *token,
            // Raising the fence again will tell.
            _ => false,
        }
    }

    /// Raises the fence, then announces this node until dropped. Returns if a later leader holds the fence.
    async fn promote(&self, token: &Token) {
        let Promoter { url, fence, announcer, ownership, .. } = &self.promoter;
        let leader = Leader { token: token.clone(), url: url.clone() };
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        loop {
            match timeout(FENCE_TIMEOUT, fence.promote(&leader)).await {
                Ok(Ok(())) => break,
                Ok(Err(DatabaseError::Fenced(at))) => {
                    warn!(term = token.term, fence = ?at, "won an election, but another leader holds the fence");
                    if let Some(at) = at {
                        self.raise_term(token, &at.token).await;
                    }
                    return;
                }
                Ok(Err(error @ DatabaseError::Foreign(_))) => {
                    error!(term = token.term, %error, "cannot raise the fence");
                    ownership.down(error.to_string());
                }
                Ok(Err(error)) => warn!(term = token.term, %error, "cannot raise the fence yet"),
                Err(_) => warn!(term = token.term, "cannot raise the fence yet: the database does not answer"),
            }
            sleep(backoff.next_wait()).await;
        }
        ownership.up();
        info!(term = token.term, node = self.me, "promoted: this node may write");
        metrics::counter!("symphony_promotions_total", "node" => self.me.to_string()).increment(1);
        self.show(Some(leader));
        let info = LeaderInfo { term: token.term, node: self.me, url: Some(url.clone()) };
        announcer.repeat(&info).await;
        // Without managers, there is nothing to announce.
        pending::<()>().await;
    }

    /// Asks for elections above the term of the fence.
    ///
    /// The fence is ahead if the nodes have lost their persistent state. It is also ahead for a leader that was
    /// replaced, and then this changes nothing: the node enters its successor's term anyway.
    async fn raise_term(&self, won: &Token, fence: &Token) {
        let term = fence.term.max(won.term.saturating_add(1));
        metrics::counter!("symphony_fence_ahead_total", "node" => self.me.to_string()).increment(1);
        // An error means that the node is stopping.
        let _ = self.promoter.raise.send(term).await;
    }

    /// Waits until the leader has raised the fence, and publishes its URL.
    async fn follow(&self, token: &Token) {
        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        loop {
            if let Ok(Ok(Some(at))) = timeout(FENCE_TIMEOUT, self.promoter.fence.leader()).await
                && at.token == *token
            {
                self.show(Some(at));
                return;
            }
            sleep(backoff.next_wait()).await;
        }
    }
}

/// Returns the term and its leader, if that is known.
fn leader(status: &Status) -> Option<Token> {
    status.leader.map(|leader| Token { term: status.term, holder: leader.0 })
}

/// Returns when another node leads, or the same node in another term, or when the driver has ended.
async fn until_leader_changes(election: &mut watch::Receiver<Status>, before: Option<&Token>) {
    while election.changed().await.is_ok() {
        if leader(&election.borrow_and_update()).as_ref() != before {
            return;
        }
    }
}

/// Returns when a write with `token` was refused. Reports about earlier terms are ignored.
async fn until_reported(reports: &mut mpsc::Receiver<Token>, token: &Token) {
    while let Some(reported) = reports.recv().await {
        if reported == *token {
            return;
        }
    }
    // Every handle is gone.
    pending::<()>().await;
}

#[cfg(test)]
mod tests;
