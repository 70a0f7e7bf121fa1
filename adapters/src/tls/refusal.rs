//! Refused certificates of servers, explained with advice for the operator.

use std::{
    error::Error,
    fmt,
    time::{Duration, UNIX_EPOCH},
};

use rustls::{CertificateError, Error as RustlsError};

use crate::causes;

/// The last second that RFC 3339 can express.
const END_OF_YEAR_9999: u64 = 253_402_300_799;

/// Marks a refusal in the text of an error, so that the explanation can be reworded.
const CODE: &str = "[tls-refused]";

const IS_AUTHORITY: &str = "it is marked as that of an authority; give the server one with CA:FALSE, or add this one to \
                            the file of tls.ca";

const IS_OUTDATED: &str = "it has X.509 version 1; give the server one of version 3, which `openssl x509 -req` makes \
                           if the file of `-extfile` has a line such as subjectAltName=DNS:HOST";

/// Why a connection to a server was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refusal {
    /// No trusted certificate authority has signed the certificate.
    Authority,
    /// The certificate is for other names.
    Name {
        /// The name by which the server was called.
        expected: String,
        /// The names in the certificate.
        presented: Vec<String>,
    },
    /// The certificate has expired.
    Expired {
        /// When it expired, in UTC; empty if unknown.
        at: String,
    },
    /// The certificate is not valid yet.
    NotYetValid {
        /// When it becomes valid, in UTC; empty if unknown.
        at: String,
    },
    /// Another fault of the certificate.
    Certificate(String),
    /// The server does not use TLS.
    Plain,
}

impl Refusal {
    /// Searches an error and its causes for a refusal.
    #[must_use]
    pub fn find(error: &(dyn Error + 'static)) -> Option<Self> {
        Self::from_rustls(causes::find(error)?)
    }

    /// Returns the explanation, followed by a code for [`Self::is_quoted_in`].
    #[cfg(any(test, feature = "amqp", feature = "sql"))]
    pub(crate) fn with_code(&self) -> String {
        format!("{self} {CODE}")
    }

    /// Returns whether an error of the database or the queue has the code of a refusal. Such an error reaches other
    /// processes only as text, in a report on health.
    #[must_use]
    pub fn is_quoted_in(error: &str) -> bool {
        error.contains(CODE)
    }

    fn from_rustls(error: &RustlsError) -> Option<Self> {
        let error = match error {
            RustlsError::InvalidCertificate(error) => error,
            RustlsError::InvalidMessage(_) => return Some(Self::Plain),
            _ => return None,
        };
        Some(match error {
            // BadSignature: an authority with the same name, but another key, has signed the certificate.
            CertificateError::UnknownIssuer | CertificateError::BadSignature => Self::Authority,
            CertificateError::NotValidForNameContext { expected, presented } => Self::Name {
                expected: expected.to_str().into_owned(),
                presented: presented.iter().map(|name| bare(name).to_owned()).collect(),
            },
            CertificateError::NotValidForName => Self::Name { expected: String::new(), presented: Vec::new() },
            CertificateError::ExpiredContext { not_after, .. } => Self::Expired { at: moment(not_after.as_secs()) },
            CertificateError::Expired => Self::Expired { at: String::new() },
            CertificateError::NotValidYetContext { not_before, .. } => {
                Self::NotYetValid { at: moment(not_before.as_secs()) }
            }
            CertificateError::NotValidYet => Self::NotYetValid { at: String::new() },
            CertificateError::Other(fault) => match fault.0.downcast_ref() {
                // The signer is no authority.
                Some(webpki::Error::EndEntityUsedAsCa) => Self::Authority,
                Some(webpki::Error::CaUsedAsEndEntity) => Self::Certificate(IS_AUTHORITY.to_owned()),
                Some(webpki::Error::UnsupportedCertVersion) => Self::Certificate(IS_OUTDATED.to_owned()),
                _ => Self::Certificate(format!("{error}; give the server another one")),
            },
            error => Self::Certificate(error.to_string()),
        })
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const AT: &str = " at ";
        let at = |at: &str| if at.is_empty() { String::new() } else { format!("{AT}{at}") };
        match self {
            Self::Authority => f.write_str(
                "wrong authority: no trusted certificate authority has signed the server's certificate; add the one that \
                 has, or a self-signed certificate itself, to the file of tls.ca or, for a server entered in the pages, to \
                 the system's authorities (with Docker Compose: SYMPHONY_OUTSIDE_CA)",
            ),
            Self::Name { expected, presented } if presented.is_empty() => write!(
                f,
                "wrong name: the server's certificate is not for {expected}; give the server one that has {expected} \
                 among its alternative names (subjectAltName)"
            ),
            Self::Name { expected, presented } => {
                let names = presented.join(", ");
                write!(
                    f,
                    "wrong name: the server's certificate is for {names}, not for {expected}; use one of its names, or give \
                     the server a certificate for {expected}"
                )
            }
            Self::Expired { at: end } => write!(
                f,
                "expired: the server's certificate expired{}; renew it, or correct the clock of this machine",
                at(end)
            ),
            Self::NotYetValid { at: begin } => write!(
                f,
                "not yet valid: the server's certificate becomes valid{}; correct the clock of this machine, or of the one \
                 that made the certificate",
                at(begin)
            ),
            Self::Certificate(reason) => write!(f, "the server's certificate cannot be used: {reason}"),
            Self::Plain => f.write_str("no TLS: the server does not use it on this port; use its TLS port, or enable TLS there"),
        }
    }
}

/// Returns an error with its causes in one line. For a refused certificate, returns the [`Refusal`].
#[must_use]
pub fn describe(error: &(dyn Error + 'static)) -> String {
    Refusal::find(error).map_or_else(|| causes::join(error), |refusal| refusal.to_string())
}

/// Returns the name in rustls's form `DnsName("web1")`.
fn bare(presented: &str) -> &str {
    presented.split_once('(').and_then(|(_, name)| name.strip_suffix(')')).unwrap_or(presented).trim_matches('"')
}

/// Formats seconds since the Unix epoch as a time in UTC.
pub(super) fn moment(seconds: u64) -> String {
    humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(seconds.min(END_OF_YEAR_9999))).to_string()
}

#[cfg(test)]
mod tests {
    use std::io;

