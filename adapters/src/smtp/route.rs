//! Parsing the URL of [`super::MailSettings`].

use std::sync::Arc;

use lettre::transport::smtp::{authentication::Credentials, extension::ClientId};
use percent_encoding::percent_decode_str;
use rustls::pki_types::ServerName;
use symphony_model::secret::with_password_advice;
use tokio_rustls::TlsConnector;
use tracing::warn;
use url::Url;

use super::{
    MailSettingsError,
    server::{Login, SmtpServer, TlsClient, TlsMode, is_full_domain},
    xoauth2::{TokenLogin, TokenSource},
};
use crate::{host::is_loopback, tls::Tls};

/// Where mails are sent or written to.
pub(super) enum Route {
    Smtp(Box<SmtpServer>),
    Files(String),
}

impl Route {
    /// Parses a URL (see [`super::MailSettings::url`]). With `tokens`, its user logs in by XOAUTH2.
    pub(super) fn parse(url: &str, tls: &Tls, tokens: Option<Arc<dyn TokenSource>>) -> Result<Self, MailSettingsError> {
        match url.split_once(':') {
            Some(("file", path)) => files(path),
            Some(("smtp" | "smtps", _)) => smtp(url, tls, tokens),
            _ => Err(invalid("it must start with smtps:, smtp: or file:")),
        }
    }
}

/// Returns the mailbox of a URL for a login with OAuth. Refuses a password, and a connection without TLS.
pub fn token_user(url: &Url) -> Result<String, &'static str> {
    if url.password().is_some() {
        return Err("it has a password, but [mail.oauth] is set too; remove one of the two");
    } else if url.username().is_empty() {
        return Err("[mail.oauth] needs the mailbox as the URL's user; write the @ of its address as %40");
    } else if url.query_pairs().any(|(key, value)| key == "tls" && value == "none") {
        return Err("the token of [mail.oauth] travels only over TLS; remove tls=none");
    }
    decoded(url.username())
}

fn invalid(reason: impl Into<String>) -> MailSettingsError {
    MailSettingsError::Url(reason.into())
}

fn files(path: &str) -> Result<Route, MailSettingsError> {
    match path.strip_prefix("//").unwrap_or(path) {
        "" => Err(invalid("file: must be followed by a folder")),
        folder => Ok(Route::Files(folder.to_owned())),
    }
}

fn smtp(text: &str, tls: &Tls, tokens: Option<Arc<dyn TokenSource>>) -> Result<Route, MailSettingsError> {
    let misread = |reason: &str| invalid(with_password_advice(reason, text));
    let url = Url::parse(text).map_err(|error| misread(&error.to_string()))?;
    let host = url.host_str().filter(|host| !host.is_empty()).ok_or_else(|| invalid("the host is missing"))?;
    // What follows an unencoded `/`, `?` or `#` in a password is read as path, query or fragment.
    let has_late_account = [url.query(), url.fragment()].into_iter().flatten().any(|part| part.contains('@'));
    if has_late_account || !matches!(url.path(), "" | "/") {
        return Err(misread("only ?tls= and ?ehlo= may follow the host and port"));
    }
    let login = match tokens {
        Some(tokens) => Some(Login::Token(TokenLogin { user: token_user(&url).map_err(invalid)?, tokens })),
        None => credentials(&url).map_err(invalid)?.map(Login::Password),
    };

    let encryption = encryption(&url, host)?;
    if encryption == Encryption::None && !is_loopback(host) {
        warn!(host, "mails are sent without encryption, as configured");
    }
    let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
    let client = || {
        let name = ServerName::try_from(host.clone()).map_err(|error| invalid(error.to_string()));
        name.map(|name| TlsClient { connector: TlsConnector::from(tls.client()), name })
    };
    let (tls, default_port) = match encryption {
        Encryption::None => (TlsMode::None, 25),
        Encryption::StartTls => (TlsMode::StartTls(client()?), 587),
        Encryption::Implicit => (TlsMode::Implicit(client()?), 465),
    };
    let port = url.port().unwrap_or(default_port);
    Ok(Route::Smtp(Box::new(SmtpServer { host, port, tls, login, own_name: own_name(&url)? })))
}

fn own_name(url: &Url) -> Result<Option<ClientId>, MailSettingsError> {
    let mut names = url.query_pairs().filter(|(key, _)| key == "ehlo").map(|(_, name)| name);
    match (names.next(), names.next()) {
        (None, _) => Ok(None),
        (Some(name), None) if is_full_domain(&name) => Ok(Some(ClientId::Domain(name.into_owned()))),
        _ => Err(invalid("ehlo= must be one full host name, such as ehlo=box.example.org")),
    }
}

fn credentials(url: &Url) -> Result<Option<Credentials>, &'static str> {
    match (url.username(), url.password()) {
        ("", None) => Ok(None),
        ("", Some(_)) | (_, None) => Err("user and password must be given together, unless the login is by OAuth"),
        (user, Some(password)) => Ok(Some(Credentials::new(decoded(user)?, decoded(password)?))),
    }
}

fn decoded(text: &str) -> Result<String, &'static str> {
    percent_decode_str(text).decode_utf8().map(String::from).map_err(|_| "user and password must be UTF-8")
}

