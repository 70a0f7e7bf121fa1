//! The sections `[mail]` and `[monitor]`: how the owner learns of the cluster's events.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Secret;

/// Notifications by mail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Mail {
    /// `smtp://…` (STARTTLS), `smtps://…` (TLS), `smtp://…?tls=none` (unencrypted) or `file:FOLDER`. Without a URL, no
    /// mail is sent.
    pub url: Option<Secret>,
    /// Sender.
    pub from: String,
    /// Recipients.
    pub to: Vec<String>,
    /// Whether each run that has changed something causes a mail. By default it does unless there are `[[alerts]]`.
    pub run_digest: Option<bool>,
    /// Whether each of the scraper's reports causes a mail.
    pub reports: bool,
    /// Time for which a fault of a member or a server must last before it causes a mail.
    #[serde(with = "crate::duration")]
    pub fault_after: Duration,
    /// Which new leaders cause a mail.
    pub leaders: LeaderMails,
    /// Which new files cause a mail.
    pub files: FileMails,
    /// The login by OAuth, in the place of a password in `url`.
    pub oauth: Option<MailOauth>,
}

impl Default for Mail {
    fn default() -> Self {
        Self {
            url: None,
            from: "symphony@localhost".into(),
            to: Vec::new(),
            run_digest: None,
            reports: false,
            fault_after: Duration::from_secs(90),
            leaders: LeaderMails::default(),
            files: FileMails::default(),
            oauth: None,
        }
    }
}

/// An application that logs in to the mail server with OAuth 2 client credentials.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MailOauth {
    /// The provider's token endpoint, with `https://`.
    pub token_url: String,
    /// The application's id.
    pub client_id: String,
    /// Its secret.
    pub client_secret: Secret,
    /// What the tokens are for; by default SMTP at Microsoft 365.
    pub scope: Option<String>,
}

/// Which new leaders cause a mail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LeaderMails {
    /// Those whose predecessor has failed. Repeated failovers are one problem instead.
    #[default]
    Failovers,
    /// Every new leader, also after a planned hand-over.
    Each,
    /// None.
    Off,
}

/// Which new files cause a mail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FileMails {
    /// The first file after a quiet day. The files of the next 24 hours share one mail.
    #[default]
    Daily,
    /// Every new file.
    Each,
    /// None.
    Off,
}

/// A monitor on another machine, which notices when the cluster stops calling.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Monitor {
    /// The URL that a manager requests while the cluster can store.
    pub url: Option<Secret>,
    /// Time between two requests.
    #[serde(with = "crate::duration")]
    pub every: Duration,
}

impl Default for Monitor {
    fn default() -> Self {
        Self { url: None, every: Duration::from_secs(60) }
    }
}
