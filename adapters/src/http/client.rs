//! Requests to Symphony's servers: sends them, reads JSON, and tells which failures are temporary.

use std::error::Error;

use futures_util::future::BoxFuture;
use reqwest::{
    Client, ClientBuilder, RequestBuilder, Response, StatusCode,
    header::{CONTENT_TYPE, LOCATION},
    redirect,
};
use rustls::ClientConfig;
use serde::de::DeserializeOwned;
use symphony_model::api::LeaderInfo;
use url::Url;

use super::{
    problem::{self, Problem},
    to_https,
};
use crate::{
    causes::root_cause,
    tls::{self, Refusal, Tls},
};

/// Largest response, in bytes. The results of a full batch take far less.
const RESPONSE_SIZE_MAX: usize = 1024 * 1024;

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The node is not the leader in the term of the request (421), or redirects to another node (307). Find the leader
    /// again.
    #[error("not the leader; {}", known_leader(*term, leader.as_ref()))]
    NotLeader {
        /// The latest term that the node knows.
        term: Option<u64>,
        /// The leader that the node knows.
        leader: Option<LeaderInfo>,
    },
    /// The request is invalid and would be refused again.
    #[error("refused with status {status}: {}", problem.detail.as_deref().unwrap_or(&problem.title))]
    Refused {
        /// HTTP status, 400 to 499.
        status: u16,
        /// Explanation of the server.
        problem: Box<Problem>,
    },
    /// There was no response, or a temporary error. Try again.
    ///
    /// The text is for people: the cause, or the explanation of the server. It does not name the URL.
    #[error("unavailable: {0}")]
    Unavailable(String),
}

impl ClientError {
    /// Returns the error for a request that cannot be sent.
    #[must_use]
    pub fn invalid_request(detail: String) -> Self {
        let problem = Box::new(Problem::unprocessable(detail));
        Self::Refused { status: problem.status, problem }
    }
}

/// Describes the leader that another node knows.
fn known_leader(term: Option<u64>, leader: Option<&LeaderInfo>) -> String {
    match (leader, term) {
        (Some(leader), _) => format!("the leader is node {} in term {}", leader.node, leader.term),
        (None, Some(term)) => format!("the node knows no leader in term {term}"),
        (None, None) => "the node knows no leader".to_owned(),
    }
}

/// Builds a client that trusts the certificate authorities of `tls`.
pub fn build(builder: ClientBuilder, tls: &Tls) -> Result<Client, ClientError> {
    // reqwest needs a default provider, although the configuration has one.
    tls::install_provider();
    let config = ClientConfig::clone(&tls.client());
    builder.tls_backend_preconfigured(config).build().map_err(|error| unavailable(&error))
}

/// Builds a client for servers outside the cluster that are sent secrets, such as those of channels. It trusts the system's
/// certificate authorities and the configured ones, and follows no redirect.
pub fn for_outside_servers(tls: &Tls) -> reqwest::Result<Client> {
    tls::install_provider();
    let builder = Client::builder().tls_backend_preconfigured(tls.outside_web_client());
    let builder = builder.redirect(redirect::Policy::none());
    builder.pool_max_idle_per_host(0).user_agent(concat!("symphony/", env!("CARGO_PKG_VERSION"))).build()
}

/// Sends a request.
// The futures that every request awaits are boxed, or the compiler would generate their code again for each caller.
pub fn send(request: RequestBuilder) -> BoxFuture<'static, Result<Response, ClientError>> {
    Box::pin(async {
        let response = request.send().await.map_err(|error| unavailable(&error))?;
        if wants_https(&response) {
            return Err(ClientError::Unavailable(to_https::ADVICE.to_owned()));
        }
        Ok(response)
    })
}

/// Returns whether a server has answered plain HTTP with the URL of the same port for HTTPS.
pub(super) fn wants_https(response: &Response) -> bool {
    let asked = response.url();
    let location = response.headers().get(LOCATION).and_then(|value| Url::parse(value.to_str().ok()?).ok());
    location.is_some_and(|location| {
        let is_same_port =
            location.host() == asked.host() && location.port_or_known_default() == asked.port_or_known_default();
        is_same_port && asked.scheme() == "http" && location.scheme() == "https"
    })
}

/// Returns a successful response, and converts others to the error that tells what to do next.
pub async fn check(response: Response) -> Result<Response, ClientError> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    let problem = read_problem(status, response).await;
    Err(match status {
        StatusCode::MISDIRECTED_REQUEST => ClientError::NotLeader { term: problem.term(), leader: problem.leader() },
        _ if status.is_redirection() => ClientError::NotLeader { term: problem.term(), leader: problem.leader() },
        // These statuses are temporary.
        StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_EARLY | StatusCode::TOO_MANY_REQUESTS => {
            ClientError::Unavailable(describe(status, &problem))
        }
        _ if status.is_client_error() => ClientError::Refused { status: status.as_u16(), problem: Box::new(problem) },
        _ => ClientError::Unavailable(describe(status, &problem)),
    })
}

/// Reads a response of up to 1 MiB as JSON.
pub async fn read<T: DeserializeOwned>(response: Response) -> Result<T, ClientError> {
    read_up_to(response, RESPONSE_SIZE_MAX).await
}

/// Reads a response of up to `size_max` bytes as JSON.
pub async fn read_up_to<T: DeserializeOwned>(response: Response, size_max: usize) -> Result<T, ClientError> {
    let body = read_body(response, size_max).await?;
    serde_json::from_slice(&body).map_err(|error| ClientError::Unavailable(format!("invalid response: {error}")))
}

fn read_problem(status: StatusCode, response: Response) -> BoxFuture<'static, Problem> {
    Box::pin(async move {
        let is_problem = response
            .headers()
            .get(CONTENT_TYPE)
            .is_some_and(|media_type| media_type.as_bytes().starts_with(problem::CONTENT_TYPE.as_bytes()));
        let body =
            if is_problem { read_body(response, RESPONSE_SIZE_MAX).await.unwrap_or_default() } else { Vec::new() };
        serde_json::from_slice(&body).unwrap_or_else(|_| Problem::new(status))
    })
}

pub(crate) fn read_body(mut response: Response, size_max: usize) -> BoxFuture<'static, Result<Vec<u8>, ClientError>> {
    Box::pin(async move {
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| unavailable(&error))? {
            if body.len().saturating_add(chunk.len()) > size_max {
                return Err(ClientError::Unavailable(format!("the response has more than {size_max} bytes")));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body)
    })
}

fn describe(status: StatusCode, problem: &Problem) -> String {
    match &problem.detail {
        // The name of the error already says what this status means.
        Some(detail) if status == StatusCode::SERVICE_UNAVAILABLE => detail.clone(),
        Some(detail) => format!("{status}: {detail}"),
        None => status.to_string(),
    }
}

/// Converts an error of reqwest to its root cause. The errors above that one only name the layers of the client.
pub fn unavailable(error: &(dyn Error + 'static)) -> ClientError {
    let root = root_cause(error);
    ClientError::Unavailable(match Refusal::find(error) {
        Some(refusal) => refusal.to_string(),
        // Tokio calls this "deadline has elapsed".
        None if root.is::<tokio::time::error::Elapsed>() => "operation timed out".to_owned(),
        None => root.to_string(),
    })
}
