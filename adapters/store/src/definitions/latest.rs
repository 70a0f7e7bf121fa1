//! Lets a node keep a copy of all definitions, by reading only what has changed.
//!
//! Each change of a definition gives its row a new, higher *revision*. A node reads the rows above the last revision that
//! it knows. It then compares the checksum of its copy with that in `DefinitionHead`. If they differ although the head has
//! not changed, the copy has rows that the database has lost, and the node reads everything again.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::definition::Definition;

use crate::definitions::rows::{self, Row};
use crate::store::Store;

const HEAD: &str = "
    SELECT revision, checksum, COALESCE((SELECT term FROM fence WHERE resource = 'leader'), 0) AS term
    FROM definition_head";

const REVISED: &str = "
    SELECT revision, body FROM definitions WHERE revision > $1 AND revision <= $2 ORDER BY revision LIMIT 1000";

/// The state of all definitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct DefinitionHead {
    /// Rises with each change of a definition or a source.
    pub revision: i64,
    /// The exclusive or of the [marks](Revised::mark) of all definitions.
    pub checksum: i64,
    /// The term at the fence.
    pub term: u64,
}

/// A definition that has changed.
#[derive(Debug)]
pub struct Revised {
    /// The revision of that change.
    pub revision: i64,
    /// Its share of the checksum.
    pub mark: i64,
    /// The definition.
    pub definition: Definition,
}

#[derive(Deserialize)]
struct SourceRow {
    id: String,
    digest: String,
}

impl Store {
    /// Returns the state of all definitions.
    pub async fn definition_head(&self) -> Result<DefinitionHead, DatabaseError> {
        self.read(HEAD, &[]).await?.first()?.ok_or_else(rows::lost_head)
    }

    /// Returns the first definitions whose revision is above `after` and at most `last`.
    pub async fn revised_definitions(&self, after: i64, last: i64) -> Result<Vec<Revised>, DatabaseError> {
        let revised = |Row { revision, body }| Revised { revision, mark: rows::mark(revision), definition: body };
        Ok(self.read(REVISED, &[&after, &last]).await?.all()?.into_iter().map(revised).collect())
    }

    /// Returns the id and the digest of each web node that has declared its file.
    pub async fn declaring_nodes(&self) -> Result<Vec<(String, String)>, DatabaseError> {
        // The range selects the ids that begin with `node-`, because `.` is the character after `-`.
        let select = "SELECT id, digest FROM definition_sources WHERE id > 'node-' AND id < 'node.' ORDER BY id";
        Ok(self.read(select, &[]).await?.all()?.into_iter().map(|SourceRow { id, digest }| (id, digest)).collect())
    }
}
