//! Decides whose the database is. The terms of two clusters cannot be compared, so only one cluster may have it.
//!
//! Clusters often share their name, ids, URLs and even their key. But each node has a random *salt* in its state, and
//! learns the salts of its peers. So the database keeps a *roster* with the salts of its owner's web nodes, and a node
//! belongs to the owner if it knows one of them. It then adds its own. A new leader has met a majority, so it always
//! knows one, even if it has joined while the database was away.
//!
//! A *recovery* (`symphony member recover`) makes one node a new cluster, with another origin and a much higher term. The
//! former members know its salt, so the fence names the owner's origin too, and only a later recovery replaces that.
//!
//! Neither a name nor a timeout could decide the owner: most clusters have the default name, and silence does not prove
//! that one has gone.

use std::collections::BTreeSet;

use serde::Deserialize;
use symphony_model::records::{Leader, Token};
use symphony_raft::Term;

/// The [cluster](FenceRow::cluster) of every `symphony serve`.
const SERVE_CLUSTER: &str = "serve/fb69b604";

/// Terms from here on come from a recovery that took its term from the date, in microseconds since 1970.
const DATED_TERM_MIN: Term = Term(1_000_000_000_000_000);

/// What a web node knows of itself and of its cluster.
#[derive(Clone, Debug, Default)]
pub struct Identity {
    /// The node's id.
    pub node: u16,
    /// The random bytes in its state.
    pub salt: [u8; 8],
    /// The salts of the nodes that it has met.
    pub peer_salts: Vec<[u8; 8]>,
    /// The ids and salts of those that are voters. Witnesses are left out, because two boards may have the same salt.
    pub voter_salts: Vec<(u16, [u8; 8])>,
    /// The latest term that it knows.
    pub term: u64,
    /// The leader of that term, if it is known.
    pub leader: Option<u16>,
    /// The ids of the members.
    pub members: Vec<u16>,
}

/// Whose the database is, as one node sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// The next leader of this cluster gets it: it is new or restored, or this cluster is a recovery of its owner.
    Vacant,
    /// It is this cluster's.
    Own,
    /// An earlier release has written it, for a cluster with this name and origin. It has no roster until a node
    /// [adopts](crate::Store::adopt) it.
    Unproven,
    /// It is another cluster's.
    Foreign,
}

/// The fence, with the roster.
#[derive(Debug, Deserialize)]
pub(crate) struct FenceRow {
    term: u64,
    holder: u16,
    url: String,
    /// The owner's name, a slash, and its origin: the hash of its first members. Early releases wrote only the name. None
    /// if the database has no owner.
    pub(super) cluster: Option<String>,
    /// The id of this ownership. It is empty if an earlier release has written the first fence.
    pub(crate) owner: String,
    pub(super) roster: String,
}

impl Identity {
    /// Returns the roster as this node would keep it. A node adds itself. The leader removes former members, and adds its
    /// voters, because a recovery makes a node forget its peers.
    pub(super) fn amend(&self, roster: &str) -> String {
        let own = self.entry();
        let voters: Vec<_> = self.voter_salts.iter().map(|(node, salt)| entry(*node, *salt)).collect();
        let mut entries: BTreeSet<_> = roster.split_whitespace().collect();
        if self.leader == Some(self.node) {
            let is_member = |node: &str| node.parse().is_ok_and(|node| self.members.contains(&node));
            entries.retain(|entry| entry.split_once(':').is_some_and(|(node, _)| is_member(node)));
            entries.extend(voters.iter().chain([&own]).map(String::as_str));
        } else if self.leader.is_some() && self.members.contains(&self.node) {
            entries.insert(&own);
        }
        Vec::from_iter(entries).join(" ")
    }

    /// Returns this node's entry in the roster.
    pub(super) fn entry(&self) -> String {
        entry(self.node, self.salt)
    }

    fn knows_any(&self, roster: &str) -> bool {
        let known: Vec<_> = self.peer_salts.iter().chain([&self.salt]).map(hex::encode).collect();
        let mut salts = roster.split_whitespace().filter_map(|entry| entry.split_once(':'));
        salts.any(|(_, salt)| known.iter().any(|known| known == salt))
    }
}

impl FenceRow {
    pub(crate) fn leader(&self) -> Leader {
        Leader { token: Token { term: self.term, holder: self.holder }, url: self.url.clone() }
    }

    /// Returns the name of the owner.
    pub(super) fn name(&self) -> Option<&str> {
        self.cluster.as_deref().map(name_in)
    }

    pub(super) fn is_of_serve(&self) -> bool {
        self.cluster.as_deref() == Some(SERVE_CLUSTER)
    }

    /// Decides whose the database is, for a node of `cluster`. `admitted_by` is the ownership that has admitted the node
    /// earlier. That counts when the database is restored from a dump whose roster has only former members.
    pub(super) fn judge(&self, cluster: &str, identity: &Identity, admitted_by: Option<&str>) -> Ownership {
        let Some(owner) = self.cluster.as_deref() else { return Ownership::Vacant };
        let is_same = owner == cluster;
        // `serve` holds a lock instead, and may begin with a new state.
        if is_same && self.is_of_serve() {
            return Ownership::Own;
        }
        if !is_same && !self.yields_to(name_in(cluster), Term(identity.term)) {
            return Ownership::Foreign;
        }

        let was_admitted = !self.owner.is_empty() && admitted_by == Some(&self.owner);
        match (was_admitted || identity.knows_any(&self.roster), is_same) {
            (true, true) => Ownership::Own,
            (true, false) => Ownership::Vacant,
            (false, _) if self.roster.is_empty() => Ownership::Unproven,
            (false, _) => Ownership::Foreign,
        }
    }

    /// Returns whether a cluster with this `name` and another origin can be the owner's successor in `term`.
    fn yields_to(&self, name: &str, term: Term) -> bool {
        // An early release has written no origin.
        if self.cluster.as_deref() == Some(name) {
            return true;
        }

        // A recovery jumps at least to the next billion above the terms that its node knows, so it usually shows as a
        // later billion. A node that has missed a recovery relies on the date in microseconds, and two dates that are
        // minutes apart may lie in the same billion. So above a term from a date, any higher term counts. The owner's
        // elections raise its term far more slowly than the date rises, so a later recovery has the higher term.
        let fence_term = Term(self.term);
        let is_later_billion = term.recoveries() > fence_term.recoveries();
        let is_later_date = fence_term >= DATED_TERM_MIN && term > fence_term;
        self.name() == Some(name) && (is_later_billion || is_later_date)
    }
}

fn entry(node: u16, salt: [u8; 8]) -> String {
    format!("{node}:{}", hex::encode(salt))
}

fn name_in(cluster: &str) -> &str {
    cluster.rsplit_once('/').map_or(cluster, |(name, _)| name)
}
