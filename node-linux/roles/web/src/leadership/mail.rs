//! Decides whether a new leader sends a mail, and when.

use symphony_config::LeaderMails;

/// The mail about one new leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaderMail {
    /// The transaction that raises the fence adds it.
    WithPromotion,
    /// It is added later, if the history shows that the predecessor has failed.
    AfterFailover,
    Never,
}

impl LeaderMail {
    /// Decides by `mail.leaders`, and by whether the database has had a leader before.
    pub(crate) fn decide(setting: LeaderMails, has_predecessor: bool) -> Self {
        match setting {
            LeaderMails::Each => Self::WithPromotion,
            LeaderMails::Failovers if has_predecessor => Self::AfterFailover,
            // The first leader of a new cluster shows the owner that mails arrive, before a fault needs them.
            LeaderMails::Failovers => Self::WithPromotion,
            LeaderMails::Off => Self::Never,
        }
    }
}
