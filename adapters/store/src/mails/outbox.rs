//! Adds rows to the outbox: mails, messages to notification services, and requests to webhooks.
//!
//! Each row has a unique key, such as `leader-7`. A repeated transaction therefore adds no second row.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Envelope, Notice, Recipients, UsualChannel},
    change::Change,
    notice::Receiver,
    records::{NewMail, Outcome, Token},
};

use crate::mails::channels;
use crate::query::value;
use crate::store::Store;
use crate::write::Write;

/// The SQL condition for a row of `mails` that a user has asked for: an alert, a mail to named addresses, or any row
/// for a channel or a webhook. If nobody tries to send such a row, the row counts as stuck, and does not expire like
/// the other untried mails.
///
/// The condition is a macro so that `concat!` can put it into a constant.
macro_rules! is_asked_for {
    () => {
        "(key LIKE 'alert-%' OR recipients IS NOT NULL OR webhook IS NOT NULL)"
    };
}
pub(crate) use is_asked_for;

const INSERT: &str = "
    INSERT INTO mails (key, subject, body, due_at_ms, created_at_ms, term, recipients, html, webhook, about)
    VALUES ($1, $2, $3, $4, $4, $5, NULLIF($6, ''), NULLIF($7, ''), NULLIF($8, ''), NULLIF($9, '[]'))
    ON CONFLICT (key) DO NOTHING";

/// Those who get one notice, each in a row of its own. The column `key` of such a row ends with the text of its
/// [`Receiver`], such as `-to-1`, so that the rows of one notice have different keys.
pub type Receivers = BTreeMap<Receiver, Recipients>;

/// The site and the id of each item that a mail tells of, so that an erasure finds the mail. A whole source has no id.
pub(crate) type About = BTreeSet<(String, Option<String>)>;

impl Store {
    /// Adds a mail to the outbox, once for each [`NewMail::key`].
    pub async fn enqueue_mail(&self, token: &Token, mail: &NewMail) -> Result<Outcome, DatabaseError> {
        let mut write = self.write(token).await?;
        let outcome = insert(&mut write, mail, &Envelope::default()).await?;
        write.commit().await.map(|()| outcome)
    }

    /// Adds a notice to the outbox for some recipients, once for each `key`.
    pub async fn report(
        &self,
        token: &Token,
        key: &str,
        notice: &Notice,
        to: &Recipients,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        report(&mut write, key, notice, to).await?;
        write.commit().await
    }
}

/// As [`Store::report`], as part of a write.
pub(crate) async fn report(
    write: &mut Write,
    key: &str,
    notice: &Notice,
    to: &Recipients,
) -> Result<(), DatabaseError> {
    let usual = channels::read(&mut write.session).await?;
    for (receiver, part) in receivers(to, &usual) {
        let (text, envelope) = notice.to(&part);
        insert(write, &text.with_key(format!("{key}{receiver}")), &envelope).await?;
    }
    Ok(())
}

/// Returns the mail and the notification services by which a problem reaches the recipients `to`. `usual` are the channels
/// of the Settings page.
///
/// A webhook gets no notices. The part of `to` that has a webhook becomes the mail, because `Notice::to` drops the
/// webhook. That mail goes to the addresses of `to`, or else to the usual addresses.
pub(crate) fn receivers(to: &Recipients, usual: &[UsualChannel]) -> Receivers {
    // A notice is not collected into a digest, so the time for collecting is zero.
    let parts = to.split(usual.iter().filter(|it| it.problems), Duration::ZERO);

    let mut receivers = Receivers::new();
    // At most one part has no destination, so no second mail replaces the first in the map.
    for (place, part) in (0..=u16::MAX).zip(parts) {
        let receiver = if part.destination.is_some() { Receiver::Destination(place) } else { Receiver::Mail };
        receivers.insert(receiver, part);
    }
    receivers
}

/// Adds a mail to the outbox as part of a write, once for each key.
pub(crate) async fn insert(write: &mut Write, mail: &NewMail, envelope: &Envelope) -> Result<Outcome, DatabaseError> {
    insert_about(write, mail, envelope, &About::new()).await
}

/// Returns the items of some changes.
pub(crate) fn about_changes<'a>(changes: impl Iterator<Item = &'a Change>) -> About {
    changes.map(|change| (change.site.clone(), Some(change.item_id.clone()))).collect()
}

/// Works like [`insert`] for a mail about some items or sources.
pub(crate) async fn insert_about(
    write: &mut Write,
    mail: &NewMail,
    envelope: &Envelope,
    about: &About,
) -> Result<Outcome, DatabaseError> {
    let NewMail { key, subject, body } = mail;
    value::check_key("key of the mail", key)?;

    // A subject is one line.
    let subject = subject.replace(char::is_control, " ");
    let to = envelope.to.join("\n");
    let html = envelope.html.as_deref();
    let webhook = envelope.webhook.clone().map(String::from);
    let about = value::json(about)?;

    let Write { session, now_ms, term, .. } = write;
    let inserted = session.run(INSERT, &[key, &subject, body, now_ms, term, &to, &html, &webhook.as_deref(), &about]);
    let is_new = inserted.await?.changed() > 0;
    Ok(if is_new { Outcome::Stored } else { Outcome::Duplicate })
}
