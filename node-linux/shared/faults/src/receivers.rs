//! Decides which receivers a manager uses: those of the database, unless the database has lost them.
//!
//! The Settings page stores the mail server and the channels in the database. If that is lost, the notice about the loss
//! must still reach them. So a manager remembers them with their revision, which rises with each of the owner's edits.
//!
//! For example, a manager remembers a mail server with revision 7. The database is restored from a backup with revision
//! 5 and no mail server. The manager keeps using the server that it remembers, and reports the fault "Lost settings".

use serde::{Deserialize, Serialize};
use symphony_model::alert::UsualChannel;
use symphony_notify::preferences::MailServer;

use super::{Fault, Subject};

const CAUSE: &str = "The database is new, or has gone back. It lacks the mail server and the channels that were last \
                     entered under Settings, so the manager keeps using those that it remembers.";
const REMEDY: &str = "Sites, rules and items may be missing too. To get them back, stop the roles and restore the latest \
                      backup with `symphony restore`. To go on with this database, enter the mail server and the \
                      channels again under Settings.";

/// The destinations of the Settings page, with their secrets.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredDestinations {
    /// It takes the place of `[mail]`.
    pub mail_server: Option<MailServer>,
    /// Only those that get problems.
    pub channels: Vec<UsualChannel>,
}

/// The destinations that a manager uses.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct KnownReceivers {
    /// The mail server and the channels.
    pub destinations: StoredDestinations,
    /// Their revision, if they have one.
    pub revision: Option<i64>,
    /// Whether the database lacks them.
    pub are_lost: bool,
}

impl StoredDestinations {
    /// Returns whether the Settings page names no receiver of problems.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.mail_server.is_none() && self.channels.is_empty()
    }
}

impl KnownReceivers {
    /// Takes what the database has now.
    pub fn follow(&mut self, destinations: StoredDestinations, revision: Option<i64>) {
        // `None` is less than any revision, so a new database without one has gone back too.
        let has_gone_back = revision < self.revision;
        self.are_lost = has_gone_back && !self.destinations.is_empty() && destinations != self.destinations;
        if !self.are_lost {
            self.destinations = destinations;
            self.revision = revision;
        }
    }

    /// Returns the fault of a database that has lost the receivers.
    #[must_use]
    pub fn fault(&self, now_ms: i64) -> Option<Fault> {
        self.are_lost.then(|| Fault::new("receivers", Subject::Receivers, "Lost settings", CAUSE, REMEDY, now_ms))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns a mail server with this host, or no receiver if the host is empty.
    fn server(host: &str) -> StoredDestinations {
        let server = (!host.is_empty()).then(|| json!({"host": host, "to": ["owner@example.org"]}));
        serde_json::from_value(json!({"mail_server": server, "channels": []})).unwrap()
    }

    #[test]
    fn only_a_database_that_has_gone_back_fails_to_replace_the_receivers() {
        for (story, remembered, read, are_lost) in [
            ("a new database", ("a", Some(5)), ("", None), true),
            ("a backup with other receivers", ("a", Some(5)), ("b", Some(4)), true),
            ("a backup with the same receivers", ("a", Some(5)), ("a", Some(4)), false),
            ("the owner removes them", ("a", Some(5)), ("", Some(6)), false),
            ("the owner edits them on a leader of 0.2.5", ("a", Some(5)), ("b", Some(5)), false),
            ("a manager that remembers nobody", ("", Some(5)), ("b", Some(4)), false),
        ] {
            let mut known = KnownReceivers::default();
            known.follow(server(remembered.0), remembered.1);
            known.follow(server(read.0), read.1);
            assert_eq!(known.fault(0).is_some(), are_lost, "{story}");
            assert!(known.destinations == server(if are_lost { remembered.0 } else { read.0 }), "{story}");

            known.follow(server("c"), Some(7));
            assert!(known.fault(0).is_none() && known.destinations == server("c"), "{story}");
        }
    }
}
