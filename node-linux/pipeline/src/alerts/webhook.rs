//! Posts alerts to a webhook.

use std::time::Duration;

use reqwest::{Certificate, Client, StatusCode, header::CONTENT_TYPE, redirect};
use symphony_model::api::IDEMPOTENCY_KEY_HEADER;
use symphony_protocols::tls::{self, Tls};
use thiserror::Error;

/// Longest request.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// Why a webhook did not take a request. It never shows the URL, whose path is often a secret.
#[derive(Debug, Error)]
pub enum WebhookError {
    /// Another attempt may succeed.
    #[error("the webhook is not available: {0}")]
    Temporary(String),
    /// The receiver would refuse it again.
    #[error("the webhook answers {0}: check the rule's URL and the receiver")]
    Refused(StatusCode),
}

/// A client that trusts the system's certificate authorities and the configured ones, and follows no redirect.
#[derive(Debug)]
pub struct WebhookClient(Client);

impl WebhookClient {
    /// Returns a client, or why there is none.
    pub fn new(settings: &Tls) -> Result<Self, WebhookError> {
        tls::install_provider();
        let authorities = settings.authorities().iter().map(|authority| Certificate::from_der(authority));
        let builder = Client::builder().tls_certs_merge(authorities.collect::<Result<Vec<_>, _>>()?);
        let builder = builder.redirect(redirect::Policy::none()).timeout(TIMEOUT).pool_max_idle_per_host(0);
        Ok(Self(builder.user_agent(concat!("symphony/", env!("CARGO_PKG_VERSION"))).build()?))
    }

    /// Posts JSON with an idempotency key.
    pub async fn post(&self, url: &str, key: &str, json: String) -> Result<(), WebhookError> {
        let request = self.0.post(url).header(IDEMPOTENCY_KEY_HEADER, key).header(CONTENT_TYPE, "application/json");
        let status = request.body(json).send().await?.status();
        match status.as_u16() {
            200..300 => Ok(()),
            408 | 409 | 425 | 429 | 500.. => Err(WebhookError::Temporary(format!("it answers {status}"))),
            _ => Err(WebhookError::Refused(status)),
        }
    }
}

impl From<reqwest::Error> for WebhookError {
    fn from(error: reqwest::Error) -> Self {
        Self::Temporary(tls::describe(&error.without_url()))
    }
}
