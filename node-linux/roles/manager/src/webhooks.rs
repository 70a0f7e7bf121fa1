//! Posts the rows of the outbox that go to a webhook or a service. They are claimed, retried and given up as mails are.

use std::{sync::Arc, time::Duration};

use metrics::counter;
use symphony_adapters::tls::Tls;
use symphony_model::records::{ClaimedMail, MailOutcome};
use symphony_notify::{
    services,
    webhook::{self, WebhookClient, WebhookError},
};
use symphony_store::{DatabaseError, Store};
use tokio::{sync::OnceCell, task::JoinSet, time::sleep};
use tokio_util::sync::CancellationToken;

use super::mails::{after_temporary_failure, drained, store_outcome};
use crate::known_leader::KnownLeader;

/// Time between checks of an empty outbox.
const EVERY: Duration = Duration::from_secs(1);
/// Most requests at the same time. One receiver gets only a few of them, so a receiver that hangs delays no other.
const AT_ONCE: u32 = 128;
/// Duration of a claim: longer than a request and storing its outcome.
const CLAIM_FOR: Duration = webhook::TIMEOUT.saturating_mul(3);

/// Posts alerts to webhooks and services.
pub(crate) struct Webhooks {
    database: Store,
    known_leader: KnownLeader,
    tls: Tls,
    /// Made for the first request, because it reads the system's certificates.
    client: OnceCell<WebhookClient>,
}

impl Webhooks {
    pub(crate) fn new(database: Store, known_leader: KnownLeader, tls: Tls) -> Self {
        Self { database, known_leader, tls, client: OnceCell::new() }
    }

