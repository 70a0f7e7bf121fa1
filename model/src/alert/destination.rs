//! A topic, chat or room of a notification service. Users name it by a URL in the syntax of Apprise.

mod apprise_url;
mod service_url;

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::secret::PLACEHOLDER;

/// A service that brings messages to people.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Service {
    /// ntfy.sh, or a server of one's own.
    Ntfy,
    /// A bot of Telegram.
    Telegram,
    /// A webhook of Discord.
    Discord,
    /// An incoming webhook or a bot of Slack.
    Slack,
    /// A workflow of Microsoft Teams.
    Teams,
    /// An application of a Gotify server.
    Gotify,
    /// An application of Pushover.
    Pushover,
    /// A room of Matrix without encryption.
    Matrix,
    /// An Apprise server, which passes messages on.
    Apprise,
}

/// Where a message goes. The outbox stores this as JSON. Its `Debug` shows no secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Destination {
    /// The service.
    pub service: Service,
    /// The URL of the request; for Matrix, that of the server.
    pub endpoint: String,
    /// The topic, chat, room or user, unless the endpoint tells it.
    pub target: Option<String>,
    /// The account.
    pub login: Option<Login>,
    /// Further members of the request, by the service's own names.
    pub options: BTreeMap<String, Value>,
    /// The parts of the user's URL that no error may repeat.
    pub secrets: Vec<String>,
}

/// How a sender proves who it is.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Login {
    /// By a token.
    Token(String),
    /// By a name and a password.
    Password(String, String),
}

impl Service {
    /// Returns its name for people.
    pub fn name(self) -> &'static str {
        match self {
            Self::Ntfy => "ntfy",
            Self::Telegram => "Telegram",
            Self::Discord => "Discord",
            Self::Slack => "Slack",
            Self::Teams => "Microsoft Teams",
            Self::Gotify => "Gotify",
            Self::Pushover => "Pushover",
            Self::Matrix => "Matrix",
            Self::Apprise => "Apprise",
        }
    }
}

impl Destination {
    /// The option of a Matrix room whose domain is not asked for its server. It is no member of the request.
    pub const NO_DISCOVERY: &str = "no_discovery";

    /// Reads a URL, which has a destination for each of its topics, chats or rooms.
    ///
    /// # Errors
    /// What to write instead. It repeats no part of the URL.
    pub fn parse(url: &str) -> Result<Vec<Self>, String> {
        apprise_url::read(url.trim())
    }
}

impl fmt::Debug for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.service.name())
    }
}

/// Returns the service of a URL, if it is one of a channel.
pub fn service_of(url: &str) -> Option<Service> {
    Some(Destination::parse(url).ok()?.first()?.service)
}

/// Returns whether a URL is meant for a channel, even if it has a mistake.
pub fn is_of_channel(url: &str) -> bool {
    let has_scheme = url.split_once("://").is_some_and(|(scheme, _)| apprise_url::is_scheme(scheme));
    has_scheme || service_url::to_apprise_url(url).is_some()
}

/// Returns what stands for a URL in pages and answers, such as `ntfy://[secret]/2` at the `place` 2 of a list.
pub fn hidden(url: &str, place: Option<usize>) -> String {
    let scheme = url.split_once("://").map(|(scheme, _)| scheme.trim());
    let scheme = scheme.filter(|scheme| scheme.len() < 12 && scheme.chars().all(|char| char.is_ascii_alphabetic()));
    let scheme = scheme.map(|it| format!("{it}://"));
    let place = place.map(|place| format!("/{place}"));
    format!("{}{PLACEHOLDER}{}", scheme.unwrap_or_default(), place.unwrap_or_default())
}

/// Replaces each [`hidden`] URL of a list by the one that it stands for in the list `before`. A bare placeholder stands
/// for the URL at its own place.
pub fn reveal(urls: &mut Value, before: Option<&Value>) {
    let before: Vec<_> = before.and_then(Value::as_array).into_iter().flatten().filter_map(Value::as_str).collect();
    for (own, url) in (1..).zip(urls.as_array_mut().into_iter().flatten()) {
        let stands_for = |&(place, kept): &(usize, &&str)| {
            *url == hidden(kept, Some(place)) || (*url == PLACEHOLDER && place == own)
        };
        if let Some((_, kept)) = (1..).zip(&before).find(stands_for) {
            *url = (*kept).into();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_hidden_url_stands_for_its_own_even_after_another_was_removed() {
        let before = json!(["ntfy://one", "ntfy://two", "tgram://1:three/4"]);
        let mut urls = json!([PLACEHOLDER, hidden("tgram://", Some(3)), hidden("ntfy://", Some(3)), "ntfy://new"]);
        reveal(&mut urls, Some(&before));
        assert_eq!(urls, json!(["ntfy://one", "tgram://1:three/4", "ntfy://[secret]/3", "ntfy://new"]));
        assert_eq!(hidden("123:token://", None), PLACEHOLDER);
    }
}
