//! The runs of each site: their results, the items that are gone, and the digests of their changes.

use sqlx::AssertSqlSafe;
use symphony_model::{
    alert::{Envelope, Rules},
    change::{ChangeKind, ChangeQuery, ChangeSummary},
    run::{RunMessage, RunResult},
};

use super::{Database, DatabaseError, MailText, Token, alerts, changes, items::Update, mails, value, write::Write};

/// Longest wait for the items of a run after its result. With several managers, the result may overtake them.
const STRAGGLERS_MS: i64 = 10_000;

/// Longest wait for the end of a site's first run. Its scraper may never return.
const FIRST_RUN_MS: i64 = 24 * 3600 * 1000;

/// The changes of a site since its last digest.
#[doc(hidden)]
#[derive(Debug)]
pub struct RunDigest {
    /// Name of the site.
    pub site: String,
    /// Result of the latest run that has ended.
    pub result: Option<RunResult>,
    /// The changes.
    pub changes: ChangeSummary,
    /// The changes are those above the first id, up to the second.
    ids: (i64, i64),
    /// Start of the run of `result`.
    run: Option<i64>,
}

#[doc(hidden)]
impl Database {
    /// Stores a message about a run, without rules and mails. Returns the number of items that it marks as gone.
    pub async fn store_run(&self, token: &Token, message: &RunMessage) -> Result<u64, DatabaseError> {
        self.store_run_with_alerts(token, message, &Rules::default(), None).await
    }

    /// As [`Database::store_run`]. The same transaction adds the alerts of `rules` to the outbox, and `turned` if the
    /// site has broken or recovered with this result.
    pub async fn store_run_with_alerts(
        &self,
        token: &Token,
        message: &RunMessage,
        rules: &Rules,
        turned: Option<(MailText, Envelope)>,
    ) -> Result<u64, DatabaseError> {
        value::check_key("site", &message.site)?;
        let site = value::text(&message.site);
        let mut write = self.write(token).await?;
        // This also locks out other messages about runs.
        let mut update = Update::begin(&mut write, message.gone.iter(), rules).await?;
        let gone = update.leave(&site, message.started_at_ms);
        update.save().await?;
        start(&mut write, &site, message.started_at_ms).await?;
        if let Some(result) = &message.result {
            finish(&mut write, &site, message.started_at_ms, result, turned).await?;
        }
        write.commit().await?;
        Ok(gone)
    }

    /// Returns the digests of the runs that have ended, and whose changes are stored.
    pub async fn due_digests(&self) -> Result<Vec<RunDigest>, DatabaseError> {
        type SiteRow = (String, Option<i64>, Option<String>, i64, i64);
        let select = format!(
            "SELECT name, result_started_at_ms, result, digested, digest_due_at_ms - {now} FROM sites \
             WHERE digest_due_at_ms <= {now} + {STRAGGLERS_MS}",
            now = self.dialect.now_ms
        );
        let mut session = self.session().await?;
        let sites: Vec<SiteRow> = session.fetch_all(sqlx::query(AssertSqlSafe(select))).await?;
        let mut digests = Vec::new();
        for (site, run, result, digested, left_ms) in sites {
            let result: Option<RunResult> = result.as_deref().map(value::parse).transpose()?;
            let ids = (digested, changes::bounds(&mut session).await?.1);
            let mut summary = ChangeSummary::default();
            for kind in ChangeKind::ALL {
                let count =
                    sqlx::query("SELECT COUNT(*) FROM changes WHERE site = $1 AND kind = $2 AND id > $3 AND id <= $4");
                let count = count.bind(site.as_str()).bind(kind.name()).bind(ids.0).bind(ids.1);
                if let Some((count @ 1..,)) = session.fetch_optional::<(i64,)>(count).await? {
                    summary.counts.insert(kind, value::unsigned(count)?);
                }
            }
            let expected = result.iter().flat_map(|run| [run.items_new, run.items_changed, run.items_gone]);
            if left_ms > 0 && summary.total() < expected.fold(0, u64::saturating_add) {
                continue;
            }
            for kind in summary.counts.keys() {
                let query = ChangeQuery { site: Some(site.clone()), kind: Some(*kind), ..ChangeQuery::default() };
                summary.first.extend(changes::between(&mut session, &query, ids, "ASC", alerts::EXAMPLES_MAX).await?);
            }
            digests.push(RunDigest { site, result, changes: summary, ids, run });
            // The changes of many sites would take much memory.
            if digests.iter().map(|digest| digest.changes.first.len()).sum::<usize>() > alerts::EXAMPLES_MAX as usize {
                break;
            }
        }
        Ok(digests)
    }

