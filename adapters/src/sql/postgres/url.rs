//! Connection URLs in the forms of libpq (PostgreSQL, "Connection URIs").
//!
//! The crate `url` cannot read them: they may have several hosts, or a user and no host.

use std::{
    collections::BTreeMap,
    fmt,
    net::{IpAddr, Ipv6Addr},
    time::Duration,
};

use percent_encoding::percent_decode_str;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use url::form_urlencoded;

use crate::host::is_loopback;

/// The value of `sslrootcert` that stands for the public authorities.
pub(super) const SYSTEM_AUTHORITIES: &str = "system";

/// Longest wait for each step of connecting to one server, unless the URL has `connect_timeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const CONNECT_TIMEOUT_MAX: Duration = Duration::from_secs(60);

/// Parameters that the driver reads, beside `options[NAME]`.
const DRIVER_PARAMETERS: [&str; 10] = [
    "application_name",
    "dbname",
    "options",
    "password",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "statement-cache-capacity",
    "user",
];

/// A URL of PostgreSQL. It has no `Debug`, because it may hold a password.
pub struct PostgresUrl {
    /// At least one.
    pub(super) hosts: Vec<Host>,
    /// Whether a read-only server must not be used.
    pub(super) needs_primary: bool,
    pub(super) connect_timeout: Duration,
    /// Names of the parameters that have no effect.
    pub(in crate::sql) ignored: Vec<String>,
    parameters: BTreeMap<String, String>,
}

/// A host of a URL. Missing parts come from libpq's environment variables and defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::sql) struct Host {
    /// A name, an IP address, the folder of a Unix socket, or `@` and the name of an abstract socket.
    name: Option<String>,
    /// The IP address to connect to, instead of looking the name up.
    pub(super) address: Option<String>,
    port: Option<u16>,
}

impl PostgresUrl {
    /// Reads a URL.
    ///
    /// # Errors
    /// A description of the mistake. It repeats no value of the URL, because any value may be part of a password.
    pub fn parse(text: &str) -> Result<Self, String> {
        let rest = ["postgres://", "postgresql://"].iter().find_map(|scheme| text.trim().strip_prefix(scheme));
        let rest = rest.ok_or("not one of postgres://…, postgresql://…, sqlite:PATH")?;
        if rest.is_empty() {
            return Err("the URL names no host".into());
        }
        let mut parameters = parameters(rest)?;
        let mut take = |name| parameters.remove(name).unwrap_or_default();
        let hosts = hosts(&take("host"), &take("hostaddr"), &take("port"))?;
        let needs_primary = match take("target_session_attrs").as_str() {
            "" | "any" => false,
            "read-write" | "primary" => true,
            _ => return Err("target_session_attrs must be read-write, primary or any, because Symphony writes".into()),
        };
        let connect_timeout = match take("connect_timeout").as_str() {
            "" | "0" => CONNECT_TIMEOUT,
            seconds => Duration::from_secs(seconds.parse().map_err(|_| "connect_timeout must be a number of seconds")?),
        };
        check_tls(&mut parameters)?;
        let is_ignored = |name: &str| !DRIVER_PARAMETERS.contains(&name) && !name.starts_with("options[");
        let ignored = parameters.extract_if(.., |name, _| is_ignored(name)).map(|(name, _)| name).collect();
        Ok(Self {
            hosts,
            needs_primary,
            connect_timeout: connect_timeout.min(CONNECT_TIMEOUT_MAX),
            ignored,
            parameters,
        })
    }

    /// Returns whether a server on another machine decides about encryption. Without `sslmode`, it does.
    #[must_use]
    pub fn leaves_encryption_open(&self) -> bool {
        let mode = self.parameter("sslmode").and_then(|mode| mode.parse().ok());
        matches!(mode, None | Some(PgSslMode::Allow | PgSslMode::Prefer)) && !self.hosts.iter().all(Host::is_local)
    }

    pub(super) fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(String::as_str)
    }

    /// Returns the driver's options for one host. The driver adds the environment and the password file.
    pub(in crate::sql) fn options(&self, host: &Host) -> sqlx::Result<PgConnectOptions> {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(&self.parameters);
        query.extend_pairs(host.name.as_ref().or(host.address.as_ref()).map(|name| ("host", name)));
        query.extend_pairs(host.port.map(|port| ("port", port.to_string())));
        let options: PgConnectOptions = format!("postgres:///?{}", query.finish()).parse()?;
        Ok(match host.name.as_ref().and_then(|name| name.strip_prefix('@')) {
            Some(name) => options.socket(format!("\0{name}")),
            None => options,
        })
    }
}

