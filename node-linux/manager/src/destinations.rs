//! Knows where notices go: the mail server of the Settings page or else that of `[mail]`, and the channels for problems.

use std::{sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use symphony_model::alert::{Recipients, UsualChannel};
use symphony_pipeline::preferences::MailServer;
use symphony_protocols::{
    smtp::{MailSettingsError, Mailer},
    tls::Tls,
};
use symphony_store::{DatabaseError, Store};
use tokio::{sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

/// Time between two readings of the settings.
const EVERY: Duration = Duration::from_secs(1);

/// The destinations of this manager. They stay known while the database is away. Clones share them.
#[derive(Clone)]
pub(crate) struct Destinations {
    /// The server of `[mail]`.
    pub(crate) configured: Option<Arc<Mailer>>,
    /// Also trusts the public authorities, for the mail server of the Settings page.
    pub(crate) outside_tls: Tls,
    /// None until the database has answered.
    pub(crate) stored: watch::Sender<Option<StoredDestinations>>,
}

/// The destinations of the Settings page, with their secrets.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredDestinations {
    pub(crate) mail_server: Option<MailServer>,
    /// Only those that get problems.
    pub(crate) channels: Vec<UsualChannel>,
}

impl Destinations {
    /// Follows the Settings page, until `shutdown`.
    pub(crate) async fn follow(self, database: Store, shutdown: CancellationToken) {
        let work = async {
            loop {
                match StoredDestinations::read(&database).await {
                    Ok(read) => self.replace(read),
                    Err(error) => tracing::debug!(%error, "cannot read the mail server and the channels"),
                }
                sleep(EVERY).await;
                database.rest().await;
            }
        };
        shutdown.run_until_cancelled(work).await;
    }

    /// Returns the client of the mail server that counts; none if there is no server.
    pub(crate) fn mailer(&self, stored: Option<&MailServer>) -> Option<Result<Arc<Mailer>, MailSettingsError>> {
        match stored {
            Some(server) => Some(Mailer::with_tls(&server.settings(), &self.outside_tls).map(Arc::new)),
            None => self.configured.clone().map(Ok),
        }
    }

    /// Returns who can be notified of a problem: the recipients of the mails, and each channel. The outbox chooses alike.
    pub(crate) fn receivers(&self, stored: &StoredDestinations) -> Vec<Recipients> {
        let has_mail_server = stored.mail_server.is_some() || self.configured.is_some();
        let mut receivers = Recipients::default().split(stored.channels.iter(), Duration::ZERO);
        receivers.retain(|receiver| has_mail_server || receiver.destination.is_some());
        receivers
    }

    fn replace(&self, read: StoredDestinations) {
        if self.stored.borrow().as_ref() != Some(&read) {
            self.stored.send_replace(Some(read));
        }
    }
}

impl StoredDestinations {
    async fn read(database: &Store) -> Result<Self, DatabaseError> {
        let mail_server = database.preference(MailServer::NAME).await?;
        let mut channels = database.usual_channels().await?;
        channels.retain(|channel| channel.problems);
        Ok(Self { mail_server, channels })
    }
}
