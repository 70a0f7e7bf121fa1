//! The nodes that a URL names.

use std::path::Path;

use lapin::uri::AMQPUri;
use url::{Host, Url, form_urlencoded};

use crate::{broker::BrokerError, tls::Tls};

/// Heartbeat in seconds, unless the URL sets `heartbeat`. A connection counts as lost after twice that time without
/// data.
const HEARTBEAT_S: u16 = 10;

/// Largest frame in bytes; RabbitMQ's own default. lapin allocates 32 frames of the negotiated size for each direction,
/// and the process aborts if that fails.
const FRAME_SIZE_MAX: u32 = 128 << 10;

/// Returns a URI for each host of `amqp[s]://USER:PASSWORD@HOST:PORT,HOST:PORT/VHOST`: at least one.
pub(super) fn parse(url: &str) -> Result<Vec<AMQPUri>, BrokerError> {
    let (scheme, rest) = url.split_once("://").ok_or_else(|| configuration("no host"))?;
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (account, hosts) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));
    hosts.split(',').map(|host| parse_one(&format!("{scheme}://{account}{host}{path}"))).collect()
}

/// Returns settings that trust only the authorities in the file that the parameter `cacertfile` names, if the URL has it.
/// The name is that of RabbitMQ's own clients.
pub(super) fn own_trust(url: &str) -> Result<Option<Tls>, BrokerError> {
    let Some((_, query)) = url.split_once('?') else { return Ok(None) };
    let Some((_, path)) = form_urlencoded::parse(query.as_bytes()).find(|(name, _)| name == "cacertfile") else {
        return Ok(None);
    };
    Tls::new(Some(Path::new(&*path))).map(Some).map_err(|error| configuration(format!("cacertfile: {error}")))
}

/// Returns `HOST:PORT`, with brackets around an IPv6 address.
pub(super) fn host_and_port(uri: &AMQPUri) -> String {
    let host = &uri.authority.host;
    let port = uri.authority.port;
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn parse_one(url: &str) -> Result<AMQPUri, BrokerError> {
    let parsed = Url::parse(url).map_err(configuration)?;
    let mut uri: AMQPUri = url.parse().map_err(configuration)?;
    // lapin's parser reads an IPv6 address as a missing host, and a missing host as localhost.
    match parsed.host() {
        Some(Host::Ipv6(address)) => uri.authority.host = address.to_string(),
        Some(_) => {}
        None => return Err(configuration("no host")),
    }
    if uri.vhost.is_empty() {
        uri.vhost = "/".into();
    }
    uri.query.heartbeat.get_or_insert(HEARTBEAT_S);
    // Without a value, or with 0, the broker would set the limit.
    let frame_size = uri.query.frame_max.filter(|size| *size > 0).unwrap_or(FRAME_SIZE_MAX);
    uri.query.frame_max = Some(frame_size.min(FRAME_SIZE_MAX));
    Ok(uri)
}

fn configuration(error: impl std::fmt::Display) -> BrokerError {
    BrokerError::Configuration(format!("AMQP URL: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(url: &str) -> AMQPUri {
        let [uri] = parse(url).unwrap().try_into().unwrap();
        uri
    }

    #[test]
    fn a_url_names_host_port_and_virtual_host() {
        let uri = only("amqp://me:p%40ss@broker:5673/%2f");
        assert_eq!((uri.authority.host.as_str(), uri.authority.port, uri.vhost.as_str()), ("broker", 5673, "/"));
        assert_eq!(uri.authority.userinfo.password, "p@ss");
        assert_eq!(uri.query.heartbeat, Some(HEARTBEAT_S));
        assert_eq!(only("amqp://broker/").vhost, "/");
        assert_eq!(only("amqp://broker").vhost, "/");
        assert_eq!(only("amqps://broker/orders?heartbeat=30").query.heartbeat, Some(30));
    }

    #[test]
    fn an_ipv6_address_is_not_taken_for_localhost() {
        assert_eq!(only("amqp://[2001:db8::1]:5672").authority.host, "2001:db8::1");
    }

    #[test]
    fn several_hosts_share_the_account_and_the_virtual_host() {
        let uris = parse("amqps://me:a,b@c@one:1,[::1]:2,three/x,y?heartbeat=3").unwrap();
        assert_eq!(uris.iter().map(host_and_port).collect::<Vec<_>>(), ["one:1", "[::1]:2", "three:5671"]);
        for uri in uris {
            assert_eq!((uri.authority.userinfo.password.as_str(), uri.vhost.as_str()), ("a,b@c", "x,y"));
            assert_eq!(uri.query.heartbeat, Some(3));
        }
    }

    #[test]
    fn a_url_without_a_host_is_refused() {
        for url in ["amqp:", "amqp://", "amqp:///vhost", "http://broker", "amqp://one,", "amqp://me@one,,two"] {
            assert!(matches!(parse(url), Err(BrokerError::Configuration(_))), "{url}");
        }
    }

    #[test]
    fn a_missing_file_of_authorities_is_refused() {
        assert!(own_trust("amqps://one,two/x?heartbeat=3").unwrap().is_none());
        let missing = own_trust("amqps://one,two/x?heartbeat=3&cacertfile=/missing/ca.pem");
        assert!(matches!(missing, Err(BrokerError::Configuration(_))));
    }
}