    use rustls::pki_types::{ServerName, UnixTime};

    use super::*;

    fn refused(error: CertificateError) -> String {
        // Libraries wrap the error in an `io::Error`, and that in their own.
        let error = io::Error::new(io::ErrorKind::InvalidData, RustlsError::InvalidCertificate(error));
        describe(&io::Error::other(error))
    }

    #[test]
    fn each_refusal_names_its_kind_and_gives_advice() {
        let error = refused(CertificateError::UnknownIssuer);
        assert!(error.starts_with("wrong authority: ") && error.contains("tls.ca"), "{error}");
        let error = refused(CertificateError::NotValidForNameContext {
            expected: ServerName::try_from("web2").unwrap(),
            presented: vec!["DnsName(\"web1\")".into(), "IpAddress(127.0.0.1)".into()],
        });
        assert!(
            error.starts_with("wrong name: the server's certificate is for web1, 127.0.0.1, not for web2;"),
            "{error}"
        );
        let at = |seconds| UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        let error = refused(CertificateError::ExpiredContext { time: at(1_800_000_000), not_after: at(1_795_472_163) });
        assert!(
            error.starts_with("expired: the server's certificate expired at 2026-11-23T22:16:03Z; renew"),
            "{error}"
        );
    }

    #[test]
    fn a_refusal_is_recognised_by_its_code_alone() {
        assert!(Refusal::is_quoted_in(&format!("db1:5432: {}; retrying", Refusal::Plain.with_code())));
        assert!(!Refusal::is_quoted_in("db1:5432: connection reset while reading the server's certificate"));
    }

    #[test]
    fn a_certificate_of_version_1_is_explained() {
        let fault = rustls::OtherError(std::sync::Arc::new(webpki::Error::UnsupportedCertVersion));
        assert!(refused(CertificateError::Other(fault)).ends_with(IS_OUTDATED));
    }

    #[test]
    fn other_errors_are_unchanged() {
        assert_eq!(describe(&io::Error::other("no such host")), "no such host");
        assert_eq!(Refusal::find(&io::Error::other("no such host")), None);
    }
}
