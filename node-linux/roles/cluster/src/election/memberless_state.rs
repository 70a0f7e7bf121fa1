//! The first start with a state file of release 0.0, which has no list of members.

use std::collections::BTreeSet;

use symphony_adapters::store::State;
use symphony_config as config;
use symphony_raft::{KeyRing, NodeId};

use super::{ElectionError, NodeConfig, cluster_id, first_members, timing};

/// Returns the configuration if the state is from release 0.0. Such a node founds its cluster again with
/// `node.members`, which may have more witnesses than voters.
///
/// Refuses a list with other nodes than those of the last run. With that list, a part of the cluster could elect a
/// leader of its own, and the list could not be corrected afterwards.
pub(super) fn migrated_config(
    node: &config::Node,
    state: &State,
    keys: KeyRing,
    seed: u64,
) -> Result<Option<NodeConfig>, ElectionError> {
    if state.boot().0 == 0 || state.id().is_some() {
        return Ok(None);
    }
    let id = node.listed_self().map_or(node.id, |member| member.id);
    let members = first_members(node);
    let peers: BTreeSet<u16> = state.peers().iter().map(|peer| peer.id.0).collect();
    let others: BTreeSet<u16> = members.iter().map(|member| member.id.0).filter(|other| *other != id).collect();
    if others != peers {
        return Err(ElectionError::OtherMembers { peers: peers.into_iter().collect() });
    }
    Ok(Some(NodeConfig::of_release_0_0(cluster_id(&node.cluster), NodeId(id), &members, timing(node), keys, seed)?))
}
