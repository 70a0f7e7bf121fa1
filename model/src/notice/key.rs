//! The keys of notices in the outbox. The database stores them, so their bytes must not change.
//!
//! | subject | key |
//! |---|---|
//! | outage | `unreadable-Access-1790000000000-my-shop.example-0a1b2c3d`; its end begins with `recovered` |
//! | currency | `currency-oak-table-1790000000000-my-shop.example-0a1b2c3d` |
//! | question | `question-my-shop.example-1790000000000-0a1b2c3d` |
//! | site | `site-my-shop-1790000000000`, and `site-my-shop-1790000000000-end` |
//! | unread items | `unread-my-shop-1790000000000-0` |
//! | link | `link-HASH-1790000000000` |
//! | overdue | `overdue-1790000000000` |
//! | muted limits | `muted-1790000000000` |
//! | list | `list-17-held-1790000000000` |
//!
//! The first three end with the hash of their receiver. The others get a suffix such as `-to-1` for a notification service.

use std::{fmt, str::FromStr};

use serde::{Deserialize as _, de::value::StrDeserializer};

use super::{Audience, NoticeKind};
use crate::feed::ListState;

/// Most characters of a name in a key.
const NAME_LEN_MAX: usize = 100;

/// Fewest digits of a time in milliseconds since May 1970. A number in the name of a shop, as in `24-hours.example`, has fewer.
const TIME_DIGITS_MIN: usize = 11;

/// The key of one row of the outbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeKey {
    /// What has the problem.
    pub subject: Subject,
    /// The time of the problem, which tells it from earlier problems of the same subject.
    pub at_ms: i64,
    /// Whether the problem begins or ends.
    pub phase: Phase,
    /// Who gets the row.
    pub receiver: Receiver,
}

/// What has a problem. [`NoticeKind`] describes the problems.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The managed sites that share an outage.
    Outage {
        /// The application numbers its kinds of outages.
        kind: String,
        /// The shop whose check has caused the notice.
        shop: KeyName,
    },
    /// The currency of a managed site.
    Currency {
        /// Name of the site.
        site: KeyName,
        /// The site's shop.
        shop: KeyName,
    },
    /// The sites of a shop that raise a question.
    Question {
        /// The shop.
        shop: KeyName,
    },
    /// A site.
    Site {
        /// Name of the site.
        site: KeyName,
    },
    /// The unread items of a site that concern one recipient.
    UnreadItems {
        /// Name of the site.
        site: KeyName,
        /// Place of the recipient among those of the run.
        recipient: usize,
    },
    /// The link of a feed.
    Link {
        /// SHA-256 of the feed's name, in hexadecimal.
        feed_hash: String,
    },
    /// All overdue sites.
    Overdue,
    /// The limits that one search has found muted.
    MutedLimits,
    /// A list of a feed.
    List {
        /// Id of the list.
        id: i64,
        /// What has become of the list.
        state: ListState,
    },
}

/// The start of a name, as a key holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyName(String);

/// Which notice of a problem a row is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The problem is there.
    Begin,
    /// The problem is over.
    End,
}

/// Tells the rows of one notice apart. It is displayed as the suffix of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Receiver {
    /// The mail to a recipient.
    Mail,
    /// A notification service of that recipient, by its place.
    Destination(u16),
    /// One of the watchers of a site, by the hash of where its notices go.
    Watcher(u32),
}

/// The key belongs to another row of the outbox, such as an alert, or to a notice of a later release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownKey;

impl Subject {
    /// Returns the kind of the subject's problem.
    pub fn kind(&self) -> NoticeKind {
        match self {
            Self::Outage { .. } => NoticeKind::Outage,
            Self::Currency { .. } => NoticeKind::Currency,
            Self::Question { .. } => NoticeKind::Question,
            Self::Site { .. } => NoticeKind::Site,
            Self::UnreadItems { .. } => NoticeKind::UnreadItems,
            Self::Link { .. } => NoticeKind::Link,
            Self::MutedLimits => NoticeKind::MutedLimits,
            Self::Overdue => NoticeKind::Overdue,
            Self::List { .. } => NoticeKind::List,
        }
    }

    /// Returns the part before the time in the keys of its first notices. Keys of other subjects may begin alike.
    pub fn key_prefix(&self) -> String {
        match self {
            Self::Outage { kind, .. } => format!("unreadable-{kind}-"),
            Self::Currency { site, .. } => format!("currency-{site}-"),
            Self::Question { shop } => format!("question-{shop}-"),
            Self::Site { site } => format!("site-{site}-"),
            Self::UnreadItems { site, .. } => format!("unread-{site}-"),
            Self::Link { feed_hash } => format!("link-{feed_hash}-"),
            Self::MutedLimits => "muted-".to_owned(),
            Self::Overdue => "overdue-".to_owned(),
            Self::List { id, state } => format!("list-{id}-{}-", state.name()),
        }
    }
}

impl KeyName {
    /// Cuts a name to the length that a key holds.
    pub fn new(name: &str) -> Self {
        Self(name.chars().take(NAME_LEN_MAX).collect())
    }

    /// Returns the text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Receiver {
    /// Returns the hash of a watcher.
    pub fn watcher(self) -> Option<u32> {
        match self {
            Self::Watcher(hash) => Some(hash),
            Self::Mail | Self::Destination(_) => None,
        }
    }
}

impl fmt::Display for KeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for Receiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mail => Ok(()),
            Self::Destination(place) => write!(f, "-to-{place}"),
            Self::Watcher(hash) => write!(f, "-{hash:08x}"),
        }
    }
}

