//! Numbers of rows, in constant time.

use std::collections::HashSet;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::records::{Counts, Rates};

use crate::query::value;
use crate::store::Store;

/// Most rows that are counted. More are estimated.
const COUNTED_MAX: u64 = 10_000;

const MINUTE_MS: i64 = 60_000;

const COUNTS: &str = "SELECT
    (SELECT COUNT(*) FROM (SELECT 1 FROM items LIMIT $1) AS first) AS items,
    (SELECT COUNT(*) FROM (SELECT 1 FROM files LIMIT $1) AS first) AS files,
    (SELECT COUNT(*) FROM (SELECT 1 FROM mails WHERE state = 'sent' LIMIT $1) AS first) AS mails_sent,
    (SELECT COUNT(*) FROM (SELECT 1 FROM mails WHERE state = 'waiting' LIMIT $1) AS first) AS mails_waiting,
    (SELECT COUNT(*) FROM (SELECT 1 FROM mails WHERE state = 'dead' LIMIT $1) AS first) AS mails_dead";

/// Counts the latest rows between the times `$1` and `$3`, up to `$2` of each kind.
const RATES: [&str; 4] = [
    "SELECT COUNT(*) AS total, MIN(stored_at_ms) AS oldest_ms
     FROM (SELECT stored_at_ms FROM inbox WHERE stored_at_ms > $1 AND stored_at_ms <= $3
     ORDER BY stored_at_ms DESC LIMIT $2) AS latest",
    "SELECT COUNT(*) AS total, MIN(stored_at_ms) AS oldest_ms
     FROM (SELECT stored_at_ms FROM items WHERE stored_at_ms > $1 AND stored_at_ms <= $3
     ORDER BY stored_at_ms DESC LIMIT $2) AS latest",
    "SELECT COUNT(*) AS total, MIN(stored_at_ms) AS oldest_ms
     FROM (SELECT stored_at_ms FROM files WHERE stored_at_ms > $1 AND stored_at_ms <= $3
     ORDER BY stored_at_ms DESC LIMIT $2) AS latest",
    "SELECT COUNT(*) AS total, MIN(settled_at_ms) AS oldest_ms FROM (SELECT settled_at_ms FROM mails
     WHERE state = 'sent' AND settled_at_ms > $1 AND settled_at_ms <= $3
     ORDER BY settled_at_ms DESC LIMIT $2) AS latest",
];

/// Counts like the first of [`RATES`]. Only a message from the queue has a time of delivery.
const QUEUE_RATE: &str = "SELECT COUNT(*) AS total, COUNT(delivered_at_ms) AS matching, MIN(stored_at_ms) AS oldest_ms
    FROM (SELECT stored_at_ms, delivered_at_ms FROM inbox WHERE stored_at_ms > $1 AND stored_at_ms <= $3
    ORDER BY stored_at_ms DESC LIMIT $2) AS latest";

const DEAD: &str = "SELECT
    (SELECT COUNT(*) FROM (SELECT 1 FROM dead_letters LIMIT $1) AS first) AS letters,
    (SELECT COUNT(*) FROM (SELECT 1 FROM dead_files LIMIT $1) AS first) AS files,
    (SELECT COUNT(*) FROM (SELECT 1 FROM mails WHERE state = 'dead' LIMIT $1) AS first) AS mails";

/// Returns those of the sites `$1` that have no present item, and no item that its publisher has removed.
///
/// Only such a removal sets `confirmed_at_ms` to `gone_at_ms` or later. That publisher may send further items.
const WITHOUT_ITEMS: &str = "
    SELECT value ->> 0 AS site FROM jsonb_array_elements($1::jsonb)
    WHERE NOT EXISTS (SELECT 1 FROM items WHERE gone_at_ms IS NULL AND items.site = value ->> 0)
        AND NOT EXISTS (SELECT 1 FROM items WHERE confirmed_at_ms >= gone_at_ms AND items.site = value ->> 0)";

/// The numbers of what the pipeline has given up.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub struct DeadCounts {
    /// Messages that cannot be stored.
    pub letters: u64,
    /// Files that cannot be fetched or stored.
    pub files: u64,
    /// Mails and requests that cannot be sent.
    pub mails: u64,
}

#[derive(Default, Deserialize)]
struct EstimatesRow {
    items: i64,
    files: i64,
    mails: i64,
}

