//! The first start of a node: it founds a cluster together with `node.members`, or joins a running one.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use symphony_adapters::http::{ClientError, WebClient};
use symphony_config as config;
use symphony_model::api::{MemberInfo, Members};
use thiserror::Error;
use tokio::time::sleep;

use super::{
    directory::{Address, AddressBook},
    leader_search::LeaderSearch,
};

/// Time between two requests of a node that waits to become a member.
const INTERVAL: Duration = Duration::from_millis(100);

/// Why a node cannot join.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum JoinError {
    /// A member has refused a request.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The members would refuse every datagram of this node.
    #[error("its name is {0:?}: set node.cluster to that")]
    Name(String),
    /// This node could vote for another leader while the lease of the present one lasts.
    #[error("its node.election_timeout_min is {0}ms: give this node the same timeouts as the members")]
    Timing(u64),
    /// The node that had the id may have voted.
    #[error("another node has run with the id {id}: use a new one, such as --id {free}")]
    IdTaken {
        /// `node.id`.
        id: u16,
        /// An id that no member has ever had.
        free: u16,
    },
}

/// A node that has no list of members in its state file.
pub(super) struct Newcomer<'a> {
    pub(super) book: &'a AddressBook,
    pub(super) client: WebClient,
    /// Whether the client has the token, so that the node can add itself.
    pub(super) has_token: bool,
    /// The id in the state file, if an earlier attempt to join was interrupted.
    pub(super) saved_id: Option<u16>,
}

impl Newcomer<'_> {
    /// Returns this node's id if it is one of the first members of its cluster, or none if it must join.
    ///
    /// A first member that has lost its state file looks like one that has never run, so the others are asked whether
    /// they have met it. If none of them answers, the handshake finds out later, and the node retires.
    pub(super) async fn founder_id(&self) -> Option<u16> {
        let node = &self.book.node;
        if node.join.is_some() || self.saved_id.is_some() {
            return None;
        }
        let Some(address) = node.address.as_ref().filter(|_| !node.members.is_empty()) else { return Some(node.id) };
        let id = node.members.iter().find(|member| member.address == *address)?.id;
        let answers = join_all(self.contacts().iter().map(|url| self.client.members(url))).await;
        answers.iter().flatten().all(|answer| answer.member(id).is_some_and(|member| !member.met)).then_some(id)
    }

    /// Waits until this node is a member. Returns its id and the leader's list.
    pub(super) async fn join(&self) -> Result<(u16, Members), JoinError> {
        let mut search = LeaderSearch::new(&self.client, self.contacts());
        let own = self.book.own_address().filter(|_| self.book.node.address.is_some() && self.saved_id.is_none());
        let (mut logged, mut predecessor) = (BTreeSet::new(), None);
        loop {
            let attempt = async {
                let (leader, members) = search.find().await?;
                check_settings(&self.book.node, &members)?;
                match &own {
                    Some(own) => self.join_by_address(own, &leader, members, &mut predecessor).await,
                    None => self.join_by_id(members),
                }
            };
            let reason = match attempt.await {
                Err(JoinError::Client(ClientError::Unavailable(reason))) => reason,
                // 404 comes from a member that is still starting.
                Err(JoinError::Client(
                    error @ (ClientError::NotLeader { .. } | ClientError::Refused { status: 404 | 409, .. }),
                )) => error.to_string(),
                result => return result,
            };
            if logged.insert(reason.clone()) {
                tracing::warn!("waiting to join the cluster: {reason}");
            }
            sleep(INTERVAL).await;
        }
    }

    /// Succeeds when an operator has added this node's id.
    fn join_by_id(&self, members: Members) -> Result<(u16, Members), JoinError> {
        let id = self.saved_id.unwrap_or(self.book.node.id);
        match members.member(id) {
            Some(member) if member.met && self.saved_id.is_none() => {
                Err(JoinError::IdTaken { id, free: members.next_id })
            }
            Some(_) => Ok((id, members)),
            None => Err(self.not_added(id)),
        }
    }

    /// Adds this node under a new id. It replaces the member that had its address, with the same kind and priority.
    async fn join_by_address(
        &self,
        own: &Address,
        leader: &str,
        members: Members,
        predecessor: &mut Option<MemberInfo>,
    ) -> Result<(u16, Members), JoinError> {
        let listed = members.member_at(&own.udp);
        if let Some(added) = listed.filter(|member| !member.met && (member.joining || member.kind == "observer")) {
            return Ok((added.id, members));
        }
        if !self.has_token {
            return Err(self.not_added(members.next_id));
        }
        if let Some(old) = listed {
            if members.answers(old) {
                return Err(wait(format!("node {} still answers at {}, which is node.address", old.id, own.udp)));
            }
            *predecessor = Some(old.clone());
            self.client.remove_member(leader, old.id).await?;
            tracing::warn!(id = old.id, "removed the member that had this address, because its state file is gone");
        }
        let (kind, priority) = predecessor.as_ref().map_or(("voter", 0), |old| (&old.kind, old.priority));
        let (address, url) = (Some(own.udp.clone()), Some(own.url()));
        let member = MemberInfo { kind: kind.into(), priority, address, url, ..MemberInfo::default() };
        let members = self.client.add_member(leader, &member).await?;
        let id = members.member_at(&own.udp).ok_or_else(|| wait("this node was removed again".into()))?.id;
        Ok((id, members))
    }

    fn not_added(&self, id: u16) -> JoinError {
        let own = self.book.own_address();
        let own = own.unwrap_or_else(|| self.book.address(&format!("HOST:{}", self.book.node.listen.port()), None));
        wait(format!("run `symphony member add {id} {} --http {}`", own.udp, own.url()))
    }

    /// Returns the base URLs of the other nodes in the configuration.
    fn contacts(&self) -> Vec<String> {
        let node = &self.book.node;
        let url = |join: &String| if join.contains("://") { join.clone() } else { self.book.url_at(join) };
        let others = node.members.iter().filter(|member| Some(&member.address) != node.address.as_ref());
        let others = others.map(|member| self.book.address(&member.address, member.url.as_deref()).url());
        node.join.iter().map(url).chain(others).collect()
    }
}

fn check_settings(node: &config::Node, members: &Members) -> Result<(), JoinError> {
    if members.cluster != node.cluster {
        Err(JoinError::Name(members.cluster.clone()))
    } else if node.election_timeout_min < Duration::from_millis(members.election_timeout_ms) {
        Err(JoinError::Timing(members.election_timeout_ms))
    } else {
        Ok(())
    }
}

/// Returns an error after which the node tries again.
fn wait(reason: String) -> JoinError {
    ClientError::Unavailable(reason).into()
}
