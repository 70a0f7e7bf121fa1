//! Chooses the mail server: that of the Settings page, or else that of `[mail]`.

use std::{sync::Arc, time::Duration};

use symphony_pipeline::preferences::MailServer;
use symphony_protocols::{
    http::{Dependency, Health},
    smtp::Mailer,
    tls::Tls,
};
use symphony_store::Store;
use tokio::{
    sync::{Notify, watch},
    time::sleep,
};
use tokio_util::sync::CancellationToken;

use super::mails::Mails;
use crate::known_leader::KnownLeader;

/// Time between checks for another server.
const EVERY: Duration = Duration::from_secs(1);

/// Keeps [`Mails`] running with the server that counts. Without any, mails stay in the outbox.
pub(crate) struct MailServers {
    pub(crate) configured: Option<Arc<Mailer>>,
    pub(crate) database: Store,
    /// For the server of the Settings page.
    pub(crate) outside_tls: Tls,
    pub(crate) known_leader: KnownLeader,
    pub(crate) health: Health,
    pub(crate) wake: Arc<Notify>,
    /// Receives the server that counts, for the mails about faults. It stays while the database is away.
    pub(crate) chosen: watch::Sender<Option<Arc<Mailer>>>,
}

impl MailServers {
    /// Runs until `shutdown`.
    pub(crate) async fn run(self, shutdown: CancellationToken) {
        let mut health = self.configured.as_ref().map(|_| self.health.side_task("mail"));
        health.iter().for_each(Dependency::up);
        let mut next = shutdown.run_until_cancelled(self.other_than(None)).await;
        while let Some(chosen) = next {
            let stop = shutdown.child_token();
            let mailer = match &chosen {
                Some(server) => Some(Mailer::with_tls(&server.settings(), &self.outside_tls).map(Arc::new)),
                None => self.configured.clone().map(Ok),
            };
            self.chosen.send_replace(mailer.as_ref().and_then(|mailer| mailer.as_ref().ok().cloned()));
            let send = async {
                let Some(mailer) = mailer else { return health.iter().for_each(Dependency::up) };
                let health = health.get_or_insert_with(|| self.health.side_task("mail")).clone();
                let database = self.database.clone();
                let known_leader = self.known_leader.clone();
                let wake = Arc::clone(&self.wake);
                match mailer {
                    Ok(mailer) => Mails { database, mailer, known_leader, health, wake }.run(stop.clone()).await,
                    Err(error) => health.down(error.to_string()),
                }
            };
            let watch = async {
                let next = shutdown.run_until_cancelled(self.other_than(Some(&chosen))).await;
                stop.cancel();
                next
            };
            ((), next) = tokio::join!(send, watch);
        }
    }

    /// Returns the stored server, or that there is none, as soon as that differs from what is `known`.
    async fn other_than(&self, known: Option<&Option<MailServer>>) -> Option<MailServer> {
        loop {
            match self.database.preference(MailServer::NAME).await {
                Ok(stored) if Some(&stored) != known => return stored,
                Ok(_) => {}
                Err(error) => tracing::debug!(%error, "cannot read the mail server"),
            }
            sleep(EVERY).await;
            self.database.rest().await;
        }
    }
}
