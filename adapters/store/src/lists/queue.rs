//! The queue of fetched price lists, with the processing state of each.
//!
//! A list is stored in steps of about half a second. Longer steps would be cheaper, but scraped items must wait until a
//! step ends. While scraped items arrive, the steps are shorter. A long list lets SQLite's log grow to about 100 MB,
//! because each checkpoint writes most pages of the indexes.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::lists::ReceivedList;
use symphony_model::{
    feed::{FeedSettings, ListState},
    records::Token,
};

use crate::items::present;
use crate::lists::versions;
use crate::query::value;
use crate::store::Store;

/// Most rows that one query of a long list returns.
const PAGE_ROWS: usize = 5_000;

/// Returns up to `$2` entries of the ledger since the time `$1`, unless retention has deleted their content.
const FETCHED: &str = "
    SELECT path, sha256, modified_at_ms, stored_at_ms FROM file_ledger
    WHERE stored_at_ms >= $1 AND EXISTS (SELECT 1 FROM files WHERE files.sha256 = file_ledger.sha256)
    ORDER BY stored_at_ms LIMIT $2";

const INSERT: &str = "
    INSERT INTO price_lists (feed, modified_at_ms, sha256, path, arrived_at_ms, settings, arrival_order)
    VALUES ($1, $2, $3, $4, $5, $6, (
        SELECT MAX(arrival_order) FROM file_ledger WHERE sha256 = $3 AND path = $4 AND modified_at_ms = $2))
    ON CONFLICT (feed, modified_at_ms, sha256, path) DO NOTHING";

/// Returns the list that is being stored, or else the waiting list that has arrived first.
const NEXT: &str = "
    SELECT id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report, doubts
    FROM price_lists WHERE id = (
        SELECT id FROM price_lists WHERE state IN ('storing', 'accepted', 'waiting')
        ORDER BY state <> 'storing', COALESCE(arrival_order, arrived_at_ms), id LIMIT 1)";

const BY_ID: &str = "
    SELECT id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report, doubts
    FROM price_lists WHERE id = $1";

const OF_FILE: &str = "
    SELECT id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report, doubts
    FROM price_lists WHERE sha256 = $1 ORDER BY id DESC LIMIT 10";

/// Returns the latest list of the feed `$1` that precedes the list `$2` and has been read. A list with the path `$3` is
/// preferred.
const PRECEDING: &str = "
    SELECT id FROM price_lists WHERE feed = $1 AND id < $2 AND state NOT IN ('waiting', 'accepted')
    ORDER BY path = $3 DESC, id DESC LIMIT 1";

const HELD_OR_REFUSED: &str = "
    SELECT id, settings, path, sha256, modified_at_ms, state, attempts, started_at_ms, stored_row, effect, report, doubts
    FROM price_lists WHERE state IN ('held', 'refused') ORDER BY id DESC LIMIT 50";

/// A version of a file whose content is stored.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize)]
pub struct FetchedFile {
    /// Path on the FTP server.
    pub path: String,
    /// SHA-256 of the content.
    pub sha256: String,
    /// Modification time on the FTP server.
    pub modified_at_ms: i64,
    /// When the file was stored.
    pub stored_at_ms: i64,
}

/// A list that waits for the leader, and its place in its feed.
#[derive(Debug)]
pub struct NextList {
    /// The list.
    pub list: ReceivedList,
    /// Whether the list comes too late to change anything.
    pub is_outdated: bool,
    /// The ids of the newer lists that are stored.
    pub newer: Vec<i64>,
}

impl Store {
    /// Returns the first files that were stored at `since_ms` or later, the oldest first.
    pub async fn fetched_files(&self, since_ms: i64) -> Result<Vec<FetchedFile>, DatabaseError> {
        self.read(FETCHED, &[&since_ms, &PAGE_ROWS]).await?.all()
    }

    /// Adds a file to the queue as a list of a feed, unless the feed has that version of the file already.
    pub async fn add_received_list(
        &self,
        token: &Token,
        feed: &FeedSettings,
        file: &FetchedFile,
    ) -> Result<(), DatabaseError> {
        let FetchedFile { path, sha256, modified_at_ms, stored_at_ms } = file;
        let known = "SELECT id FROM price_lists WHERE feed = $1 AND modified_at_ms = $2 AND sha256 = $3 AND path = $4";
        if self.read(known, &[&feed.name, modified_at_ms, sha256, path]).await?.is_empty() {
            let write = self.write(token).await?;
            let settings = value::json(&feed.without_link())?;
            write.finish(INSERT, &[&feed.name, modified_at_ms, sha256, path, stored_at_ms, &settings]).await?;
        }
        Ok(())
    }

