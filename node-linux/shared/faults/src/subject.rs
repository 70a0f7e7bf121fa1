//! What can fail, and how the faults of each subject are treated.
//!
//! Each property is an exhaustive match, so the compiler asks for all of them when a subject is added.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What has failed. The gravest comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    /// The database.
    Database,
    /// The database has lost changes that it had confirmed.
    Rollback,
    /// The database has lost the mail server and the channels of the Settings page.
    Receivers,
    /// No node leads, or the leader accepts no writes.
    Leader,
    /// The message queue.
    Queue,
    /// A disk of a manager's machine has little free space.
    Disk,
    /// A manager does not answer web nodes, or cannot answer scrapers.
    Manager,
    /// A scraper.
    Scraper,
    /// The FTP server.
    Files,
    /// The mail server.
    Mails,
    /// A channel that does not take the notice about another fault.
    Channel,
    /// The monitor or the state file in the settings of a manager.
    Setup,
    /// Leaders that keep failing.
    Failovers,
    /// A member of the election.
    Member,
    /// One of several managers. Only the leader sees this fault.
    ManagerReplica,
    /// One of several scrapers. Only the leader sees this fault.
    ScraperReplica,
    /// The certificates of Symphony's processes.
    Certificate,
    /// The dead letters of one cause.
    Letters,
    /// A publisher whose messages are stored, but wrong.
    Publisher,
    /// A subject of a later release.
    #[serde(other)]
    Other,
}

/// When a fault gets its notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Patience {
    /// After a sixth of `mail.fault_after`. No restart or failover causes the fault, so waiting would not end it.
    Short,
    /// After `mail.fault_after`.
    Usual,
    /// The same, but later if the fault is there from the start. Under Compose, the scraper starts only after the queue,
    /// and the manager after the web nodes.
    LongAtStart,
}

impl Subject {
    /// Returns whether it is one of several managers or scrapers.
    #[must_use]
    pub fn is_replica(self) -> bool {
        matches!(self, Self::ManagerReplica | Self::ScraperReplica)
    }

    pub(super) fn patience(self) -> Patience {
        use Subject::*;
        match self {
            Rollback | Receivers | Disk | Failovers | Certificate | Letters | Publisher => Patience::Short,
            Database | Queue | Manager | Scraper => Patience::LongAtStart,
            Leader | Files | Mails | Channel | Setup | Member | ManagerReplica | ScraperReplica | Other => {
                Patience::Usual
            }
        }
    }

    /// Returns whether short failures that keep returning are a fault.
    pub(super) fn can_flap(self) -> bool {
        use Subject::*;
        match self {
            Database | Queue | Manager | Scraper | Files | Member | ManagerReplica | ScraperReplica | Other => true,
            // A leader's absences are counted as failovers.
            Leader => false,
            // The ways to the owner are retried, and a mail server that greylists refuses every first attempt.
            Mails | Channel | Setup => false,
            // These have their notice at the first failure.
            Rollback | Receivers | Disk | Failovers | Certificate | Letters | Publisher => false,
        }
    }

    /// Returns whether the end of such a fault is good news.
    pub(super) fn can_resolve(self) -> bool {
        use Subject::*;
        match self {
            // Lost changes stay lost when their problem expires.
            Rollback => false,
            Database | Receivers | Leader | Queue | Disk | Manager | Scraper | Files | Mails | Channel | Setup
            | Failovers | Member | ManagerReplica | ScraperReplica | Certificate | Letters | Publisher | Other => true,
        }
    }

    /// Returns whether a manager can judge it before the database is open.
    pub(super) fn is_known_without_database(self) -> bool {
        use Subject::*;
        match self {
            Database | Disk | Channel | Setup => true,
            Rollback | Receivers | Leader | Queue | Manager | Scraper | Files | Mails | Failovers | Member
            | ManagerReplica | ScraperReplica | Certificate | Letters | Publisher | Other => false,
        }
    }
}
