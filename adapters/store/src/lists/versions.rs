//! Compares the lists of a feed with each other.

use symphony_adapters::sql::DatabaseError;
use symphony_model::lists::{ListVersion, ReceivedList};
use symphony_model::{
    change::reading::LIST_READER,
    feed::{FeedSettings, ListState},
    records::Token,
};

use crate::query::session::Session;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// Most lists that one transaction deletes.
const FORGOTTEN_MAX: usize = 100;

/// Returns the lists of the feed `$1`. The latest come first, so that the search for a newer one ends soon. `replace` is
/// there because PostgreSQL reads no JSON with a NUL.
const VERSIONS: &str = r"
    SELECT id, state, COALESCE(arrival_order, arrived_at_ms) AS arrival_order,
        EXISTS (SELECT 1 FROM files WHERE files.sha256 = price_lists.sha256) AS has_file,
        COALESCE(CAST(CAST(replace(settings, '\u0000', '\ufffd') AS JSON) -> 'changes_only' AS TEXT), '') = 'true' AS changes_only
    FROM price_lists WHERE feed = $1 ORDER BY id DESC";

const FEEDS_WITHOUT_FILES: &str = "
    SELECT DISTINCT feed FROM price_lists WHERE NOT EXISTS (SELECT 1 FROM files WHERE files.sha256 = price_lists.sha256)";

const MOVE: &str = "UPDATE price_lists SET arrival_order = $2 WHERE id = $1";

// The next four change the list `$1` only if it still has the state `$2`, because an operator may have changed the state
// since it was read.
const RENEW: &str = "
    UPDATE price_lists SET settings = $3, state = 'waiting', attempts = 0 WHERE id = $1 AND state = $2 AND settings <> $3";
const READ_AGAIN: &str = "UPDATE price_lists SET state = 'waiting', attempts = 0 WHERE id = $1 AND state = $2";
const OUTDATE: &str = "UPDATE price_lists SET state = 'outdated' WHERE id = $1 AND state = $2";
const FORGET: &str = "DELETE FROM price_lists WHERE id = $1 AND state = $2";

impl Store {
    /// Lets those lists of a feed be read again that are not outdated, and that were read with other settings.
    pub async fn renew_received_lists(&self, token: &Token, feed: &FeedSettings) -> Result<(), DatabaseError> {
        let settings = value::json(&feed.without_link())?;
        let mut write = self.write(token).await?;
        for (id, state) in chosen(&mut write.session, &feed.name, ListVersion::follows_settings).await? {
            write.session.run(RENEW, &[&id, &state.name(), &settings]).await?;
        }
        write.commit().await
    }

    /// Lets the last stored list of a feed be read again if another version has read it. What then differs is a correction.
    pub async fn renew_list_after_upgrade(&self, token: &Token, feed: &str) -> Result<(), DatabaseError> {
        let Some(last) = self.last_list(feed).await?.filter(|last| last.reader != Some(LIST_READER)) else {
            return Ok(());
        };
        // If this version has refused the last list, an older one must not take its place.
        let is_last = |list: &ReceivedList| last.sha256.as_ref().is_none_or(|sha256| *sha256 == list.sha256);
        let Some(list) = self.last_stored_list(feed).await?.filter(is_last) else { return Ok(()) };

        let mut write = self.write(token).await?;
        let lists = list_all(&mut write.session, feed).await?;
        if let Some(version) = lists.iter().find(|version| version.id == list.id && version.state == ListState::Stored)
        {
            // Releases up to 0.2.7 have ordered lists by their modification times. The one in force stays the newest.
            let latest = version.newer(&lists).map(|newer| newer.arrival_order).max();
            if let Some(latest) = latest.filter(|_| !version.changes_only) {
                write.session.run(MOVE, &[&version.id, &(latest + 1)]).await?;
            }
            if version.has_file {
                write.session.run(READ_AGAIN, &[&version.id, &version.state.name()]).await?;
            }
        }
        write.commit().await
    }

    /// Lets those lists of a feed be read again in which a date has come by `now_ms`, such as the end of a sale.
    pub async fn renew_dated_lists(&self, token: &Token, feed: &str, now_ms: i64) -> Result<(), DatabaseError> {
        let in_force = chosen(&mut self.session().await?, feed, ListVersion::is_in_force).await?;
        for (id, state) in in_force {
            let until_ms = self.received_list(id).await?.and_then(|list| list.valid_until_ms());
            if until_ms.is_some_and(|until_ms| until_ms <= now_ms) {
                self.write(token).await?.finish(READ_AGAIN, &[&id, &state.name()]).await?;
            }
        }
        Ok(())
    }

    /// Deletes some lists whose files retention has deleted.
    pub async fn forget_received_lists(&self, token: &Token) -> Result<(), DatabaseError> {
        let mut forgotten = Vec::new();
        for feed in self.read(FEEDS_WITHOUT_FILES, &[]).await?.column::<String>()? {
            forgotten.extend(chosen(&mut self.session().await?, &feed, ListVersion::is_forgotten).await?);
        }
        if forgotten.is_empty() {
            return Ok(());
        }
        let mut write = self.write(token).await?;
        for (id, state) in forgotten.into_iter().take(FORGOTTEN_MAX) {
            write.session.run(FORGET, &[&id, &state.name()]).await?;
        }
        write.commit().await
    }
}

/// Marks the held and refused lists of a feed as outdated if a newer one is stored. They need no operator any more.
pub(crate) async fn outdate(write: &mut Write, feed: &str) -> Result<(), DatabaseError> {
    for (id, state) in chosen(&mut write.session, feed, ListVersion::is_overtaken).await? {
        write.session.run(OUTDATE, &[&id, &state.name()]).await?;
    }
    Ok(())
}

/// Marks the list before this one as outdated if it has the same state. A list with `changes_only` stays, because the
/// later list need not repeat its changes.
pub(crate) async fn replace_repeated(write: &mut Write, list: &ReceivedList) -> Result<(), DatabaseError> {
    let lists = list_all(&mut write.session, &list.settings.name).await?;
    let before = lists.iter().find(|other| other.id < list.id).filter(|before| before.state == list.state);
    if let Some(before) = before.filter(|before| !before.changes_only) {
        write.session.run(OUTDATE, &[&before.id, &before.state.name()]).await?;
    }
    Ok(())
}

/// Returns id and state of those lists of a feed that `rule` chooses.
pub(crate) async fn chosen(
    session: &mut Session,
    feed: &str,
    rule: impl Fn(&ListVersion, &[ListVersion]) -> bool,
) -> Result<Vec<(i64, ListState)>, DatabaseError> {
    let lists = list_all(session, feed).await?;
    Ok(lists.iter().filter(|list| rule(list, &lists)).map(|list| (list.id, list.state)).collect())
}

/// Returns all lists of a feed.
pub(crate) async fn list_all(session: &mut Session, feed: &str) -> Result<Vec<ListVersion>, DatabaseError> {
    session.run(VERSIONS, &[&feed]).await?.all()
}
