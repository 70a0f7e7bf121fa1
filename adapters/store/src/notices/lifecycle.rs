//! Adds the notices about a problem to the outbox, and withdraws those that are outdated before they could leave.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::{Notice, Recipients},
    notice::{Ending, NoticeKey, NoticeStep, Phase, Presence, Subject},
    records::Token,
};

use crate::mails::outbox::{self, Receivers};
use crate::notices::receivers;
use crate::store::Store;
use crate::write::Write;

/// Returns the keys that begin with `$1` of the mails that nobody has got, and that nobody is sending at the time `$2`.
const UNSENT: &str = "
    SELECT key FROM mails
    WHERE state = 'waiting' AND claimed_until_ms <= $2 AND accepted_for IS NULL AND substr(key, 1, length($1)) = $1
    FOR UPDATE";

const DELETE: &str = "DELETE FROM mails WHERE key = $1";

/// The state of a problem that concerns the usual recipients.
pub struct Observation<'a> {
    /// What the problem is about.
    pub subject: Subject,
    /// See [`NoticeKey::at_ms`].
    pub at_ms: i64,
    /// Whether the problem is there.
    pub presence: Presence,
    /// Whether the problem has had its first notice.
    pub is_notified: bool,
    /// The wording of this state, unless the state has none.
    pub notice: Option<&'a Notice>,
}

impl Store {
    /// Adds the first notice about a problem to the outbox for a recipient, once for each subject and time.
    pub async fn begin_problem(
        &self,
        token: &Token,
        subject: &Subject,
        at_ms: i64,
        notice: &Notice,
        to: Recipients,
    ) -> Result<(), DatabaseError> {
        let mut write = self.write(token).await?;
        let receivers = receivers::find(&mut write, subject.kind(), &[to]).await?;
        begin(&mut write, subject, at_ms, notice, &receivers).await?;
        write.commit().await
    }
}

/// Begins or ends a problem, if its state asks for that. Returns what it has done.
pub async fn observe(
    write: &mut Write,
    Observation { subject, at_ms, presence, is_notified, notice }: Observation<'_>,
) -> Result<Option<NoticeStep>, DatabaseError> {
    let Some(step) = subject.kind().step(presence, is_notified) else { return Ok(None) };
    match (step, notice) {
        (NoticeStep::Begin, Some(notice)) => {
            let receivers = receivers::usual(write, subject.kind()).await?;
            begin(write, &subject, at_ms, notice, &receivers).await?;
        }
        (NoticeStep::Begin, None) => return Ok(None),
        (NoticeStep::End, Some(notice)) => {
            let receivers = receivers::usual(write, subject.kind()).await?;
            end(write, &subject, at_ms, notice, receivers).await?;
        }
        (NoticeStep::End, None) => withdraw(write, &subject).await?,
    }
    Ok(Some(step))
}

/// Adds the first notice about a problem.
pub async fn begin(
    write: &mut Write,
    subject: &Subject,
    at_ms: i64,
    notice: &Notice,
    receivers: &Receivers,
) -> Result<(), DatabaseError> {
    insert(write, subject, at_ms, Phase::Begin, notice, receivers).await
}

/// Ends a problem as the [`Ending`] of its kind says.
pub async fn end(
    write: &mut Write,
    subject: &Subject,
    at_ms: i64,
    notice: &Notice,
    mut receivers: Receivers,
) -> Result<(), DatabaseError> {
    match subject.kind().policy().ending {
        Ending::Silent => return withdraw(write, subject).await,
        Ending::Notice => {
            for withdrawn in delete_unsent(write, subject, |key| key.subject == *subject).await? {
                receivers.remove(&withdrawn.receiver);
            }
        }
        Ending::NoticeByRecord => {}
    }
    insert(write, subject, at_ms, Phase::End, notice, &receivers).await
}

/// Deletes the unsent first notices about all problems of a subject.
pub async fn withdraw(write: &mut Write, subject: &Subject) -> Result<(), DatabaseError> {
    delete_unsent(write, subject, |key| key.subject == *subject).await.map(drop)
}

/// Deletes one first notice, if it is unsent.
pub async fn withdraw_key(write: &mut Write, key: &NoticeKey) -> Result<(), DatabaseError> {
    delete_unsent(write, &key.subject, |other| other == key).await.map(drop)
}

async fn insert(
    write: &mut Write,
    subject: &Subject,
    at_ms: i64,
    phase: Phase,
    notice: &Notice,
    receivers: &Receivers,
) -> Result<(), DatabaseError> {
    for (&receiver, recipients) in receivers {
        let key = NoticeKey { subject: subject.clone(), at_ms, phase, receiver };
        let (text, envelope) = notice.to(recipients);
        outbox::insert(write, &text.with_key(key.to_string()), &envelope).await?;
    }
    Ok(())
}

/// Deletes the unsent first notices that have the key prefix of `subject` and are outdated. Returns their keys.
pub async fn delete_unsent(
    write: &mut Write,
    subject: &Subject,
    is_outdated: impl Fn(&NoticeKey) -> bool,
) -> Result<Vec<NoticeKey>, DatabaseError> {
    let unsent: Vec<String> = write.session.run(UNSENT, &[&subject.key_prefix(), &write.now_ms]).await?.column()?;
    let mut keys: Vec<NoticeKey> = unsent.iter().filter_map(|key| key.parse().ok()).collect();
    keys.retain(|key| key.phase == Phase::Begin && is_outdated(key));

    for key in &keys {
        write.session.run(DELETE, &[&key.to_string()]).await?;
    }
    Ok(keys)
}
