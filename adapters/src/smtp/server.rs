//! Sending a mail to an SMTP server.

use std::{
    io, mem,
    net::{IpAddr, SocketAddr},
    os::fd::AsFd as _,
    time::Duration,
};

use futures_util::FutureExt as _;
use lettre::{
    address::Envelope,
    transport::smtp::{
        Error as SmtpError,
        authentication::{Credentials, DEFAULT_MECHANISMS, Mechanism},
        client::{AsyncSmtpConnection, AsyncTokioStream},
        commands::{Data, Mail, Rcpt, Starttls},
        extension::{ClientId, Extension, MailBodyParameter, MailParameter},
    },
};
use rustls::pki_types::{DnsName, ServerName};
use symphony_model::oauth_fault::OauthFault;
use tokio::{
    net::{TcpStream, lookup_host},
    time,
};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::{
    MailError, explain, mismatch,
    receipt::{Receipt, RefusedRecipient},
    refusal::{Step, classify},
    replies::BoundedReplies,
    xoauth2::{SentTokens, TokenAnswer, TokenLogin},
};
use crate::{task, tls::Refusal};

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
    pub(super) login: Option<Login>,
    /// The name for EHLO, if the URL has one.
    pub(super) own_name: Option<ClientId>,
}

/// How the client proves its account.
pub(super) enum Login {
    Password(Credentials),
    Token(TokenLogin),
}

/// How a connection is encrypted.
pub(super) enum TlsMode {
    None,
    /// STARTTLS is required.
    StartTls(TlsClient),
    /// TLS from the first byte (RFC 8314).
    Implicit(TlsClient),
}

/// Whom a TLS handshake trusts, and the name that the server's certificate must have.
pub(super) struct TlsClient {
    pub(super) connector: TlsConnector,
    pub(super) name: ServerName<'static>,
}

impl SmtpServer {
    /// Sends a mail over a new connection, to those recipients of `envelope` that the server accepts.
    ///
    /// # Errors
    /// [`MailError`] if nobody got the mail, and the recipients are not the reason.
    pub(super) async fn deliver(
        &self,
        envelope: &Envelope,
        mail: &[u8],
        timeout: Duration,
    ) -> Result<Receipt, MailError> {
        let (mut connection, _) = self.greet(timeout).await?;
        let sent = self.log_in(&mut connection, timeout).await?;
        let receipt = self.address(&mut connection, envelope, mail.is_ascii(), &sent).await?;
        if !receipt.accepted.is_empty() {
            // Some servers check the client only now. The reply to DATA still says nothing of the content.
            connection.command(Data).await.map_err(|error| self.refusal(Step::Session, &error, &sent))?;
            connection.message(mail).await.map_err(|error| self.refusal(Step::Content, &error, &sent))?;
        }
        quit(connection);
        Ok(receipt)
    }

    /// Connects and encrypts. Also returns the name that this client has given in EHLO.
    ///
    /// A missing greeting is reported shortly before the caller's `timeout`, which would not tell the cause.
    pub(super) async fn greet(&self, timeout: Duration) -> Result<(AsyncSmtpConnection, ClientId), MailError> {
        let greeting_due = time::sleep(timeout.saturating_sub(timeout / 10));
        let unavailable = |error| self.unavailable(&error);
        let stream = self.connect().await.map_err(unavailable)?;
        let peer = stream.peer_addr().map_err(unavailable)?;
        let local = stream.local_addr().map_err(unavailable)?;
        let name = self.own_name.clone().unwrap_or_else(|| own_name(ClientId::default(), local.ip()));

        if !matches!(self.tls, TlsMode::Implicit(_)) {
            let mut first = [0];
            let has_greeted = tokio::select! {
                len = stream.peek(&mut first) => len.map_err(unavailable)? > 0,
                () = greeting_due => false,
            };
            if !has_greeted {
                return Err(self.failure(mismatch::NO_GREETING));
            }
        }

        let connection = match &self.tls {
            TlsMode::None => say_hello(BoundedReplies::new(stream, peer), &name).await?,
            TlsMode::Implicit(client) => {
                let encrypted = self.encrypt(stream, client).await?;
                say_hello(BoundedReplies::new(encrypted, peer), &name).await?
            }
            TlsMode::StartTls(client) => {
                let stream = self.request_tls(stream, peer, &name).await?;
                let encrypted = self.encrypt(stream, client).await?;
                say_hello(BoundedReplies::after_starttls(encrypted, peer), &name).await?
            }
        };
        Ok((connection, name))
    }