    /// Marks a digest as done, adds its `mail` to the outbox, and releases the alerts that have waited for the run. Does
    /// nothing if it is done already, or if another run has ended since.
    pub async fn close_digest(
        &self,
        token: &Token,
        RunDigest { site, changes, ids: (after, last), run, .. }: &RunDigest,
        mail: Option<(MailText, Envelope)>,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        // No alert is being held by another transaction after this.
        changes::lock(&mut write).await?;
        let close = sqlx::query(
            "UPDATE sites SET digested = $3, digest_due_at_ms = NULL, is_known = is_known | $4 \
             WHERE name = $1 AND digested = $2 AND COALESCE(result_started_at_ms, 0) = $5",
        );
        let has_changes = i64::from(changes.total() > 0);
        let close = close.bind(site.as_str()).bind(*after).bind(*last).bind(has_changes).bind(run.unwrap_or_default());
        if write.session.execute(close).await? > 0 {
            let release = sqlx::query("UPDATE alerts SET held_for = '' WHERE held_for = $1").bind(site.as_str());
            write.session.execute(release).await?;
            if let Some((text, envelope)) = mail {
                let first = changes.first.iter().map(|change| change.id).min().unwrap_or(*last);
                mails::insert_in(&mut write, &text.with_key(format!("run-{first}")), &envelope).await?;
            }
        }
        write.commit().await
    }
}

/// Notes that a run has started. While the first run of a site lasts, a digest is pending, which holds its alerts.
pub(super) async fn start(write: &mut Write, site: &str, started_at_ms: i64) -> Result<(), DatabaseError> {
    let query = sqlx::query(
        "INSERT INTO sites (name, started_at_ms, stored_at_ms, digested, digest_due_at_ms) \
         SELECT $1, $2, $3, imported, $4 FROM change_ids WHERE true \
         ON CONFLICT (name) DO UPDATE SET started_at_ms = $2, stored_at_ms = $3, \
         digest_due_at_ms = COALESCE(sites.digest_due_at_ms, CASE WHEN sites.is_known = 0 THEN $4 END) \
         WHERE sites.started_at_ms < $2 OR (sites.started_at_ms > $3 AND sites.stored_at_ms < $2 AND sites.started_at_ms <> $2)",
    );
    let query = query.bind(site).bind(started_at_ms).bind(write.now_ms).bind(write.now_ms + FIRST_RUN_MS);
    write.session.execute(query).await.map(drop)
}

/// Stores the result of a run, unless it is known or a later run has ended.
pub(super) async fn finish(
    write: &mut Write,
    site: &str,
    started_at_ms: i64,
    result: &RunResult,
    turned: Option<(MailText, Envelope)>,
) -> Result<(), DatabaseError> {
    let select =
        sqlx::query("SELECT started_at_ms, result_started_at_ms, result FROM sites WHERE name = $1").bind(site);
    let row: Option<(i64, Option<i64>, Option<String>)> = write.session.fetch_optional(select).await?;
    let (latest_ms, before_ms, before) = row.unwrap_or_default();
    // The run before may have had a clock that was ahead.
    if before_ms.is_some_and(|before_ms| before_ms == started_at_ms || (started_at_ms..=latest_ms).contains(&before_ms))
    {
        return Ok(());
    }
    let update = sqlx::query(
        "UPDATE sites SET result_started_at_ms = $2, result = $3, stored_at_ms = $4, \
         digest_due_at_ms = CASE WHEN digest_due_at_ms < $5 THEN digest_due_at_ms ELSE $5 END WHERE name = $1",
    );
    let update = update.bind(site).bind(started_at_ms).bind(value::json(result)?).bind(write.now_ms);
    write.session.execute(update.bind(write.now_ms + STRAGGLERS_MS)).await?;
    let before: Option<RunResult> = before.as_deref().map(value::parse).transpose()?;
    if let Some((text, envelope)) = turned.filter(|_| before.is_some_and(|it| it.is_broken()) != result.is_broken()) {
        let site: String = site.chars().take(100).collect();
        mails::insert_in(write, &text.with_key(format!("site-{site}-{started_at_ms}")), &envelope).await?;
    }
    Ok(())
}
