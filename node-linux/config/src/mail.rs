//! Settings of the mailer, from the configuration.

use symphony_protocols::smtp::MailSettings;

use crate::Mail;

/// Returns the settings of the mailer, if `mail.url` is set.
pub fn mail_client(mail: &Mail) -> Option<MailSettings> {
    Some(MailSettings {
        url: mail.url.as_ref()?.expose().to_owned(),
        from: mail.from.clone(),
        to: mail.to.clone(),
        timeout: MailSettings::TIMEOUT,
    })
}