impl Host {
    /// Returns whether the server is on this machine.
    pub(in crate::sql) fn is_local(&self) -> bool {
        self.address
            .as_ref()
            .or(self.name.as_ref())
            .is_none_or(|name| name.starts_with(['/', '@']) || is_loopback(name))
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name.as_ref().or(self.address.as_ref()) {
            Some(name) if name.parse::<Ipv6Addr>().is_ok() => write!(f, "[{name}]")?,
            Some(name) => f.write_str(name)?,
            None => f.write_str("the default host")?,
        }
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// Returns whether the options lead to a Unix socket.
pub(super) fn is_socket(options: &PgConnectOptions) -> bool {
    options.get_socket().is_some() || options.get_host().starts_with('/')
}

/// Returns all parts of a URL after its scheme, under libpq's keywords. The query overrides the other parts.
fn parameters(text: &str) -> Result<BTreeMap<String, String>, String> {
    let (account, rest) = split_account(text);
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (user, password) = account.split_once(':').unwrap_or((account, ""));
    let (names, ports): (Vec<_>, Vec<_>) = authority.split(',').map(split_port).collect::<Result<_, _>>()?;
    let names = names.join(",");
    let ports = ports.join(",");
    let mut parameters = BTreeMap::new();
    for (name, value) in
        [("user", user), ("password", password), ("host", &names), ("port", &ports), ("dbname", database)]
    {
        let value = percent_decode_str(value).decode_utf8().map_err(|_| format!("{name} is not UTF-8"))?;
        if !value.is_empty() {
            parameters.insert(name.to_owned(), value.into_owned());
        }
    }
    for (name, value) in form_urlencoded::parse(query.as_bytes()) {
        let (name, value) = match (&*name, &*value) {
            ("ssl", "true") | ("requiressl", "1") if !parameters.contains_key("sslmode") => ("sslmode", "require"),
            ("ssl-mode", value) => ("sslmode", value),
            ("ssl-root-cert" | "ssl-ca", value) => ("sslrootcert", value),
            ("ssl-cert", value) => ("sslcert", value),
            ("ssl-key", value) => ("sslkey", value),
            other => other,
        };
        let earlier = parameters.remove(name).filter(|_| name == "options");
        if !value.is_empty() {
            parameters
                .insert(name.to_owned(), earlier.map_or_else(|| value.into(), |first| format!("{first} {value}")));
        }
    }
    Ok(parameters)
}

/// Splits `USER:PASSWORD@` off. A password may contain `@` and `?`, and a query may contain `@`.
fn split_account(text: &str) -> (&str, &str) {
    let mut parts = ("", text);
    for (position, _) in text.match_indices('@') {
        let (before, after) = text.split_at(position);
        if before.contains('/') || before.split_once('?').is_some_and(|(_, query)| query.contains('=')) {
            break;
        }
        parts = (before, after.strip_prefix('@').unwrap_or(after));
    }
    parts
}

/// Splits `HOST:PORT`, where both are optional.
fn split_port(text: &str) -> Result<(&str, &str), &'static str> {
    let Some(bracketed) = text.strip_prefix('[') else { return Ok(text.split_once(':').unwrap_or((text, ""))) };
    match bracketed.split_once(']') {
        Some((address, "")) => Some((address, "")),
        Some((address, port)) => port.strip_prefix(':').map(|port| (address, port)),
        None => None,
    }
    .ok_or("an IPv6 address must be written as [ADDRESS] or [ADDRESS]:PORT")
}

/// Combines three lists, whose elements are separated by commas. A single port applies to all hosts.
fn hosts(names: &str, addresses: &str, ports: &str) -> Result<Vec<Host>, String> {
    let len = |list: &str| list.split(',').count();
    let count = len(names).max(len(addresses));
    if [names, addresses].iter().any(|list| !list.is_empty() && len(list) != count) || ![1, count].contains(&len(ports))
    {
        return Err("host, hostaddr and port must list the same number of servers".into());
    }
    let element = |list: &str, position: usize| {
        list.split(',').cycle().nth(position).filter(|element| !element.is_empty()).map(str::to_owned)
    };
    let host = |position| {
        let address = element(addresses, position);
        if address.as_ref().is_some_and(|address| address.parse::<IpAddr>().is_err()) {
            return Err("hostaddr must be an IP address".to_owned());
        }
        let port = element(ports, position)
            .map(|port| port.parse())
            .transpose()
            .map_err(|_| "a port is not a number; put an IPv6 address in brackets, and write / in a password as %2F")?;
        Ok(Host { name: element(names, position), address, port })
    };
    (0..count).map(host).collect()
}

/// Checks `sslmode`. Anybody can get a certificate from a public authority, so with those the name must be verified.
fn check_tls(parameters: &mut BTreeMap<String, String>) -> Result<(), &'static str> {
    let is_public = parameters.get("sslrootcert").is_some_and(|file| file == SYSTEM_AUTHORITIES);
    match parameters.get("sslmode").map(|mode| mode.parse::<PgSslMode>()) {
        Some(Err(_)) => Err("sslmode must be disable, allow, prefer, require, verify-ca or verify-full"),
        Some(Ok(PgSslMode::VerifyFull)) | None if is_public => {
            parameters.insert("sslmode".into(), "verify-full".into());
            Ok(())
        }
        _ if is_public => Err("sslrootcert=system needs sslmode=verify-full"),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(url: &str) -> Vec<String> {
        PostgresUrl::parse(url).unwrap().hosts.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn hosts_are_read_in_every_form_of_libpq() {
        assert_eq!(hosts("postgres://u:p@a:1,b,[::1]:3,[::2]/d"), ["a:1", "b", "[::1]:3", "[::2]"]);
        assert_eq!(hosts("postgresql:///d?host=a,b&port=7"), ["a:7", "b:7"]);
        assert_eq!(hosts("postgresql://u@:7/d?host=/run/a b"), ["/run/a b:7"]);
        assert_eq!(hosts("postgresql://%2Frun%2Fpg:7,a/d"), ["/run/pg:7", "a"]);
        assert_eq!(hosts("postgresql://a/d?host=b"), ["b"]);
        assert_eq!(hosts("postgresql://?hostaddr=::1,10.0.0.1&port=1,2"), ["[::1]:1", "10.0.0.1:2"]);
        assert_eq!(hosts("postgresql:///d\n"), ["the default host"]);
    }

    #[test]
    fn special_characters_in_an_account_are_kept() {
        for (url, user, password) in [
            ("postgres://u%40x:p%2F%2C+@h/d", "u@x", "p/,+"),
            ("postgres://u@x:p@:#?,@h/d?application_name=a@b", "u@x", "p@:#?,"),
            ("postgres://h?user=u@x&password=p%26", "u@x", "p&"),
        ] {
            let parsed = PostgresUrl::parse(url).unwrap();
            assert_eq!((parsed.parameter("user"), parsed.parameter("password")), (Some(user), Some(password)), "{url}");
            assert_eq!(hosts(url), ["h"], "{url}");
        }
    }

    #[test]
    fn a_mistake_is_refused_without_showing_a_value() {
        for url in [
            "postgres://u:hunter2/x@h/d",
            "postgres://u:hunter2@[::1/d",
            "postgres://u:hunter2@::1/d",
            "postgres://u:hunter2@h:70000/d",
            "postgres://u:hunter2@a,b,c/d?port=1,2",
            "postgres://u:hunter2@a,b/d?hostaddr=10.0.0.1",
            "postgres://h/d?hostaddr=hunter2",
            "postgres://h/d?sslmode=hunter2",
            "postgres://h/d?connect_timeout=hunter2",
            "postgres://h/d?target_session_attrs=standby",
            "postgres://h/d?sslrootcert=system&sslmode=require",
        ] {
            assert!(PostgresUrl::parse(url).is_err_and(|error| !error.contains("hunter2")), "{url}");
        }
    }

    #[test]
    fn encryption_is_open_if_any_host_is_on_another_machine() {
        let is_open = |url: &str| PostgresUrl::parse(url).unwrap().leaves_encryption_open();
        assert!(is_open("postgres://localhost,db/d") && is_open("postgres://localhost/d?host=db&sslmode=prefer"));
        assert!(!is_open("postgres://[::1],%2Frun/d") && !is_open("postgres://a,b/d?sslrootcert=system"));
    }

    #[test]
    fn unknown_parameters_are_listed() {
        let url = PostgresUrl::parse("postgres://h/d?sslcrl=x&options=-c%20a%3Db&connect_timeout=2").unwrap();
        assert_eq!(url.ignored, ["sslcrl"]);
    }
}
