//! The sites, feeds and rules of the database, as this node knows them. It also declares those of its own file.
//!
//! A *definition* is a site, a feed or a rule. A *source* is the configuration file of a web node or a scraper. To *declare*
//! a source is to store its definitions in the database. A web node declares its source when it leads.

mod defined;
mod replica;

use std::sync::Arc;

use symphony_config::Config;
use symphony_model::{definition::Source, records::Token};
use symphony_store::{DatabaseError, DefinitionHead, Store};
use tokio::sync::Mutex;

pub use self::defined::{Defined, DefinedSite, Feeds};
use self::replica::Replica;
use super::{application::SiteManager, leadership::LeadershipHandle};

/// Reads the definitions. Clones share their copy.
#[derive(Clone)]
pub struct Definitions(Arc<Shared>);

struct Shared {
    database: Store,
    leadership: LeadershipHandle,
    manager: Arc<dyn SiteManager>,
    /// The configuration file of this node.
    source: Source,
    /// The digest of `source`.
    digest: String,
    replica: Mutex<Replica>,
}

impl Definitions {
    pub(crate) fn new(
        config: &Config,
        database: Store,
        leadership: LeadershipHandle,
        manager: Arc<dyn SiteManager>,
    ) -> Self {
        let source = Source::for_node(leadership.current().me, config.node_entries());
        let digest = source.digest();
        Self(Arc::new(Shared { database, leadership, manager, source, digest, replica: Mutex::default() }))
    }

    /// Returns the definitions with every change that was committed before the call. While nothing changes, it is the
    /// same `Arc`. On the leader, they include its own file.
    pub async fn current(&self) -> Result<Arc<Defined>, DatabaseError> {
        Box::pin(self.declared(self.0.leadership.current().promoted)).await
    }

    /// Returns the copy of this node with the head that it has, without asking the database. Returns none if the copy is
    /// incomplete, or lacks the node's own file.
    pub(crate) async fn last_read(&self) -> Option<(DefinitionHead, Arc<Defined>)> {
        let replica = self.0.replica.lock().await;
        Some((replica.head()?, replica.defined())).filter(|(_, defined)| self.is_declared_in(defined))
    }

    /// Returns the definitions. With a fence token, it first declares the file of this node, unless the database has it.
    pub(crate) async fn declared(&self, token: Option<Token>) -> Result<Arc<Defined>, DatabaseError> {
        let Shared { database, source, .. } = &*self.0;
        let defined = self.read().await?;
        let Some(token) = token.filter(|_| !self.is_declared_in(&defined)) else { return Ok(defined) };
        database.declare(&token, source, &[]).await?;
        self.read().await
    }

    fn is_declared_in(&self, defined: &Defined) -> bool {
        defined.nodes.get(&self.0.source.id) == Some(&self.0.digest)
    }

    async fn read(&self) -> Result<Arc<Defined>, DatabaseError> {
        let head = self.0.database.definition_head().await?;
        let mut replica = self.0.replica.lock().await;
        if !replica.is_at(head) {
            replica.refresh(&self.0.database, &*self.0.manager).await?;
        }
        Ok(replica.defined())
    }
}
