//! Explains why the settings do not fit a mail server. The words serve both `mail.url` and the Settings page.

use super::MailError;

pub(super) const NO_GREETING: &str = "the server sends no greeting, so the encryption is probably wrong: for a port with \
                                      TLS from the first byte, such as 465, choose TLS (smtps://)";

pub(super) const NO_TLS: &str = "wrong encryption: this port does not begin with TLS; choose STARTTLS (smtp://)";

pub(super) const NO_STARTTLS: &str = "wrong encryption: this port offers no STARTTLS; choose TLS (smtps://) and its \
                                      port, or no encryption (?tls=none) in a network that you trust";

pub(super) const NEEDS_STARTTLS: &str =
    "wrong encryption: the server wants an encrypted connection; choose STARTTLS (?tls=required)";

pub(super) const ONLY_OAUTH: &str = "the server takes no passwords, only OAuth; enter tenant, client ID and client \
                                     secret under Settings, or set [mail.oauth]";

const MICROSOFT_PASSWORD: &str = "check the password; Microsoft 365 takes no passwords by default, so there log in with \
                                  OAuth: enter tenant, client ID and client secret under Settings, or set [mail.oauth]";

pub(super) const NO_OAUTH: &str = "the server takes no tokens on this port, as it does not offer XOAUTH2; log in with a \
                                   password, or use another port or server";

pub(super) const NO_LOGIN: &str = "the server takes no passwords on this port, as it offers neither PLAIN nor LOGIN; \
                                   leave out user and password, or use another port or server";

/// Words with which Microsoft refuses a password.
const MICROSOFT_WORDS: [&str; 3] =
    ["basic authentication is", "smtpclientauthentication is disabled", "5.7.3 authentication unsuccessful"];

/// Adds the cause to a refusal that has one of these.
pub(super) fn explained(error: MailError, is_encrypted: bool) -> MailError {
    let MailError::Transient(reply) = &error else { return error };
    let words = reply.to_lowercase();
    let has_any = |parts: &[&str]| parts.iter().any(|part| words.contains(part));
    // Microsoft offers LOGIN, and then refuses every password.
    let has_microsofts_code = words.split_whitespace().any(|word| matches!(word, "5.7.30" | "5.7.139"));
    // Other servers use 5.7.30 for a mail that requires TLS (RFC 8689).
    let cause = if has_microsofts_code && !has_any(&["requiretls"]) || has_any(&MICROSOFT_WORDS) {
        MICROSOFT_PASSWORD
    } else if !is_encrypted && has_any(&["starttls", "encryption required"]) {
        NEEDS_STARTTLS
    } else {
        return error;
    };
    MailError::Transient(format!("{cause}: {reply}"))
}
