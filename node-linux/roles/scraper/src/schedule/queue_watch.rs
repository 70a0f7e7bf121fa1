//! Notices that the queue was deleted, and then publishes every known item again. With a leader, it asks for runs
//! instead, which publish only what the database lacks.
//!
//! Another role may have declared the queue again long before. So the scraper attaches a mark to the queue, which
//! vanishes with it. The file `queue-mark` names the mark. After a loss, the file names the next mark only when all
//! items are published, so that a restart in between begins again.

use std::time::Duration;

use symphony_adapters::{
    backoff::Backoff,
    broker::{BrokerError, server::QueueServer},
    task,
};
use symphony_model::api::published::PAGE_LEN_MAX;
use tokio::time::{sleep, timeout};

use crate::{
    hash::Hash128,
    publish::republish::{self, RepublishError, SiteFolder},
    run::{IdleSites, Shared},
    state::{files, journal},
};

const FILE: &str = "queue-mark";

/// Time between checks of the mark.
const INTERVAL: Duration = Duration::from_secs(5);
/// Longest time between checks while the state folder fails. They back off, because each such check may publish all items.
const INTERVAL_MAX: Duration = Duration::from_secs(3600);
/// Time between checks whether the broker is connected. The mark should be there as early as the first message.
const CONNECTED_INTERVAL: Duration = Duration::from_millis(100);
/// Longest wait for a connection before the last check.
const LAST_CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Backoff between attempts to publish.
const BACKOFF_FIRST: Duration = Duration::from_millis(100);
const BACKOFF_LONGEST: Duration = Duration::from_secs(15);

/// What the stage of the scraper shows meanwhile.
const LOSS: &str = "the queue was deleted or replaced, and the known items are not published again yet";

/// Watches the queue for all sites.
pub(crate) struct QueueWatch<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) sites: &'a [SiteFolder],
    /// Whether the broker has refused marks to this account. The queue is then no longer checked.
    pub(crate) is_refused: bool,
}

impl<'a> QueueWatch<'a> {
    /// Checks the queue until dropped.
    pub(crate) async fn run_forever(&mut self) {
        let mut backoff = Backoff::new(INTERVAL, INTERVAL_MAX);
        while let Some(server) = self.server() {
            self.connected().await;
            if self.check(server).await {
                backoff.reset();
            }
            sleep(backoff.next_wait_without_jitter()).await;
        }
        std::future::pending::<()>().await;
    }

    /// Checks the queue once more, before the scraper exits.
    pub(crate) async fn finish(&mut self) {
        if let Some(server) = self.server()
            && timeout(LAST_CHECK_TIMEOUT, self.connected()).await.is_ok()
        {
            self.check(server).await;
        }
    }

    fn server(&self) -> Option<&'a dyn QueueServer> {
        self.shared.broker.server().filter(|_| !self.is_refused)
    }

    async fn connected(&self) {
        while self.shared.broker.health().is_err() {
            sleep(CONNECTED_INTERVAL).await;
        }
    }

    /// Returns false if the state folder has failed.
    async fn check(&mut self, server: &dyn QueueServer) -> bool {
        match Box::pin(self.renew_mark(server)).await {
            Ok(()) => {}
            Err(RepublishError::Broker(BrokerError::Configuration(reason))) => {
                tracing::warn!(
                    reason,
                    "cannot notice a deleted queue; a manager does if manager.scrapers lists this scraper"
                );
                self.is_refused = true;
            }
            Err(RepublishError::Broker(error)) => tracing::debug!(%error, "cannot check the queue; trying again"),
            Err(RepublishError::State(error)) => {
                tracing::warn!(%error, "cannot use the state folder to check the queue; trying again");
                return false;
            }
        }
        true
    }

    async fn renew_mark(&self, server: &dyn QueueServer) -> Result<(), RepublishError> {
        let path = self.shared.settings.state.join(FILE);
        let file = path.clone();
        let content = task::blocking(move || files::read(&file)).await??.unwrap_or_default();
        let known: Option<Hash128> = String::from_utf8_lossy(&content).trim().parse().ok();
        let next = match known {
            Some(mark) if server.has_mark(&mark.to_string()).await? => return Ok(()),
            Some(mark) => Hash128::digest(&mark),
            // A scraper that begins each time without a state uses the same mark each time.
            None => Hash128::digest(&self.sites.iter().map(|site| &site.name).collect::<Vec<_>>()),
        };
        server.set_mark(&next.to_string()).await?;
        if known.is_some() {
            self.publish_all().await?;
        }
        Ok(task::blocking(move || files::replace(&path, |file| writeln!(file, "{next}"))).await??)
    }

    async fn publish_all(&self) -> Result<(), RepublishError> {
        tracing::error!("the queue was deleted or replaced: publishing the lost items again");
        let progress = &self.shared.progress;
        progress.send_modify(|progress| progress.publish_error = Some(LOSS.to_owned()));
        for site in self.sites {
            // Only the end of a run writes the content of its items.
            let is_ready = |idle_sites: &IdleSites| idle_sites.has_leader || idle_sites.sites.contains(&site.name);
            if self.shared.idle_sites.subscribe().wait_for(is_ready).await.is_ok_and(|idle_sites| idle_sites.has_leader)
            {
                self.shared.run_all.notify_one();
                break;
            }
            self.publish_site(site).await?;
        }
        progress.send_modify(|progress| drop(progress.publish_error.take_if(|error| error == LOSS)));
        Ok(())
    }

    /// Publishes the items of a site, and waits for the broker if it must.
    async fn publish_site(&self, site: &SiteFolder) -> Result<(), RepublishError> {
        let mut after = None;
        let mut known = 0;
        let mut published = 0;
        let mut backoff = Backoff::new(BACKOFF_FIRST, BACKOFF_LONGEST);
        loop {
            let folder = site.path.clone();
            let page = task::blocking(move || journal::read_confirmed(&folder, &|id| Some(id) > after, PAGE_LEN_MAX));
            let page = page.await??;
            match republish::publish(&*self.shared.broker, site, &page.items).await {
                Ok(count) => {
                    after = page.next;
                    known += page.items.len();
                    published += count;
                }
                Err(RepublishError::Broker(error)) => {
                    tracing::debug!(site = site.name, %error, "not published again yet");
                    sleep(backoff.next_wait()).await;
                    continue;
                }
                Err(error) => return Err(error),
            }
            if after.is_none() {
                tracing::warn!(site = site.name, known, published, "published the known items again");
                return Ok(());
            }
        }
    }
}
