//! Sends the mails about faults. They bypass the outbox, because the database may be the fault.

use std::{sync::Arc, time::Duration};

use symphony_client::WebClient;
use symphony_config::Config;
use symphony_pipeline::{
    access::random_secret,
    faults::{CLAIMS_PATH, Event, MailClaim, MailGrant, MailedFault, News, wording},
    stages::{SOURCE_TIMEOUT, within},
};
use symphony_protocols::{
    backoff::Backoff,
    smtp::{MailError, Mailer, OutgoingMail},
    unix_time::now_ms,
};
use symphony_store::Store;
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;

use super::SharedLog;
use crate::{known_leader::KnownLeader, mails};

/// The name under which the database keeps the faults that were mailed.
const PREFERENCE: &str = "mailed_faults";
/// Backoff between attempts to send a mail.
const RETRY_MIN: Duration = Duration::from_secs(5);
const RETRY_MAX: Duration = Duration::from_secs(120);

/// Sends the mails that a log has due.
pub(crate) struct Reporter {
    pub(super) log: SharedLog,
    /// Why the mail that is due has not left.
    pub(crate) error: watch::Sender<Option<String>>,
    /// Tells this run of the manager from others.
    name: String,
    /// Base URLs of the web nodes, in the same order on every manager.
    web: Vec<String>,
    client: WebClient,
    public_url: Option<String>,
    backoff: Backoff,
    retry_at: Option<Instant>,
}

/// Keeps the faults that were mailed through a restart.
pub(crate) struct MailedStore {
    pub(crate) database: Store,
    pub(crate) known_leader: KnownLeader,
}

impl Reporter {
    pub(crate) fn new(log: SharedLog, config: &Config, client: WebClient) -> Self {
        let mut web = config.manager.web.clone();
        web.sort();
        Self {
            log,
            error: watch::Sender::default(),
            name: random_secret().unwrap_or_else(|_| now_ms().to_string()),
            web,
            client,
            public_url: config.web.public_url.clone(),
            backoff: Backoff::new(RETRY_MIN, RETRY_MAX),
            retry_at: None,
        }
    }

    /// Acts on each change of the log, until `shutdown`.
    pub(crate) async fn run(
        mut self,
        store: MailedStore,
        mailer: watch::Receiver<Option<Arc<Mailer>>>,
        shutdown: CancellationToken,
    ) {
        let mut changes = self.log.subscribe();
        let mut is_restored = false;
        // The mails of a manager that has waited for the database.
        let mut is_unsaved = !self.log.borrow().mailed().is_empty();
        loop {
            if !is_restored && let Some(mailed) = store.load().await {
                self.log.send_modify(|log| log.restore(mailed));
                is_restored = true;
            }

            let mailer = mailer.borrow().clone();
            is_unsaved |= tokio::select! {
                has_sent = self.send_due(mailer.as_deref()) => has_sent,
                () = mails::drained(&shutdown) => return,
            };
            if is_restored && is_unsaved {
                let mailed = self.log.borrow().mailed();
                is_unsaved = !store.save(&mailed).await;
            }

            if shutdown.run_until_cancelled(changes.changed()).await.is_none() {
                return;
            }
        }
    }

    /// Sends the mail that is due, if any. Returns whether the log has noted a mail.
    pub(super) async fn send_due(&mut self, mailer: Option<&Mailer>) -> bool {
        let mut news = self.log.borrow().due(now_ms());
        let Some(mailer) = mailer.filter(|_| !news.is_empty()) else {
            self.end_retries();
            // Without a signal, because this task would wake itself.
            self.log.send_if_modified(|log| {
                log.forget_ended();
                false
            });
            return false;
        };
        if self.retry_at.is_some_and(|at| Instant::now() < at) {
            return false;
        }

        let MailGrant { sent, pending } = self.claim(&news, false).await;
        self.log.send_if_modified(|log| {
            log.postpone_ends(&pending, now_ms());
            false
        });
        // These stay due, because the other manager may fail.
        news.retain(|news| !pending.contains(&news.fault.id));
        let own: Vec<_> = news.iter().filter(|news| !sent.contains(&news.fault.id)).cloned().collect();
        if let Err(error) = self.send(mailer, &own).await {
            tracing::warn!(%error, "cannot send the mail about a fault yet");
            self.error.send_replace(Some(error.to_string()));
            self.retry_at = Some(Instant::now() + self.backoff.next_wait());
            return false;
        }
        self.end_retries();
        if news.is_empty() {
            return false;
        }

        self.log.send_modify(|log| log.note_mail(&news, now_ms()));
        self.claim(&own, true).await;
        true
    }

    /// Returns which of the news other managers mail. If no web node can tell, two mails are better than none.
    async fn claim(&self, news: &[News], is_sent: bool) -> MailGrant {
        let mut claim = MailClaim { manager: self.name.clone(), lasting: Vec::new(), ended: Vec::new(), is_sent };
        for News { fault, event } in news {
            match event {
                Event::Lasted | Event::Continues => claim.lasting.push(fault.id.clone()),
                Event::Ended { .. } => claim.ended.push(fault.id.clone()),
            }
        }

        for url in &self.web {
            if let Ok(grant) = self.client.post_json(url, CLAIMS_PATH, &claim, SOURCE_TIMEOUT).await {
                return grant;
            }
        }
        MailGrant::default()
    }

    async fn send(&self, mailer: &Mailer, news: &[News]) -> Result<(), MailError> {
        let Some(text) = wording::mail(news, self.public_url.as_deref()) else { return Ok(()) };
        // The Message-ID also has a hash of the text, which names the start of each fault.
        let mail = OutgoingMail { id: "fault".to_owned(), subject: text.subject, text: text.body };
        let receipt = mailer.send_except(&mail, &[], None, &[]).await?;
        // One wrong address must not repeat the mail to the others.
        if receipt.accepted.is_empty() {
            receipt.result()?;
        }
        tracing::info!(subject = mail.subject, "mail sent");
        mails::count("sent");
        Ok(())
    }

    fn end_retries(&mut self) {
        self.error.send_replace(None);
        self.retry_at = None;
        self.backoff.reset();
    }
}

impl MailedStore {
    /// Returns none if the database does not answer.
    async fn load(&self) -> Option<Vec<MailedFault>> {
        let stored = within(SOURCE_TIMEOUT, self.database.preference(PREFERENCE)).await;
        Some(stored.ok()?.unwrap_or_default())
    }

    /// Returns whether they are stored.
    async fn save(&self, mailed: &[MailedFault]) -> bool {
        let Some(leader) = self.known_leader.current() else { return false };
        within(SOURCE_TIMEOUT, self.database.set_preference(&leader.token, PREFERENCE, &mailed)).await.is_ok()
    }
}
