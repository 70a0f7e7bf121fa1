//! The faults of a login with OAuth, and their remedies. The words serve both `[mail.oauth]` and the Settings page.
//!
//! The outbox and the health report keep an error only as text. So the code of the fault travels in that text, as in
//! `there is no token (oauth_no_token): …`. Only the code is compared, and a released code never changes.

use super::MailError;

/// Why a login with OAuth has failed. The mail can be sent later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OauthFault {
    /// The provider gives no token, or cannot be reached.
    NoToken,
    /// The provider gives no token, because the client secret has expired.
    ExpiredSecret,
    /// The mail server refuses a token that the provider has just issued.
    RefusedToken,
}

impl OauthFault {
    /// Returns the error for this fault, with the server's `reason`.
    #[must_use]
    pub fn error(self, reason: &str) -> MailError {
        let cause = match self {
            Self::NoToken => "there is no token",
            Self::ExpiredSecret => "the client secret has expired",
            Self::RefusedToken => "the mail server refuses the token",
        };
        MailError::Transient(format!("{cause} {}: {reason}", self.code()))
    }

    /// Returns the fault whose code is in the text of an error.
    #[must_use]
    pub fn find(error: &str) -> Option<Self> {
        [Self::NoToken, Self::ExpiredSecret, Self::RefusedToken].into_iter().find(|fault| error.contains(fault.code()))
    }

    /// Returns what an operator can do, in whole sentences.
    #[must_use]
    pub fn remedy(self) -> &'static str {
        match self {
            Self::NoToken => {
                "Check tenant, client ID, client secret and scope under Settings or in `[mail.oauth]`, and that the manager can \
                 reach the token's server. The secret is its value, not its ID."
            }
            Self::ExpiredSecret => {
                "Create a new client secret for the application; at Microsoft, under Certificates & secrets. Enter it \
                 under Settings, or put it into `[mail.oauth]` and restart the managers."
            }
            Self::RefusedToken => {
                "Check that the user is the mailbox's address, and check the scope. At Microsoft 365, the application needs \
                 the permission `SMTP.SendAsApp` with an administrator's consent, a service principal in Exchange, and \
                 full access to the mailbox. SMTP AUTH must be on for that mailbox."
            }
        }
    }

    fn code(self) -> &'static str {
        match self {
            Self::NoToken => "(oauth_no_token)",
            Self::ExpiredSecret => "(oauth_expired_secret)",
            Self::RefusedToken => "(oauth_refused_token)",
        }
    }
}
