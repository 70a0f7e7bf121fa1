//! Access tokens by OAuth 2 client credentials (RFC 6749, section 4.4).
//!
//! A token is requested when it is first needed, and used until a minute before it expires. The request goes only over TLS,
//! and follows no redirect. No error has the secret or a token.

use std::time::Duration;

use reqwest::{StatusCode, header};
use serde_json::Value;
use symphony_model::secret::Secret;
use thiserror::Error;
use tokio::{sync::Mutex, time::timeout};
use url::{Url, form_urlencoded};

use crate::{
    echo,
    http::{ClientError, client},
    lease::{BootTime, Lease},
    tls::Tls,
};

/// Longest request for a token.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Largest response, in bytes. Microsoft's tokens have about 2 KiB.
const RESPONSE_SIZE_MAX: usize = 64 << 10;
/// Longest reason of the provider, in characters.
const REASON_LEN_MAX: usize = 300;
/// Time before its expiry from which a token is no longer used. For a short-lived token, it is half of the lifetime.
const EXPIRY_MARGIN: Duration = Duration::from_secs(60);
/// Lifetime of a token whose response states none. `expires_in` is only recommended (RFC 6749, section 5.1).
const LIFETIME_DEFAULT: Duration = Duration::from_secs(600);
/// Longest lifetime that is believed.
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 3600);
/// JSON pointers to the reason for a refusal: those of RFC 6749, those of gateways, and a body of plain text.
const REASONS: [&str; 5] = ["/error", "/error_description", "/error/message", "/message", ""];
/// The code in Microsoft's `error_description` for a client secret that has expired.
const MICROSOFT_EXPIRED_SECRET: &str = "AADSTS7000222";

/// An application's account at a provider.
#[derive(Clone, Debug)]
pub struct ClientCredentials {
    /// The token endpoint. It must pass [`token_url`].
    pub token_url: String,
    /// The application's id.
    pub client_id: String,
    /// Its secret.
    pub client_secret: Secret,
    /// What the tokens are for.
    pub scope: String,
}

/// Why there is no token.
#[derive(Debug, Error)]
#[error("{reason}")]
pub struct TokenError {
    /// The cause, in the provider's words if it has given any.
    pub reason: String,
    /// Whether the provider says that the client secret has expired.
    pub is_secret_expired: bool,
}

/// Requests tokens, and keeps the latest.
pub struct TokenClient {
    credentials: ClientCredentials,
    tls: Tls,
    /// Locked during a request, so that tasks share its result.
    latest: Mutex<Option<Token>>,
}

struct Token {
    text: String,
    usable: Lease,
}

/// Parses the URL of a token endpoint. The error does not quote it.
pub fn token_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| url.scheme() == "https");
    let url = url.ok_or("expected a URL that begins with https://, because the secret travels only over TLS")?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("the URL must name no account; the client id and its secret have settings of their own");
    }
    Ok(url)
}

impl TokenClient {
    /// Returns a client that has no token yet.
    #[must_use]
    pub fn new(credentials: ClientCredentials, tls: Tls) -> Self {
        Self { credentials, tls, latest: Mutex::default() }
    }

    /// Returns the latest token. Requests a new one if that is about to expire, or is the `refused` one.
    pub async fn token(&self, refused: Option<&str>) -> Result<String, TokenError> {
        let mut latest = self.latest.lock().await;
        latest.take_if(|token| token.usable.remaining().is_none() || refused == Some(&token.text));
        if let Some(token) = &*latest {
            return Ok(token.text.clone());
        }

        let token = self.request().await?;
        Ok(latest.insert(token).text.clone())
    }

    async fn request(&self) -> Result<Token, TokenError> {
        let failure = |reason| TokenError { reason, is_secret_expired: false };
        let url = token_url(&self.credentials.token_url).map_err(|reason| failure(reason.to_owned()))?;
        let host = url.host_str().unwrap_or_default().to_owned();

        let requested_at = BootTime::now();
        let (status, body) = match timeout(TIMEOUT, self.post(url)).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => return Err(failure(format!("{host} is {error}"))),
            Err(_) => return Err(failure(format!("{host} gives no answer within {TIMEOUT:?}"))),
        };

