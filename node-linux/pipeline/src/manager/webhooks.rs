//! Posts the rows of the outbox that go to a webhook. They are claimed, retried and given up as mails are.

use std::time::Duration;

use futures_util::future::join_all;
use metrics::counter;
use symphony_adapters::{
    database::{Database, DatabaseError},
    tls::Tls,
};
use symphony_model::records::{ClaimedMail, MailOutcome};
use tokio::{sync::OnceCell, time::sleep};
use tokio_util::sync::CancellationToken;

use super::{
    mails::{after_temporary_failure, drained, settle},
    route::Route,
};
use crate::alerts::webhook::{self, WebhookClient, WebhookError};

/// Time between checks of an empty outbox.
const EVERY: Duration = Duration::from_secs(1);
/// Requests at the same time, so that one slow receiver hardly delays the others.
const AT_ONCE: u32 = 8;
/// Duration of a claim: longer than a request and storing its outcome.
const CLAIM_FOR: Duration = webhook::TIMEOUT.saturating_mul(3);

/// Posts alerts to webhooks.
pub(super) struct Webhooks {
    database: Database,
    route: Route,
    tls: Tls,
    /// Made for the first request, because it reads the system's certificates.
    client: OnceCell<WebhookClient>,
}

impl Webhooks {
    pub(super) fn new(database: Database, route: Route, tls: Tls) -> Self {
        Self { database, route, tls, client: OnceCell::new() }
    }

    /// Posts until `shutdown`, and finishes the current requests.
    pub(super) async fn run(self, shutdown: CancellationToken) {
        while let Some(claimed) = shutdown.run_until_cancelled(self.claim()).await {
            tokio::select! {
                _ = join_all(claimed.iter().map(|row| self.post(row))) => {}
                () = drained(&shutdown) => return,
            }
        }
    }

    /// Waits for rows that are due, and claims them.
    async fn claim(&self) -> Vec<ClaimedMail> {
        loop {
            if let Some(leader) = self.route.current() {
                match self.database.claim_webhooks(&leader.token, AT_ONCE, CLAIM_FOR).await {
                    Ok(claimed) if claimed.is_empty() => {}
                    Ok(claimed) => return claimed,
                    Err(DatabaseError::Fenced(fence)) => self.route.follow_fence(fence),
                    Err(error) => tracing::debug!(%error, "cannot read the outbox"),
                }
            }
            sleep(EVERY).await;
        }
    }

    async fn post(&self, row: &ClaimedMail) {
        let ClaimedMail { id, mail, attempts, .. } = row;
        // Without the URL, the row is claimed again when this claim ends.
        let Ok((envelope, _)) = self.database.mail_envelope(*id).await else { return };
        let posted = async {
            let client = self.client.get_or_try_init(async || WebhookClient::new(&self.tls)).await?;
            client.post(&envelope.webhook.unwrap_or_default(), &mail.key, mail.body.clone()).await
        };
        let outcome = match posted.await {
            Ok(()) => MailOutcome::Sent,
            Err(error @ WebhookError::Temporary(_)) => after_temporary_failure(error.to_string(), *attempts),
            Err(error @ WebhookError::Refused(_)) => MailOutcome::Dead { error: error.to_string() },
        };
        let (key, subject) = (&mail.key, &mail.subject);
        let label = match &outcome {
            MailOutcome::Sent => {
                tracing::info!(key, subject, "alerts posted");
                "sent"
            }
            MailOutcome::Retry { delay, error } => {
                tracing::warn!(key, subject, error, ?delay, "cannot post the alerts yet");
                "retried"
            }
            MailOutcome::Dead { error } => {
                tracing::error!(key, subject, error, "request to a webhook given up");
                "dead"
            }
        };
        counter!("symphony_manager_webhooks_total", "outcome" => label).increment(1);
        settle(*id, || self.database.settle_mail(row, &outcome)).await;
    }
}
