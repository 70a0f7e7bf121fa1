//! Raises the fence in the database after a won election, and says who may write.

mod view;

use promotion::Promotion;
use symphony_adapters::{
    database::{Database, Token},
    driver::Status,
    http::{Health, WebClient},
};
use symphony_web::leadership as live;
pub use symphony_web::leadership::Leadership;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;
#[expect(deprecated, reason = "programs of release 0.0 name them")]
pub use view::{Candidate, ElectionView};

/// What a node needs for its promotion.
#[derive(Clone, Debug)]
pub struct PromotionConfig {
    /// Base URL of this node's web server, without a slash at the end.
    pub url: String,
    /// Base URLs of the managers, which are told of a new leader.
    pub managers: Vec<String>,
    /// The database with the fence.
    pub database: Database,
    /// Client for the managers.
    pub client: WebClient,
    /// Receives the term of a fence that is ahead of the election. The next election must be for a later term.
    pub raise: mpsc::Sender<u64>,
    /// Reports a database that belongs to another cluster.
    pub health: Health,
}

/// Returns the current [`Leadership`]. Cheap to clone.
#[derive(Clone, Debug)]
pub struct LeadershipHandle(pub(super) live::LeadershipHandle);

impl LeadershipHandle {
    /// Returns who leads right now.
    #[must_use]
    pub fn current(&self) -> Leadership {
        self.0.current()
    }

    /// Ends the promotion to `token`, because the database refused a write with it. The fence is raised again unless
    /// another leader holds it and lives.
    pub fn fenced(&self, token: &Token) {
        self.0.fenced(token);
    }

    /// Waits until this node is promoted, or is no longer.
    #[deprecated(since = "0.2.0", note = "call `LeadershipHandle::current` before each write")]
    pub async fn promotion_changed(&mut self) {
        let before = self.current().promoted;
        loop {
            let changed = tokio::select! {
                changed = self.0.election.changed() => changed,
                changed = self.0.fence.changed() => changed,
            };
            if self.current().promoted != before || changed.is_err() {
                return;
            }
        }
    }
}

/// Starts a task that promotes this node whenever it wins an election, until `shutdown`. `config` is a
/// [`PromotionConfig`], and `election` receives a [`Status`].
pub fn start<P: Promotion>(
    config: P,
    election: watch::Receiver<P::Election>,
    shutdown: CancellationToken,
) -> (LeadershipHandle, JoinHandle<()>) {
    config.start(election, shutdown)
}

mod promotion {
    use super::{CancellationToken, JoinHandle, LeadershipHandle, watch};

    /// The first argument of `leadership::start`, which decides the type of the second.
    pub trait Promotion {
        /// The election, as the node sees it.
        type Election;

        /// Starts the task that promotes the node.
        fn start(
            self,
            election: watch::Receiver<Self::Election>,
            shutdown: CancellationToken,
        ) -> (LeadershipHandle, JoinHandle<()>);
    }
}

impl Promotion for PromotionConfig {
    type Election = Status;

    fn start(
        self,
        election: watch::Receiver<Status>,
        shutdown: CancellationToken,
    ) -> (LeadershipHandle, JoinHandle<()>) {
        let Self { url, managers, database, client, raise, health } = self;
        let database = database.into();
        let config = live::PromotionConfig {
            url,
            managers,
            database,
            client,
            raise,
            health,
            mails: symphony_config::LeaderMails::Each,
        };
        let (_, no_cluster) = watch::channel(None);
        let (handle, task) = live::start(config, no_cluster, election, shutdown);
        (LeadershipHandle(handle), task)
    }
}
