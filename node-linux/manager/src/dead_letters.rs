//! Makes messages dead letters, and puts mails about them into the outbox without delaying the deliveries.

mod collector;
mod store;

use std::time::Duration;

use symphony_model::records::NewMail;
use symphony_protocols::{
    backoff::Backoff,
    broker::{BrokerError, Delivery},
};
use symphony_store::{DatabaseError, Store};
use tokio::{
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

pub(super) use self::{collector::Collector, store::LetterStore};
use crate::known_leader::KnownLeader;

/// Most mails that wait for the database. Further ones are only logged.
const WAITING_MAX: usize = 256;
/// Longest reason in a mail, in characters.
const REASON_LENGTH_MAX: usize = 1000;
/// Longest id in a subject, in characters.
const ID_LENGTH_MAX: usize = 80;
/// Longest id in a key, in characters. The outbox accepts every key of this length.
const KEY_LENGTH_MAX: usize = 120;
/// Attempts to put one mail into the outbox.
const ATTEMPTS_MAX: u32 = 12;
/// Longest attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for waiting mails when the manager stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(9);
/// Backoff between attempts.
const ENQUEUE_BACKOFF_MIN: Duration = Duration::from_millis(200);
const ENQUEUE_BACKOFF_MAX: Duration = Duration::from_secs(30);

/// Makes dead letters, and sends mails about them. Cheap to clone.
#[derive(Clone)]
pub(crate) struct DeadLetters {
    /// Without one, the broker keeps the letters.
    store: Option<LetterStore>,
    mails: mpsc::Sender<NewMail>,
}

/// Receiver of [`DeadLetters`].
pub(crate) struct DeadLetterMails {
    mails: mpsc::Receiver<NewMail>,
}

/// Returns both ends of a channel for mails.
pub(crate) fn channel() -> (DeadLetters, DeadLetterMails) {
    let (sender, receiver) = mpsc::channel(WAITING_MAX);
    (DeadLetters { store: None, mails: sender }, DeadLetterMails { mails: receiver })
}

impl DeadLetters {
    pub(crate) fn kept_in(self, store: LetterStore) -> Self {
        Self { store: Some(store), ..self }
    }

    /// Makes a message a dead letter.
    pub(crate) async fn reject(&self, delivery: Delivery, reason: &str) -> Result<(), BrokerError> {
        match &self.store {
            Some(store) => Box::pin(store.reject(delivery, reason)).await,
            None => delivery.reject(reason).await,
        }
    }

    /// Requests a mail about a message, without waiting.
    pub(crate) fn announce(&self, message_id: &str, reason: &str) {
        if self.mails.try_send(mail(message_id, reason)).is_err() {
            tracing::warn!(message_id, "too many dead letters at once: no mail about this one");
        }
    }
}

impl DeadLetterMails {
    /// Puts mails into the outbox until every [`DeadLetters`] is dropped, or for a while after `shutdown`.
    pub(crate) async fn run(mut self, database: Store, known_leader: KnownLeader, shutdown: CancellationToken) {
        let work = async {
            while let Some(mail) = self.mails.recv().await {
                enqueue(&database, &known_leader, &mail).await;
            }
        };
        tokio::select! {
            () = work => {}
            () = drained(&shutdown) => {}
        }
    }

    #[cfg(test)]
    pub(crate) fn try_next(&mut self) -> Option<NewMail> {
        self.mails.try_recv().ok()
    }
}

async fn drained(shutdown: &CancellationToken) {
    shutdown.cancelled().await;
    sleep(DRAIN_TIMEOUT).await;
}

async fn enqueue(database: &Store, known_leader: &KnownLeader, mail: &NewMail) {
    let mut backoff = Backoff::new(ENQUEUE_BACKOFF_MIN, ENQUEUE_BACKOFF_MAX);
    for _ in 0..ATTEMPTS_MAX {
        if let Some(leader) = known_leader.current() {
            match timeout(ATTEMPT_TIMEOUT, database.enqueue_mail(&leader.token, mail)).await {
                Ok(Ok(_)) => return,
                Ok(Err(DatabaseError::Fenced(leader))) => known_leader.follow_fence(leader),
                Ok(Err(DatabaseError::Invalid(error))) => {
                    tracing::error!(key = mail.key, error, "the outbox refuses the mail about a dead letter");
                    return;
                }
                Ok(Err(error)) => tracing::debug!(key = mail.key, %error, "cannot put the mail into the outbox yet"),
                Err(_) => tracing::debug!(
                    key = mail.key,
                    "cannot put the mail into the outbox yet: the database does not answer"
                ),
            }
        }
        sleep(backoff.next_wait()).await;
    }
    tracing::warn!(key = mail.key, "gave up putting a mail about a dead letter into the outbox");
}

fn mail(message_id: &str, reason: &str) -> NewMail {
    let name: String = message_id.chars().filter(|c| !c.is_control()).take(ID_LENGTH_MAX).collect();
    let reason: String = reason.chars().take(REASON_LENGTH_MAX).collect();
    NewMail {
        key: format!("dead-{}", message_id.chars().take(KEY_LENGTH_MAX).collect::<String>()),
        subject: format!("Dead letter {name}"),
        body: format!("Message {name} cannot be stored and is in the dead-letter queue now.\n\nReason: {reason}\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_stays_one_line() {
        let mail = mail("a\r\nBcc: x", "why");
        assert_eq!(mail.subject, "Dead letter aBcc: x");
        assert!(mail.body.contains("why"));
    }

    #[test]
    fn announcing_never_waits() {
        let (dead_letters, mails) = channel();
        for number in 0..2 * WAITING_MAX {
            dead_letters.announce(&number.to_string(), "why");
        }
        assert_eq!(mails.mails.len(), WAITING_MAX);
    }
}
