//! Wraps the stream of suppaftp with TLS, the encoding of names, timeouts, and our errors.

use std::{io, sync::Arc, time::Duration};

use rustls::{ClientConfig, client::Resumption, pki_types::ServerName};
use suppaftp::{
    Encoding, FtpError as Suppaftp, FtpResult,
    tokio::{AsyncRustlsStream, AsyncTlsConnector},
    tokio_rustls::TlsConnector,
    types::Response,
};
use tokio::{net::TcpStream, time};

use super::{FtpError, name};
use crate::tls;

/// Longest message of the server in an error, in characters.
const MESSAGE_LEN_MAX: usize = 200;
/// Size of the store of TLS sessions. rustls reserves eight entries for each server.
const TLS_SESSIONS: usize = 32;

/// Performs the TLS handshakes of one session. Unlike the connector of suppaftp, it keeps the cause of an error, so
/// that [`tls::describe`] can explain it.
pub(super) struct Connector(TlsConnector);

impl Connector {
    /// vsftpd and ProFTPD accept a data connection only if it resumes the TLS session of its control connection. So
    /// each FTP session has a store of its own, without the tickets of others.
    pub(super) fn new(config: &ClientConfig) -> Self {
        let mut config = config.clone();
        config.resumption = Resumption::in_memory_sessions(TLS_SESSIONS);
        Self(Arc::new(config).into())
    }
}

impl std::fmt::Debug for Connector {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Connector")
    }
}

#[async_trait::async_trait]
impl AsyncTlsConnector for Connector {
    type Stream = AsyncRustlsStream;

    async fn connect(&self, domain: &str, stream: TcpStream) -> FtpResult<Self::Stream> {
        let name = ServerName::try_from(domain.to_owned()).map_err(|error| Suppaftp::Tls(error.into()))?;
        let connected = self.0.connect(name, stream).await;
        connected.map(Into::into).map_err(|error| Suppaftp::Tls(tls::describe(&error).into()))
    }
}

/// Sends paths in the bytes that the server has for them. See [`name::escape`].
#[derive(Debug)]
pub(super) struct EscapedNames;

impl Encoding for EscapedNames {
    fn decode(&self, bytes: &[u8]) -> String {
        name::escape(bytes)
    }

    fn encode(&self, text: &str) -> io::Result<Vec<u8>> {
        Ok(name::unescape(text))
    }
}

/// Runs one step with a timeout.
pub(super) async fn within<T>(
    timeout: Duration,
    step: &'static str,
    work: impl Future<Output = FtpResult<T>>,
) -> Result<T, FtpError> {
    match time::timeout(timeout, work).await {
        Ok(result) => result.map_err(|error| failure(step, error)),
        Err(_) => Err(FtpError::Timeout(step)),
    }
}

/// Converts a refusal to none, unless the server closes the connection with it.
pub(super) fn optional<T>(result: Result<T, FtpError>) -> Result<Option<T>, FtpError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error @ FtpError::Refused { .. }) if error.keeps_connection() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the code of a reply, and its text in one short line.
pub(super) fn code_and_message(response: &Response) -> (u32, String) {
    let text = String::from_utf8_lossy(&response.body);
    let (code, message) = text.split_at_checked(3).unwrap_or_default();
    let message = message.trim_start_matches(['-', ' ']).trim_end();
    let message =
        message.chars().take(MESSAGE_LEN_MAX).map(|char| if char.is_control() { ' ' } else { char }).collect();
    (code.parse().unwrap_or_else(|_| response.status.code()), message)
}

fn failure(step: &'static str, error: Suppaftp) -> FtpError {
    match error {
        Suppaftp::Io(source) => FtpError::Connection { step, source },
        Suppaftp::SessionUnusable => {
            FtpError::Connection { step, source: io::Error::new(io::ErrorKind::NotConnected, "the connection is lost") }
        }
        Suppaftp::Tls(reason) => FtpError::Tls { step, reason: reason.to_string() },
        Suppaftp::UnexpectedResponse(response) => {
            let (code, message) = code_and_message(&response);
            FtpError::Refused { step, code, message }
        }
        _ => FtpError::Protocol(step),
    }
}

#[cfg(test)]
mod tests {
    use suppaftp::Status;

    use super::*;

    #[test]
    fn a_refusal_has_the_servers_message_in_one_short_line() {
        let body = format!("553-no\r\n553 {}\r\n", "x".repeat(1000)).into_bytes();
        let (code, message) = code_and_message(&Response::new(Status::BadFilename, body));
        assert!(code == 553 && message.starts_with("no  553 xxx") && message.len() <= MESSAGE_LEN_MAX, "{message}");
    }
}
