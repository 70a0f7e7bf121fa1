//! Stores a checked price list in short transactions.
//!
//! One long transaction would delay all other writes, and the promotion of the next leader. So the first step commits the
//! decision to store the list, and each step notes how far it has come. Any later leader continues from there.

use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::{Envelope, Rules},
    change::ChangeKind,
    feed::{ListState, PriceList},
    run::{RunFinding, RunResult},
};

use super::HAS_NEWER;
use crate::{
    database::{Database, DatabaseError, MailText, Token, changes, items::Update, mails, runs, value, write::Write},
    item::Item,
};

/// Most problems and warnings that the page of sites shows.
const FINDINGS_MAX: usize = 10;

/// The work of one transaction.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct ListStep {
    /// Items, each with the number of its row.
    pub rows: Vec<(u32, Item)>,
    /// Ids of items that the list lacks.
    pub gone: Vec<String>,
    /// Whether the list is complete after this.
    pub is_last: bool,
}

#[doc(hidden)]
impl Database {
    /// Carries out a step, and updates `list`. After an error, read the list again.
    ///
    /// If `fields` are given, items keep their other fields. The last step adds the `mail` for the finished list.
    pub async fn store_list_step(
        &self,
        token: &Token,
        list: &mut PriceList,
        ListStep { rows, gone, is_last }: ListStep,
        (rules, fields): (&Rules, Option<&[String]>),
        mail: impl FnOnce(&PriceList) -> Option<(MailText, Envelope)>,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        let is_first = list.state != ListState::Storing;
        if is_first {
            (list.state, list.stored_row) = (ListState::Storing, 0);
            start(&mut write, list).await?;
        }
        list.stored_row = rows.last().map_or(list.stored_row, |(row, _)| (*row).into());
        let items: Vec<_> =
            rows.into_iter().map(|(_, item)| Item { scraped_at_ms: list.started_at_ms, ..item }).collect();
        let mut update = Update::begin(&mut write, items.iter().map(|item| &item.id), rules).await?;
        update.apply_rows(items, fields).await?;
        list.effect.new += update.count(&[ChangeKind::New]);
        list.effect.changed += update.count(&[ChangeKind::Changed, ChangeKind::Back]);
        update.save().await?;
        if !gone.is_empty() {
            let mut update = Update::begin(&mut write, gone.iter(), rules).await?;
            list.effect.gone += update.leave(&list.settings.name, list.started_at_ms);
            update.save().await?;
        }
        if is_last {
            list.state = ListState::Stored;
            finish(&mut write, list, mail(list)).await?;
        }
        save(&mut write, list, is_first).await?;
        if is_first {
            let outdate = format!(
                "UPDATE price_lists SET state = 'outdated' WHERE state IN ('held', 'refused') AND feed = $1 AND {HAS_NEWER}"
            );
            write.session.execute(sqlx::query(AssertSqlSafe(outdate)).bind(&*list.settings.name)).await?;
        }
        write.commit().await
    }

    /// Records that a list is held, refused or outdated, and adds the `mail` about that.
    pub async fn set_list_aside(
        &self,
        token: &Token,
        list: &mut PriceList,
        mail: Option<(MailText, Envelope)>,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        if list.state == ListState::Refused {
            start(&mut write, list).await?;
            finish(&mut write, list, mail).await?;
        } else {
            insert_mail(&mut write, list, mail).await?;
        }
        save(&mut write, list, true).await?;
        write.commit().await
    }
}

/// Begins a run of the feed. Its time is later than that of the run before, even if the clock was set back.
async fn start(write: &mut Write, list: &mut PriceList) -> Result<(), DatabaseError> {
    changes::lock(write).await?;
    let before = sqlx::query("SELECT started_at_ms FROM sites WHERE name = $1").bind(&*list.settings.name);
    let (before_ms,): (i64,) = write.session.fetch_optional(before).await?.unwrap_or_default();
    list.started_at_ms = write.now_ms.max(before_ms.saturating_add(1));
    runs::start(write, &list.settings.name, list.started_at_ms).await
}

/// Ends the run, which causes its digest.
async fn finish(write: &mut Write, list: &PriceList, mail: Option<(MailText, Envelope)>) -> Result<(), DatabaseError> {
    let PriceList { report, effect, .. } = list;
    let finding = |broken, text: String| RunFinding { broken, text: format!("{}: {text}", list.file_name()) };
    let notes = report.warnings.iter().cloned().chain(report.problems.iter().map(ToString::to_string));
    let findings =
        report.refusal.iter().map(|text| finding(true, text.clone())).chain(notes.map(|text| finding(false, text)));
    let result = RunResult {
        finished_at_ms: write.now_ms,
        complete: report.refusal.is_none() && report.bad_rows == 0,
        items_seen: report.items,
        items_new: effect.new,
        items_changed: effect.changed,
        items_gone: effect.gone,
        findings: findings.take(FINDINGS_MAX).collect(),
        ..RunResult::default()
    };
    runs::finish(write, &list.settings.name, list.started_at_ms, &result, None).await?;
    insert_mail(write, list, mail).await
}

async fn insert_mail(
    write: &mut Write,
    list: &PriceList,
    mail: Option<(MailText, Envelope)>,
) -> Result<(), DatabaseError> {
    let Some((text, envelope)) = mail else { return Ok(()) };
    let key = format!("list-{}-{}-{}", list.id, list.state.name(), write.now_ms);
    mails::insert_in(write, &text.with_key(key), &envelope).await.map(drop)
}

/// Writes the row. The report is large, and is written only `with_report`.
async fn save(write: &mut Write, list: &PriceList, with_report: bool) -> Result<(), DatabaseError> {
    let update = sqlx::query(
        "UPDATE price_lists SET state = $2, attempts = 0, started_at_ms = $3, stored_row = $4, effect = $5, \
         report = COALESCE(NULLIF($6, ''), report) WHERE id = $1",
    );
    let report = if with_report { value::json(&list.report)? } else { String::new() };
    let update = update.bind(list.id).bind(list.state.name()).bind(list.started_at_ms).bind(list.stored_row);
    write.session.execute(update.bind(value::json(&list.effect)?).bind(report)).await.map(drop)
}
