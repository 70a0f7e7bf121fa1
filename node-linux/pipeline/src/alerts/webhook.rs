//! Posts alerts to a webhook or a notification service.

mod matrix;

use std::time::Duration;

use reqwest::{Certificate, Client, RequestBuilder, header::CONTENT_TYPE, redirect};
use serde_json::Value;
use symphony_model::{
    alert::{
        Destination, Message,
        destination::{Login, Service},
    },
    api::IDEMPOTENCY_KEY_HEADER,
};
use symphony_protocols::tls::{self, Tls};
use thiserror::Error;
use tokio::time::timeout;
use url::Url;

use super::{refusal, services};

/// Longest delivery.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// Most bytes of an answer that are read.
const ANSWER_SIZE_MAX: usize = 16 << 10;

/// Why a receiver did not take a request. It never shows the URL, whose path is often a secret.
#[derive(Debug, Error)]
pub enum WebhookError {
    /// Another attempt may succeed.
    #[error("{receiver} is not available: {reason}")]
    Temporary {
        /// The service, or "the webhook".
        receiver: &'static str,
        /// The error, or the status of the answer.
        reason: String,
        /// The pause that the receiver asks for.
        wait: Option<Duration>,
    },
    /// The receiver would refuse it again.
    #[error("{receiver} answers {answer}: check the URL and the receiver")]
    Refused {
        /// The service, or "the webhook".
        receiver: &'static str,
        /// The status, and the receiver's reason.
        answer: String,
    },
}

/// A client that trusts the system's certificate authorities and the configured ones, and follows no redirect.
pub struct WebhookClient {
    client: Client,
    rooms: matrix::Rooms,
}

/// The name of a receiver, and what its answers must not show.
#[derive(Clone, Copy)]
struct Receiver<'a> {
    name: &'static str,
    secrets: &'a [String],
}

const WEBHOOK: Receiver<'static> = Receiver { name: "the webhook", secrets: &[] };

impl WebhookClient {
    /// Returns a client, or why there is none.
    pub fn new(settings: &Tls) -> Result<Self, WebhookError> {
        tls::install_provider();
        let authorities = settings.authorities().iter().map(|authority| Certificate::from_der(authority));
        let authorities = authorities.collect::<Result<Vec<_>, _>>().map_err(|error| WEBHOOK.failure(error))?;
        let builder = Client::builder().tls_certs_merge(authorities).redirect(redirect::Policy::none());
        let builder = builder.pool_max_idle_per_host(0).user_agent(concat!("symphony/", env!("CARGO_PKG_VERSION")));
        Ok(Self { client: builder.build().map_err(|error| WEBHOOK.failure(error))?, rooms: matrix::Rooms::default() })
    }

    /// Posts the JSON of a row of the outbox to its `address`, with an idempotency key.
    pub async fn post(&self, address: &str, key: &str, json: String) -> Result<(), WebhookError> {
        let destination = Destination::of_address(address);
        let secrets = destination.as_ref().map_or_else(|| secrets_of(address), |it| it.secrets.clone());
        let receiver =
            Receiver { name: destination.as_ref().map_or(WEBHOOK.name, |it| it.service.name()), secrets: &secrets };
        let post = async {
            match &destination {
                Some(destination) => self.notify(receiver, destination, key, &json).await,
                None => {
                    receiver.ask(self.client.post(address).header(IDEMPOTENCY_KEY_HEADER, key), json).await.map(drop)
                }
            }
        };
        let late = |_| Err(receiver.temporary(format!("no answer within {TIMEOUT:?}"), None));
        timeout(TIMEOUT, post).await.unwrap_or_else(late)
    }

    async fn notify(
        &self,
        receiver: Receiver<'_>,
        to: &Destination,
        key: &str,
        json: &str,
    ) -> Result<(), WebhookError> {
        let message: Message =
            serde_json::from_str(json).map_err(|error| receiver.temporary(error.to_string(), None))?;
        let (body, request) = (services::body(to, &message), self.client.post(&to.endpoint));
        let request = match (to.service, &to.login) {
            (Service::Matrix, _) => return self.rooms.send(&self.client, receiver, to, key, &body).await,
            (Service::Gotify, Some(Login::Token(token))) => request.header("x-gotify-key", token),
            (_, Some(Login::Token(token))) => request.bearer_auth(token),
            (_, Some(Login::Password(user, password))) => request.basic_auth(user, Some(password)),
            (_, None) => request,
        };
        let answer = receiver.ask(request, body.to_string()).await?;
        // Slack's API refuses with the status 200.
        if answer.get("ok") == Some(&Value::Bool(false)) {
            let reason = refusal::reason(&answer.to_string(), receiver.secrets).unwrap_or_default();
            return Err(WebhookError::Refused { receiver: receiver.name, answer: format!("{reason:?}") });
        }
        Ok(())
    }
}

impl Receiver<'_> {
    /// Sends a request with JSON, unless that is empty. Returns the JSON of a successful answer, or else null.
    async fn ask(self, request: RequestBuilder, json: String) -> Result<Value, WebhookError> {
        let request =
            if json.is_empty() { request } else { request.header(CONTENT_TYPE, "application/json").body(json) };
        let mut response = request.send().await.map_err(|error| self.failure(error))?;
        let mut body = Vec::new();
        // The status decides. A body that never ends must not cause a second message.
        let _ = timeout(TIMEOUT / 5, async {
            while let Some(chunk) = response.chunk().await.ok().flatten().filter(|_| body.len() < ANSWER_SIZE_MAX) {
                body.extend(chunk);
            }
        })
        .await;
        let (status, body) = (response.status(), String::from_utf8_lossy(&body));
        if status.is_success() {
            return Ok(serde_json::from_str(&body).unwrap_or_default());
        }
        let answer = refusal::reason(&body, self.secrets).map_or(status.to_string(), |it| format!("{status} ({it:?})"));
        Err(match status.as_u16() {
            408 | 409 | 425 | 429 | 500.. => {
                self.temporary(format!("it answers {answer}"), refusal::wait(response.headers(), &body))
            }
            _ => WebhookError::Refused { receiver: self.name, answer },
        })
    }

    fn temporary(self, reason: String, wait: Option<Duration>) -> WebhookError {
        WebhookError::Temporary { receiver: self.name, reason, wait }
    }

    fn failure(self, error: reqwest::Error) -> WebhookError {
        self.temporary(tls::describe(&error.without_url()), None)
    }
}

/// Returns the parts of a webhook's URL that may be secrets.
fn secrets_of(url: &str) -> Vec<String> {
    let Ok(url) = Url::parse(url) else { return Vec::new() };
    let parts = url.path().split('/').chain(url.password()).chain([url.username(), url.query().unwrap_or_default()]);
    parts.map(str::to_owned).chain(url.query_pairs().map(|(_, value)| value.into_owned())).collect()
}
