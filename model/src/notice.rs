//! The problems that cause notices through the outbox, and what each kind of problem sends to whom.
//!
//! A subject says whether its problem is there. [`NoticeKind::step`] decides what follows. Whether a problem has had its notice
//! is stored with its subject:
//!
//! | kind | remembered in |
//! |---|---|
//! | outage | the application's record of it, for each receiver |
//! | currency, question | the application's row for the site |
//! | site, unread items | the site's previous run |
//! | link | its count of failures |
//! | overdue, muted limits | a preference |
//! | list | the feed's earlier lists |
//!
//! A new file is no problem. [`FileDigest`] decides about its mail.

mod key;
mod new_files;
#[cfg(test)]
mod tests;

pub use self::{
    key::{KeyName, NoticeKey, Phase, Receiver, Subject, UnknownKey},
    new_files::{FileDigest, FileMail, NewFiles},
};

/// The kind of a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoticeKind {
    /// Managed sites cannot be read, at one host or at all.
    Outage,
    /// The amount of a managed site has another currency than its target.
    Currency,
    /// The application has a question about what a managed site shows.
    Question,
    /// A site is broken.
    Site,
    /// A run has not read a start page or a watched item.
    UnreadItems,
    /// The link of a feed keeps failing.
    Link,
    /// The checks of managed sites have stopped.
    Overdue,
    /// A list is set aside, or is stored with faults.
    List,
    /// Limits cannot judge the values of some items.
    MutedLimits,
}

/// The rules for one kind of problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    /// Who gets the notices about the problem.
    pub audience: Audience,
    /// What the end of the problem sends.
    pub ending: Ending,
}

/// Who gets the notices about a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Audience {
    /// One recipient. For the usual recipients, that includes the channels that take problems.
    Recipient,
    /// The usual recipients, and everybody who waits for the alerts of the site.
    Watchers,
    /// The same as [`Audience::Watchers`], and the channels that take only alerts.
    WatchersAndAlertChannels,
}

/// What the end of a problem sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Nothing. A first notice that has not been sent is withdrawn.
    Silent,
    /// A notice. A receiver whose first notice has not been sent gets neither that notice nor this one.
    Notice,
    /// A notice to the receivers that the problem's own record names. The record already omits those whose first notice was
    /// withdrawn.
    NoticeByRecord,
}

/// Whether a problem is there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The problem is there.
    Present,
    /// Something fails, but that may be a slip.
    Unconfirmed,
    /// The problem is not there.
    Absent,
}

/// A change of the outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoticeStep {
    /// Send the first notice.
    Begin,
    /// End the problem, as its [`Ending`] says.
    End,
}

impl NoticeKind {
    /// Returns the rules for this kind.
    pub fn policy(self) -> Policy {
        let (audience, ending) = match self {
            Self::Outage => (Audience::Watchers, Ending::NoticeByRecord),
            Self::Currency => (Audience::Watchers, Ending::Silent),
            Self::Question => (Audience::WatchersAndAlertChannels, Ending::Silent),
            Self::Site => (Audience::Recipient, Ending::Notice),
            Self::UnreadItems | Self::Link | Self::Overdue | Self::List | Self::MutedLimits => {
                (Audience::Recipient, Ending::Silent)
            }
        };
        Policy { audience, ending }
    }

    /// Returns what follows from the presence of a problem. `is_notified` says whether the problem has had its first notice.
    pub fn step(self, presence: Presence, is_notified: bool) -> Option<NoticeStep> {
        match presence {
            Presence::Present => (!is_notified).then_some(NoticeStep::Begin),
            Presence::Unconfirmed => None,
            // A silent end only withdraws, so it is safe without `is_notified`, which may be wrong: an edit of a feed resets
            // the failures of its link, while their notice may still wait.
            Presence::Absent => (is_notified || self.policy().ending == Ending::Silent).then_some(NoticeStep::End),
        }
    }
}