    /// Posts until `shutdown`, and finishes the current requests.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let mut requests = JoinSet::new();
        shutdown.run_until_cancelled(Arc::new(self).claim(&mut requests)).await;
        tokio::select! {
            _ = requests.join_all() => {}
            () = drained(&shutdown) => {}
        }
    }

    /// Claims due rows, as far as there is room for their requests. The end of a request may let the next row go.
    async fn claim(self: Arc<Self>, requests: &mut JoinSet<()>) {
        loop {
            while requests.try_join_next().is_some() {}
            let limit = AT_ONCE.saturating_sub(u32::try_from(requests.len()).unwrap_or(AT_ONCE));
            if let Some(leader) = self.known_leader.current().filter(|_| limit > 0) {
                match self.database.claim_webhooks(&leader.token, limit, CLAIM_FOR).await {
                    Ok(rows) => {
                        for row in rows {
                            let webhooks = Arc::clone(&self);
                            requests.spawn(async move { webhooks.post(&row).await });
                        }
                    }
                    Err(DatabaseError::Fenced(fence)) => self.known_leader.follow_fence(fence),
                    Err(error) => tracing::debug!(%error, "cannot read the outbox"),
                }
            }
            tokio::select! {
                Some(_) = requests.join_next() => {}
                // If this process is the only writer and has not written lately, `rest` adds a pause, which a write ends.
                () = sleep(EVERY) => self.database.rest().await,
            }
        }
    }

    async fn post(&self, row: &ClaimedMail) {
        let ClaimedMail { id, mail, attempts, .. } = row;
        // If the database does not answer, no outcome is stored, and the row is claimed again when this claim ends.
        let Ok((envelope, _)) = self.database.mail_envelope(*id).await else { return };
        // Only rows with a webhook are claimed, so none means that the row has been deleted or changed since.
        let Some(target) = envelope.webhook else { return };
        let posted = async {
            let client = self.client.get_or_try_init(async || WebhookClient::new(&self.tls)).await?;
            client.post(&target, &mail.key, mail.body.clone()).await
        };
        let (outcome, wait) = match posted.await {
            Ok(()) => (MailOutcome::Sent, None),
            Err(error @ WebhookError::Temporary { wait, .. }) => {
                (after_temporary_failure(error.to_string(), None, *attempts), wait)
            }
            Err(error @ WebhookError::Refused { .. }) => (MailOutcome::Dead { error: error.to_string() }, None),
        };
        // The pause is the longer of two: the one that the receiver asks for, and its service's least time between
        // messages. It holds for all rows of the receiver, and for all managers.
        if let Some(pause) = wait.max(target.destination().map(|it| services::pause(it.service))) {
            store_outcome(*id, || self.database.pause_receiver(*id, pause)).await;
        }
        let key = &mail.key;
        let subject = &mail.subject;
        let label = match &outcome {
            MailOutcome::Sent => {
                tracing::info!(key, subject, "alerts posted");
                "sent"
            }
            MailOutcome::Retry { delay, error, .. } => {
                tracing::warn!(key, subject, error, delay = ?wait.unwrap_or_default().max(*delay), "cannot post the alerts yet");
                "retried"
            }
            MailOutcome::Dead { error } => {
                tracing::error!(key, subject, error, "request to a webhook given up");
                "dead"
            }
        };
        counter!("symphony_manager_webhooks_total", "outcome" => label).increment(1);
        store_outcome(*id, || self.database.settle_mail(row, &outcome)).await;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use axum::{
        Router,
        extract::Path,
        http::{HeaderMap, StatusCode},
        routing::post,
    };
    use serde_json::{Value, json};
    use symphony_model::{
        alert::{Event, Recipients, Rule},
        records::{Incoming, Leader, Token},
    };

    use super::*;
    use symphony_notify::Notices;

    #[tokio::test]
    async fn a_request_is_repeated_with_its_key_or_given_up_without_its_url() {
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let receive = async move |Path(status): Path<u16>, headers: HeaderMap, body: String| {
            log.lock().unwrap().push((status, headers["idempotency-key"].clone(), body));
            (StatusCode::from_u16(status).unwrap(), [("retry-after", if status == 429 { "3600" } else { "0" })])
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        tokio::spawn(axum::serve(listener, Router::new().route("/secret/{status}", post(receive))).into_future());

        let folder = tempfile::tempdir().unwrap();
        let database = Store::open(&format!("sqlite:{}/data", folder.path().display()), None).await.unwrap();
        let token = Token { term: 1, holder: 1 };
        let leader = Leader { token: token.clone(), url: String::new() };
        crate::testing::promote(&database, &leader).await;
        let rules = [204, 404, 429, 503].map(|status| {
            let webhook = Some(format!("http://{address}/secret/{status}").into());
            let channel = Recipients { rule: status.to_string(), webhook, ..Recipients::default() };
            Rule { recipients: channel, events: vec![Event::New], ..Rule::default() }
        });
        let item =
            json!({"id": "a", "site": "s", "url": "u", "title": "<!here> Lamp", "fields": {}, "scraped_at_ms": 1});
        let batch = [Incoming::new("m", serde_json::from_value(item).unwrap())];
        database.store_items(&token, &batch, &rules.into_iter().collect()).await.unwrap();
        let word =
            |channel: &_, bundle| Notices::new("", Arc::new(symphony_notify::PlainPhrasing)).alerts(channel, bundle);
        database.bundle_alerts(&token, &database.due_recipients().await.unwrap(), word).await.unwrap();

        let webhooks = Webhooks::new(database.clone(), KnownLeader::new(), Tls::new(None).unwrap());
        while received.lock().unwrap().len() < 5 {
            for row in database.claim_webhooks(&token, AT_ONCE, CLAIM_FOR).await.unwrap() {
                webhooks.post(&row).await;
            }
            sleep(Duration::from_millis(50)).await;
        }
        let (dead, total) = database.dead_mails(9).await.unwrap();
        assert!(total == 1 && dead[0].error.contains("404") && !format!("{dead:?}").contains("secret"), "{dead:?}");
        let mut received = received.lock().unwrap().clone();
        received.sort();
        assert_eq!(received.iter().map(|request| request.0).collect::<Vec<_>>(), [204, 404, 429, 503, 503]);
        assert!(received[3] == received[4] && received[0].1 != received[1].1);
        let body: Value = serde_json::from_str(&received[0].2).unwrap();
        assert_eq!((&body["text"], &body["alerts"][0]["events"]), (&json!("‹!here› Lamp: new"), &json!(["new"])));
    }
}
