//! Keeps a copy of the definitions up to date, by reading the rows that have changed.

use std::{collections::HashMap, sync::Arc};

use symphony_model::steering::definition::Kind;
use symphony_store::{DatabaseError, DefinitionHead, Revised, Store};

use super::Defined;

/// Attempts to read a state of the definitions while they keep changing.
const ATTEMPTS_MAX: u32 = 20;

/// A copy of the definitions. A refresh that is cancelled leaves it ready for the next one.
#[derive(Default)]
pub(super) struct Replica {
    defined: Arc<Defined>,
    /// The state that the copy is known to have.
    head: Option<DefinitionHead>,
    term: u64,
    /// The highest revision that was read.
    revision: i64,
    /// Each row's share of the checksum.
    marks: HashMap<(Kind, String), i64>,
    checksum: i64,
}

impl Replica {
    pub(super) fn is_at(&self, head: DefinitionHead) -> bool {
        self.head == Some(head)
    }

    pub(super) fn defined(&self) -> Arc<Defined> {
        Arc::clone(&self.defined)
    }

    /// Reads what has changed. Begins anew in a new term, and if the database has been restored.
    pub(super) async fn refresh(&mut self, database: &Store) -> Result<(), DatabaseError> {
        let mut head = database.definition_head().await?;
        for _ in 0..ATTEMPTS_MAX {
            if self.is_at(head) {
                return Ok(());
            }
            if head.term != self.term || head.revision < self.revision {
                *self = Self { term: head.term, ..Self::default() };
            }
            self.head = None;
            self.read_up_to(database, head.revision).await?;
            if self.checksum == head.checksum {
                let nodes = database.declaring_nodes().await?;
                Arc::make_mut(&mut self.defined).finish(nodes);
                self.head = Some(head);
                return Ok(());
            }
            // Either a row has changed again meanwhile, or the copy has rows that the database has lost.
            let latest = database.definition_head().await?;
            if std::mem::replace(&mut head, latest) == latest {
                *self = Self::default();
            }
        }
        Err(DatabaseError::Unavailable("the table definitions does not match its checksum in definition_head".into()))
    }

    async fn read_up_to(&mut self, database: &Store, last: i64) -> Result<(), DatabaseError> {
        while self.revision < last {
            let rows = database.revised_definitions(self.revision, last).await?;
            self.revision = rows.last().map_or(last, |row| row.revision);
            for Revised { mark, definition, .. } in rows {
                self.checksum ^= mark ^ self.marks.insert((definition.kind, definition.id.clone()), mark).unwrap_or(0);
                // This copies the definitions only if somebody still uses them.
                Arc::make_mut(&mut self.defined).apply(definition);
            }
        }
        Ok(())
    }
}
