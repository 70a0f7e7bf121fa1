//! Adds mails to the outbox.

use symphony_model::{
    alert::Envelope,
    records::{NewMail, Outcome, Token},
};
use symphony_protocols::sql::DatabaseError;

use crate::query::value;
use crate::store::Store;
use crate::write::Write;

const INSERT: &str = "
    INSERT INTO mails (key, subject, body, due_at_ms, created_at_ms, term, recipients, html, webhook)
    VALUES ($1, $2, $3, $4, $4, $5, NULLIF($6, ''), NULLIF($7, ''), NULLIF($8, '')) ON CONFLICT (key) DO NOTHING";

impl Store {
    /// Adds a mail to the outbox, once for each [`NewMail::key`].
    pub async fn enqueue_mail(&self, token: &Token, mail: &NewMail) -> Result<Outcome, DatabaseError> {
        let mut write = self.write(token).await?;
        let outcome = insert(&mut write, mail, &Envelope::default()).await?;
        write.commit().await.map(|()| outcome)
    }
}

/// Adds a mail to the outbox as part of a write, once for each key.
pub(crate) async fn insert(write: &mut Write, mail: &NewMail, envelope: &Envelope) -> Result<Outcome, DatabaseError> {
    let NewMail { key, subject, body } = mail;
    value::check_key("key of the mail", key)?;
    // A subject is one line.
    let subject = subject.replace(char::is_control, " ");
    let (to, html, webhook) = (envelope.to.join("\n"), envelope.html.as_deref(), envelope.webhook.as_deref());
    let inserted = write.session.run(INSERT, &[key, &subject, body, &write.now_ms, &write.term, &to, &html, &webhook]);
    Ok(if inserted.await?.changed() == 0 { Outcome::Duplicate } else { Outcome::Stored })
}