#[derive(Default, Deserialize)]
struct RateRow {
    total: u64,
    /// How many of these rows count, if not all do.
    matching: Option<u64>,
    oldest_ms: Option<i64>,
}

impl Store {
    /// Returns the number of rows of each kind: exact up to 10,000, and the database's estimate above.
    pub async fn counts(&self) -> Result<Counts, DatabaseError> {
        let mut session = self.session().await?;
        let counted: Counts = session.run(COUNTS, &[&(COUNTED_MAX + 1)]).await?.first()?.unwrap_or_default();
        let estimated: EstimatesRow = session.run(self.dialect.estimates, &[]).await?.first()?.unwrap_or_default();
        let sent = estimated.mails.saturating_sub_unsigned(counted.mails_waiting + counted.mails_dead);
        let items = count(counted.items, estimated.items);
        let files = count(counted.files, estimated.files);
        Ok(Counts { items, files, mails_sent: count(counted.mails_sent, sent), ..counted })
    }

    /// Returns how many rows were written in the last minute: exact up to 10,000, and extrapolated above.
    pub async fn rates(&self) -> Result<Rates, DatabaseError> {
        let now_ms = self.now_ms().await?;
        let mut rates = [0; 4];
        for (select, rate) in RATES.into_iter().zip(&mut rates) {
            *rate = self.rate(select, now_ms).await?;
        }
        let [messages, items, files, mails] = rates;
        Ok(Rates { messages, items, files, mails })
    }

    /// Returns how many of the messages in [`Self::rates`] a manager has taken from the queue.
    pub async fn queue_rate(&self) -> Result<u64, DatabaseError> {
        self.rate(QUEUE_RATE, self.now_ms().await?).await
    }

    async fn rate(&self, select: &'static str, now_ms: i64) -> Result<u64, DatabaseError> {
        let row = self.read(select, &[&(now_ms - MINUTE_MS), &COUNTED_MAX, &now_ms]).await?.first()?;
        let RateRow { total, matching, oldest_ms } = row.unwrap_or_default();
        let span_ms = oldest_ms.filter(|_| total >= COUNTED_MAX).map_or(MINUTE_MS, |oldest_ms| now_ms - oldest_ms);
        Ok(matching.unwrap_or(total) * MINUTE_MS.unsigned_abs() / span_ms.max(1).unsigned_abs())
    }

    /// Returns the numbers of dead letters, files and mails, each up to 10,000.
    pub async fn dead_counts(&self) -> Result<DeadCounts, DatabaseError> {
        Ok(self.read(DEAD, &[&COUNTED_MAX]).await?.first()?.unwrap_or_default())
    }

    /// Returns those of some sites that have no item on offer, and none that its publisher has removed.
    pub async fn sites_without_items(&self, names: &[&str]) -> Result<HashSet<String>, DatabaseError> {
        let names = value::keys(names.iter())?;
        let found: Vec<String> = self.read(WITHOUT_ITEMS, &[&names]).await?.column()?;
        Ok(found.into_iter().collect())
    }
}

/// Returns the exact count, or the estimate if there are more rows than were counted.
fn count(counted: u64, estimated: i64) -> u64 {
    if counted > COUNTED_MAX { counted.max(estimated.try_into().unwrap_or(0)) } else { counted }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_counts_are_exact() {
        assert_eq!(count(0, 7), 0);
        assert_eq!(count(COUNTED_MAX, 20_000), 10_000);
        assert_eq!(count(COUNTED_MAX + 1, 20_000), 20_000);
        assert_eq!(count(COUNTED_MAX + 1, -1), 10_001);
    }

    #[tokio::test]
    async fn counting_reads_indexes_only() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite:{}", folder.path().join("s.db").display()), None).await.unwrap();
        let explain = format!("EXPLAIN QUERY PLAN {COUNTS}").leak();
        let steps: Vec<serde_json::Value> = store.read(explain, &[&COUNTED_MAX]).await.unwrap().all().unwrap();
        let steps = steps.iter().map(|step| step["detail"].as_str().unwrap());
        let scans: Vec<_> = steps.filter(|step| step.starts_with("SCAN ")).collect();
        for table in ["items", "files", "mails"] {
            let mut of_table = scans.iter().filter(|scan| scan.starts_with(&format!("SCAN {table}"))).peekable();
            assert!(of_table.peek().is_some(), "{table}: {scans:?}");
            assert!(of_table.all(|scan| scan.contains("INDEX")), "{table}: {scans:?}");
        }
    }
}
