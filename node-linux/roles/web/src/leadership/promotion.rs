//! Raises the fence after a won election, and finds the leader's URL after a lost one.

use std::{future::pending, time::Duration};

use symphony_adapters::{backoff::Backoff, driver::Status, http::Dependency, task};
use symphony_model::{
    api::LeaderInfo,
    records::{Leader, Token},
};
use symphony_store::{DatabaseError, Holder};
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use super::{
    LeadershipHandle,
    announce::Announcer,
    fence::Fence,
    holder::{HolderWatch, Verdict},
};

/// Longest request to the database.
const FENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Backoff between attempts to raise the fence.
const RETRY_MIN: Duration = Duration::from_millis(50);
const RETRY_MAX: Duration = Duration::from_secs(2);
/// Longest time between two readings of the fence, while this cluster does not have it.
const WATCH_EVERY: Duration = Duration::from_millis(500);
/// Time between a promoted leader's checks that it still has the fence.
const CHECK_EVERY: Duration = Duration::from_secs(2);
/// Time for which a follower keeps asking its leader whose fence it is. The leader may need a moment to find that out.
const ASK_TIME: Duration = Duration::from_secs(2);
/// Reports of a refused write that can wait. One is enough, because all of them have the same effect.
const REPORTS_MAX: usize = 1;

/// Promotes this node. The fields are those of [`super::PromotionConfig`].
pub(super) struct Promoter<F> {
    pub(super) url: String,
    pub(super) fence: F,
    pub(super) announcer: Announcer,
    pub(super) raise: mpsc::Sender<u64>,
    /// Down while this node leads, but another cluster has the database, or may have it.
    pub(super) ownership: Dependency,
}

/// Starts the task that promotes this node.
pub(super) fn start(
    promoter: Promoter<impl Fence>,
    election: watch::Receiver<Status>,
    shutdown: CancellationToken,
) -> (LeadershipHandle, JoinHandle<()>) {
    let (publish, fence) = watch::channel(None);
    let (publish_free, is_database_free) = watch::channel(false);
    let (fenced, reports) = mpsc::channel(REPORTS_MAX);
    let handle = LeadershipHandle { election: election.clone(), fence, is_database_free, fenced };
    let me = election.borrow().id.0;
    let task = Task { me, promoter, holders: HolderWatch::default(), publish, publish_free };
    (handle, task::spawn(task.run(election, reports, shutdown)))
}

struct Task<F> {
    me: u16,
    promoter: Promoter<F>,
    holders: HolderWatch,
    /// The leader at the fence.
    publish: watch::Sender<Option<Leader>>,
    /// Whether no other cluster uses the database.
    publish_free: watch::Sender<bool>,
}

/// How an attempt to raise the fence has ended.
enum Attempt {
    Raised,
    /// The fence has this term, which is not below the leader's.
    Behind(u64),
    /// Another leader holds the fence, and may live.
    Occupied,
    Failed,
}

