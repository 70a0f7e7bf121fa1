//! The receiver of an alert that is posted, and not mailed.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Destination;

/// Where a request goes. The database stores it as one text: a URL, or the JSON of a destination.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum HttpTarget {
    /// The URL of a webhook, which gets Symphony's own JSON.
    Webhook(String),
    /// A notification service, which gets a message in its format.
    Service(Box<Destination>),
}

impl HttpTarget {
    /// Returns the URL, if this is a webhook.
    pub fn webhook_url(&self) -> Option<&str> {
        match self {
            Self::Webhook(url) => Some(url),
            Self::Service(_) => None,
        }
    }

    /// Returns the destination, if this is a service.
    pub fn destination(&self) -> Option<&Destination> {
        match self {
            Self::Webhook(_) => None,
            Self::Service(destination) => Some(destination),
        }
    }
}

impl From<&Destination> for HttpTarget {
    fn from(destination: &Destination) -> Self {
        Self::Service(Box::new(destination.clone()))
    }
}

/// Reads the stored form.
impl From<String> for HttpTarget {
    fn from(stored: String) -> Self {
        serde_json::from_str(&stored).map_or(Self::Webhook(stored), Self::Service)
    }
}

/// Writes the stored form.
impl From<HttpTarget> for String {
    fn from(target: HttpTarget) -> Self {
        match target {
            HttpTarget::Webhook(url) => url,
            HttpTarget::Service(destination) => serde_json::to_string(&destination).unwrap_or_default(),
        }
    }
}

impl From<&str> for HttpTarget {
    fn from(url: &str) -> Self {
        Self::Webhook(url.to_owned())
    }
}

/// Omits the URL, whose path is often a secret.
impl fmt::Debug for HttpTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.destination().map_or("webhook", |destination| destination.service.name()))
    }
}
