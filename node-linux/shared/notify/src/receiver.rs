//! Sends one request to a webhook or a service, and decides by the response whether it is done, retried or refused.

use std::time::Duration;

use reqwest::{
    RequestBuilder, Response, StatusCode,
    header::{CONTENT_TYPE, HeaderMap},
};
use serde_json::Value;
use symphony_adapters::tls;
use symphony_model::alert::destination::Service;
use thiserror::Error;
use tokio::time::timeout;

use crate::refusal;

/// Longest delivery.
pub const TIMEOUT: Duration = Duration::from_secs(10);

/// Most bytes of a response that are read.
const RESPONSE_SIZE_MAX: usize = 16 << 10;
/// The same for a monitor. The form of a login page can follow long styles and scripts.
const MONITOR_RESPONSE_SIZE_MAX: usize = 1 << 20;

/// The errors of Slack's API that are worth a retry.
const SLACK_OUTAGES: [&str; 6] =
    ["fatal_error", "internal_error", "rate_limited", "ratelimited", "request_timeout", "service_unavailable"];

/// The reply of healthchecks.io, with the status 200, to the URL of a check that does not exist.
const UNKNOWN_CHECK: &str = "OK (not found)";

/// Why a receiver did not take a request. It never shows the URL, whose path is often a secret.
#[derive(Debug, Error)]
pub enum WebhookError {
    /// Another attempt may succeed.
    #[error("{receiver} is not available: {reason}")]
    Temporary {
        /// The service, "the webhook" or "the monitor".
        receiver: &'static str,
        /// The error, or the status of the response.
        reason: String,
        /// The pause that the receiver asks for.
        wait: Option<Duration>,
    },
    /// The receiver would refuse it again.
    #[error("{receiver} answers {response}: check the URL and the receiver")]
    Refused {
        /// The service, "the webhook" or "the monitor".
        receiver: &'static str,
        /// The status of the refusal, if it has one.
        status: Option<StatusCode>,
        /// The status, and the receiver's reason.
        response: String,
    },
}

/// The kind of a receiver, and the secrets that no error may repeat.
#[derive(Clone, Copy)]
pub(crate) struct Receiver<'a> {
    pub(crate) kind: ReceiverKind,
    pub(crate) secrets: &'a [String],
}

/// What answers a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ReceiverKind {
    /// The user's own program, whose status alone counts.
    Webhook,
    Service(Service),
    /// The server of `monitor.url`.
    Monitor,
}

impl Receiver<'_> {
    /// Sends a request with JSON, unless that is empty. Returns the JSON of a successful response, or else null.
    pub(crate) async fn send(self, request: RequestBuilder, json: String) -> Result<Value, WebhookError> {
        let request =
            if json.is_empty() { request } else { request.header(CONTENT_TYPE, "application/json").body(json) };
        self.read(request.send().await.map_err(|error| self.failure(error))?).await
    }

    pub(crate) async fn read(self, mut response: Response) -> Result<Value, WebhookError> {
        let size_max = match self.kind {
            ReceiverKind::Monitor => MONITOR_RESPONSE_SIZE_MAX,
            ReceiverKind::Webhook | ReceiverKind::Service(_) => RESPONSE_SIZE_MAX,
        };
        let mut body = Vec::new();
        // The timeout is ignored, because the status has arrived already. Otherwise a body that never ends would count as
        // a failure, and the retry would send the message twice.
        let _ = timeout(TIMEOUT / 5, async {
            while let Some(chunk) = response.chunk().await.ok().flatten().filter(|_| body.len() < size_max) {
                body.extend(chunk);
            }
        })
        .await;
        self.judge(response.status(), response.headers(), &String::from_utf8_lossy(&body))
    }

    /// Returns the JSON of a response, unless it says that the request had no effect.
    pub(crate) fn judge(self, status: StatusCode, headers: &HeaderMap, body: &str) -> Result<Value, WebhookError> {
        let json: Value = serde_json::from_str(body).unwrap_or_default();
        let response =
            refusal::reason(body, self.secrets).map_or(status.to_string(), |it| format!("{status} ({it:?})"));
        let is_outage = json.get("error").and_then(Value::as_str).is_some_and(|it| SLACK_OUTAGES.contains(&it));
        let later = || Err(self.temporary(format!("it answers {response}"), refusal::wait(headers, body)));
        let refused = |response| Err(WebhookError::Refused { receiver: self.name(), status: Some(status), response });
        match (self.kind, status.as_u16()) {
            // With 424, a service behind the Apprise server has failed.
            (_, 408 | 409 | 425 | 429 | 500..) | (ReceiverKind::Service(Service::Apprise), 424) => later(),
            (ReceiverKind::Service(Service::Apprise), 204) => {
                refused(format!("{status}, as it has no configuration for this key"))
            }
            (ReceiverKind::Service(Service::Slack), _) if is_outage => later(),
            _ if !status.is_success() => refused(response),
            (ReceiverKind::Webhook, _) => Ok(json),
            // Slack's API refuses with the status 200.
            _ if json.get("ok") == Some(&Value::Bool(false)) => refused(response),
            (ReceiverKind::Service(_), _) if is_web_page(body) => {
                refused("with a web page, such as the login of a proxy".into())
            }
            // The owner's own monitor may confirm with a page. A redirect to a login is refused above, by its status.
            (ReceiverKind::Monitor, _) if has_form(body) => refused("with a form, such as the login of a proxy".into()),
            (ReceiverKind::Monitor, _) if body.trim() == UNKNOWN_CHECK => {
                refused(format!("{UNKNOWN_CHECK:?}, as it knows no such check"))
            }
            _ => Ok(json),
        }
    }

    /// Returns the text at a JSON pointer of a response.
    pub(crate) fn member(self, response: &Value, pointer: &str) -> Result<String, WebhookError> {
        let text = response.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
        text.ok_or_else(|| self.refused(format!("without `{}`", pointer.trim_start_matches('/'))))
    }

    fn name(self) -> &'static str {
        match self.kind {
            ReceiverKind::Webhook => "the webhook",
            ReceiverKind::Service(service) => service.name(),
            ReceiverKind::Monitor => "the monitor",
        }
    }

    pub(crate) fn refused(self, response: String) -> WebhookError {
        WebhookError::Refused { receiver: self.name(), status: None, response }
    }

    pub(crate) fn temporary(self, reason: String, wait: Option<Duration>) -> WebhookError {
        WebhookError::Temporary { receiver: self.name(), reason, wait }
    }

    pub(crate) fn failure(self, error: reqwest::Error) -> WebhookError {
        self.temporary(tls::describe(&error.without_url()), None)
    }
}

fn is_web_page(body: &str) -> bool {
    // A comment or a declaration of XML may come first.
    markup(body).is_some_and(|markup| markup.contains("<!doctype html") || markup.contains("<html"))
}

fn has_form(body: &str) -> bool {
    // `<format>` is another tag.
    let ends_name = |rest: &str| rest.starts_with(|next: char| next == '>' || next.is_ascii_whitespace());
    markup(body).is_some_and(|markup| markup.split("<form").skip(1).any(ends_name))
}

/// Returns a body in lower case, if it begins with a tag.
fn markup(body: &str) -> Option<String> {
    let body = body.trim_start_matches('\u{feff}').trim_start();
    body.starts_with('<').then(|| body.to_ascii_lowercase())
}
