//! Starts the election from the configuration.
//!
//! If the members in `node.members` already run a cluster that began without this node, was recovered, or has removed
//! it, the node joins that cluster.

pub mod api;
pub mod directory;
mod discovery;
mod join;
pub mod leader_search;
mod memberless_state;
pub mod members;
pub mod prepare;
pub mod probes;
pub(crate) mod split_brain;
mod state;
pub mod waiting;

pub use symphony_adapters::driver::cluster_id;
use symphony_adapters::{
    driver::{Driver, DriverError, Status},
    http::Health,
    store::{PEERS_MAX, State, Store, StoreError},
    task,
    tls::Tls,
    udp::Names,
};
use symphony_client::WebClient;
use symphony_config as config;
use symphony_raft::{
    Alarm, ClusterId, Config, ConfigError, DocumentVersion, Instant, Key, KeyRing, Member, MemberKind, Node, NodeId,
    Timing,
};
use thiserror::Error;
use tokio::{sync::watch, task::JoinHandle};

use self::{
    directory::{AddressBook, Directory},
    join::{Entry, JoinError, Newcomer},
};
pub use self::{
    discovery::may_found,
    prepare::{Prepared, prepare},
};
use crate::keys::{KeyFileError, LiveKeys};

type NodeConfig = Config<PEERS_MAX>;

/// Why an election did not start.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ElectionError {
    /// The members or the timing are invalid.
    #[error("[node]: {0}")]
    Config(#[from] ConfigError),
    /// The key file cannot be used.
    #[error(transparent)]
    Keys(#[from] KeyFileError),
    /// The state file cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// There is no random number for this incarnation. Without one, a restored state file could repeat a nonce.
    #[error("the system gives no random bytes: {0}")]
    Random(getrandom::Error),
    /// The UDP socket cannot be opened.
    #[error("cannot listen on UDP {address} (node.listen): {source}")]
    Socket {
        /// `node.listen`.
        address: std::net::SocketAddr,
        /// Error of the system.
        source: std::io::Error,
    },
    /// The node cannot join the running cluster.
    #[error("cannot join the cluster: {0}")]
    Join(#[from] JoinError),
    /// The node would retire permanently if it were started.
    #[error("the state file belongs to node {0}: set node.id to {0}, or node.state to another file")]
    OtherId(u16),
    /// The state file is from release 0.0, and `node.members` has changed since.
    #[error(
        "the state file is from release 0.0, where the other members were {peers:?}: for this start, set node.id and \
         node.members as they were, and keep the file; afterwards, change members with `symphony member`"
    )]
    OtherMembers {
        /// The other members in the last run.
        peers: Vec<u16>,
    },
    /// The node would stay a cluster of one, and lead beside the others in its configuration.
    #[error(
        "{path} is the state of a cluster of one, because this node was first started without the others; with it, the \
         node would ignore {setting} and lead beside them. Delete the file on every node that has run alone, and start \
         them again. To keep the fencing tokens, the shared value or the database of one of these nodes, keep its file \
         and start it first, without {setting}; the others then join it. Do not do that if they have joined it before",
        path = .path.display()
    )]
    Alone {
        /// `node.state`.
        path: std::path::PathBuf,
        /// The setting that names other nodes.
        setting: &'static str,
    },
    /// The driver did not start.
    #[error(transparent)]
    Driver(#[from] DriverError),
}

/// A node that takes part in the election.
pub struct Started {
    /// Runs the election.
    pub driver: Driver,
    /// The keys in use.
    pub keys: LiveKeys,
    /// The hash of the first members of its cluster.
    pub(crate) origin: u32,
}

/// Starts the election. A node that joins a cluster waits until it is a member.
///
/// # Errors
/// [`ElectionError`]: nothing was started.
pub async fn launch(
    Prepared { keys, seed, socket, stored, config, has_exclusive_leases, .. }: Prepared,
    book: &AddressBook,
    api: &config::Api,
    tls: &Tls,
) -> Result<Started, ElectionError> {
    let node = &book.node;
    let (store, state) = stored.map_or_else(|| Store::open(&node.state), Ok)?;
    let cluster = cluster_id(&node.cluster);
    let saved_id = state.id().map(|id| id.0);
    if state.document().version() >= DocumentVersion::FIRST {
        warn_of_differences(book, &state);
    }

    let mut joined = None;
    let config = if let Some(config) = config {
        config
    } else {
        let bearer = api.bearer().ok();
        let has_token = bearer.is_some();
        let client = WebClient::new(tls, bearer).map_err(JoinError::from)?;
        let saved_origin = Some(state.document().origin()).filter(|origin| *origin != 0);
        match (Newcomer { book, client, has_token, saved_id, saved_origin }).enter().await? {
            Entry::Found(id) => {
                Config::new(cluster, NodeId(id), &first_members(node), timing(node), keys.ring(), seed)?
            }
            Entry::Join(id, list) => {
                tracing::info!(id, "joined the cluster");
                let list = joined.insert(list);
                let members: Vec<_> = list.members.iter().map(|member| Member::voter(member.id)).collect();
                Config::join(cluster, NodeId(id), &members, timing(node), keys.ring(), seed)?
                    .expecting_origin(list.origin)
            }
        }
    };
    let config = if has_exclusive_leases { config.with_exclusive_leases() } else { config };
    let known = joined.iter().flat_map(|list| &list.members);
    let known = known.filter_map(|member| Some((NodeId(member.id), member.address.clone()?)));
    let (names, latest) = watch::channel(known.collect());
    let driver = Driver::start_with_names(config, (store, state), socket, latest)?;
    task::spawn(follow_names(driver.status(), book.clone(), names));
    symphony_service::systemd::watch_election(driver.commander());

    let origin = match joined {
        Some(list) => list.origin,
        None => driver.commander().view().await?.origin,
    };
    Ok(Started { driver, keys, origin })
}

