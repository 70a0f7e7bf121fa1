//! Adds the one notice about the limits that were written for the percentages of release 0.2.7.

use std::collections::BTreeMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{FractionLimit, Notice, Rules},
    notice::Subject,
    records::Token,
};

use crate::lists::last;
use crate::notices::{lifecycle, receivers};
use crate::store::Store;

const WITH_PERCENTAGES: &str = r#"SELECT feed, list FROM last_lists WHERE list LIKE '%"percentages":%' ORDER BY feed"#;

#[derive(Deserialize)]
struct ReleasedRow {
    feed: String,
    list: ReleasedList,
}

#[derive(Deserialize)]
struct ReleasedList {
    reading: ReleasedReading,
}

#[derive(Deserialize)]
struct ReleasedReading {
    #[serde(default)]
    percentages: BTreeMap<String, u64>,
}

impl Store {
    /// Adds the `notice` if any of the `rules` has such limits, and forgets which fields had percentages. Call it before
    /// any list is stored, which forgets that too.
    pub async fn note_fraction_limits(
        &self,
        token: &Token,
        rules: impl FnOnce() -> Rules,
        notice: impl FnOnce(&[FractionLimit]) -> Notice,
    ) -> Result<(), DatabaseError> {
        let mut rows: Vec<ReleasedRow> = self.read(WITH_PERCENTAGES, &[]).await?.all()?;
        rows.retain(|row| !row.list.reading.percentages.is_empty());
        if rows.is_empty() {
            return Ok(());
        }

        let rules = rules();
        let mut limits = Vec::new();
        let mut lists = Vec::new();
        for ReleasedRow { feed, list } in &rows {
            limits.extend(FractionLimit::find(&rules, feed, &list.reading.percentages));
            lists.extend(self.last_list(feed).await?.map(|list| (feed, list)));
        }

        let mut write = self.write(token).await?;
        for (feed, list) in lists {
            last::keep(&mut write, feed, &list).await?;
        }
        if !limits.is_empty() {
            let subject = Subject::MutedLimits;
            let receivers = receivers::usual(&mut write, subject.kind()).await?;
            let now_ms = write.now_ms;
            lifecycle::begin(&mut write, &subject, now_ms, &notice(&limits), &receivers).await?;
        }
        write.commit().await
    }
}
