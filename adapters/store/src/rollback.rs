//! Notices that the database has gone back: it lacks changes that it had confirmed.
//!
//! That happens after the promotion of an asynchronous standby, and after a restore. Only a memory outside the database can
//! tell. The leader remembers its own commits, and every process the latest change that it has read. A manager keeps that
//! through a restart.

use serde::{Deserialize, Serialize};
use symphony_adapters::sql::DatabaseError;

use crate::changes::history;
use crate::confirmed::ChangeMark;
use crate::preferences;
use crate::query::session::Session;
use crate::store::Store;

/// The name under which the database keeps the latest [`Rollback`].
const PREFERENCE: &str = "rollback";

const LATEST: &str = "SELECT id, stored_at_ms FROM changes_packed ORDER BY id DESC LIMIT 1";

/// Returns the latest change that is older than the lost one, which had the id `$1` and the time `$2`.
const SURVIVOR: &str =
    "SELECT id, stored_at_ms FROM changes_packed WHERE id < $1 AND stored_at_ms <= $2 ORDER BY id DESC LIMIT 1";

/// A loss of confirmed changes. Its times are milliseconds since the Unix epoch, by the database's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollback {
    /// When the loss was first noticed.
    pub found_at_ms: i64,
    /// When the last change before the loss was stored; none if no earlier change is left.
    pub kept_until_ms: Option<i64>,
    /// When the latest change that is known to be lost was stored.
    pub lost_until_ms: i64,
}

impl Rollback {
    /// Time for which a loss is a problem. No sign could tell that it has been made good.
    pub const LIFETIME_MS: i64 = 24 * 60 * 60 * 1000;

    /// Returns whether the loss is still a problem.
    #[must_use]
    pub fn is_recent(&self, now_ms: i64) -> bool {
        now_ms.saturating_sub(self.found_at_ms) < Self::LIFETIME_MS
    }
}

impl Store {
    /// Returns the latest loss that any process has noticed.
    pub async fn rollback(&self) -> Result<Option<Rollback>, DatabaseError> {
        self.preference(PREFERENCE).await
    }

    /// Returns the latest change that [`Self::check_for_rollback`] has read.
    #[must_use]
    pub fn known_change(&self) -> Option<ChangeMark> {
        self.confirmed.marks().last().copied()
    }

    /// Makes the next check look for a change that [`Self::known_change`] has returned before a restart.
    pub fn expect_change(&self, mark: ChangeMark) {
        self.confirmed.restore(mark);
    }

    /// Checks that the database still has the changes that this process knows, and stores a loss for [`Self::rollback`].
    /// Returns that loss. Call it regularly.
    pub async fn check_for_rollback(&self) -> Result<Option<Rollback>, DatabaseError> {
        let marks = self.confirmed.marks();
        let mut session = self.session().await?;
        // The latest change is read first, so that a rollback between the two reads fails this check or the next one.
        let latest = session.run(LATEST, &[]).await?.first()?;
        let unchecked: Vec<_> = marks.iter().copied().filter(|mark| Some(*mark) != latest).collect();
        let is_missing = latest_missing(&mut session, &unchecked).await?.is_some();
        drop(session);

        let rollback = if is_missing { self.store_rollback(&unchecked).await? } else { None };
        self.confirmed.replace(&marks, latest);
        Ok(rollback)
    }

    /// Checks again in a transaction that writes. A standby that merely lags refuses that, and so reports no loss.
    async fn store_rollback(&self, marks: &[ChangeMark]) -> Result<Option<Rollback>, DatabaseError> {
        let mut write = self.write_for_current_leader().await?;
        // Several nodes notice the same loss at about the same time. The lock lets them store it one after the other.
        history::lock(&mut write).await?;
        let Some(lost) = latest_missing(&mut write.session, marks).await? else {
            return write.commit().await.map(|()| None);
        };

        let known: Option<Rollback> = preferences::read(&mut write.session, PREFERENCE).await?;
        let rollback = match known {
            // The change was stored before the known loss was found, so it is a part of that loss.
            Some(known) if lost.stored_at_ms <= known.found_at_ms => {
                Rollback { lost_until_ms: known.lost_until_ms.max(lost.stored_at_ms), ..known }
            }
            _ => {
                let survivor: Option<ChangeMark> =
                    write.session.run(SURVIVOR, &[&lost.id, &lost.stored_at_ms]).await?.first()?;
                let mut kept_until_ms = survivor.map(|survivor| survivor.stored_at_ms);
                // This loss replaces the known one, so its period must include that of a loss which is still shown.
                // `None` wins in `min`, as it should: it says that no earlier change is left.
                if let Some(known) = known.filter(|known| known.is_recent(write.now_ms)) {
                    kept_until_ms = kept_until_ms.min(known.kept_until_ms);
                }
                Rollback { found_at_ms: write.now_ms, kept_until_ms, lost_until_ms: lost.stored_at_ms }
            }
        };
        preferences::set(&mut write, PREFERENCE, &rollback).await?;
        write.commit().await.map(|()| Some(rollback))
    }
}

/// Returns the latest of the changes that the database lacks, although retention has not deleted them.
async fn latest_missing(session: &mut Session, marks: &[ChangeMark]) -> Result<Option<ChangeMark>, DatabaseError> {
    let mut missing = Vec::new();
    for mark in marks {
        let is_there = history::stored_at_ms(session, mark.id).await? == Some(mark.stored_at_ms);
        // The bounds are read second, because retention may run between the two reads.
        if !is_there && mark.id > history::bounds(session).await?.deleted {
            missing.push(*mark);
        }
    }
    Ok(missing.into_iter().max_by_key(|mark| mark.stored_at_ms))
}