/// The encryption that a URL asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encryption {
    None,
    /// STARTTLS is required.
    StartTls,
    /// TLS from the first byte (RFC 8314).
    Implicit,
}

/// Returns the encryption. There is none only if the URL says so, or for a server on this machine that needs no
/// login.
fn encryption(url: &Url, host: &str) -> Result<Encryption, MailSettingsError> {
    let mut tls = None;
    for (key, value) in url.query_pairs().filter(|(key, _)| key != "ehlo") {
        match (&*key, tls) {
            ("tls", None) => tls = Some(value.into_owned()),
            _ => return Err(invalid("an option is unknown or set twice; there are tls= and ehlo=")),
        }
    }
    match (url.scheme(), tls.as_deref()) {
        ("smtps", None) => Ok(Encryption::Implicit),
        ("smtp", Some("none")) => Ok(Encryption::None),
        ("smtp", None) if is_loopback(host) && url.username().is_empty() => Ok(Encryption::None),
        ("smtp", None | Some("required")) => Ok(Encryption::StartTls),
        ("smtp", Some("opportunistic")) => {
            Err(invalid("tls=opportunistic does not protect from attackers; use tls=required or tls=none"))
        }
        ("smtps", Some(_)) => Err(invalid("smtps: is always encrypted; remove tls=")),
        (_, Some(_)) => Err(invalid("tls= must be required or none")),
        (scheme, None) => Err(invalid(format!("{scheme}: cannot send mails"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(url: &str) -> Result<Route, MailSettingsError> {
        Route::parse(url, &Tls::new(None).unwrap(), None)
    }

    fn reason(url: &str) -> String {
        match parse(url) {
            Err(error) => error.to_string(),
            Ok(_) => panic!("{url} was accepted"),
        }
    }

    #[test]
    fn every_documented_url_is_valid() {
        for url in [
            "smtps://user:p%40ss@mail.example.org:465",
            "smtps://mail.example.org",
            "smtp://user:pass@mail.example.org:587?tls=required",
            "smtp://mail.example.org?tls=required",
            "smtp://localhost:2525",
            "smtp://mail.example.org?ehlo=box.example.org&tls=none",
            "smtp://user:pass@localhost:2525?tls=none",
        ] {
            assert!(matches!(parse(url), Ok(Route::Smtp(_))), "{url}");
        }
        for (url, folder) in [("file:mails", "mails"), ("file:/var/mails", "/var/mails"), ("file:///a b", "/a b")] {
            assert!(matches!(parse(url), Ok(Route::Files(path)) if path == folder), "{url}");
        }
    }

    #[test]
    fn only_an_explicit_request_disables_encryption_over_a_network() {
        let of = |url: &str| {
            let url = Url::parse(url).unwrap();
            encryption(&url, url.host_str().unwrap()).unwrap()
        };
        for (url, expected) in [
            ("smtp://mail.example.org", Encryption::StartTls),
            ("smtp://user:hunter2@mail.example.org", Encryption::StartTls),
            ("smtp://user:hunter2@localhost", Encryption::StartTls),
            ("smtp://user@localhost", Encryption::StartTls),
            ("smtp://mail.example.org?tls=required", Encryption::StartTls),
            ("smtp://mail.example.org?tls=none", Encryption::None),
            ("smtp://127.0.0.1:2525", Encryption::None),
            ("smtp://[::1]:2525", Encryption::None),
            ("smtps://mail.example.org", Encryption::Implicit),
        ] {
            assert_eq!(of(url), expected, "{url}");
        }
        assert!(reason("smtp://user:hunter2@mail.example.org?tls=opportunistic").contains("tls=required"));
    }

    #[test]
    fn a_password_that_ends_the_host_is_explained() {
        for password in ["Bk/hunter2", "/hunter2", "12/hunter2", "a@b/hunter2", "12?hunter2", "12#hunter2"] {
            let reason = reason(&format!("smtp://user:{password}@mail.example.org:587"));
            assert!(reason.contains("%2F") && !reason.contains("hunter2"), "{reason}");
        }
    }

    #[test]
    fn errors_for_invalid_urls_do_not_show_the_password() {
        for url in [
            "",
            "mail.example.org",
            "http://mail.example.org",
            "smtp:",
            "smtp://",
            "smtp://user@mail.example.org",
            "smtp://:hunter2@mail.example.org",
            "smtp://user:hunter2@mail.example.org:port",
            "smtp://user:hunter2@mail.example.org?tls=maybe",
            "smtp://user:hunter2@mail.example.org?tls=none&tls=required",
            "smtp://mail.example.org?timeout=1",
            "smtp://user:12?hunter2@mail.example.org",
            "smtp://mail.example.org?ehlo=box",
            "smtp://mail.example.org?ehlo=a.org%0D%0AQUIT",
            "smtp://user:hunter2@mail.example.org/inbox",
            "smtp://user:hunter2%ff@mail.example.org",
            "smtps://user:hunter2@mail.example.org?tls=none",
            "file:",
            "file://",
        ] {
            assert!(!reason(url).contains("hunter2"), "{url}");
        }
    }
}
