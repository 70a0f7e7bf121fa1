//! The checks before the start of a node. They change nothing on disk.

use std::{io, path::Path};

use rustix::fs::{Access, AtFlags, CWD, accessat};
use symphony_adapters::{
    store::{State, Store, StoreError},
    udp,
};
use symphony_config as config;
use symphony_raft::{DocumentVersion, NodeId};
use tokio::net::UdpSocket;

use super::{ElectionError, NodeConfig, cluster_id, compat, first_members, timing};
use crate::keys::LiveKeys;

/// What a node needs for its start. It holds the socket and the lock of the state file.
pub struct Prepared {
    pub(super) keys: LiveKeys,
    pub(super) seed: u64,
    pub(super) socket: UdpSocket,
    /// None if the node has no state file yet.
    pub(super) stored: Option<(Store, State)>,
    /// None if other members decide whether the node founds the cluster or joins it.
    pub(super) config: Option<NodeConfig>,
    /// See [`NodeConfig::with_exclusive_leases`].
    pub(crate) has_exclusive_leases: bool,
}

/// Reads the keys and the state file, opens the socket, and checks members and timing.
pub async fn prepare(node: &config::Node) -> Result<Prepared, ElectionError> {
    let keys = LiveKeys::load(&node.keys)?;
    let seed = getrandom::u64().map_err(ElectionError::Random)?;
    let socket =
        udp::bind(node.listen).await.map_err(|source| ElectionError::Socket { address: node.listen, source })?;
    let stored = open_existing(&node.state)?;
    let (cluster, timing) = (cluster_id(&node.cluster), timing(node));
    let config = match &stored {
        Some((_, state)) if state.document().version() >= DocumentVersion::FIRST => {
            let id = state.id().map_or(node.id, |id| id.0);
            if id != node.id && !node.may_join() {
                return Err(ElectionError::OtherId(id));
            }
            Some(NodeConfig::join(cluster, NodeId(id), &[], timing, keys.ring(), seed)?)
        }
        Some((_, state)) => compat::migrated_config(node, state, keys.ring(), seed)?,
        None => None,
    };
    if config.is_none() && !node.may_join() {
        NodeConfig::new(cluster, NodeId(node.id), &first_members(node), timing, keys.ring(), seed)?;
    }
    Ok(Prepared { keys, seed, socket, stored, config, has_exclusive_leases: false })
}

/// Opens the state file. If there is none, checks that it can be created.
fn open_existing(path: &Path) -> Result<Option<(Store, State)>, StoreError> {
    let refused = |source: io::Error| StoreError::Io { path: path.to_owned(), source };
    if path.try_exists().map_err(refused)? {
        return Store::open(path).map(Some);
    }
    let folder = path.ancestors().find(|folder| folder.exists()).unwrap_or(Path::new("."));
    accessat(CWD, folder, Access::WRITE_OK, AtFlags::EACCESS).map_err(|error| refused(error.into()))?;
    Ok(None)
}
