//! The sites, feeds and rules of the database, as this node knows them. It also declares those of its own file.

mod defined;
mod replica;

use std::{sync::Arc, time::Duration};

use symphony_config::Config;
use symphony_model::{records::Token, steering::definition::Source};
use symphony_store::{DatabaseError, Store};
use tokio::{sync::Mutex, time::Instant};

pub(super) use self::defined::{Defined, DefinedSite, Feeds};
use self::replica::Replica;
use super::{WebState, leadership::LeadershipHandle, ticks::every};
use crate::leader::{retention::in_steps, task::Duty};

/// Time between checks of this node's declaration, and between searches for renamed and removed sites.
const EVERY: Duration = Duration::from_secs(1);

/// Time for which files may differ without a warning, as they do while processes restart one after the other.
const WARN_AFTER: Duration = Duration::from_secs(5);

/// Most disagreements in the log and in the status.
const DISAGREEMENTS_MAX: usize = 20;

/// Reads the definitions. Clones share their copy.
#[derive(Clone)]
pub(crate) struct Definitions(Arc<Shared>);

struct Shared {
    database: Store,
    leadership: LeadershipHandle,
    /// The file of this node, and its digest.
    own: (Source, String),
    replica: Mutex<Replica>,
}

impl Definitions {
    pub(crate) fn new(config: &Config, database: Store, leadership: LeadershipHandle) -> Self {
        let source = Source::of_node(leadership.current().me, config.node_entries());
        let digest = source.digest();
        Self(Arc::new(Shared { database, leadership, own: (source, digest), replica: Mutex::default() }))
    }

    /// Returns the definitions with every change that was committed before the call. While nothing changes, it is the
    /// same `Arc`. On the leader, they include its own file.
    pub(crate) async fn current(&self) -> Result<Arc<Defined>, DatabaseError> {
        Box::pin(self.declared(self.0.leadership.current().promoted)).await
    }

    /// Returns the definitions. With a token, it first declares the file of this node, unless the database has it.
    async fn declared(&self, token: Option<Token>) -> Result<Arc<Defined>, DatabaseError> {
        let Shared { database, own: (source, digest), .. } = &*self.0;
        let defined = self.read().await?;
        let Some(token) = token.filter(|_| defined.nodes.get(&source.id) != Some(digest)) else { return Ok(defined) };
        database.declare(&token, source, &[]).await?;
        self.read().await
    }

    async fn read(&self) -> Result<Arc<Defined>, DatabaseError> {
        let head = self.0.database.definition_head().await?;
        let mut replica = self.0.replica.lock().await;
        if !replica.is_at(head) {
            replica.refresh(&self.0.database).await?;
        }
        Ok(replica.defined())
    }
}

impl WebState {
    /// Returns the ids of the scrapers that the leader has not heard lately.
    pub(crate) fn silent_sources(&self) -> Vec<String> {
        self.leadership.current().promoted.map(|token| self.work.silent_sources(&token)).unwrap_or_default()
    }

    /// Returns the first of the sentences that say where files disagree.
    pub(crate) fn disagreements(&self, defined: &Defined) -> Vec<String> {
        defined.disagreements(&self.silent_sources()).take(DISAGREEMENTS_MAX).collect()
    }
}

/// Declares the file of this node whenever the database lacks it, until dropped. A follower writes for its leader, so
/// that the file counts whichever node leads.
pub(crate) async fn keep_declared(web: WebState) {
    let (mut ticks, mut has_failed) = (every(EVERY), false);
    // The last leader's token holds until the next promotion. So when all nodes restart, no rule outlives its files.
    let mut earlier = web.database.token_of_own_cluster().await.ok().flatten();
    loop {
        ticks.tick().await;
        web.database.rest().await;
        let leadership = web.leadership.current();
        // The URL is known once the leader has raised the fence of this database.
        let leader = leadership.leader.filter(|_| leadership.leader_url.is_some());
        let token = leader.map(|holder| Token { term: leadership.term, holder }).or(earlier.take());
        let token = token.filter(|_| is_member(&web, leadership.me));
        match Box::pin(web.definitions.declared(token)).await {
            Ok(_) | Err(DatabaseError::Fenced(_)) => has_failed = false,
            Err(error) if !std::mem::replace(&mut has_failed, true) => {
                tracing::warn!(%error, "cannot compare the rules and feeds of this node with the database; trying again");
            }
            Err(_) => {}
        }
    }
}

/// Carries out renames and removals, forgets the files of former members, and warns of files that disagree, while this
/// node leads, until dropped.
pub(crate) async fn settle(web: WebState) {
    let mut duty = Duty::new(&web, EVERY, "cannot carry out a change of a site; trying again");
    let (mut known, mut warn_at) = (Vec::new(), None);
    loop {
        let token = duty.next().await;
        let turn = async {
            let defined = web.definitions.current().await?;
            let is_former = |id: &&String| Source::node(id).is_some_and(|n| n != token.holder && !is_member(&web, n));
            for id in defined.nodes.keys().filter(is_former).collect::<Vec<_>>() {
                web.database.forget_source(&token, id).await?;
            }
            web.work.find_silent_sources(&web, &token).await?;
            let found = web.disagreements(&defined);
            drop(defined);
            if found != known {
                (known, warn_at) = (found, Some(Instant::now() + WARN_AFTER));
            } else if warn_at.take_if(|at| *at <= Instant::now()).is_some() {
                known.iter().for_each(|disagreement| tracing::warn!("configuration files disagree: {disagreement}"));
            }
            in_steps(|| web.database.settle_definitions(&token)).await
        };
        let result = Box::pin(turn).await;
        duty.ended(&token, result);
    }
}

/// An election that is not run by a driver names no members, and every node counts as one.
fn is_member(web: &WebState, node: u16) -> bool {
    let members = &web.leadership.election.borrow().members;
    members.is_empty() || members.iter().any(|member| member.id.0 == node)
}