impl<F: Fence> Task<F> {
    async fn run(
        mut self,
        mut election: watch::Receiver<Status>,
        mut reports: mpsc::Receiver<Token>,
        shutdown: CancellationToken,
    ) {
        loop {
            self.show(None);
            let term = election.borrow().term;
            let leader = leader(&election.borrow_and_update());
            tokio::select! {
                () = shutdown.cancelled() => break,
                () = until_leader_changes(&mut election, leader.as_ref()) => {}
                () = self.act_on(term, leader.as_ref(), &mut reports) => {}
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

    /// Leads, follows or waits for a leader, until dropped.
    async fn act_on(&mut self, term: u64, leader: Option<&Token>, reports: &mut mpsc::Receiver<Token>) {
        if let Some(token) = leader {
            self.holders.note_election(token.term);
        }
        match leader {
            Some(token) if token.holder == self.me => self.lead(token, reports).await,
            Some(token) => self.follow(token).await,
            None => self.stand_by(term).await,
        }
        pending::<()>().await;
    }

    /// Keeps the fence at `token`. Returns if that needs a later term.
    async fn lead(&mut self, token: &Token, reports: &mut mpsc::Receiver<Token>) {
        let leader = Leader { token: token.clone(), url: self.promoter.url.clone() };
        let info = LeaderInfo { term: token.term, node: self.me, url: Some(leader.url.clone()) };
        loop {
            if let Err(fence_term) = self.promote(&leader).await {
                return self.raise_term(token.term, fence_term).await;
            }
            // These reports are about the time before this promotion.
            while reports.try_recv().is_ok() {}

            info!(term = token.term, node = self.me, "promoted: this node may write");
            metrics::counter!("symphony_promotions_total", "node" => self.me.to_string()).increment(1);
            self.show(Some(leader.clone()));
            let announce = async {
                self.promoter.announcer.repeat(&info).await;
                // Without managers, there is nothing to announce.
                pending::<()>().await;
            };
            tokio::select! {
                () = announce => {}
                () = until_reported(reports, token) => {}
                () = self.until_replaced(&leader) => {}
            }

            // Another leader has taken the fence, or the database was restored from a backup.
            self.show(None);
            warn!(term = token.term, "the database has lost the fence of this term; this node does not write");
        }
    }

    /// Raises the fence as soon as its holder allows that. The error is the term of a fence that is ahead.
    async fn promote(&mut self, leader: &Leader) -> Result<(), u64> {
        // Followers ask for this as soon as they hear of their leader.
        self.report_stranger();

        let mut backoff = Backoff::new(RETRY_MIN, RETRY_MAX);
        loop {
            match self.attempt(leader).await {
                Attempt::Raised => return Ok(()),
                Attempt::Behind(fence_term) => return Err(fence_term),
                Attempt::Occupied => sleep(WATCH_EVERY).await,
                Attempt::Failed => sleep(backoff.next_wait()).await,
            }
        }
    }

    async fn attempt(&mut self, leader: &Leader) -> Attempt {
        let token = &leader.token;
        let holder = match self.read_holder(token.term).await {
            Ok(holder) => holder,
            Err(error) => return self.fail(token, &error),
        };
        let verdict = self.judge(holder.as_ref()).await;
        self.report_stranger();

        let predecessor = holder.map(|holder| holder.leader);
        match verdict {
            Verdict::Occupied => return Attempt::Occupied,
            // A holder that wakes up again could still write with an equal token.
            Verdict::Abandoned if predecessor.as_ref().is_some_and(|at| at.token == *token) => {
                return Attempt::Behind(token.term);
            }
            Verdict::Abandoned | Verdict::Free => {}
        }

        // A promotion can be committed although its response is lost.
        self.holders.expect(token);
        match in_time(self.promoter.fence.promote(predecessor.as_ref(), leader)).await {
            Ok(()) => {
                self.holders.recognize(leader);
                self.promoter.ownership.up();
                Attempt::Raised
            }
            Err(DatabaseError::Fenced(at)) => {
                self.holders.reject(token);
                warn!(term = token.term, fence = ?at, "won an election, but another leader holds the fence");
                match at {
                    Some(at) if Some(&at) == predecessor.as_ref() => Attempt::Behind(at.token.term),
                    // Another promotion has come first, so its leader is judged next.
                    _ => Attempt::Failed,
                }
            }
            Err(error @ DatabaseError::Foreign(_)) => {
                self.holders.reject(token);
                error!(term = token.term, %error, "cannot raise the fence");
                self.promoter.ownership.down(error.to_string());
                Attempt::Failed
            }
            Err(error) => self.fail(token, &error),
        }
    }

    /// Notes that the database has failed. The holder may then have been unable to show that it lives.
    fn fail(&mut self, token: &Token, error: &DatabaseError) -> Attempt {
        warn!(term = token.term, %error, "cannot raise the fence yet");
        self.holders.note_outage();
        if self.holders.describe_stranger().is_none() {
            self.promoter.ownership.up();
        }
        Attempt::Failed
    }

    fn report_stranger(&self) {
        if let Some(description) = self.holders.describe_stranger() {
            self.promoter.ownership.down(description);
        }
    }

    /// Returns when the fence names another leader. A leader without writes would not notice that otherwise.
    async fn until_replaced(&self, leader: &Leader) {
        loop {
            sleep(CHECK_EVERY).await;
            self.promoter.fence.rest().await;
            if let Ok(holder) = self.read_holder(leader.token.term).await
                && holder.is_none_or(|holder| holder.leader != *leader)
            {
                return;
            }
        }
    }

    /// Asks for elections above the term of the fence. It is ahead if the nodes have lost their persistent state, or if
    /// another cluster has had the database.
    async fn raise_term(&self, won_term: u64, fence_term: u64) {
        let term = fence_term.max(won_term.saturating_add(1));
        metrics::counter!("symphony_fence_ahead_total", "node" => self.me.to_string()).increment(1);
        // An error means that the node is stopping.
        let _ = self.promoter.raise.send(term).await;
    }

    /// Waits until the leader has raised the fence, and publishes its URL.
    async fn follow(&mut self, token: &Token) {
        self.promoter.ownership.up();
        self.holders.expect(token);

        // The leader of another cluster can have the same term and id, so only our leader knows whose fence it is. After a
        // failover it is nearly always ours, and users should not wait for the first answer.
        let mut trusts_token = self.holders.is_own();
        let mut leader_waits = false;
        let mut shown_at = None;
        let mut backoff = Backoff::new(RETRY_MIN, WATCH_EVERY);
        loop {
            match self.read_holder(token.term).await {
                Ok(Some(holder)) if holder.leader.token == *token => {
                    if !std::mem::take(&mut trusts_token) {
                        leader_waits = self.promoter.fence.waits_for_fence(token.holder).await.unwrap_or(leader_waits);
                    }
                    if leader_waits {
                        self.holders.reject(token);
                    } else {
                        self.holders.expect(token);
                    }
                    self.judge(Some(&holder)).await;
                    self.show((!leader_waits).then_some(holder.leader));

                    if !leader_waits && shown_at.get_or_insert_with(Instant::now).elapsed() >= ASK_TIME {
                        return;
                    }
                }
                Ok(holder) => {
                    self.judge(holder.as_ref()).await;
                    trusts_token &= self.holders.is_own();
                }
                Err(_) => self.holders.note_outage(),
            }
            sleep(backoff.next_wait()).await;
        }
    }

    /// Watches an unknown holder while nobody leads, so that the next leader need not begin to wait for it.
    async fn stand_by(&mut self, term: u64) {
        self.promoter.ownership.up();
        while !self.holders.is_own() {
            match self.read_holder(term).await {
                Ok(holder) => _ = self.judge(holder.as_ref()).await,
                Err(_) => self.holders.note_outage(),
            }
            sleep(WATCH_EVERY).await;
        }
    }

    async fn read_holder(&self, term: u64) -> Result<Option<Holder>, DatabaseError> {
        in_time(self.promoter.fence.holder(term)).await
    }

    /// Decides whether this cluster may take the fence from `holder`.
    async fn judge(&mut self, holder: Option<&Holder>) -> Verdict {
        let fence = &self.promoter.fence;
        if let Some(holder) = holder
            && self.holders.needs_history(holder)
            && fence.is_in_history(holder).await
        {
            self.holders.recognize(&holder.leader);
        }

        let verdict = match self.holders.find_stranger(holder) {
            Some(stranger) => {
                let answer = fence.ask_holder(stranger).await;
                self.holders.judge_stranger(stranger, answer, Instant::now())
            }
            None => Verdict::Free,
        };

        let is_free = verdict != Verdict::Occupied;
        self.publish_free.send_if_modified(|was_free| std::mem::replace(was_free, is_free) != is_free);
        verdict
    }
}

/// Returns the database's response, or an error if that is late.
async fn in_time<T>(request: impl Future<Output = Result<T, DatabaseError>>) -> Result<T, DatabaseError> {
    let response = timeout(FENCE_TIMEOUT, request).await;
    response.unwrap_or_else(|_| Err(DatabaseError::Unavailable(format!("no answer within {FENCE_TIMEOUT:?}"))))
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
