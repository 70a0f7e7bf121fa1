//! The roles of a process.

use clap::ValueEnum;

/// A role. It decides which keys are required.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Role {
    /// Serves the shared database. The leader writes to it.
    Web,
    /// Delivers items and files to the leader.
    Manager,
    /// Scrapes sites.
    Scraper,
    /// Demonstration shop.
    Shop,
    /// FTP server.
    Ftp,
    /// Takes part in the election only.
    Node,
    /// Everything in one process.
    Dev,
}

impl Role {
    /// Returns whether the role takes part in the election.
    #[must_use]
    pub fn elects(self) -> bool {
        matches!(self, Self::Web | Self::Node)
    }
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Web => "web",
            Self::Manager => "manager",
            Self::Scraper => "scraper",
            Self::Shop => "shop",
            Self::Ftp => "ftp",
            Self::Node => "node",
            Self::Dev => "dev",
        })
    }
}
