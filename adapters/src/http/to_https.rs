//! Answers plain HTTP on a port for HTTPS, so that a user who types `http://` arrives at the page.

use axum::{
    Router,
    extract::Request,
    http::{StatusCode, header, uri::PathAndQuery},
    response::{IntoResponse as _, Response},
};

use super::{Problem, hosts};

/// What the client is told.
pub(super) const ADVICE: &str = "this port serves only HTTPS: begin its URL with https://";

/// Returns whether a connection that begins with this byte is plain HTTP. A method begins with a capital letter, and a
/// TLS handshake with 22.
pub(super) fn is_plain(first_byte: u8) -> bool {
    first_byte.is_ascii_uppercase()
}

/// Returns a router that names the same URL with `https://`, and does nothing else.
pub(super) fn router() -> Router {
    Router::new().fallback(respond)
}

async fn respond(request: Request) -> Result<Response, Problem> {
    let host = hosts::host(request.headers())?.ok_or_else(|| Problem::bad_request(ADVICE))?;
    let path = request.uri().path_and_query().map(PathAndQuery::as_str).filter(|path| path.starts_with('/'));
    // Without a port, the URL would lead to 443.
    let location = format!("https://{}:{}{}", host.host(), host.port_u16().unwrap_or(80), path.unwrap_or("/"));

    // A load balancer counts a redirect as success, and would take every node for the leader. A program that follows one
    // would go on sending its token and its data unencrypted first.
    let is_visit = request.method().is_safe()
        && !hosts::PROBES.contains(&request.uri().path())
        && !request.headers().contains_key(header::AUTHORIZATION);
    // Browsers would remember a permanent redirect, but `symphony dev` serves plain HTTP on the same port.
    let status = if is_visit { StatusCode::TEMPORARY_REDIRECT } else { StatusCode::MISDIRECTED_REQUEST };
    Ok(([(header::LOCATION, location)], Problem::new(status).with_detail(ADVICE)).into_response())
}