    /// Logs in, if there is an account. Returns the tokens that later errors must hide.
    pub(super) async fn log_in(
        &self,
        connection: &mut AsyncSmtpConnection,
        timeout: Duration,
    ) -> Result<SentTokens, MailError> {
        let mut sent = SentTokens::default();
        let result = match &self.login {
            None => Ok(()),
            Some(Login::Password(credentials)) => self.log_in_with_password(connection, credentials).await,
            Some(Login::Token(login)) => Box::pin(self.log_in_with_token(connection, login, timeout, &mut sent)).await,
        };
        result.map_err(|error| sent.hide_in(error))?;
        Ok(sent)
    }

    /// Replaces a refused token once. The new one gets a new connection, because a server may hang up after a refusal.
    async fn log_in_with_token(
        &self,
        connection: &mut AsyncSmtpConnection,
        login: &TokenLogin,
        timeout: Duration,
        sent: &mut SentTokens,
    ) -> Result<(), MailError> {
        if !connection.server_info().supports_auth_mechanism(Mechanism::Xoauth2) {
            return Err(self.failure(mismatch::NO_OAUTH));
        }
        let first = login.tokens.token(None).await?;
        if matches!(login.present(connection, &first, sent).await?, TokenAnswer::Accepted) {
            return Ok(());
        }

        let second = login.tokens.token(Some(&first)).await?;
        quit(mem::replace(connection, self.greet(timeout).await?.0));
        match login.present(connection, &second, sent).await? {
            TokenAnswer::Accepted => Ok(()),
            TokenAnswer::Refused(error) => Err(error),
        }
    }

    async fn log_in_with_password(
        &self,
        connection: &mut AsyncSmtpConnection,
        credentials: &Credentials,
    ) -> Result<(), MailError> {
        let offers = connection.server_info();
        if offers.get_auth_mechanism(DEFAULT_MECHANISMS).is_none() {
            return Err(self.failure(if !self.is_encrypted() && connection.can_starttls() {
                mismatch::NEEDS_STARTTLS
            } else if offers.supports_auth_mechanism(Mechanism::Xoauth2) {
                mismatch::ONLY_OAUTH
            } else {
                mismatch::NO_LOGIN
            }));
        }
        let reply = connection.auth(DEFAULT_MECHANISMS, credentials).await;
        reply.map(drop).map_err(|error| mismatch::explained(session_error(error), self.is_encrypted()))
    }

    /// Names sender and recipients. lettre's own `send` gives up at the first recipient that is refused.
    pub(super) async fn address(
        &self,
        connection: &mut AsyncSmtpConnection,
        envelope: &Envelope,
        is_ascii: bool,
        sent: &SentTokens,
    ) -> Result<Receipt, MailError> {
        let offers = |extension| connection.server_info().supports_feature(extension);
        let is_international =
            envelope.from().into_iter().chain(envelope.to()).any(|to| !to.user().is_ascii() || !to.domain().is_ascii());
        // The mail is sent even if the server lacks an extension. The server then decides whether to refuse it.
        let parameters = [
            (is_international && offers(Extension::SmtpUtfEight)).then_some(MailParameter::SmtpUtfEight),
            (!is_ascii && offers(Extension::EightBitMime))
                .then_some(MailParameter::Body(MailBodyParameter::EightBitMime)),
        ];
        let sender = Mail::new(envelope.from().cloned(), parameters.into_iter().flatten().collect());
        if let Err(error) = connection.command(sender).await {
            // 530 asks for a login (RFC 4954, section 6).
            return Err(match (&self.login, error.status().map(u16::from)) {
                (Some(Login::Token(login)), Some(530)) => {
                    login.withdraw(sent, &sent.hide_in(session_error(error))).await
                }
                _ => self.refusal(Step::Session, &error, sent),
            });
        }

        let mut receipt = Receipt::default();
        for to in envelope.to() {
            match connection.command(Rcpt::new(to.clone(), Vec::new())).await {
                Ok(_) => receipt.accepted.push(to.to_string()),
                Err(error) => {
                    let status = error.status().map(u16::from);
                    let error = self.refusal(Step::Recipient, &error, sent);
                    // Without a reply, and after 421, the connection is gone.
                    let Some(code) = status.filter(|code| *code != 421) else { return Err(error) };
                    receipt.refused.push(RefusedRecipient { address: to.to_string(), code, error });
                }
            }
        }
        Ok(receipt)
    }

