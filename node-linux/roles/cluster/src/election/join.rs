//! The first start of a node: it founds a cluster together with `node.members`, or joins a running one.
//!
//! A cluster's *origin* is a hash of the members that it began with. A node that may found a cluster first asks the others.
//! One of them *objects* if its response shows that this node must join instead, for example because it has another origin:
//! see `Discovery::objections`. A node that joins asks the leader again and again, until it is a member.

use std::{collections::BTreeSet, time::Duration};

use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_config as config;
use symphony_model::api::{MemberInfo, Members};
use thiserror::Error;
use tokio::time::sleep;

use super::{
    directory::{Address, AddressBook},
    discovery::Discovery,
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

/// How a node enters its cluster.
pub(super) enum Entry {
    /// It is one of the first members, with this id.
    Found(u16),
    /// It has become a member with this id, and this is the leader's list.
    Join(u16, Members),
}

/// A node that has no list of members in its state file.
pub(super) struct Newcomer<'a> {
    pub(super) book: &'a AddressBook,
    pub(super) client: WebClient,
    /// Whether the client has the token, so that the node can add itself.
    pub(super) has_token: bool,
    /// The id in the state file, if an earlier attempt to join was interrupted.
    pub(super) saved_id: Option<u16>,
    /// The origin of the cluster that this node tried to join in that attempt.
    pub(super) saved_origin: Option<u32>,
}

impl Newcomer<'_> {
    /// Decides whether this node founds its cluster. If not, waits until it is a member.
    pub(super) async fn enter(&self) -> Result<Entry, JoinError> {
        let may_found = self.book.node.join.is_none() && self.saved_id.is_none();
        let mut discovery = Discovery::new(self.book, &self.client);
        if may_found {
            discovery.ask().await;
            if let Some(id) = discovery.founder_id() {
                return Ok(Entry::Found(id));
            }
        }

        let objections = discovery.objections();
        if let Some((url, _)) = objections.first() {
            tracing::info!("a cluster runs already at {url}, so this node joins it and founds none");
        }
        let urls = objections.iter().map(|(url, _)| (*url).clone()).chain(self.book.contacts(&[]));
        let mut search = LeaderSearch::new(&self.client, urls).expecting_origin(self.saved_origin);
        for (_, response) in objections {
            search.note_recovery(response);
        }

        let own = self.book.joining_address().filter(|_| self.saved_id.is_none());
        let mut logged = BTreeSet::new();
        let mut predecessor = None;
        loop {
            let found = search.find().await;
            if may_found && found.is_err() {
                // The members that have objected may have been set up anew, and wait for this node's vote.
                discovery.ask().await;
                if let Some(id) = discovery.founder_id() {
                    return Ok(Entry::Found(id));
                }
            }

            let attempt = async {
                let (leader, members) = found?;
                check_settings(&self.book.node, &members)?;
                match &own {
                    Some(own) => self.join_by_address(own, &leader, members, &mut predecessor).await,
                    None => self.join_by_id(members),
                }
            };
            let reason = match attempt.await {
                Err(JoinError::Client(ClientError::Unavailable(reason))) => reason,
                // A member of release 0.2.7 answers 404 while it starts.
                Err(JoinError::Client(
                    error @ (ClientError::NotLeader { .. } | ClientError::Refused { status: 404 | 409, .. }),
                )) => error.to_string(),
                result => return result.map(|(id, members)| Entry::Join(id, members)),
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
            None => Err(self.not_added(id, None)),
        }
    }

    /// Adds this node under a new id. It replaces the member that had its address, with the same kind and priority.
    ///
    /// `predecessor` keeps the removed member for the next attempt, in case this one fails between the removal and the
    /// addition.
    async fn join_by_address(
        &self,
        own: &Address,
        leader: &str,
        members: Members,
        predecessor: &mut Option<MemberInfo>,
    ) -> Result<(u16, Members), JoinError> {
        let listed = members.member_at(&own.udp);
        // An entry that the leader has never met may have been added for this node. Then the node takes its id.
        let is_expected = |member: &MemberInfo| {
            let has_own_id = self.book.node.address.is_none() && member.id == self.book.node.id;
            !member.met && (member.joining || member.kind == "observer" || has_own_id)
        };
        if let Some(added) = listed.filter(|member| is_expected(member)) {
            return Ok((added.id, members));
        }
        if !self.has_token {
            return Err(self.not_added(members.next_id, listed));
        }

        if let Some(old) = listed {
            if members.answers(old) {
                return Err(wait(format!(
                    "node {} still answers at {}, which is this node's address",
                    old.id, own.udp
                )));
            }
            *predecessor = Some(old.clone());
            self.client.remove_member(leader, old.id).await?;
            tracing::warn!(id = old.id, "removed the member that had this address, because its state file is gone");
        }

        let (kind, priority) = predecessor.as_ref().map_or_else(|| self.listed_kind(), |old| (&old.kind, old.priority));
        let address = Some(own.udp.clone());
        let url = Some(own.url());
        let member = MemberInfo { kind: kind.into(), priority, address, url, ..MemberInfo::default() };
        let members = self.client.add_member(leader, &member).await?;
        let id = members.member_at(&own.udp).ok_or_else(|| wait("this node was removed again".into()))?.id;
        Ok((id, members))
    }

    /// Returns the kind and the priority that `node.members` gives this node.
    fn listed_kind(&self) -> (&str, u8) {
        self.book.node.listed_self().map_or(("voter", 0), |own| match own.kind {
            config::MemberKind::Voter => ("voter", own.priority),
            config::MemberKind::Witness => ("witness", own.priority),
            config::MemberKind::Observer => ("observer", own.priority),
        })
    }

    /// Returns the command that adds this node, in the place of the member that has its address.
    fn not_added(&self, id: u16, predecessor: Option<&MemberInfo>) -> JoinError {
        let own = self.book.joining_address().or_else(|| self.book.own_address());
        let own = own.unwrap_or_else(|| self.book.address(&format!("HOST:{}", self.book.node.listen.port()), None));
        let place = format!("{id} {} --http {}", own.udp, own.url());
        wait(match (predecessor, self.listed_kind()) {
            (Some(old), _) => format!("run `symphony member replace {} {place}`", old.id),
            (None, ("voter", 0)) => format!("run `symphony member add {place}`"),
            (None, (kind, priority)) => {
                format!("run `symphony member add {place} --kind {kind} --priority {priority}`")
            }
        })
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
