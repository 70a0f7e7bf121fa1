//! Erases the rows of the outbox that may tell of the target.
//!
//! A sent mail is kept only for its key, so all of them lose their texts. An unsent one must reach its readers unless it is
//! about the target. An alert lists its items. Any other mail counts if it names the target.

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    erasure::{Target, mentions},
    item::weight::Weight,
};

use super::job::{ErasureJob, Steps};
use crate::mails::outbox::About;
use crate::query::session::FirstRows;
use crate::query::value::{self, Values};
use crate::store::Store;

/// Mails that one transaction deletes.
const STEP_MAILS: usize = 200;

/// The subject of a sent mail after an erasure.
const ERASED: &str = "(erased)";

const UNSENT: &str = "
    SELECT id, about, subject, CASE WHEN about IS NULL THEN body ELSE '' END AS body FROM mails
    WHERE state <> 'sent' AND id > $1 ORDER BY id LIMIT 200";

const DELETE: &str = "
    DELETE FROM mails WHERE id = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))";

const BLANK: &str = "
    UPDATE mails SET subject = $2, body = '', html = NULL, about = NULL, last_error = NULL
    WHERE id IN (SELECT id FROM mails WHERE state = 'sent' AND id > $1 AND subject <> $2 ORDER BY id LIMIT 500) RETURNING id";

#[derive(Deserialize)]
struct MailRow {
    id: i64,
    about: Option<About>,
    subject: String,
    body: String,
}

/// Returns the ids of the mails.
pub(super) async fn find_unsent(store: &Store, job: &ErasureJob) -> Result<Vec<i64>, DatabaseError> {
    let mut found = Vec::new();
    let mut after = Some(0);
    while let Some(id) = after {
        let mut session = store.session().await?;
        let page: FirstRows<MailRow> =
            session.read_within(UNSENT.to_owned(), Values::new(&[&id])?, Weight::STEP_MAX).await?;
        after = page.rows.last().map(|mail| mail.id);
        found.extend(page.rows.iter().filter(|mail| mail.is_about(job)).map(|mail| mail.id));
    }
    Ok(found)
}

/// The unsent mails go first, because they may be sent meanwhile.
pub(super) async fn erase(steps: &Steps<'_>) -> Result<(), DatabaseError> {
    for ids in find_unsent(steps.store, steps.job).await?.chunks(STEP_MAILS) {
        let (mut write, begun) = steps.begin().await?;
        write.session.run(DELETE, &[&value::keys(ids.iter())?]).await?;
        write.commit_and_pause(begun).await?;
    }

    let mut after = Some(0);
    while let Some(id) = after {
        let (mut write, begun) = steps.begin().await?;
        after = write.session.run(BLANK, &[&id, &ERASED]).await?.column::<i64>()?.into_iter().max();
        write.commit_and_pause(begun).await?;
    }
    Ok(())
}

impl MailRow {
    fn is_about(&self, job: &ErasureJob) -> bool {
        let is_named = |name: &str| mentions(&self.subject, name) || mentions(&self.body, name);
        match (&self.about, &job.target) {
            (Some(about), Target::Item(id)) => about.iter().any(|(_, item)| item.as_ref() == Some(id)),
            (Some(about), Target::Site(_)) => about.iter().any(|(site, _)| job.sources.contains(site)),
            (Some(_), Target::File(_)) => false,
            (None, Target::Site(_)) => job.sources.iter().any(|name| is_named(name)),
            (None, Target::Item(name) | Target::File(name)) => {
                job.other_names.iter().chain([name]).any(|name| is_named(name))
            }
        }
    }
}
