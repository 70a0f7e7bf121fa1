//! Adds mails to the outbox, and withdraws those about a problem that has ended before they could leave.

use std::time::Duration;

use symphony_model::{
    alert::{Channel, Envelope, Notice},
    records::{NewMail, Outcome, Token},
};
use symphony_protocols::sql::DatabaseError;

use crate::mails::channels;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// The condition for a row of `mails` that a user has asked for: an alert, or a notice with a recipient of its own.
macro_rules! is_asked_for {
    () => {
        "(key LIKE 'alert-%' OR recipients IS NOT NULL OR webhook IS NOT NULL)"
    };
}
pub(crate) use is_asked_for;

/// Follows the key of a problem in the row for a notification service, and is followed by a number.
const DESTINATION_SUFFIX: &str = "-to-";

const INSERT: &str = "
    INSERT INTO mails (key, subject, body, due_at_ms, created_at_ms, term, recipients, html, webhook)
    VALUES ($1, $2, $3, $4, $4, $5, NULLIF($6, ''), NULLIF($7, ''), NULLIF($8, '')) ON CONFLICT (key) DO NOTHING";

/// Returns the keys that begin with `$1` of the mails that nobody has got, and that nobody is sending at the time `$2`.
const UNSENT: &str = "
    SELECT key FROM mails
    WHERE state = 'waiting' AND claimed_until_ms <= $2 AND accepted_for IS NULL AND substr(key, 1, length($1)) = $1
    FOR UPDATE";

const DELETE: &str = "DELETE FROM mails WHERE key = $1";

impl Store {
    /// Adds a mail to the outbox, once for each [`NewMail::key`].
    pub async fn enqueue_mail(&self, token: &Token, mail: &NewMail) -> Result<Outcome, DatabaseError> {
        let mut write = self.write(token).await?;
        let outcome = insert(&mut write, mail, &Envelope::default()).await?;
        write.commit().await.map(|()| outcome)
    }

    /// Adds a problem to the outbox for the recipients of a channel, once for each `key`.
    pub async fn report(&self, token: &Token, key: &str, notice: &Notice, to: &Channel) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        report(&mut write, key, notice, to).await?;
        write.commit().await
    }

    /// Deletes the unsent mails whose keys begin with `prefix`.
    pub async fn withdraw_reports(&self, token: &Token, prefix: &str) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        withdraw(&mut write, prefix, |_| Some(())).await?;
        write.commit().await
    }
}

/// As [`Store::report`], as part of a write.
pub(crate) async fn report(write: &mut Write, key: &str, notice: &Notice, to: &Channel) -> Result<(), DatabaseError> {
    report_except(write, key, notice, to, &[]).await
}

/// Reports the end of a problem to the usual recipients. Its start has had `prefix` and a time as its key. A recipient for
/// whom that still waits gets neither.
pub(crate) async fn report_end(
    write: &mut Write,
    prefix: &str,
    at_ms: i64,
    notice: &Notice,
) -> Result<(), DatabaseError> {
    let suffix = |rest: &str| {
        let suffix = rest.trim_start_matches(|char: char| char.is_ascii_digit());
        (suffix.is_empty() || suffix.starts_with(DESTINATION_SUFFIX)).then(|| suffix.to_owned())
    };
    let untold = withdraw(write, prefix, suffix).await?;
    report_except(write, &format!("{prefix}{at_ms}-end"), notice, &Channel::default(), &untold).await
}

/// Deletes the unsent mails whose keys consist of `prefix` and a rest that `parse` accepts. Returns what that has read.
pub(crate) async fn withdraw<T>(
    write: &mut Write,
    prefix: &str,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, DatabaseError> {
    let keys: Vec<String> = write.session.run(UNSENT, &[&prefix, &write.now_ms]).await?.column()?;
    let mut withdrawn = Vec::new();
    for key in keys {
        if let Some(parsed) = key.strip_prefix(prefix).and_then(&parse) {
            write.session.run(DELETE, &[&key]).await?;
            withdrawn.push(parsed);
        }
    }
    Ok(withdrawn)
}

/// Returns the key of a problem for the key of one of its rows.
pub(crate) fn without_destination(key: &str) -> &str {
    match key.rsplit_once(DESTINATION_SUFFIX) {
        Some((problem, place)) if place.parse::<usize>().is_ok() => problem,
        _ => key,
    }
}

/// Each receiver's key has a suffix, which is empty for the mail. The receivers with the `skipped` ones get nothing.
async fn report_except(
    write: &mut Write,
    key: &str,
    notice: &Notice,
    to: &Channel,
    skipped: &[String],
) -> Result<(), DatabaseError> {
    let usual = channels::read(&mut write.session).await?;
    for (place, channel) in to.split(usual.iter().filter(|it| it.problems), Duration::ZERO).iter().enumerate() {
        let suffix = if channel.destination.is_some() { format!("{DESTINATION_SUFFIX}{place}") } else { String::new() };
        if !skipped.contains(&suffix) {
            let (text, envelope) = notice.to(channel);
            insert(write, &text.with_key(format!("{key}{suffix}")), &envelope).await?;
        }
    }
    Ok(())
}

/// Adds a mail to the outbox as part of a write, once for each key.
pub(crate) async fn insert(write: &mut Write, mail: &NewMail, envelope: &Envelope) -> Result<Outcome, DatabaseError> {
    let NewMail { key, subject, body } = mail;
    value::check_key("key of the mail", key)?;
    // A subject is one line.
    let subject = subject.replace(char::is_control, " ");
    let to = envelope.to.join("\n");
    let html = envelope.html.as_deref();
    let webhook = envelope.webhook.clone().map(String::from);
    let inserted =
        write.session.run(INSERT, &[key, &subject, body, &write.now_ms, &write.term, &to, &html, &webhook.as_deref()]);
    Ok(if inserted.await?.changed() == 0 { Outcome::Duplicate } else { Outcome::Stored })
}