    /// Sends EHLO and STARTTLS, and returns the socket for the handshake.
    ///
    /// lettre's own `starttls` takes no verifier of certificates, and lettre does not give a socket back. So the socket is
    /// duplicated first, and lettre's connection is dropped with all that it has read. Replies that an attacker has sent
    /// ahead therefore never count (RFC 3207, 4.2).
    async fn request_tls(&self, stream: TcpStream, peer: SocketAddr, name: &ClientId) -> Result<TcpStream, MailError> {
        let socket = stream.as_fd().try_clone_to_owned().map_err(|error| self.unavailable(&error))?;
        let mut plain = say_hello(BoundedReplies::new(stream, peer), name).await?;
        if !plain.can_starttls() {
            return Err(self.failure(mismatch::NO_STARTTLS));
        }
        plain.command(Starttls).await.map_err(session_error)?;
        if plain.read_response().now_or_never().is_some() {
            return Err(self.failure("the server has not waited for the TLS handshake after STARTTLS"));
        }

        drop(plain);
        TcpStream::from_std(socket.into()).map_err(|error| self.unavailable(&error))
    }

    async fn encrypt(&self, stream: TcpStream, client: &TlsClient) -> Result<TlsStream<TcpStream>, MailError> {
        let handshake = Box::pin(client.connector.connect(client.name.clone(), stream));
        handshake.await.map_err(|error| self.unavailable(&error))
    }

    /// Returns the error for a step after the login.
    fn refusal(&self, step: Step, error: &SmtpError, sent: &SentTokens) -> MailError {
        let has_reply = error.status().is_some();
        match (&self.login, sent.hide_in(classify(step, error))) {
            (Some(Login::Token(_)), MailError::Transient(reply)) if has_reply => {
                MailError::from_fault(OauthFault::RefusedMail, &reply)
            }
            (Some(Login::Token(_)), error) => error,
            (Some(Login::Password(_)) | None, error) => mismatch::explained(error, self.is_encrypted()),
        }
    }

    fn unavailable(&self, error: &io::Error) -> MailError {
        match (Refusal::find(error), &self.tls) {
            (Some(Refusal::Plain), TlsMode::Implicit(_)) => self.failure(mismatch::NO_TLS),
            _ => self.failure(&explain(error)),
        }
    }

    fn is_encrypted(&self) -> bool {
        !matches!(self.tls, TlsMode::None)
    }

    fn failure(&self, reason: &str) -> MailError {
        MailError::Transient(format!("mail server {}, port {}: {reason}", self.host, self.port))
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

/// Ends a session. The caller does not wait for the reply.
pub(super) fn quit(mut connection: AsyncSmtpConnection) {
    task::spawn(async move {
        let _ = time::timeout(QUIT_TIMEOUT, connection.quit()).await;
    });
}

/// Returns whether EHLO may give this name: a domain with at least two labels (RFC 5321, section 2.3.5).
pub(super) fn is_full_domain(name: &str) -> bool {
    let is_plain = name.chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '.'));
    is_plain && name.contains('.') && !name.ends_with('.') && DnsName::try_from(name).is_ok()
}

/// Reads the greeting, and sends EHLO.
async fn say_hello(stream: impl AsyncTokioStream + 'static, name: &ClientId) -> Result<AsyncSmtpConnection, MailError> {
    AsyncSmtpConnection::connect_with_transport(Box::new(stream), name).await.map_err(session_error)
}

/// Returns the host name if it is a full domain, or else the address of the connection (RFC 5321, section 4.1.4).
fn own_name(host: ClientId, local: IpAddr) -> ClientId {
    match (host, local.to_canonical()) {
        (ClientId::Domain(name), _) if is_full_domain(&name) => ClientId::Domain(name),
        (_, IpAddr::V4(address)) => ClientId::Ipv4(address),
        (_, IpAddr::V6(address)) => ClientId::Ipv6(address),
    }
}

fn session_error(error: SmtpError) -> MailError {
    classify(Step::Session, &error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ehlo_gives_a_full_domain_or_an_address() {
        for (host, local, expected) in [
            ("box.example.org", "192.0.2.1", "box.example.org"),
            ("box", "192.0.2.1", "[192.0.2.1]"),
            ("my_box.local", "::ffff:192.0.2.1", "[192.0.2.1]"),
            ("192.0.2.7", "2001:db8::1", "[IPv6:2001:db8::1]"),
        ] {
            assert_eq!(own_name(ClientId::Domain(host.into()), local.parse().unwrap()).to_string(), expected);
        }
    }
}