/// Gives a program the value of `symphony value set`, as this node knows it. If the node cannot read the value, the
/// variable is not set, so that the program does not take it for empty.
pub(crate) fn export_value(status: &Status, command: &mut std::process::Command) {
    const VARIABLE: &str = "SYMPHONY_VALUE";
    match Directory::decode(&status.value) {
        Ok(directory) => command.env(VARIABLE, directory.value),
        Err(_) => command.env_remove(VARIABLE),
    };
}

/// Makes a role not ready, with the reason, while this node is not a full member. The task ends with the driver.
pub(crate) fn report_membership(mut status: watch::Receiver<Status>, health: &Health) -> JoinHandle<()> {
    let membership = health.dependency("membership");
    task::spawn(async move {
        loop {
            match membership_problem(&status.borrow_and_update()) {
                Some(problem) => membership.down(problem),
                None => membership.up(),
            }
            if status.changed().await.is_err() {
                return;
            }
        }
    })
}

fn membership_problem(status: &Status) -> Option<String> {
    if let Some(why) = status.retirement() {
        return Some(Alarm::Retired(why).to_string());
    }
    let problem = match status.members.iter().find(|member| member.id == status.id).map(|member| member.kind) {
        None if status.document < DocumentVersion::FIRST => "no member has answered this new node over UDP yet",
        None => "this node was removed from the cluster: stop it, or delete its state file and let it join again",
        Some(MemberKind::JoiningVoter | MemberKind::JoiningWitness) => "this new node has no vote yet",
        Some(_) => return None,
    };
    Some(problem.to_owned())
}

/// Keeps the addresses of the members up to date, until the driver ends.
async fn follow_names(mut status: watch::Receiver<Status>, book: AddressBook, names: watch::Sender<Names>) {
    loop {
        let now = status.borrow_and_update().clone();
        if now.document >= DocumentVersion::FIRST {
            if let Err(error) = Directory::decode(&now.value) {
                tracing::warn!("{error}");
            }
            let latest = book.directory(now.id, now.members.into_iter(), &now.value).names();
            names.send_if_modified(|names| std::mem::replace(names, latest.clone()) != latest);
        }
        if status.wait_for(|status| status.document != now.document).await.is_err() {
            return;
        }
    }
}

/// Warns if `node.members` differs from the state file, because somebody may expect an edit to take effect.
fn warn_of_differences(book: &AddressBook, state: &State) {
    let configured = &book.node.members;
    let document = state.document();
    let addresses = Directory::decode_addresses(document.value()).names();
    let changed = configured.iter().filter_map(|old| {
        let id = old.id;
        let Some(member) = document.members().find(|member| member.id.0 == id) else {
            return Some(format!("node {id} is not a member"));
        };
        match addresses.get(&member.id) {
            Some(address) if *address != old.address => Some(format!("node {id} is at {address}")),
            _ => (member != core_member(old)).then(|| format!("node {id} has another kind or priority")),
        }
    });
    let added = document.members().filter(|member| configured.iter().all(|old| old.id != member.id.0));
    let differences: Vec<_> = changed.chain(added.map(|member| format!("node {} is a member", member.id.0))).collect();
    if !configured.is_empty() && !differences.is_empty() {
        tracing::warn!(
            "node.members counts only at the first start, and the cluster differs from it: {}; use `symphony member` \
             for changes",
            differences.join(", ")
        );
    }
}

/// Returns the members that the cluster begins with. A node without a list is the only voter.
fn first_members(node: &config::Node) -> Vec<Member> {
    if node.members.is_empty() { vec![Member::voter(node.id)] } else { node.members.iter().map(core_member).collect() }
}

/// Returns the origin of a cluster that begins with these members; none if no cluster can.
fn origin_of(members: &[Member]) -> Option<u32> {
    // The core computes the origin when it creates a node, from nothing but the members. So this node gets dummy values
    // for all else, and never runs.
    let keys = KeyRing::new(Key::new(0, [1; 32]));
    let config = NodeConfig::new(ClusterId([0; 16]), members.first()?.id, members, Timing::LOCAL, keys, 1).ok()?;
    Some(Node::new(config, State::with_value([0; 8]), Instant::from_micros(0)).document().origin())
}

fn timing(node: &config::Node) -> Timing {
    Timing {
        heartbeat_interval: node.heartbeat.into(),
        election_timeout_min: node.election_timeout_min.into(),
        election_timeout_max: node.election_timeout_max.into(),
        clock_drift_max_percent: config::Node::CLOCK_DRIFT_MAX_PERCENT,
    }
}

fn core_member(member: &config::Member) -> Member {
    let kind = match member.kind {
        config::MemberKind::Voter => MemberKind::Voter,
        config::MemberKind::Witness => MemberKind::Witness,
        config::MemberKind::Observer => MemberKind::Observer,
    };
    Member { id: NodeId(member.id), kind, priority: member.priority }
}
