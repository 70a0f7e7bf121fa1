//! Sending a mail to an SMTP server.

use std::{io, time::Duration};

use lettre::{
    Message,
    transport::smtp::{
        Error as SmtpError,
        authentication::{Credentials, DEFAULT_MECHANISMS},
        client::{AsyncSmtpConnection, TlsParameters},
        extension::ClientId,
    },
};
use rustls::pki_types::ServerName;
use tokio::{
    net::{TcpStream, lookup_host},
    time,
};
use tokio_rustls::TlsConnector;

use super::{MailError, explain, replies::BoundedReplies};
use crate::task;

/// Longest wait for a connection to one address.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for the reply to QUIT.
const QUIT_TIMEOUT: Duration = Duration::from_secs(5);

/// A mail server and how to log in.
pub(super) struct SmtpServer {
    /// Name or address, without the brackets of an IPv6 address.
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) tls: TlsMode,
    pub(super) credentials: Option<Credentials>,
}

/// How a connection is encrypted.
pub(super) enum TlsMode {
    None,
    /// STARTTLS is required.
    StartTls(TlsParameters),
    /// TLS from the first byte (RFC 8314).
    Implicit(TlsConnector, ServerName<'static>),
}

impl SmtpServer {
    /// Sends a mail over a new connection. Returns when the server has accepted it.
    ///
    /// # Errors
    /// [`MailError`].
    pub(super) async fn deliver(&self, message: &Message) -> Result<(), MailError> {
        let mut connection = self.log_in().await?;
        connection.send(message.envelope(), &message.formatted()).await.map_err(|error| failure(&error))?;
        // The mail has been accepted, so the caller does not wait for the reply to QUIT.
        task::spawn(async move {
            let _ = time::timeout(QUIT_TIMEOUT, connection.quit()).await;
        });
        Ok(())
    }

    async fn log_in(&self) -> Result<AsyncSmtpConnection, MailError> {
        let refused = |error: SmtpError| failure(&error);
        let unavailable = |error: io::Error| {
            let Self { host, port, .. } = self;
            MailError::Transient(format!("mail server {host}, port {port}: {}", explain(&error)))
        };
        let stream = self.connect().await.map_err(unavailable)?;
        let peer = stream.peer_addr().map_err(unavailable)?;
        let name = ClientId::default();
        let mut connection = match &self.tls {
            TlsMode::Implicit(connector, server) => {
                let encrypted = connector.connect(server.clone(), stream).await.map_err(unavailable)?;
                let stream = BoundedReplies::new(encrypted, peer);
                AsyncSmtpConnection::connect_with_transport(Box::new(stream), &name).await.map_err(refused)?
            }
            TlsMode::None | TlsMode::StartTls(_) => {
                let stream = BoundedReplies::new(stream, peer);
                AsyncSmtpConnection::connect_with_transport(Box::new(stream), &name).await.map_err(refused)?
            }
        };
        if let TlsMode::StartTls(parameters) = &self.tls {
            connection.starttls(parameters.clone(), &name).await.map_err(refused)?;
        }
        if let Some(credentials) = &self.credentials {
            connection.auth(DEFAULT_MECHANISMS, credentials).await.map_err(refused)?;
        }
        Ok(connection)
    }

    /// Connects to the first address of the host that answers.
    async fn connect(&self) -> io::Result<TcpStream> {
        let mut last = io::Error::new(io::ErrorKind::NotFound, format!("{} has no address", self.host));
        for address in lookup_host((self.host.as_str(), self.port)).await? {
            match time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => last = error,
                Err(_) => last = io::ErrorKind::TimedOut.into(),
            }
        }
        Err(last)
    }
}

fn failure(error: &SmtpError) -> MailError {
    let code = error.status().map(u16::from);
    match code {
        // The server refuses the credentials, or requires TLS or a login (RFC 4954, section 6; RFC 3207, section 4).
        // These errors are permanent for SMTP, but an operator can correct the settings, and then the same mail can be
        // sent.
        Some(530 | 534 | 535 | 538) | None => MailError::Transient(explain(error)),
        Some(code) if error.is_permanent() => MailError::Permanent { code, message: explain(error) },
        Some(_) => MailError::Transient(explain(error)),
    }
}
