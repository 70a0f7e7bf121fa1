//! The login with an access token, by the SASL mechanism XOAUTH2.

use std::sync::Arc;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::future::BoxFuture;
use lettre::transport::smtp::{
    authentication::{Credentials, Mechanism},
    client::AsyncSmtpConnection,
};
use symphony_model::oauth_fault::OauthFault;

use super::{
    MailError,
    refusal::{Step, classify},
};
use crate::echo;

/// Supplies the access tokens of a mailbox.
pub trait TokenSource: Send + Sync {
    /// Returns a token. `refused` is one that the mail server has just refused.
    fn token<'a>(&'a self, refused: Option<&'a str>) -> BoxFuture<'a, Result<String, MailError>>;
}

/// A mailbox, and where its tokens come from.
pub(super) struct TokenLogin {
    pub(super) user: String,
    pub(super) tokens: Arc<dyn TokenSource>,
}

/// The tokens that a server has been sent.
#[derive(Default)]
pub(super) struct SentTokens {
    latest: Option<String>,
    /// All of them, as they are and as they were encoded. The server's replies may repeat them.
    texts: Vec<String>,
}

/// How a server has answered a token.
pub(super) enum TokenAnswer {
    Accepted,
    Refused(MailError),
}

impl TokenLogin {
    /// Tries one token.
    ///
    /// lettre's own `auth` puts the token into the command, which a real token makes too long for SMTP. Such a response must
    /// follow on a line of its own (RFC 4954, section 4). Nor does `auth` tell a refusal that begins with a challenge.
    pub(super) async fn present(
        &self,
        connection: &mut AsyncSmtpConnection,
        token: &str,
        sent: &mut SentTokens,
    ) -> Result<TokenAnswer, MailError> {
        let failure = |error| classify(Step::Session, &error);
        let credentials = Credentials::new(self.user.clone(), token.to_owned());
        let response = STANDARD.encode(Mechanism::Xoauth2.response(&credentials, None).map_err(failure)?);
        sent.latest = Some(token.to_owned());
        sent.texts.extend([token.to_owned(), response.clone()]);

        // Microsoft documents the empty challenge as a bare `334`, which lettre cannot parse.
        if let Err(error) = connection.command("AUTH XOAUTH2\r\n").await
            && !error.is_response()
        {
            return Err(failure(error));
        }
        let mut reply = connection.command(format!("{response}\r\n")).await;
        // Some servers describe a refusal in a challenge, and give its code after an empty response.
        if reply.as_ref().is_ok_and(|reply| reply.has_code(334)) {
            reply = connection.command("\r\n").await;
        }

        match reply {
            Ok(_) => Ok(TokenAnswer::Accepted),
            // Servers that cannot check a token answer with 454. Other temporary codes, such as 421, mean a busy server.
            Err(error) if error.is_permanent() || error.status().map(u16::from) == Some(454) => {
                Ok(TokenAnswer::Refused(MailError::from_fault(OauthFault::RefusedToken, failure(error).reason())))
            }
            Err(error) => Err(failure(error)),
        }
    }

    /// Replaces the latest token, because the server has accepted it and then asks for a login. Returns the mail's error.
    pub(super) async fn withdraw(&self, sent: &SentTokens, refusal: &MailError) -> MailError {
        match self.tokens.token(sent.latest.as_deref()).await {
            Ok(_) => MailError::from_fault(OauthFault::RefusedToken, refusal.reason()),
            Err(error) => error,
        }
    }
}

impl SentTokens {
    /// Returns an error without the tokens in its text.
    pub(super) fn hide_in(&self, mut error: MailError) -> MailError {
        let (MailError::Transient(reason)
        | MailError::Oauth { reason, .. }
        | MailError::Permanent { message: reason, .. }
        | MailError::Invalid(reason)) = &mut error;
        *reason = echo::hide(reason, &self.texts);
        error
    }
}
