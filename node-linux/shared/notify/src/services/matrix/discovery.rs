//! Finds the server to which a domain delegates (Matrix client-server API, "Server Discovery").

use reqwest::{Client, header::LOCATION};
use serde_json::Value;
use symphony_model::alert::Destination;
use url::Url;

use crate::receiver::{Receiver, WebhookError};

/// Most redirects on the way to the file that names the server.
const REDIRECTS_MAX: usize = 3;

/// Returns the base URL of the server. None of these requests carries the user's token.
///
/// 1. If the host answers as a Matrix server, it is the server.
/// 2. Otherwise its file `/.well-known/matrix/client` may name the server.
/// 3. Without that file, the host is tried all the same.
pub(super) async fn server(client: &Client, receiver: Receiver<'_>, to: &Destination) -> Result<String, WebhookError> {
    let host = &to.endpoint;
    if to.options.contains_key(Destination::NO_DISCOVERY) {
        return Ok(host.clone());
    }
    let own = receiver.send(client.get(format!("{host}/_matrix/client/versions")), String::new()).await;
    if own.as_ref().is_ok_and(|response| response.get("versions").is_some()) {
        return Ok(host.clone());
    }

    let file = well_known(client, receiver, host).await?;
    let named = file.pointer("/m.homeserver/base_url").and_then(|url| Url::parse(url.as_str()?).ok());
    match (named, own) {
        (Some(url), _) if is_as_safe(&url, host) => Ok(url.as_str().trim_end_matches('/').to_owned()),
        (Some(url), _) => {
            Err(receiver
                .refused(format!("that its server is {:.100}, without TLS", url.host_str().unwrap_or_default())))
        }
        (None, Err(error @ WebhookError::Temporary { .. })) => Err(error),
        (None, _) => Ok(host.clone()),
    }
}

/// Returns the content of the file; null if there is none.
async fn well_known(client: &Client, receiver: Receiver<'_>, host: &str) -> Result<Value, WebhookError> {
    let mut url = format!("{host}/.well-known/matrix/client");
    for _ in 0..=REDIRECTS_MAX {
        let response = client.get(url).send().await.map_err(|error| receiver.failure(error))?;
        let location = response.headers().get(LOCATION).filter(|_| response.status().is_redirection());
        let next = location.and_then(|location| response.url().join(location.to_str().ok()?).ok());
        let Some(next) = next.filter(|next| is_as_safe(next, host)) else {
            return match receiver.read(response).await {
                Err(WebhookError::Refused { .. }) => Ok(Value::Null),
                result => result,
            };
        };
        url = next.into();
    }
    Ok(Value::Null)
}

fn is_as_safe(url: &Url, host: &str) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && host.starts_with("http:"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_with_tls_cannot_delegate_to_a_server_without() {
        assert!(!is_as_safe(&Url::parse("http://b.example").unwrap(), "https://a.example"));
    }
}
