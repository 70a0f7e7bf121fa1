//! Asks a server for its extensions (RFC 2389).

use std::time::Duration;

use suppaftp::{FtpError as Suppaftp, tokio::AsyncRustlsFtpStream};

use super::{FtpError, stream::within};

/// The extensions that a server has announced, among those that the client uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Features {
    pub(super) has_epsv: bool,
    pub(super) has_mdtm: bool,
    pub(super) has_mlsd: bool,
    pub(super) has_utf8: bool,
}

impl Features {
    /// Sends FEAT. A server that refuses it has no extensions.
    pub(super) async fn ask(stream: &mut AsyncRustlsFtpStream, timeout: Duration) -> Result<Self, FtpError> {
        // suppaftp reads only the usual form of this reply. It returns an unexpected reply whole, so no code is expected.
        let reply = within(timeout, "FEAT", async {
            match stream.custom_command("FEAT", &[]).await {
                Ok(reply) | Err(Suppaftp::UnexpectedResponse(reply)) => Ok(reply),
                Err(error) => Err(error),
            }
        });
        Ok(Self::parse(&String::from_utf8_lossy(&reply.await?.body)))
    }

    fn parse(reply: &str) -> Self {
        let is_success = reply.starts_with('2');
        // ProFTPD can begin each line with the code, and other servers leave out the space before a feature.
        let names = reply.lines().filter_map(|line| {
            line.trim_start_matches(|char: char| char.is_ascii_digit() || char == '-').split_whitespace().next()
        });
        let has = |feature: &str| is_success && names.clone().any(|name| name.eq_ignore_ascii_case(feature));
        Self {
            has_epsv: has("EPSV"),
            has_mdtm: has("MDTM"),
            has_mlsd: has("MLSD") || has("MLST"),
            has_utf8: has("UTF8"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_are_found_in_any_form_of_the_reply() {
        let expected = Features { has_epsv: true, has_mlsd: true, ..Features::default() };
        for reply in [
            "211-Features\r\n EPSV\r\n MLST size*;\r\n211 End\r\n",
            "211-Features\r\n211-EPSV\r\n211- MLSD\r\n211 End\r\n",
            "211-Features\nepsv\n\n\tMLSD\n211 End\n",
        ] {
            assert_eq!(Features::parse(reply), expected, "{reply}");
        }
        for reply in ["211 No MLSD here\r\n", "500 MLSD is all that I know\r\n"] {
            assert_eq!(Features::parse(reply), Features::default(), "{reply}");
        }
    }
}
