//! The address of a server, as people type it: a URL, `HOST:PORT` or `HOST`.

use std::{net::Ipv6Addr, str::FromStr};

use symphony_config::Config;
use url::Url;

/// A base URL whose scheme and port may be left out.
#[derive(Clone, Debug)]
pub(crate) enum ServerUrl {
    Complete(Url),
    Short { host: String, port: Option<u16>, path: String },
}

impl ServerUrl {
    /// Returns the base URL, without a slash at the end. `scheme` and `usual_port` stand in for what is left out.
    pub(super) fn base(&self, scheme: &str, usual_port: u16) -> String {
        let url = match self {
            Self::Complete(url) => url.to_string(),
            Self::Short { host, port, path } => format!("{scheme}://{host}:{}{path}", port.unwrap_or(usual_port)),
        };
        url.trim_end_matches('/').to_owned()
    }
}

impl FromStr for ServerUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || "expected HOST:PORT, http://HOST:PORT or https://HOST:PORT".to_owned();
        let text = text.trim();
        if text.contains("://") || text.starts_with("http:/") || text.starts_with("https:/") {
            let url = Url::parse(text).map_err(|error| format!("{error}; {}", wrong()))?;
            return if matches!(url.scheme(), "http" | "https") { Ok(Self::Complete(url)) } else { Err(wrong()) };
        }
        let text = text.parse::<Ipv6Addr>().map_or_else(|_| text.to_owned(), |address| format!("[{address}]"));
        // This scheme has no default port, so the parser keeps every port.
        let url = Url::parse(&format!("short://{text}")).map_err(|error| format!("{error}; {}", wrong()))?;
        let is_plain = url.username().is_empty() && url.query().is_none() && url.fragment().is_none();
        // A number alone is more likely an id or a port than an address.
        let host = url.host_str().filter(|host| is_plain && !host.bytes().all(|byte| byte.is_ascii_digit()));
        Ok(Self::Short { host: host.ok_or_else(wrong)?.to_owned(), port: url.port(), path: url.path().to_owned() })
    }
}

/// Returns the scheme and the port of a base URL, which other servers of its cluster are likely to have too.
pub(super) fn scheme_and_port(base: &str) -> (&'static str, u16) {
    let port = Url::parse(base).ok().and_then(|url| url.port_or_known_default());
    (if base.starts_with("https:") { "https" } else { "http" }, port.unwrap_or_default())
}

/// Returns the scheme of the servers: `https` if the configuration names a certificate or an authority.
pub(super) const fn usual_scheme(config: &Config) -> &'static str {
    if config.tls.certificate.is_some() || config.tls.ca.is_some() { "https" } else { "http" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scheme_and_port_may_be_left_out() {
        for (typed, base) in [
            ("node1:8080", "https://node1:8080"),
            ("node1:80/", "https://node1:80"),
            ("node1", "https://node1:8090"),
            ("10.0.0.1:1/prefix/", "https://10.0.0.1:1/prefix"),
            ("[fd00::1]:1", "https://[fd00::1]:1"),
            ("fd00::1", "https://[fd00::1]:8090"),
            ("http://node1/", "http://node1"),
        ] {
            assert_eq!(typed.parse::<ServerUrl>().unwrap().base("https", 8090), base);
        }
        for wrong in ["", "2", ":8090", "node1:port", "node1:99999", "ftp://node1", "user@node1", "node 1"] {
            assert!(wrong.parse::<ServerUrl>().is_err(), "{wrong}");
        }
    }
}
