//! Who gets an alert or a problem: mail addresses, a webhook, or notification services.
//!
//! A [`Recipients`] value has two forms. A rule states a *list*: mail addresses or a webhook, and URLs in `notify`.
//! [`Recipients::split`] turns that list into *single deliveries*, each of which gets one row of the outbox. A single
//! delivery has an empty `notify`, and is either the mail (or the webhook), or one `destination`.
//!
//! For example, `to = ["a@b.example"]` and `notify = ["ntfy://host/one/two"]` give three deliveries: the mail, the
//! topic `one` and the topic `two`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Destination, Envelope, Recipients};
use crate::records::MailText;

/// A channel of the Settings page. It belongs to the usual recipients.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UsualChannel {
    /// Its name for people.
    pub name: String,
    /// See [`Destination::parse`].
    pub url: String,
    /// Whether it gets the alerts of rules and watches without recipients of their own.
    pub alerts: bool,
    /// Whether it hears of sites, products and lists that cannot be read.
    pub problems: bool,
    /// Whether its alerts and problems are no longer mailed.
    pub instead_of_mail: bool,
}

/// A message for a notification service. The outbox stores this as JSON, and a manager gives it the service's form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Message {
    /// One line.
    pub title: String,
    /// The most important first.
    pub lines: Vec<MessageLine>,
    /// Number of the further lines that were left out.
    pub unlisted: u64,
    /// The page of Symphony that has all of it.
    pub page: Option<String>,
}

/// A line of a [`Message`]. Both parts may come from a shop.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageLine {
    /// Plain text.
    pub text: String,
    /// Where it leads.
    pub url: Option<String>,
}

/// A problem, worded for mails and for services.
#[derive(Clone, Debug)]
pub struct Notice {
    /// The mail.
    pub text: MailText,
    /// Its HTML.
    pub html: Option<String>,
    /// The message.
    pub message: Message,
}

impl Recipients {
    /// Splits a list of recipients into single deliveries: the mail or the webhook first, and then each destination.
    ///
    /// `usual` are the channels of the Settings page that take this kind of message. They count only if no recipient is
    /// named.
    pub fn split<'a>(&self, usual: impl Iterator<Item = &'a UsualChannel>, digest: Duration) -> Vec<Self> {
        let has_address = !self.to.is_empty() || self.webhook.is_some();
        let names_nobody = !has_address && self.notify.is_empty();
        let usual: Vec<_> = if names_nobody { usual.collect() } else { Vec::new() };

        let is_usual_mail_replaced = usual.iter().any(|channel| channel.instead_of_mail);
        let is_mailed = has_address || (names_nobody && !is_usual_mail_replaced);

        let urls = self.notify.iter().chain(usual.iter().map(|channel| &channel.url));
        let of_destination = |destination| Self {
            destination: Some(destination),
            digest_s: Some(digest.as_secs()),
            compared_site: self.compared_site.clone(),
            limits: self.limits.clone(),
            ..Self::default()
        };
        let destinations = urls.flat_map(|url| Destination::parse(url).unwrap_or_default()).map(of_destination);
        let mut deliveries: Vec<_> = destinations.collect();

        // Without any destination, fall back to the mail. A later release may have stored a URL that this one cannot
        // read.
        if is_mailed || deliveries.is_empty() {
            deliveries.insert(0, Self { notify: Vec::new(), ..self.clone() });
        }
        deliveries
    }
}

impl Message {
    /// Returns the row of the outbox that brings it to a destination.
    pub fn to(&self, destination: &Destination) -> (MailText, Envelope) {
        let subject = format!("{} (to {})", self.title, destination.service.name());
        let body = serde_json::to_string(self).unwrap_or_default();
        (MailText { subject, body }, Envelope { webhook: Some(destination.into()), ..Envelope::default() })
    }
}

impl Notice {
    /// Returns the row of the outbox for a single delivery, as [`Recipients::split`] returns it.
    pub fn to(&self, recipients: &Recipients) -> (MailText, Envelope) {
        match &recipients.destination {
            Some(destination) => self.message.to(destination),
            None => (self.text.clone(), Envelope { to: recipients.to.clone(), html: self.html.clone(), webhook: None }),
        }
    }
}

impl From<MailText> for Notice {
    fn from(text: MailText) -> Self {
        let lines = text.body.lines().filter(|line| !line.is_empty());
        let lines = lines.map(|line| MessageLine { text: line.to_owned(), url: None }).collect();
        Self { message: Message { title: text.subject.clone(), lines, ..Message::default() }, html: None, text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_channels_get_only_what_has_no_recipient_of_its_own() {
        let receivers = |to: &[&str], notify: &[&str], instead_of_mail| {
            let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
            let name = "phone".into();
            let url = "ntfy://usual".into();
            let usual = [UsualChannel { name, url, alerts: true, problems: true, instead_of_mail }];
            let recipients = Recipients { to: owned(to), notify: owned(notify), ..Recipients::default() };
            let name = |it: Recipients| it.destination.and_then(|it| it.target).unwrap_or_else(|| "mail".into());
            recipients.split(usual.iter(), Duration::ZERO).into_iter().map(name).collect::<Vec<_>>()
        };
        assert_eq!(receivers(&[], &[], false), ["mail", "usual"]);
        assert_eq!(receivers(&[], &[], true), ["usual"]);
        assert_eq!(receivers(&["a@b.example"], &[], true), ["mail"]);
        assert_eq!(receivers(&[], &["ntfy://host/one/two"], false), ["one", "two"]);
        assert_eq!(receivers(&["a@b.example"], &["ntfy://one"], true), ["mail", "one"]);
    }
}
