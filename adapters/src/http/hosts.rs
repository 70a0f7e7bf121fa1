//! Protection against DNS rebinding: a server only answers requests for its own host names.
//!
//! A malicious web page can point its own domain name at the address of this server. The visitor's browser then lets
//! the page read our responses. But the header `Host` of these requests still has the page's name, so the server can
//! refuse them.
//!
//! Two kinds of request are answered under any name. Probes come from load balancers and monitors, which choose the
//! name, and they reveal no stored data. A request with the API token is not from such a page.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use axum::{
    extract::{Request, State},
    http::{HeaderMap, StatusCode, Version, header, uri::Authority},
    middleware::Next,
    response::{IntoResponse as _, Response},
};

use super::{Bearer, Problem};
use crate::tls::Identity;

/// Paths of health checks and metrics.
pub(super) const PROBES: [&str; 7] =
    ["/healthz", "/readyz", "/metrics", "/leader", "/leader/events", "/follower", "/v1/election"];

/// Refuses requests for hosts that are not ours.
pub(super) async fn check(State(hosts): State<Hosts>, request: Request, next: Next) -> Response {
    match hosts.admit(&request) {
        Ok(()) => next.run(request).await,
        Err(problem) => {
            metrics::counter!("symphony_http_host_refused_total").increment(1);
            problem.into_response()
        }
    }
}

/// The host names of a server: `localhost`, the names in its certificate, and configured names. All IP addresses are
/// accepted too, because DNS rebinding needs a name. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Hosts {
    names: Arc<BTreeSet<String>>,
    identity: Option<Identity>,
    bearer: Option<Bearer>,
    /// Whether the routes protect themselves, so that any name will do.
    pub(super) accepts_all: bool,
}

impl Hosts {
    /// Returns the hosts of a server with this certificate.
    pub(super) fn new(identity: Option<&Identity>) -> Self {
        Self { identity: identity.cloned(), ..Self::default() }
    }

    pub(super) fn with_names(self, names: impl IntoIterator<Item = String>) -> Self {
        let names = names.into_iter().map(|name| normalised(&name)).collect();
        Self { names: Arc::new(names), ..self }
    }

    pub(super) fn with_token(self, bearer: Option<Bearer>) -> Self {
        Self { bearer, ..self }
    }

    fn admit<B>(&self, request: &axum::http::Request<B>) -> Result<(), Problem> {
        let is_probe = request.method().is_safe() && PROBES.contains(&request.uri().path());
        if is_probe || self.accepts_all || self.bearer.as_ref().is_some_and(|bearer| bearer.admits(request.headers())) {
            return Ok(());
        }
        let Some(host) = host(request.headers())? else {
            // HTTP/1.0 has no such header (RFC 9112, section 3.2). All browsers send it.
            let is_required = request.version() > Version::HTTP_10 || request.uri().authority().is_some();
            return if is_required { Err(Problem::bad_request("the header Host is missing")) } else { Ok(()) };
        };
        // The URI of a request to a proxy contains the host, too.
        if request.uri().authority().is_some_and(|target| *target != host) {
            return Err(Problem::bad_request("the header Host and the request's URI name different hosts"));
        }
        let name = host.host();
        if self.accepts(name) {
            return Ok(());
        }
        let detail = format!(
            "{name:?} is not a host name of this server; if it should be, add it to api.hosts \
             (SYMPHONY_API__HOSTS='[{name:?}]')"
        );
        Err(Problem::new(StatusCode::FORBIDDEN).with_detail(detail))
    }

    fn accepts(&self, host: &str) -> bool {
        let name = normalised(host);
        let is_address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().is_ok();
        is_address
            || name == "localhost"
            || self.names.contains(&name)
            || self.identity.as_ref().is_some_and(|identity| identity.is_valid_for(&name))
    }
}

/// Returns the host in the headers of a request. Refuses several hosts, and one that is empty or invalid.
pub(super) fn host(headers: &HeaderMap) -> Result<Option<Authority>, Problem> {
    let mut hosts = headers.get_all(header::HOST).iter();
    let Some(host) = hosts.next() else { return Ok(None) };
    let host = Authority::try_from(host.as_bytes()).ok().filter(|host| !host.as_str().contains('@'));
    match (host, hosts.next()) {
        (Some(host), None) => Ok(Some(host)),
        _ => Err(Problem::bad_request("the header Host must have one host, with an optional port")),
    }
}

/// Returns a name in lower case and without the dot at the end of an absolute domain name.
fn normalised(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(hosts: &Hosts, target: &str, headers: &[&str]) -> u16 {
        let mut request = axum::http::Request::get(target);
        for host in headers {
            request = request.header(header::HOST, *host);
        }
        hosts.admit(&request.body(()).unwrap()).map_or_else(|problem| problem.status, |()| 200)
    }

    #[test]
    fn only_addresses_localhost_and_configured_names_are_accepted() {
        let hosts = Hosts::default().with_names(["Web1".to_owned(), "shop.example.".to_owned()]);
        for host in [
            "127.0.0.1",
            "127.0.0.1:8080",
            "[::1]",
            "[2001:db8::1]:8080",
            "localhost:1",
            "LOCALHOST",
            "localhost.",
            "web1:8080",
            "WEB1.",
            "shop.example",
        ] {
            assert_eq!(status(&hosts, "/", &[host]), 200, "{host}");
        }
        for host in
            ["evil.example", "web1.evil.example", "127.0.0.1.evil.example", "localhost.evil.example", "web2", "1"]
        {
            assert_eq!(status(&hosts, "/", &[host]), 403, "{host}");
        }
    }

    #[test]
    fn a_request_must_name_one_host() {
        let hosts = Hosts::default();
        for wrong in [&[][..], &[""], &["localhost", "localhost"], &["evil.example@localhost"], &["local host"]] {
            assert_eq!(status(&hosts, "/", wrong), 400, "{wrong:?}");
        }
        assert_eq!(status(&hosts, "http://localhost:1/", &["localhost:1"]), 200);
        assert_eq!(status(&hosts, "http://evil.example/", &["localhost"]), 400);
        assert_eq!(status(&hosts, "http://localhost/", &["evil.example"]), 400);
        assert_eq!(status(&hosts, "http://evil.example/", &["evil.example"]), 403);
        let mut old = axum::http::Request::get("/").version(Version::HTTP_10).body(()).unwrap();
        hosts.admit(&old).unwrap();
        old.headers_mut().insert(header::HOST, "evil.example".parse().unwrap());
        assert_eq!(hosts.admit(&old).unwrap_err().status, 403);
    }
}
