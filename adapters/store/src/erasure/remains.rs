//! Erases what other tables repeat of an item or a source: summaries, examples and notes.

use symphony_adapters::sql::DatabaseError;
use symphony_model::lists::LastList;
use symphony_model::{erasure::Target, run::RunResult};

use super::job::Steps;
use crate::lists::last;
use crate::notices::muted_limits;
use crate::query::value;
use crate::write::Write;

/// The text of a finding that may have quoted an erased item.
const ERASED_FINDING: &str = "the text of this problem was erased";

/// Each deletes some rows about the item `$1`. The news of releases up to 0.2.6 do not name their item.
const OF_ITEM: [&str; 3] = [
    r"DELETE FROM told_news WHERE (subject, receiver, change_id) IN (SELECT subject, receiver, change_id FROM told_news
        WHERE CAST(replace(news, '\u0000', '\ufffd') AS JSON) ->> 'item_id' = $1
        OR EXISTS (SELECT 1 FROM erased_changes WHERE id = change_id) LIMIT 2000)",
    "DELETE FROM silences WHERE item_id = $1",
    "DELETE FROM item_moves WHERE item_id = $1",
];

/// The same for the site `$1`.
const OF_SITE: [&str; 6] = [
    r"DELETE FROM told_news WHERE (subject, receiver, change_id) IN (SELECT subject, receiver, change_id FROM told_news
        WHERE CAST(replace(news, '\u0000', '\ufffd') AS JSON) ->> 'site' = $1 LIMIT 2000)",
    "DELETE FROM silences WHERE (rule_hash, site, item_id) IN (
        SELECT rule_hash, site, item_id FROM silences WHERE site = $1 LIMIT 2000)",
    "DELETE FROM item_moves WHERE $1 IN (from_site, to_site)",
    "DELETE FROM sites WHERE name = $1",
    "DELETE FROM site_notes WHERE site = $1",
    "DELETE FROM last_lists WHERE feed = $1",
];

pub(super) async fn erase(steps: &Steps<'_>) -> Result<(), DatabaseError> {
    let job = steps.job;
    let (statements, names) = match &job.target {
        Target::Item(id) => (OF_ITEM.as_slice(), std::slice::from_ref(id)),
        Target::Site(_) => (OF_SITE.as_slice(), job.sources.as_slice()),
        Target::File(_) => return Ok(()),
    };
    for name in names {
        for statement in statements {
            steps.repeat(statement, name).await?;
        }
    }

    let (mut write, begun) = steps.begin().await?;
    for name in &job.sources {
        write.extension.clone().erase_source(&mut write, name).await?;
        blank_findings(&mut write, name).await?;
        blank_last_list(&mut write, name, job.target.name()).await?;
    }
    muted_limits::forget_examples(&mut write).await?;
    write.commit_and_pause(begun).await
}

async fn blank_findings(write: &mut Write, site: &str) -> Result<(), DatabaseError> {
    let result = write.session.run("SELECT result FROM sites WHERE name = $1", &[&site]).await?.value()?;
    let Some(mut result): Option<RunResult> = result else { return Ok(()) };

    result.findings.iter_mut().for_each(|finding| ERASED_FINDING.clone_into(&mut finding.text));
    result.reports.clear();
    result.check = None;
    write.session.run("UPDATE sites SET result = $2 WHERE name = $1", &[&site, &value::json(&result)?]).await.map(drop)
}

async fn blank_last_list(write: &mut Write, feed: &str, item_id: &str) -> Result<(), DatabaseError> {
    let list = write.session.run("SELECT list FROM last_lists WHERE feed = $1 FOR UPDATE", &[&feed]).await?.value()?;
    let Some(mut list): Option<LastList> = list else { return Ok(()) };

    list.forget(item_id);
    last::keep(write, feed, &list).await
}
