//! Posts alerts to a webhook or a notification service.

mod matrix;
#[cfg(test)]
mod tests;

use std::time::Duration;

use reqwest::{
    Certificate, Client, RequestBuilder, Response, StatusCode,
    header::{CONTENT_TYPE, HeaderMap},
    redirect,
};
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

use super::{encoded, refusal, services};

/// Longest delivery.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// Most bytes of an answer that are read.
const ANSWER_SIZE_MAX: usize = 16 << 10;

/// The errors of Slack's API that pass.
const SLACK_OUTAGES: [&str; 6] =
    ["fatal_error", "internal_error", "rate_limited", "ratelimited", "request_timeout", "service_unavailable"];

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
        /// The status of the refusal, if it has one.
        status: Option<StatusCode>,
        /// The status, and the receiver's reason.
        answer: String,
    },
}

/// A client that trusts the system's certificate authorities and the configured ones, and follows no redirect.
pub struct WebhookClient {
    client: Client,
    rooms: matrix::Rooms,
}

/// The service of a receiver, unless it is a webhook, and what its answers must not show.
#[derive(Clone, Copy)]
struct Receiver<'a> {
    service: Option<Service>,
    secrets: &'a [String],
}

const WEBHOOK: Receiver<'static> = Receiver { service: None, secrets: &[] };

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
        let receiver = Receiver { service: destination.as_ref().map(|it| it.service), secrets: &secrets };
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
        let user = self.slack_user(receiver, to).await?;
        let body = services::body(user.as_ref().unwrap_or(to), &message);
        let request = self.client.post(services::url(to));
        let request = match (to.service, &to.login) {
            (Service::Matrix, _) => return self.rooms.send(&self.client, receiver, to, key, &body).await,
            (Service::Gotify, Some(Login::Token(token))) => request.header("x-gotify-key", token),
            (_, Some(Login::Token(token))) => request.bearer_auth(token),
            (_, Some(Login::Password(user, password))) => request.basic_auth(user, Some(password)),
            (_, None) => request,
        };
        receiver.ask(request, body.to_string()).await.map(drop)
    }

    /// Returns the destination with the id of the user, if its target is a mail address in Slack.
    async fn slack_user(&self, receiver: Receiver<'_>, to: &Destination) -> Result<Option<Destination>, WebhookError> {
        let is_address = |target: &&str| to.service == Service::Slack && target.find('@').is_some_and(|at| at > 0);
        let Some(address) = to.target.as_deref().filter(is_address) else { return Ok(None) };
        let Some(Login::Token(token)) = &to.login else {
            return Err(receiver.refused("only a bot that asks for the user of a mail address".into()));
        };
        let url = to.endpoint.replace("chat.postMessage", &format!("users.lookupByEmail?email={}", encoded(address)));
        let found = receiver.ask(self.client.get(url).bearer_auth(token), String::new()).await?;
        Ok(Some(Destination { target: Some(receiver.member(&found, "/user/id")?), ..to.clone() }))
    }
}

impl Receiver<'_> {
    /// Sends a request with JSON, unless that is empty. Returns the JSON of a successful answer, or else null.
    async fn ask(self, request: RequestBuilder, json: String) -> Result<Value, WebhookError> {
        let request =
            if json.is_empty() { request } else { request.header(CONTENT_TYPE, "application/json").body(json) };
        self.read(request.send().await.map_err(|error| self.failure(error))?).await
    }

    async fn read(self, mut response: Response) -> Result<Value, WebhookError> {
        let mut body = Vec::new();
        // The status decides. A body that never ends must not cause a second message.
        let _ = timeout(TIMEOUT / 5, async {
            while let Some(chunk) = response.chunk().await.ok().flatten().filter(|_| body.len() < ANSWER_SIZE_MAX) {
                body.extend(chunk);
            }
        })
        .await;
        self.judge(response.status(), response.headers(), &String::from_utf8_lossy(&body))
    }

    /// Returns the JSON of an answer, unless it says that the request had no effect.
    fn judge(self, status: StatusCode, headers: &HeaderMap, body: &str) -> Result<Value, WebhookError> {
        let json: Value = serde_json::from_str(body).unwrap_or_default();
        let answer = refusal::reason(body, self.secrets).map_or(status.to_string(), |it| format!("{status} ({it:?})"));
        let is_passing = json.get("error").and_then(Value::as_str).is_some_and(|it| SLACK_OUTAGES.contains(&it));
        let later = || Err(self.temporary(format!("it answers {answer}"), refusal::wait(headers, body)));
        let refused = |answer| Err(WebhookError::Refused { receiver: self.name(), status: Some(status), answer });
        match (self.service, status.as_u16()) {
            // With 424, a service behind the Apprise server has failed.
            (_, 408 | 409 | 425 | 429 | 500..) | (Some(Service::Apprise), 424) => later(),
            (Some(Service::Apprise), 204) => refused(format!("{status}, as it has no configuration for this key")),
            (Some(Service::Slack), _) if is_passing => later(),
            _ if !status.is_success() => refused(answer),
            // Slack's API refuses with the status 200.
            (Some(_), _) if json.get("ok") == Some(&Value::Bool(false)) => refused(answer),
            (Some(_), _) if is_web_page(body) => refused("with a web page, such as the login of a proxy".into()),
            _ => Ok(json),
        }
    }

    /// Returns the text at a JSON pointer of an answer.
    fn member(self, answer: &Value, pointer: &str) -> Result<String, WebhookError> {
        let text = answer.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
        text.ok_or_else(|| self.refused(format!("without `{}`", pointer.trim_start_matches('/'))))
    }

    fn name(self) -> &'static str {
        self.service.map_or("the webhook", Service::name)
    }

    fn refused(self, answer: String) -> WebhookError {
        WebhookError::Refused { receiver: self.name(), status: None, answer }
    }

    fn temporary(self, reason: String, wait: Option<Duration>) -> WebhookError {
        WebhookError::Temporary { receiver: self.name(), reason, wait }
    }

    fn failure(self, error: reqwest::Error) -> WebhookError {
        self.temporary(tls::describe(&error.without_url()), None)
    }
}

fn is_web_page(body: &str) -> bool {
    let body = body.trim_start().to_ascii_lowercase();
    body.starts_with("<!doctype html") || body.starts_with("<html")
}

/// Returns the parts of a webhook's URL that may be secrets.
fn secrets_of(url: &str) -> Vec<String> {
    let Ok(url) = Url::parse(url) else { return Vec::new() };
    let parts = url.path().split('/').chain(url.password()).chain([url.username(), url.query().unwrap_or_default()]);
    parts.map(str::to_owned).chain(url.query_pairs().map(|(_, value)| value.into_owned())).collect()
}
