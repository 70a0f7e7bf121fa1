//! Settings of the mailer, from the configuration.

use percent_encoding::percent_decode_str;
use symphony_adapters::{
    oauth,
    smtp::{self, MailSettings},
};
use url::Url;

use crate::{Mail, MailOauth};

/// Returns the settings of the mailer, if `mail.url` is set.
pub fn mail_client(mail: &Mail) -> Option<MailSettings> {
    let url = mail.url.as_ref()?.expose();
    let account = Url::parse(url).ok().map(|url| percent_decode_str(url.username()).decode_utf8_lossy().into_owned());
    let account = account.filter(|account| mail.from == Mail::default().from && is_sender(account));
    Some(MailSettings {
        url: url.to_owned(),
        from: account.unwrap_or_else(|| mail.from.clone()),
        to: mail.to.clone(),
        timeout: MailSettings::TIMEOUT,
    })
}

/// Returns whether the name of an account is a mail address, unlike `apikey` or `me@realm`. Most providers let such an
/// account send only under that address.
pub fn is_sender(account: &str) -> bool {
    smtp::is_address(account) && account.rsplit_once('@').is_some_and(|(_, domain)| domain.contains('.'))
}

impl MailOauth {
    /// Returns each key whose value is wrong, with the reason. No reason quotes a value.
    pub fn mistakes(&self) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
        let missing = |text: &str| text.trim().is_empty().then_some("must be set for a login with OAuth");
        let keys = [
            ("token_url", missing(&self.token_url).or(oauth::token_url(&self.token_url).err())),
            ("client_id", missing(&self.client_id)),
            ("client_secret", missing(self.client_secret.expose())),
        ];
        keys.into_iter().filter_map(|(key, reason)| Some((key, reason?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_sender_is_the_account_if_that_is_an_address() {
        for (account, from, expected) in [
            ("me%40a.example", "symphony@localhost", "me@a.example"),
            ("me%40a.example", "you@a.example", "you@a.example"),
            ("apikey", "symphony@localhost", "symphony@localhost"),
        ] {
            let url = Some(format!("smtp://{account}:hush@a.example").into());
            assert_eq!(mail_client(&Mail { url, from: from.into(), ..Mail::default() }).unwrap().from, expected);
        }
    }
}
