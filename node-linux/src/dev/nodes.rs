//! The web nodes, which can be stopped and started one by one.

use std::{collections::BTreeMap, mem, net::SocketAddr, sync::Arc};

use symphony_adapters::{broker::Broker, driver::Status, http::Listener, task, tls::Tls};
use symphony_cluster::keys::Hangups;
use symphony_config::Config;
use symphony_service::{ServiceError, listen};
use symphony_web::{DevControl, ListsRead, Setup, WebError, WebNode};
use thiserror::Error;
use tokio::{
    net::TcpListener,
    sync::{Mutex, watch},
    task::JoinHandle,
};
use tokio_util::sync::CancellationToken;

use super::plan::{HeldPorts, PlannedNode};
use crate::first_port;

/// An error while starting or stopping a node.
#[derive(Debug, Error)]
pub(super) enum NodeError {
    #[error("there is no node {0}")]
    Unknown(u16),
    #[error("node {0} is running")]
    Running(u16),
    #[error("node {0} is stopped")]
    Stopped(u16),
    #[error("node {id}: {source}")]
    Failed { id: u16, source: WebError },
}

pub(super) struct Nodes {
    tls: Tls,
    queue: Arc<dyn Broker>,
    control: DevControl,
    pub(super) lists_read: ListsRead,
    setups: BTreeMap<u16, NodeSetup>,
    states: Mutex<BTreeMap<u16, NodeState>>,
    /// Status of each node; none while it is stopped.
    seen: watch::Sender<BTreeMap<u16, Option<watch::Receiver<Status>>>>,
}

/// Configuration and address of a node, running or not.
struct NodeSetup {
    config: Config,
    address: SocketAddr,
    _held: HeldPorts,
}

enum NodeState {
    /// Not started yet. The listener reserves the address.
    Bound(TcpListener),
    Running(RunningNode),
    Stopped,
}

struct RunningNode {
    stop: CancellationToken,
    task: JoinHandle<Result<(), WebError>>,
}

impl Nodes {
    pub(super) fn new(
        planned: BTreeMap<u16, PlannedNode>,
        tls: Tls,
        queue: Arc<dyn Broker>,
        control_url: String,
        csrf: String,
    ) -> Self {
        let seen = watch::Sender::new(planned.keys().map(|id| (*id, None)).collect());
        let mut setups = BTreeMap::new();
        let mut states = BTreeMap::new();
        for (id, PlannedNode { config, address, listener, held }) in planned {
            setups.insert(id, NodeSetup { config, address, _held: held });
            states.insert(id, NodeState::Bound(listener));
        }
        let control = DevControl { url: control_url, csrf, nodes: seen.subscribe() };
        Self { tls, queue, control, lists_read: ListsRead::default(), setups, states: Mutex::new(states), seen }
    }

    pub(super) async fn start_all(&self) -> Result<(), WebError> {
        for id in self.setups.keys() {
            match self.start(*id).await {
                Err(NodeError::Failed { source, .. }) => return Err(source),
                Err(NodeError::Unknown(_) | NodeError::Running(_) | NodeError::Stopped(_)) | Ok(()) => {}
            }
        }
        Ok(())
    }

    pub(super) async fn stop_all(&self) {
        for id in self.setups.keys() {
            match self.stop(*id).await {
                Ok(()) | Err(NodeError::Stopped(_)) => {}
                Err(error) => tracing::warn!(%error, "a node did not stop cleanly"),
            }
        }
    }

    /// Starts a stopped node with its files.
    pub(super) async fn start(&self, id: u16) -> Result<(), NodeError> {
        let setup = self.setups.get(&id).ok_or(NodeError::Unknown(id))?;
        let mut states = self.states.lock().await;
        let state = states.get_mut(&id).ok_or(NodeError::Unknown(id))?;
        let failed = |source| NodeError::Failed { id, source };
        let listener = match mem::replace(state, NodeState::Stopped) {
            NodeState::Bound(listener) => listener,
            NodeState::Stopped => {
                listen::bind(first_port::FLAG, setup.address).await.map_err(|error| failed(error.into()))?
            }
            running @ NodeState::Running(_) => {
                *state = running;
                return Err(NodeError::Running(id));
            }
        };
        let stop = CancellationToken::new();
        let listener = listen::with_hosts(Listener::from(listener), &setup.config);
        // As a founder, a node does not ask the other members whether a cluster runs already. The nodes start one after
        // the other, so the later ones could not answer.
        let node = WebNode::start(&setup.config, &self.tls, listener, Setup::Founder, &stop).await.map_err(failed)?;
        let Some(node) = node else { return Err(NodeError::Stopped(id)) };
        let node = node.with_own_queue(Arc::clone(&self.queue)).with_lists_read(self.lists_read.clone());
        let status = node.status();
        let task = task::spawn(node.serve(
            Hangups::none(),
            Some(self.control.clone()),
            crate::tracker::web_parts(),
            stop.clone(),
        ));
        *state = NodeState::Running(RunningNode { stop, task });
        self.seen.send_modify(|seen| drop(seen.insert(id, Some(status))));
        Ok(())
    }

    /// Stops a node, as SIGTERM stops a process.
    pub(super) async fn stop(&self, id: u16) -> Result<(), NodeError> {
        let mut states = self.states.lock().await;
        let state = states.get_mut(&id).ok_or(NodeError::Unknown(id))?;
        let NodeState::Running(RunningNode { stop, task }) = mem::replace(state, NodeState::Stopped) else {
            return Err(NodeError::Stopped(id));
        };
        // Publish this first, because the caller may be cancelled before the node has stopped.
        self.seen.send_modify(|seen| drop(seen.insert(id, None)));
        stop.cancel();
        let ended = task.await;
        let failed = |source| NodeError::Failed { id, source };
        ended.map_err(|error| failed(ServiceError::Part(error).into()))?.map_err(failed)
    }

    /// Returns the status of each running node.
    pub(super) fn statuses(&self) -> BTreeMap<u16, Option<Status>> {
        let seen = self.seen.borrow();
        seen.iter().map(|(id, status)| (*id, status.as_ref().map(|status| status.borrow().clone()))).collect()
    }

    /// Returns the base URL of a node's web server.
    pub(super) fn url(&self, id: u16) -> Option<String> {
        self.setups.get(&id).map(|setup| format!("http://{}", setup.address))
    }

    /// Returns the leader of the latest term.
    pub(super) fn leader(&self) -> Option<Status> {
        self.statuses().into_values().flatten().filter(Status::is_leader).max_by_key(|status| status.term)
    }
}
