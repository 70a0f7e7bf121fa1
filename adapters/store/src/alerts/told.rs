//! Remembers what each person has been told, and leaves that out of later mails and messages.
//!
//! The table `told_news` has a row for each receiver and reported change. The columns `subject` and `receiver` hold hashes.
//!
//! One reported change is a piece of *news*. Its *subject* is what it is about: the page and title of the item, or else its
//! id. This module reads and writes the table. `model/src/alert/told.rs` decides what is left out.

use std::collections::HashMap;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{
        Alert, Recipients,
        told::{self, HistorySearch, News, PendingNews},
    },
    change::{Change, ChangeSummary},
};

use crate::alerts::raised::short_hash;
use crate::changes::history;
use crate::query::value::{self, batch_row};
use crate::write::Write;

/// Time for which news are remembered. It covers a site that is read once a month.
const KEPT_MS: i64 = 35 * 24 * 3_600_000;

/// Most pages of an item's history that are read to tell whether a number only wobbles around its limit. If these pages
/// leave that open, the crossing is reported.
const HISTORY_PAGES_MAX: usize = 50;

const SELECT: &str = "
    SELECT receiver, news FROM told_news
    WHERE subject = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const INSERT: &str = "
    INSERT INTO told_news (subject, receiver, change_id, news, told_at_ms)
    SELECT value ->> 0 AS subject, value ->> 1 AS receiver, CAST(value ->> 2 AS BIGINT) AS change_id, value ->> 3 AS news,
        CAST(value ->> 4 AS BIGINT) AS told_at_ms
    FROM jsonb_array_elements($1::jsonb) WHERE true ON CONFLICT (subject, receiver, change_id) DO NOTHING";

/// Deletes up to 5,000 of the news that were told before `$1`.
const FORGET: &str = "
    DELETE FROM told_news WHERE (subject, receiver, change_id) IN (
        SELECT subject, receiver, change_id FROM told_news WHERE told_at_ms < $1 ORDER BY told_at_ms LIMIT 5000)";

const ITEMS: &str = "
    SELECT id, url, title FROM items WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const FORGET_SUBJECTS: &str = "
    DELETE FROM told_news WHERE subject = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

batch_row! {
    struct NewRow<'a> for INSERT {
        subject: String,
        receiver: &'a str,
        change_id: i64,
        news: String,
        told_at_ms: i64,
    }
}

#[derive(Deserialize)]
struct ToldRow {
    receiver: String,
    news: News,
}

/// One mail or message, and who gets it.
pub(super) struct UntoldChanges {
    pub(super) recipients: Recipients,
    pub(super) changes: ChangeSummary,
}

/// Returns the mails or messages about some alerts, and notes the alerts as told.
///
/// Usually, all receivers get the same mail. If some of them know a change already, each group gets a mail with the changes
/// that it lacks. `usual` has the addresses of the usual recipients. `causes` has the item's own change for each alert that
/// shows another change instead.
pub(super) async fn tell(
    write: &mut Write,
    recipients: &Recipients,
    usual: &[String],
    alerts: &[Alert],
    causes: &HashMap<i64, Change>,
) -> Result<Vec<UntoldChanges>, DatabaseError> {
    let receivers: Vec<_> = recipients.receivers(usual).iter().map(|receiver| short_hash(receiver)).collect();
    let mut pending: Vec<_> = alerts.iter().map(|alert| pending_news(alert, recipients, causes)).collect();

    let subjects = value::keys(pending.iter().map(|pending| short_hash(&pending.news().subject)))?;
    let rows: Vec<ToldRow> = write.session.run(SELECT, &[&subjects]).await?.all()?;
    search_histories(write, &mut pending, alerts, &rows).await?;

    let told_by_receiver: Vec<_> = receivers.iter().map(|receiver| told_to(receiver, &rows)).collect();
    let shares = told::share(&pending, &told_by_receiver);

    let mut new_rows = Vec::new();
    let mut mails = Vec::new();
    for share in shares {
        for news in pick(&pending, &share.news).map(PendingNews::news) {
            for receiver in pick(&receivers, &share.receivers) {
                new_rows.push(NewRow {
                    subject: short_hash(&news.subject),
                    receiver,
                    change_id: news.change_id,
                    news: value::json(news)?,
                    told_at_ms: write.now_ms,
                });
            }
        }

        // The mail names its addresses if it goes to only some of them.
        let mut of_share = recipients.clone();
        if share.receivers.len() < receivers.len() {
            of_share.to = pick(recipients.addresses(usual), &share.receivers).cloned().collect();
        }
        let changes = pick(alerts, &share.news).map(|alert| alert.change.clone()).collect();
        mails.push(UntoldChanges { recipients: of_share, changes });
    }

    write.session.run(FORGET, &[&write.now_ms.saturating_sub(KEPT_MS)]).await?;
    write.session.run(INSERT, &[&value::rows(&new_rows)?]).await?;
    Ok(mails)
}

/// Forgets the news about some items, so that reaching a changed limit is no repeat.
pub async fn forget_news(write: &mut Write, item_ids: &[&str]) -> Result<(), DatabaseError> {
    #[derive(Deserialize)]
    struct ItemRow {
        id: String,
        url: String,
        title: String,
    }
    let items: Vec<ItemRow> = write.session.run(ITEMS, &[&value::keys(item_ids.iter())?]).await?.all()?;
    let subjects = value::keys(items.iter().map(|item| short_hash(&told::subject(&item.id, &item.url, &item.title))))?;
    write.session.run(FORGET_SUBJECTS, &[&subjects]).await.map(drop)
}

fn pending_news(alert: &Alert, recipients: &Recipients, causes: &HashMap<i64, Change>) -> PendingNews {
    PendingNews::new(&alert.change, &alert.events, &recipients.limits, causes.get(&alert.change.id))
}

/// Returns the news that the receiver with this hash has had.
fn told_to<'a>(receiver: &str, rows: &'a [ToldRow]) -> Vec<&'a News> {
    rows.iter().filter(|row| row.receiver == receiver).map(|row| &row.news).collect()
}

/// Searches the item's history for each of the `pending` news that seems to repeat told news, or other news of this bundle.
/// Few do, so most need no statement.
async fn search_histories(
    write: &mut Write,
    pending: &mut [PendingNews],
    alerts: &[Alert],
    rows: &[ToldRow],
) -> Result<(), DatabaseError> {
    let others: Vec<_> =
        rows.iter().map(|row| &row.news).chain(pending.iter().map(PendingNews::news)).cloned().collect();
    for (pending, alert) in pending.iter_mut().zip(alerts) {
        if let Some(search) = pending.search_history(&others) {
            read_history(write, search, &alert.change).await?;
        }
    }
    Ok(())
}

/// Reads the item's changes before `change` page by page, until the `search` has enough of them.
async fn read_history(write: &mut Write, search: HistorySearch<'_>, change: &Change) -> Result<(), DatabaseError> {
    let mut page = history::before(&mut write.session, change).await?;
    let mut unfinished = search.add_page(&page);
    for _ in 1..HISTORY_PAGES_MAX {
        let Some((search, earliest)) = unfinished.zip(page.last()) else { break };
        page = history::before(&mut write.session, earliest).await?;
        unfinished = search.add_page(&page);
    }
    Ok(())
}

/// Returns the elements at some indexes.
fn pick<'a, T>(all: &'a [T], places: &[usize]) -> impl Iterator<Item = &'a T> {
    places.iter().filter_map(|place| all.get(*place))
}
