//! Leads: raises the fence in the database after a won election, and says who may write.
//!
//! A node that wins a term raises the fence to that term, and retries until the database accepts it. Only then is the
//! node promoted, and only then it writes. The promotion ends at once when the node loses the election or its lease, or
//! when the database reports that the fence has moved on.
//!
//! The *fence* is a row in the database with the term and the id of the latest leader. A write carries its leader's *token*,
//! the same two numbers, and is refused if the fence has others. So a replaced leader cannot write.
//!
//! Only the cluster that owns the database can raise the fence. The store decides that by the node's
//! [identity](symphony_store::Identity).
//!
//! A web node sends itself requests, and hands over if they fail. A retired node keeps running, because a restart would
//! change nothing.
//!
//! A leader whose term is below the fence raises its term, so that the next election is above it.
//!
//! A node without the database is reluctant, so the election moves the leadership only if some node has it. A full disk
//! makes no node reluctant, because it is full for all of them.
//!
//! A leader that cannot reach the database hands over after about 15 seconds, if another node can.

mod adoption;
mod announce;
mod fence;
pub(crate) mod mail;
mod promotion;
#[cfg(test)]
pub(crate) mod testing;

use symphony_adapters::{driver::Status, http::Health, lease::BootTime};
use symphony_client::WebClient;
use symphony_cluster::{
    election::waiting::{Standing, Standings},
    operate::Cluster,
};
use symphony_config::LeaderMails;
use symphony_faults::FENCE;
use symphony_model::{
    api::LeaderInfo,
    records::{Leader, Token},
};
use symphony_store::Store;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;

use self::{adoption::Adoption, announce::Announcer, fence::DatabaseFence, promotion::Promoter};

/// Who leads, and whether this node may write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// Current term.
    pub term: u64,
    /// Leader of the term, if known.
    pub leader: Option<u16>,
    /// This node.
    pub me: u16,
    /// Token of this node's writes, while it is promoted.
    pub promoted: Option<Token>,
    /// Base URL of the leader's web server, if known.
    pub leader_url: Option<String>,
}

impl Leadership {
    /// Returns the leader as other processes see it, if it is known.
    #[must_use]
    pub fn info(&self) -> Option<LeaderInfo> {
        self.leader.map(|node| LeaderInfo { term: self.term, node, url: self.leader_url.clone() })
    }
}

/// What a node needs for its promotion.
#[derive(Clone, Debug)]
pub struct PromotionConfig {
    /// Base URL of this node's web server, without a slash at the end.
    pub url: String,
    /// Base URLs of the managers, which are told of a new leader.
    pub managers: Vec<String>,
    /// The database with the fence.
    pub database: Store,
    /// Client for the managers.
    pub client: WebClient,
    /// Receives the term of a fence that is ahead of the election. The next election must be for a later term.
    pub raise: mpsc::Sender<u64>,
    /// Reports a database that belongs to another cluster.
    pub health: Health,
    /// Which promotions cause a mail. Failovers are reported after the promotion.
    pub mails: LeaderMails,
}

/// Returns the current [`Leadership`]. Cheap to clone.
#[derive(Clone, Debug)]
pub struct LeadershipHandle {
    /// The election, as the task that promotes this node sees it.
    pub(crate) election: watch::Receiver<Status>,
    /// The leader at the fence, as this node last saw it.
    pub(crate) fence: watch::Receiver<Option<Leader>>,
    fenced: mpsc::Sender<Token>,
}

impl LeadershipHandle {
    /// Returns who leads right now.
    #[must_use]
    pub fn current(&self) -> Leadership {
        self.current_at(BootTime::now())
    }

    /// Returns whether `node` is a member.
    pub(crate) fn is_member(&self, node: u16) -> bool {
        self.election.borrow().members.iter().any(|member| member.id.0 == node)
    }

    fn current_at(&self, now: BootTime) -> Leadership {
        // Without its driver, a node does not hear of the next leader.
        let is_running = self.election.has_changed().is_ok();
        let fence = self.fence.borrow().clone();
        let status = self.election.borrow();
        let leader = status.leader.map(|leader| leader.0);
        // A fence of another term says nothing about this one.
        let fence = fence.filter(|at| at.token.term == status.term && Some(at.token.holder) == leader);
        let has_lease = status.lease.and_then(|lease| lease.remaining_at(now)).is_some();
        let may_write = is_running && status.is_leader() && has_lease;
        Leadership {
            term: status.term,
            leader,
            me: status.id.0,
            promoted: fence.as_ref().filter(|_| may_write).map(|at| at.token.clone()),
            leader_url: fence.map(|at| at.url),
        }
    }

    /// Ends the promotion to `token`, because the database refused a write with it. The fence is raised again unless
    /// a later leader or another cluster holds it.
    pub fn fenced(&self, token: &Token) {
        // If the channel is full, the same report is already on its way.
        let _ = self.fenced.try_send(token.clone());
    }
}

impl Standings for LeadershipHandle {
    fn standing(&self) -> Standing {
        let now = BootTime::now();
        let leadership = self.current_at(now);
        let status = self.election.borrow();
        let is_promoted = leadership.promoted.is_some() && status.term == leadership.term;
        Standing {
            node: leadership.me,
            term: leadership.term,
            leader: leadership.info(),
            lease: status.lease.and_then(|lease| lease.remaining_at(now)).filter(|_| is_promoted),
            elected_at: status.elected_at,
        }
    }

    async fn changed(&mut self) -> bool {
        tokio::select! {
            changed = self.election.changed() => changed.is_ok(),
            Ok(()) = self.fence.changed() => true,
        }
    }
}

/// Starts a task that promotes this node whenever it wins an election, until `shutdown`. The mail about a new leader
/// has the reason from the history of `cluster`.
pub fn start(
    config: PromotionConfig,
    cluster: watch::Receiver<Option<Cluster>>,
    election: watch::Receiver<Status>,
    shutdown: CancellationToken,
) -> (LeadershipHandle, JoinHandle<()>) {
    let PromotionConfig { url, managers, database, client, raise, health, mails } = config;
    let fence = DatabaseFence { database, cluster, mails, adoption: Adoption::default() };
    let announcer = Announcer { managers, client };
    let promoter = Promoter { url, fence, announcer, raise, ownership: health.dependency(FENCE) };
    promotion::start(promoter, election, shutdown)
}
