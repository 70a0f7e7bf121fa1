//! Reads `web.public_url`.
//!
//! docker-compose.yml builds it from the names of the certificate and the published ports. Compose cannot take these apart, so
//! the URL may have several hosts, a range of ports, or an IPv6 address without brackets.

use std::net::Ipv6Addr;

use serde::{Deserialize as _, Deserializer};

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let url = Option::<String>::deserialize(deserializer)?;
    Ok(url.map(|url| with_first_host_and_port(&url).unwrap_or(url)))
}

/// Returns `https://a:8000` for `https://a,b:8000-8009`, and none for a URL that has another form.
fn with_first_host_and_port(url: &str) -> Option<String> {
    let authority = url.strip_prefix("https://").filter(|rest| !rest.contains(['/', '@', '?', '#']))?;
    let (hosts, ports) = authority.rsplit_once(':')?;
    let host = hosts.split(',').next()?;
    let port: u16 = ports.split('-').next()?.parse().ok()?;
    Some(match host.parse::<Ipv6Addr>() {
        Ok(address) => format!("https://[{address}]:{port}"),
        Err(_) => format!("https://{host}:{port}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(url: &str) -> String {
        deserialize(serde_json::json!(url)).unwrap().unwrap()
    }

    #[test]
    fn the_variables_of_compose_give_one_host_and_one_port() {
        assert_eq!(read("https://my-box:8000-8009"), "https://my-box:8000");
        assert_eq!(read("https://a.lan,b.lan:8000"), "https://a.lan:8000");
        assert_eq!(read("https://fd00::1:8000"), "https://[fd00::1]:8000");
    }

    #[test]
    fn other_urls_stay_as_they_are() {
        for url in
            ["https://box-1", "https://box-1:8000", "https://box:8000/a,b-1", "https://[::1]", "https://[::1]:80"]
        {
            assert_eq!(read(url), url);
        }
    }
}
