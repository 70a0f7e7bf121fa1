//! Promotes a node whose election is described by an [`ElectionView`], as in release 0.0.

#![allow(deprecated, reason = "these items use each other")]

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use symphony_adapters::{
    database::Database,
    driver::Status,
    http::{Health, WebClient},
    lease::{BootTime, Lease},
    task,
};
use symphony_raft::{DocumentVersion, NodeId, Role};
use symphony_web::leadership::StatusSource;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;

use super::{LeadershipHandle, Promotion, PromotionConfig};

/// The lease of a leader whose election has no leases: a hundred years.
const UNLIMITED: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

/// The election, as one node sees it.
#[deprecated(since = "0.2.0", note = "use `symphony_adapters::driver::Status`")]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ElectionView {
    /// Current term.
    pub term: u64,
    /// Leader of the term, if known.
    pub leader: Option<u16>,
    /// Whether this node won the term.
    pub is_leader: bool,
    /// The end of this node's lease; none if the election has no leases.
    pub lease_until: Option<Instant>,
}

/// What a node needs for its promotion.
#[deprecated(since = "0.2.0", note = "use `PromotionConfig`")]
#[derive(Clone, Debug)]
pub struct Candidate {
    /// This node.
    pub me: u16,
    /// Base URL of this node's web server, without a slash at the end.
    pub url: String,
    /// Base URLs of the managers, which are told of a new leader.
    pub managers: Vec<String>,
    /// The database with the fence.
    pub database: Database,
    /// Client for the managers.
    pub client: WebClient,
    /// Receives the term of a fence that is ahead of the election.
    pub raise: mpsc::Sender<u64>,
    /// Reports a database that belongs to another cluster.
    pub health: Health,
}

impl Promotion for Candidate {
    type Election = ElectionView;

    fn start(
        self,
        mut views: watch::Receiver<ElectionView>,
        shutdown: CancellationToken,
    ) -> (LeadershipHandle, JoinHandle<()>) {
        let Self { me, url, managers, database, client, raise, health } = self;
        let (sender, statuses) = watch::channel(status(me, &views.borrow_and_update()));
        let (mut handle, promoter) =
            PromotionConfig { url, managers, database, client, raise, health }.start(statuses, shutdown);
        handle.0.original = Some(Arc::new(Views { me, receiver: views.clone() }));
        task::spawn(async move {
            loop {
                tokio::select! {
                    () = sender.closed() => return,
                    changed = views.changed() => match changed {
                        Ok(()) => sender.send_replace(status(me, &views.borrow_and_update())),
                        Err(_) => return,
                    },
                };
            }
        });
        (handle, promoter)
    }
}

/// The views of a [`Candidate`]. A handle reads them itself, because the task that converts them may be late.
#[derive(Debug)]
struct Views {
    me: u16,
    receiver: watch::Receiver<ElectionView>,
}

impl StatusSource for Views {
    /// Returns the latest view. It has no lease if the election has ended.
    fn status(&self) -> Status {
        let view = self.receiver.borrow().clone();
        let status = status(self.me, &view);
        let lease = status.lease.filter(|_| self.receiver.has_changed().is_ok());
        Status { lease, leader: status.leader.or(view.leader.map(NodeId)), ..status }
    }
}

fn status(me: u16, view: &ElectionView) -> Status {
    let start = BootTime::now();
    let left = view.lease_until.map_or(UNLIMITED, |until| until.saturating_duration_since(Instant::now()));
    let leader = if view.is_leader { Some(me) } else { view.leader.filter(|leader| *leader != me) };
    Status {
        id: NodeId(me),
        term: view.term,
        role: if view.is_leader { Role::Leader } else { Role::Follower },
        leader: leader.map(NodeId),
        lease: (view.is_leader && !left.is_zero()).then(|| Lease::new(start, left)),
        elected_at: None,
        reason: String::new(),
        members: Vec::new(),
        value: Vec::new(),
        store_error: None,
        alarms: Vec::new(),
        document: DocumentVersion::FIRST,
    }
}
