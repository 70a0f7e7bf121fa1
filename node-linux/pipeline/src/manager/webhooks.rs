//! Posts the rows of the outbox that go to a webhook. They are claimed, retried and given up as mails are.

use std::time::Duration;

use futures_util::future::join_all;
use metrics::counter;
use symphony_model::records::{ClaimedMail, MailOutcome};
use symphony_protocols::tls::Tls;
use symphony_store::{DatabaseError, Store};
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
    database: Store,
    route: Route,
    tls: Tls,
    /// Made for the first request, because it reads the system's certificates.
    client: OnceCell<WebhookClient>,
}

impl Webhooks {
    pub(super) fn new(database: Store, route: Route, tls: Tls) -> Self {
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
            self.database.rest().await;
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

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use axum::{
        Router,
        extract::Path,
        http::{HeaderMap, StatusCode},
        routing::post,
    };
    use serde_json::{Value, json};
    use symphony_model::{
        alert::{Channel, Event, Rule},
        records::{Incoming, Leader, Token},
    };

    use super::*;
    use crate::alerts::Notices;

    #[tokio::test]
    async fn a_request_is_repeated_with_its_key_or_given_up_without_its_url() {
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let receive = async move |Path(status): Path<u16>, headers: HeaderMap, body: String| {
            log.lock().unwrap().push((status, headers["idempotency-key"].clone(), body));
            StatusCode::from_u16(status).unwrap()
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(axum::serve(listener, Router::new().route("/secret/{status}", post(receive))).into_future());

        let folder = tempfile::tempdir().unwrap();
        let database = Store::open(&format!("sqlite:{}/data", folder.path().display()), None).await.unwrap();
        let token = Token { term: 1, holder: 1 };
        let leader = Leader { token: token.clone(), url: String::new() };
        database.promote(&leader, crate::wording::new_leader(&leader, None)).await.unwrap();
        let rules = [204, 404, 503].map(|status| {
            let webhook = Some(format!("http://{address}/secret/{status}"));
            let channel = Channel { rule: status.to_string(), to: Vec::new(), webhook };
            Rule { channel, events: vec![Event::New], ..Rule::default() }
        });
        let item = json!({"id": "a", "site": "s", "url": "u", "title": "Lamp", "fields": {}, "scraped_at_ms": 1});
        let batch = [Incoming::new("m", serde_json::from_value(item).unwrap())];
        database.store_items(&token, &batch, &rules.into_iter().collect()).await.unwrap();
        let word = |channel: &_, bundle| Notices::new("").of_alerts(channel, bundle);
        database.bundle_alerts(&token, &database.due_channels().await.unwrap(), word).await.unwrap();

        let webhooks = Webhooks::new(database.clone(), Route::new(), Tls::new(None).unwrap());
        while received.lock().unwrap().len() < 4 {
            for row in database.claim_webhooks(&token, AT_ONCE, CLAIM_FOR).await.unwrap() {
                webhooks.post(&row).await;
            }
            sleep(Duration::from_millis(50)).await;
        }
        let (dead, total) = database.dead_mails(9).await.unwrap();
        assert!(total == 1 && dead[0].error.contains("404") && !format!("{dead:?}").contains("secret"), "{dead:?}");
        let mut received = received.lock().unwrap().clone();
        received.sort();
        assert_eq!(received.iter().map(|request| request.0).collect::<Vec<_>>(), [204, 404, 503, 503]);
        assert!(received[2] == received[3] && received[0].1 != received[1].1);
        let body: Value = serde_json::from_str(&received[0].2).unwrap();
        assert_eq!((&body["text"], &body["alerts"][0]["events"]), (&json!("Lamp: new"), &json!(["new"])));
    }
}
