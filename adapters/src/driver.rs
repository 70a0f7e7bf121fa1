//! Runs a [`Node`](symphony_raft::Node) on a thread of its own, with a socket, a clock and a state file.
//!
//! The thread does nothing else, so a stuck broker, database or mail server never delays a heartbeat. The rest of the
//! program watches a [`Status`] and sends [`Command`]s.

mod clock;
mod disk;
mod end_code;
mod event_loop;
mod hold;
mod leadership;
mod members;
mod open;
mod operator;
mod recording;
mod routes;
mod steps;
mod tally;
mod tenure;
mod timer;
mod value;
mod work;
mod work_deadline;

use std::{
    io,
    net::{self, SocketAddr},
    path::PathBuf,
    sync::Arc,
    thread,
};

use symphony_raft::{
    Alarm, ChangeError, Command, CommandError, Config, ConfigError, DocumentVersion, KeyRing, Member, MemberChange,
    MemberError, NodeId, PeerView, Retirement, Role, ValueError, supervised::Setup, supervisor::RETIREMENT_ADVICE,
};
use thiserror::Error;
use tokio::{
    io::{Interest, unix::AsyncFd},
    net::UdpSocket,
    sync::{Mutex, mpsc, oneshot, watch},
};

pub use crate::lease::Lease;
pub use crate::store::{PEERS_MAX, VALUE_MAX};
use crate::{
    lease::BootTime,
    store::{State, Store},
    task,
    udp::{self, Names},
};
use clock::Clock;
pub use end_code::EndCode;
use event_loop::{EventLoop, Links, Supervised};
pub use hold::{Holders, LeaseHold};
pub use leadership::Leadership;
pub use open::{OpenError, Settings, cluster_id};
pub use operator::{Inspection, PeerContact, Recording};
use routes::{Addresses, Resolved};
use steps::StepRequest;
pub use tenure::{Takeover, TenureEnd, TenureReport};
use timer::Timer;
use work::WorkReport;
use work_deadline::SharedDeadline;

/// The election, as one node sees it.
#[derive(Clone, Debug, PartialEq)]
pub struct Status {
    /// This node.
    pub id: NodeId,
    /// The latest term known.
    pub term: u64,
    /// The role of this node.
    pub role: Role,
    /// The leader of the term.
    pub leader: Option<NodeId>,
    /// While it lasts, this node is certain to be the only leader. A hand-over can end it early: work that sets a timer
    /// takes [`Leadership::remaining`].
    pub lease: Option<Lease>,
    /// When this node was elected, while it leads.
    pub elected_at: Option<BootTime>,
    /// Why this node has its role, and what hinders it, for people.
    pub reason: String,
    /// The members.
    pub members: Vec<Member>,
    /// The shared value. It is committed when the work of [`Driver::try_while_leading`] starts, but not at all times.
    pub value: Vec<u8>,
    /// Why the state cannot be saved. Such a node neither votes nor leads.
    pub store_error: Option<String>,
    /// Problems that need a person.
    pub alarms: Vec<Alarm>,
    /// The version of the list of members and of the shared value.
    pub document: DocumentVersion,
    /// The random bytes that were drawn at this node's first start.
    pub salt: [u8; 8],
    /// Those of the nodes that it has met.
    pub peer_salts: Vec<(NodeId, [u8; 8])>,
}

/// The [`Status`] of a node, with the details that are needed to show and change the members.
#[derive(Clone, Debug)]
pub struct ClusterView {
    /// The status at the time of the request.
    pub status: Status,
    /// The hash of the cluster's first document: see [`symphony_raft::Document::origin`].
    pub origin: u32,
    /// The latest document that this node, as a leader, knows to be committed.
    pub committed: Option<DocumentVersion>,
    /// Whether the lease was valid at the time of the request.
    pub has_lease: bool,
    /// The nodes with which this one has ever completed a handshake.
    pub met: Vec<NodeId>,
    /// The other members. Only the leader knows when they have answered.
    pub peers: Vec<PeerView>,
}

impl ClusterView {
    /// Returns whether the members have agreed on the document in this term. Only the leader knows.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        self.committed.is_some_and(|version| version == self.status.document && version.term.0 == self.status.term)
    }
}

