//! The holder of the fence, as a node sees it that may have to succeed it.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{Leader, Token};
use symphony_raft::Term;

use crate::fence::promotion::Owner;
use crate::store::Store;

const SELECT: &str = "
    SELECT term, holder, url, raised_at_ms, cluster, (SELECT pulse FROM _sqlx_pulse) AS pulse
    FROM fence WHERE resource = 'leader'";

/// The leader that holds the fence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Its token and its URL.
    pub leader: Leader,
    /// When it has raised the fence, in milliseconds since the Unix epoch, by the database's clock.
    pub raised_at_ms: i64,
    /// The [pulse](Store::pulse), which changes while the holder lives.
    pub pulse: String,
    /// Whether the fence's owner leaves it open which cluster the holder leads. Many clusters have the same name and the
    /// same first members. If this is false, a promotion decides by the owner alone.
    pub is_ambiguous: bool,
}

#[derive(Deserialize)]
struct HolderRow {
    term: u64,
    holder: u16,
    url: String,
    raised_at_ms: i64,
    cluster: Option<String>,
    pulse: Option<String>,
}

impl Store {
    /// Returns the holder of the fence, for a node of this cluster in `own_term`.
    pub async fn holder(&self, own_term: u64) -> Result<Option<Holder>, DatabaseError> {
        let Some(row) = self.read(SELECT, &[]).await?.first::<HolderRow>()? else { return Ok(None) };

        // A database without an owner was given to the next cluster on purpose.
        let owner = row.cluster.map(|cluster| Owner { cluster, term: row.term });
        Ok(Some(Holder {
            leader: Leader { token: Token { term: row.term, holder: row.holder }, url: row.url },
            raised_at_ms: row.raised_at_ms,
            pulse: row.pulse.unwrap_or_default(),
            is_ambiguous: owner.is_some_and(|owner| self.passes_for(&owner, Term(own_term))),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leader(term: u64, url: &str) -> Leader {
        Leader { token: Token { term, holder: 1 }, url: url.to_owned() }
    }

    async fn open(folder: &tempfile::TempDir) -> Store {
        Store::open(&format!("sqlite:{}", folder.path().join("s.db").display()), None).await.unwrap()
    }

    #[tokio::test]
    async fn a_leader_succeeds_only_the_holder_that_it_has_seen() {
        let folder = tempfile::tempdir().unwrap();
        let store = open(&folder).await;
        let first = leader(1, "http://one");
        store.succeed(None, &first, None).await.unwrap();

        for late in [leader(1, "http://other"), leader(2, "http://other")] {
            let refused = store.succeed(None, &late, None).await;
            assert!(matches!(refused, Err(DatabaseError::Fenced(Some(at))) if at == first));
        }
        store.succeed(Some(&first), &leader(2, "http://two"), None).await.unwrap();
        assert_eq!(store.holder(2).await.unwrap().unwrap().leader, leader(2, "http://two"));
    }

    #[tokio::test]
    async fn a_holder_is_ambiguous_unless_the_owner_decides() {
        const RECOVERED: u64 = 1_000_000_001;
        let folder = tempfile::tempdir().unwrap();
        let store = open(&folder).await;
        let cluster = |name, origin| store.clone().for_cluster(name, origin);
        let is_ambiguous =
            async |name, origin, term| cluster(name, origin).holder(term).await.unwrap().unwrap().is_ambiguous;

        cluster("north", 1).succeed(None, &leader(1, "http://one"), None).await.unwrap();
        assert!(is_ambiguous("north", 1, 2).await && is_ambiguous("north", 2, RECOVERED).await);
        assert!(!is_ambiguous("north", 2, 2).await && !is_ambiguous("south", 1, 2).await);

        store.disown().await.unwrap();
        assert!(!is_ambiguous("north", 1, 2).await);

        cluster("serve", 0xfb69_b604).take_over(&leader(2, "http://one"), None).await.unwrap();
        assert!(!is_ambiguous("serve", 0xfb69_b604, 3).await);
    }
}