impl fmt::Display for NoticeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { subject, at_ms, phase, receiver } = self;
        let prefix = subject.key_prefix();
        match (subject, phase) {
            (Subject::Outage { kind, shop }, Phase::End) => write!(f, "recovered-{kind}-{at_ms}-{shop}{receiver}"),
            (_, Phase::End) => write!(f, "{prefix}{at_ms}-end{receiver}"),
            (Subject::Outage { shop, .. } | Subject::Currency { shop, .. }, Phase::Begin) => {
                write!(f, "{prefix}{at_ms}-{shop}{receiver}")
            }
            (Subject::UnreadItems { recipient, .. }, Phase::Begin) => {
                write!(f, "{prefix}{at_ms}-{recipient}{receiver}")
            }
            (_, Phase::Begin) => write!(f, "{prefix}{at_ms}{receiver}"),
        }
    }
}

impl FromStr for NoticeKey {
    type Err = UnknownKey;

    fn from_str(text: &str) -> Result<Self, UnknownKey> {
        // A key is deleted by its text. So a number in another spelling, such as `007`, makes it unknown.
        parse(text).filter(|key| key.to_string() == text).ok_or(UnknownKey)
    }
}

fn parse(text: &str) -> Option<NoticeKey> {
    let (word, rest) = text.split_once('-')?;
    let kind = match word {
        "unreadable" | "recovered" => NoticeKind::Outage,
        "currency" => NoticeKind::Currency,
        "question" => NoticeKind::Question,
        "site" => NoticeKind::Site,
        "unread" => NoticeKind::UnreadItems,
        "link" => NoticeKind::Link,
        "overdue" => NoticeKind::Overdue,
        "muted" => NoticeKind::MutedLimits,
        "list" => NoticeKind::List,
        _ => return None,
    };

    let (rest, receiver) = split_receiver(rest, kind.policy().audience)?;
    let (rest, phase) = match rest.strip_suffix("-end") {
        Some(rest) if kind == NoticeKind::Site => (rest, Phase::End),
        _ if word == "recovered" => (rest, Phase::End),
        _ => (rest, Phase::Begin),
    };
    let (subject, time) = split_subject(rest, kind)?;
    Some(NoticeKey { subject, at_ms: time.parse().ok()?, phase, receiver })
}

/// Takes the receiver from the end of a key.
fn split_receiver(text: &str, audience: Audience) -> Option<(&str, Receiver)> {
    match audience {
        Audience::Recipient => {
            // The site `how-to` is followed by a time, which is too large for a place.
            let destination = text.rsplit_once("-to-").and_then(|(rest, place)| Some((rest, place.parse().ok()?)));
            Some(destination.map_or((text, Receiver::Mail), |(rest, place)| (rest, Receiver::Destination(place))))
        }
        Audience::Watchers | Audience::WatchersAndAlertChannels => {
            let (rest, hash) = text.rsplit_once('-')?;
            Some((rest, Receiver::Watcher(u32::from_str_radix(hash, 16).ok()?)))
        }
    }
}

/// Returns the subject and the time in the middle of a key.
fn split_subject(text: &str, kind: NoticeKind) -> Option<(Subject, &str)> {
    let name = |name: &str| KeyName(name.to_owned());
    Some(match kind {
        NoticeKind::Outage => {
            let (kind, rest) = text.split_once('-')?;
            let (time, shop) = rest.split_once('-')?;
            (Subject::Outage { kind: kind.to_owned(), shop: name(shop) }, time)
        }
        NoticeKind::Currency => {
            let (site, rest) = split_before_time(text)?;
            let (time, shop) = rest.split_once('-')?;
            (Subject::Currency { site: name(site), shop: name(shop) }, time)
        }
        NoticeKind::Question => {
            let (shop, time) = text.rsplit_once('-')?;
            (Subject::Question { shop: name(shop) }, time)
        }
        NoticeKind::Site => {
            let (site, time) = text.rsplit_once('-')?;
            (Subject::Site { site: name(site) }, time)
        }
        NoticeKind::UnreadItems => {
            let (rest, recipient) = text.rsplit_once('-')?;
            let (site, time) = rest.rsplit_once('-')?;
            (Subject::UnreadItems { site: name(site), recipient: recipient.parse().ok()? }, time)
        }
        NoticeKind::Link => {
            let (feed_hash, time) = text.split_once('-')?;
            (Subject::Link { feed_hash: feed_hash.to_owned() }, time)
        }
        NoticeKind::Overdue => (Subject::Overdue, text),
        NoticeKind::MutedLimits => (Subject::MutedLimits, text),
        NoticeKind::List => {
            let (id, rest) = text.split_once('-')?;
            let (state, time) = rest.split_once('-')?;
            let state = ListState::deserialize(StrDeserializer::<serde::de::value::Error>::new(state)).ok()?;
            (Subject::List { id: id.parse().ok()?, state }, time)
        }
    })
}

/// Splits `SITE-TIME-SHOP` after the site. Both names may hold hyphens and numbers.
///
/// The time is the last long number, because a site's name may hold a GTIN. A clock that starts in 1970 gives short times,
/// and then the last number counts.
fn split_before_time(text: &str) -> Option<(&str, &str)> {
    let before_last_number = |digits_min: usize| {
        let is_number = |word: &str| word.len() >= digits_min && word.bytes().all(|byte| byte.is_ascii_digit());
        let mut splits = text.rmatch_indices('-').filter_map(|(at, _)| Some((text.get(..at)?, text.get(at + 1..)?)));
        splits.find(|(_, rest)| rest.split_once('-').is_some_and(|(word, _)| is_number(word)))
    };
    before_last_number(TIME_DIGITS_MIN).or_else(|| before_last_number(1))
}