impl Status {
    /// Returns whether this node leads.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.role == Role::Leader
    }

    /// Returns why this node has retired: see [`Alarm::Retired`].
    #[must_use]
    pub fn retirement(&self) -> Option<Retirement> {
        self.alarms.iter().find_map(|alarm| match alarm {
            Alarm::Retired(why) => Some(*why),
            _ => None,
        })
    }
}

/// Returns the salts of the nodes that the node with this state has met.
fn peer_salts(state: &State) -> impl Iterator<Item = (NodeId, [u8; 8])> {
    met_peers(state).map(|peer| (peer.id, peer.incarnation.salt))
}

fn met_peers(state: &State) -> impl Iterator<Item = &symphony_raft::KnownPeer> {
    // The number of boots is 0 for a peer with which no handshake was completed.
    state.peers().iter().filter(|peer| peer.incarnation.boot.0 > 0)
}

/// An error of a driver.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum DriverError {
    /// The system refused a thread, a timer or the socket.
    #[error("cannot start the election: {0}")]
    Start(#[source] io::Error),
    /// The state file belongs to another id, or a new key is blank. Nothing has changed.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The node refused the command.
    #[error(transparent)]
    Command(#[from] CommandError),
    /// The node refused the change.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// The file that marks a paused node cannot be read or written.
    #[error("{0}: {1}")]
    PauseFile(PathBuf, #[source] io::Error),
    /// The driver has ended.
    #[error("the election has ended")]
    Ended,
    /// [`Driver::while_leading`] was called for a node whose hand-over would not wait for the work.
    #[error("this node has no exclusive leases: start it with `Driver::open` or `Config::with_exclusive_leases`")]
    PlainLeases,
    /// The node has retired, and will never lead again: see [`Alarm::Retired`].
    #[error("this node has retired: {0}; {RETIREMENT_ADVICE}")]
    Retired(Retirement),
    /// A change of the members was not finished.
    #[error(transparent)]
    Member(#[from] MemberError),
    /// The address of a new member is malformed.
    #[error("node {} needs an address of the form HOST:PORT", .0.0)]
    Address(NodeId),
    /// The shared value was not committed.
    #[error(transparent)]
    Value(#[from] ValueError),
}

/// A running node. If it is dropped, the node stops at once; use [`Self::resign`] before to hand the leadership over.
#[derive(Debug)]
pub struct Driver {
    requests: mpsc::Sender<Request>,
    thread: thread::JoinHandle<()>,
    commander: Commander,
}

/// Sends commands to a running node. It is cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct Commander {
    requests: mpsc::WeakSender<Request>,
    /// This channel has no bound, because a destructor sends to it and cannot wait. Each call of `try_while_leading` has at
    /// most three reports on their way.
    reports: mpsc::UnboundedSender<WorkReport>,
    status: watch::Receiver<Status>,
    retirement: watch::Receiver<Option<Retirement>>,
    work_deadline: Arc<SharedDeadline>,
    listen: SocketAddr,
    has_exclusive_leases: bool,
    pause_file: Arc<Mutex<PathBuf>>,
}

impl Commander {
    /// Carries out a command.
    ///
    /// [`Command::ReleaseLease`] waits neither for a [`LeaseHold`] nor for running work, which is dropped. Only a time
    /// that [`Leadership::remaining`] has returned still holds. The driver for embassy lets the work finish instead.
    pub async fn command(&self, command: Command) -> Result<(), DriverError> {
        Ok(self.ask(|answer| Request::Command { command, answer }).await??)
    }

    /// Returns the status, with details about the members.
    pub async fn view(&self) -> Result<ClusterView, DriverError> {
        self.ask(|answer| Request::View { answer }).await
    }

    /// Changes the members, the shared value, or both: see [`symphony_raft::Node::change`]. Refuses with
    /// [`ChangeError::InProgress`] if the document is no longer `base`, so that no other change is overwritten.
    ///
    /// It neither waits for a majority, nor for a new leader to be ready. [`Self::write_value`] does both.
    pub async fn change(
        &self,
        base: DocumentVersion,
        member: Option<MemberChange>,
        value: Option<Vec<u8>>,
    ) -> Result<DocumentVersion, DriverError> {
        Ok(self.ask(|answer| Request::Change { proposal: Proposal { base, member, value }, answer }).await??)
    }

    /// Replaces the cluster's keys, from the next datagram on. [`KeyRing`] has the three steps of a change.
    pub async fn set_keys(&self, keys: KeyRing) -> Result<(), DriverError> {
        Ok(self.ask(|answer| Request::Keys { keys, answer }).await??)
    }

    /// Confirms that this node can serve as leader for the next `patience`.
    ///
    /// When that time is over, the node hands the leadership over, raises [`Alarm::WorkFailed`], and campaigns again
    /// only after the next call. So feed it on followers too, and not only from the work.
    /// An exclusive lease is no longer renewed, so the hand-over waits for hung work only until the lease has run out.
    /// Without a first call, there is no watchdog.
    pub async fn feed_watchdog(&self, patience: std::time::Duration) -> Result<(), DriverError> {
        let requests = self.requests.upgrade().ok_or(DriverError::Ended)?;
        requests.send(Request::Watchdog { patience }).await.map_err(|_| DriverError::Ended)
    }

    /// Ends the writes by which a leader tests its disk. A node that stays alone has nobody to hand over to.
    pub async fn rest_disk(&self) -> Result<(), DriverError> {
        let requests = self.requests.upgrade().ok_or(DriverError::Ended)?;
        requests.send(Request::RestDisk).await.map_err(|_| DriverError::Ended)
    }
}

/// A request to the thread.
#[derive(Debug)]
enum Request {
    Inspect { answer: oneshot::Sender<Inspection> },
    Recording { answer: oneshot::Sender<Recording> },
    Tenures { answer: oneshot::Sender<Vec<TenureReport>> },
    Explain { code: EndCode, motive: &'static str, answer: oneshot::Sender<()> },
    SetReluctant { why: Option<(EndCode, &'static str)>, answer: oneshot::Sender<()> },
    SetPaused { is_paused: bool, answer: oneshot::Sender<Result<(), CommandError>> },
    Command { command: Command, answer: oneshot::Sender<Result<(), CommandError>> },
    Keys { keys: KeyRing, answer: oneshot::Sender<Result<(), ConfigError>> },
    Watchdog { patience: std::time::Duration },
    RestDisk,
    Route { id: NodeId, addresses: Resolved, answer: oneshot::Sender<()> },
    Step(StepRequest),
    View { answer: oneshot::Sender<ClusterView> },
    Hold { answer: oneshot::Sender<Option<LeaseHold>> },
    Change { proposal: Proposal, answer: oneshot::Sender<Result<DocumentVersion, ChangeError>> },
}

/// The arguments of [`Commander::change`].
#[derive(Debug)]
struct Proposal {
    base: DocumentVersion,
    member: Option<MemberChange>,
    value: Option<Vec<u8>>,
}

impl Driver {
    /// Starts a node on a thread of its own, and looks the members' names up. It uses the addresses that `socket` can
    /// send to, and finds out over which family a member with both IPv4 and IPv6 answers.
    pub fn start_with_names(
        config: impl Into<Config<PEERS_MAX>>,
        stored: (Store, State),
        socket: UdpSocket,
        names: watch::Receiver<Names>,
    ) -> Result<Self, DriverError> {
        let addresses = udp::resolve(socket.local_addr().map_err(DriverError::Start)?, names);
        Self::spawn(config.into(), stored, socket, Addresses::Resolved(addresses))
    }

    fn spawn(
        config: Config<PEERS_MAX>,
        (store, state): (Store, State),
        socket: UdpSocket,
        addresses: Addresses,
    ) -> Result<Self, DriverError> {
        let clock = Clock::start();
        let socket = socket.into_std().map_err(DriverError::Start)?;
        let listen = socket.local_addr().map_err(DriverError::Start)?;
        let id = config.id();
        let has_exclusive_leases = config.has_exclusive_leases();
        let setup = Setup::for_driver(config, state.clone())?;
        let (pause_file, is_paused) = operator::load_pause(&store, &state)?;
        let supervised = Supervised::new(setup, clock.now());
        let node = supervised.node();
        let status = Status {
            id,
            term: node.term().0,
            role: node.role(),
            leader: None,
            lease: None,
            elected_at: None,
            reason: event_loop::reason(&node.stats()),
            members: node.document().members().collect(),
            value: node.document().value().to_vec(),
            store_error: None,
            alarms: node.alarms().collect(),
            document: node.document().version(),
            salt: node.state().salt(),
            peer_salts: peer_salts(node.state()).collect(),
        };
        let (status_sender, status) = watch::channel(status);
        let (requests, asked) = mpsc::channel(8);
        let (reports, reported) = mpsc::unbounded_channel();
        let (retired, retirement) = watch::channel(None);
        let work_deadline = Arc::new(SharedDeadline::new(clock));
        let links = Links {
            requests: asked,
            reports: reported,
            status: status_sender,
            retirement: retired,
            work_deadline: Arc::clone(&work_deadline),
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(DriverError::Start)?;
        let (socket, timer) = {
            let _context = runtime.enter();
            (register(socket).map_err(DriverError::Start)?, Timer::new().map_err(DriverError::Start)?)
        };
        let event_loop = EventLoop::new(supervised, (clock, timer), store, socket, addresses, links);
        let thread = thread::Builder::new()
            .name(format!("election-{}", id.0))
            .spawn(move || runtime.block_on(Box::pin(event_loop.run(is_paused))))
            .map_err(DriverError::Start)?;
        let commander = Commander {
            requests: requests.downgrade(),
            reports,
            status,
            retirement,
            work_deadline,
            listen,
            has_exclusive_leases,
            pause_file: Arc::new(Mutex::new(pause_file)),
        };
        Ok(Self { requests, thread, commander })
    }

    /// Returns the election as this node sees it. The receiver wakes up at every change.
    #[must_use]
    pub fn status(&self) -> watch::Receiver<Status> {
        self.commander.status.clone()
    }

    /// Carries out a command: see [`Commander::command`].
    pub async fn command(&self, command: Command) -> Result<(), DriverError> {
        self.commander().command(command).await
    }

    /// Returns a handle that sends commands from other parts of the program.
    #[must_use]
    pub fn commander(&self) -> Commander {
        self.commander.clone()
    }

    /// Replaces the cluster's keys, from the next datagram on.
    pub async fn set_keys(&self, keys: KeyRing) -> Result<(), DriverError> {
        self.commander.set_keys(keys).await
    }

    /// Hands the leadership over if this node has it, and does not campaign again. Returns when it no longer leads, or
    /// after `patience`, which must allow for the time until every [`LeaseHold`] is dropped.
    pub async fn resign(&self, patience: std::time::Duration) {
        let mut status = self.status();
        let handed_over = async {
            self.commander().explain_as(EndCode::Stopped, "was stopped by an operator").await;
            if self.command(Command::Pause).await.is_ok() {
                // An error means that the driver has ended.
                let _ = status.wait_for(|status| !status.is_leader()).await;
            }
        };
        if tokio::time::timeout(patience, handed_over).await.is_err() {
            tracing::warn!("no other node has taken over the leadership");
        }
    }

    /// Stops the node at once, and returns when its socket and its state file are closed.
    ///
    /// # Errors
    /// [`DriverError::Ended`] if the thread had panicked.
    pub async fn stop(self) -> Result<(), DriverError> {
        drop(self.requests);
        let joined = task::blocking(move || self.thread.join()).await;
        joined.map_err(|_| DriverError::Ended)?.map_err(|_| DriverError::Ended)
    }
}

/// Registers a socket with the current runtime, for reading only.
///
/// Tokio's own socket also reports that it is writable again, after each datagram that it has sent. For a follower, that
/// would be one of five system calls for a heartbeat.
#[allow(deprecated, reason = "`AsyncFd::register` is unsafe, and `with_interest` is sound for an owned descriptor")]
fn register(socket: net::UdpSocket) -> io::Result<AsyncFd<net::UdpSocket>> {
    AsyncFd::with_interest(socket, Interest::READABLE)
}