        let text = |name| body.get(name).and_then(Value::as_str);
        let is_bearer = text("token_type").is_none_or(|kind| kind.eq_ignore_ascii_case("bearer"));
        let is_plain = |token: &&str| !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic());
        match text("access_token").filter(is_plain) {
            Some(token) if status.is_success() && is_bearer => {
                Ok(Token { text: token.to_owned(), usable: Lease::new(requested_at, usable_for(&body)) })
            }
            _ => Err(self.refusal(&host, status, &body)),
        }
    }

    /// Returns the status and the JSON of the response. Another body is returned as a JSON string.
    async fn post(&self, url: Url) -> Result<(StatusCode, Value), ClientError> {
        let ClientCredentials { client_id, client_secret, scope, .. } = &self.credentials;
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("grant_type", "client_credentials")
            .append_pair("client_id", client_id)
            .append_pair("client_secret", client_secret.expose())
            .append_pair("scope", scope)
            .finish();
        let request = client::for_outside_servers(&self.tls).map_err(|error| client::unavailable(&error))?.post(url);
        let request = request
            .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(header::ACCEPT, "application/json");

        let response = client::send(request.body(form)).await?;
        let status = response.status();
        let body = client::read_body(response, RESPONSE_SIZE_MAX).await?;
        Ok((status, serde_json::from_slice(&body).unwrap_or_else(|_| String::from_utf8_lossy(&body).trim().into())))
    }

    /// Returns the error for a response without a token (RFC 6749, section 5.2).
    fn refusal(&self, host: &str, status: StatusCode, body: &Value) -> TokenError {
        let text = |name| body.get(name).and_then(Value::as_str);
        let words = REASONS.iter().filter_map(|place| body.pointer(place)?.as_str());
        let words = words.filter(|words| !words.starts_with(['<', '{'])).collect::<Vec<_>>().join(": ");
        let is_secret_expired = words.contains(MICROSOFT_EXPIRED_SECRET)
            || (text("error") == Some("invalid_client") && words.to_lowercase().contains("expired"));

        let secret = self.credentials.client_secret.expose();
        let token = text("access_token").unwrap_or_default();
        let secrets = [secret.to_owned(), form_urlencoded::byte_serialize(secret.as_bytes()).collect(), token.into()];
        let words = echo::hide(&words.chars().take(REASON_LEN_MAX).collect::<String>(), &secrets);
        let words = words.split(char::is_control).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ");

        // The plain text of a successful response may be a token.
        let may_be_token = status.is_success() && body.is_string();
        let reason = match status {
            _ if status.is_redirection() => format!("{host} answers {status}, and redirects are not followed"),
            _ if !words.is_empty() && !may_be_token => format!("{host} answers {status} ({words})"),
            _ => format!("{host} answers {status}, without a bearer token"),
        };
        TokenError { reason, is_secret_expired }
    }
}

/// Returns how long the token of a response is used. Some providers write `expires_in` as a string.
fn usable_for(response: &Value) -> Duration {
    let seconds = response.get("expires_in").and_then(|it| it.as_f64().or_else(|| it.as_str()?.trim().parse().ok()));
    let seconds = seconds.map(|seconds| seconds.clamp(0.0, LIFETIME_MAX.as_secs_f64()));
    let lifetime = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or(LIFETIME_DEFAULT);
    lifetime.saturating_sub(EXPIRY_MARGIN.min(lifetime / 2))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_is_used_until_shortly_before_it_expires() {
        for (expires_in, seconds) in [
            (json!(3599), 3539),
            (json!("3599"), 3539),
            (json!(20), 10),
            (json!(0), 0),
            (json!(-5), 0),
            (json!(1e300), 86_340),
            (json!(null), 540),
            (json!("NaN"), 540),
        ] {
            assert_eq!(usable_for(&json!({"expires_in": expires_in})).as_secs(), seconds, "{expires_in}");
        }
    }
}
