//! Explains why the settings do not fit a mail server. The words serve both `mail.url` and the Settings page.

use super::MailError;

pub(super) const NO_GREETING: &str = "the server sends no greeting, so the encryption is probably wrong: for a port with \
                                      TLS from the first byte, such as 465, choose TLS (smtps://)";

pub(super) const NO_TLS: &str = "wrong encryption: this port does not begin with TLS; choose STARTTLS (smtp://)";

pub(super) const NO_STARTTLS: &str = "wrong encryption: this port offers no STARTTLS; choose TLS (smtps://) and its \
                                      port, or no encryption (?tls=none) in a network that you trust";

pub(super) const NEEDS_STARTTLS: &str =
    "wrong encryption: the server wants an encrypted connection; choose STARTTLS (?tls=required)";

pub(super) const ONLY_OAUTH: &str = "the server takes no passwords, only OAuth, which Symphony does not support; use \
                                     another mail server, or a channel";

pub(super) const NO_LOGIN: &str = "the server takes no passwords on this port, as it offers neither PLAIN nor LOGIN; \
                                   leave out user and password, or use another port or server";

/// Adds the cause to a refusal that has one of these.
pub(super) fn explained(error: MailError, is_encrypted: bool) -> MailError {
    let MailError::Transient(reply) = &error else { return error };
    let words = reply.to_lowercase();
    let has_any = |parts: &[&str]| parts.iter().any(|part| words.contains(part));
    // Microsoft offers LOGIN, and then refuses every password.
    let cause = if has_any(&["basic authentication is", "smtpclientauthentication is disabled"]) {
        "the server takes no passwords for this account; use another mail server, or a channel"
    } else if !is_encrypted && has_any(&["starttls", "encryption required"]) {
        NEEDS_STARTTLS
    } else {
        return error;
    };
    MailError::Transient(format!("{cause}: {reply}"))
}
