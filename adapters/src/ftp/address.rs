//! The address of a server: `host:port`, or `ftps://host[:port]` for implicit FTPS.

/// The port that IANA has assigned to implicit FTPS.
const IMPLICIT_PORT: u16 = 990;

/// A parsed [`super::FtpSettings::address`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FtpAddress {
    /// `host:port`, not checked.
    pub host_and_port: String,
    /// Whether the connection begins with the TLS handshake.
    pub is_implicit: bool,
}

impl FtpAddress {
    /// Splits off the scheme, and adds its default port.
    #[must_use]
    pub fn new(address: &str) -> Self {
        let Some(rest) = address.strip_prefix("ftps://") else {
            return Self { host_and_port: address.to_owned(), is_implicit: false };
        };
        let rest = rest.strip_suffix('/').unwrap_or(rest);
        let has_port = rest.contains(':') && !rest.ends_with(']');
        let host_and_port = if has_port { rest.to_owned() } else { format!("{rest}:{IMPLICIT_PORT}") };
        Self { host_and_port, is_implicit: true }
    }

    /// Returns the host, without the brackets of an IPv6 address.
    #[must_use]
    pub fn host(&self) -> &str {
        let host = self.host_and_port.rsplit_once(':').map_or(self.host_and_port.as_str(), |(host, _)| host);
        host.trim_start_matches('[').trim_end_matches(']')
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn implicit_ftps_has_a_scheme_and_a_default_port() {
        for (text, host_and_port, host, is_implicit) in [
            ("ftp.example.org:21", "ftp.example.org:21", "ftp.example.org", false),
            ("[::1]:21", "[::1]:21", "::1", false),
            ("ftps://ftp.example.org/", "ftp.example.org:990", "ftp.example.org", true),
            ("ftps://[::1]", "[::1]:990", "::1", true),
            ("ftps://[::1]:2990", "[::1]:2990", "::1", true),
        ] {
            let address = FtpAddress::new(text);
            assert_eq!(
                (&*address.host_and_port, address.host(), address.is_implicit),
                (host_and_port, host, is_implicit)
            );
        }
    }
}