    /// Returns the list to work on. A list that is partly stored comes first, and then the oldest that waits.
    pub async fn next_received_list(&self) -> Result<Option<NextList>, DatabaseError> {
        let mut session = self.session().await?;
        let Some(list) = session.run(NEXT, &[]).await?.first::<ReceivedList>()? else { return Ok(None) };
        let feed = versions::list_all(&mut session, &list.settings.name).await?;

        let chosen = feed.iter().find(|version| version.id == list.id);
        let is_outdated = chosen.is_some_and(|chosen| chosen.is_outdated(&feed));
        let newer = chosen.into_iter().flat_map(|chosen| chosen.newer(&feed)).map(|other| other.id).collect();
        Ok(Some(NextList { list, is_outdated, newer }))
    }

    /// Returns whether a list is partly stored.
    pub async fn is_storing_list(&self) -> Result<bool, DatabaseError> {
        Ok(!self.read("SELECT id FROM price_lists WHERE state = 'storing' LIMIT 1", &[]).await?.is_empty())
    }

    /// Returns whether a feed has a list that is held.
    pub async fn has_held_list(&self, feed: &str) -> Result<bool, DatabaseError> {
        Ok(!self
            .read("SELECT id FROM price_lists WHERE state = 'held' AND feed = $1 LIMIT 1", &[&feed])
            .await?
            .is_empty())
    }

    /// Returns a list by its id.
    pub async fn received_list(&self, id: i64) -> Result<Option<ReceivedList>, DatabaseError> {
        self.read(BY_ID, &[&id]).await?.first()
    }

    /// Returns the list that [precedes](symphony_model::lists::EarlierLists::preceding) another one.
    pub async fn preceding_list(&self, list: &ReceivedList) -> Result<Option<ReceivedList>, DatabaseError> {
        // A list of changes prefers an earlier list with the same path. A whole list replaces the latest list, whatever its path.
        // So it passes the empty path, which matches no file, and the ids alone decide.
        let preferred_path = if list.settings.changes_only { list.path.as_str() } else { "" };
        let id = self.read(PRECEDING, &[&list.settings.name, &list.id, &preferred_path]).await?.value()?;
        let Some(id) = id else { return Ok(None) };
        self.received_list(id).await
    }

    /// Returns the latest lists with this content, the latest first.
    pub async fn received_lists_of_file(&self, sha256: &str) -> Result<Vec<ReceivedList>, DatabaseError> {
        self.read(OF_FILE, &[&sha256]).await?.all()
    }

    /// Returns the newest list of a feed.
    pub async fn latest_received_list(&self, feed: &str) -> Result<Option<ReceivedList>, DatabaseError> {
        let mut session = self.session().await?;
        let lists = versions::list_all(&mut session, feed).await?;
        match lists.iter().reduce(|newest, list| if list.is_newer_than(newest) { list } else { newest }) {
            Some(newest) => session.run(BY_ID, &[&newest.id]).await?.first(),
            None => Ok(None),
        }
    }

    /// Returns the latest lists that need an operator.
    pub async fn held_or_refused_lists(&self) -> Result<Vec<ReceivedList>, DatabaseError> {
        self.read(HELD_OR_REFUSED, &[]).await?.all()
    }

    /// Carries out an operator's decision about a list. Returns whether the list's state allows the decision.
    pub async fn decide_received_list(&self, id: i64, decision: ListState) -> Result<bool, DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        let state =
            write.session.run("SELECT state FROM price_lists WHERE id = $1 FOR UPDATE", &[&id]).await?.value()?;
        let is_allowed = state.is_some_and(|state: ListState| state.may_become(decision));
        if is_allowed {
            write
                .session
                .run("UPDATE price_lists SET state = $2, attempts = 0 WHERE id = $1", &[&id, &decision.name()])
                .await?;
        }
        write.commit().await.map(|()| is_allowed)
    }

    /// Sets the number of attempts to read a list.
    pub async fn count_list_attempts(&self, token: &Token, id: i64, attempts: i64) -> Result<(), DatabaseError> {
        let update = "UPDATE price_lists SET attempts = $2 WHERE id = $1";
        self.write(token).await?.finish(update, &[&id, &attempts]).await.map(drop)
    }

    /// Calls `visit` with the id of each item of a site that is not gone, and with its fingerprint if that is known.
    pub async fn visit_fingerprints(
        &self,
        site: &str,
        mut visit: impl FnMut(String, Option<i64>),
    ) -> Result<(), DatabaseError> {
        let visit = |id, (fingerprint,)| {
            visit(id, fingerprint);
            Ok(())
        };
        // An earlier release has moved `stored_at_ms` without writing the fingerprint or `derived_at_ms`. If the times differ, the
        // fingerprint may be outdated, and counts as unknown.
        present::visit(self, site, "CASE WHEN derived_at_ms = stored_at_ms THEN fingerprint END", visit).await
    }

    /// Calls `visit` with the id of each item of a site that is not gone.
    pub async fn visit_present_ids(&self, site: &str, mut visit: impl FnMut(String)) -> Result<(), DatabaseError> {
        self.visit_fingerprints(site, |id, _| visit(id)).await
    }
}
