//! Sends the notices that the log has due, unless another manager does.

use symphony_client::WebClient;
use symphony_config::Config;
use symphony_pipeline::{
    access::random_secret,
    faults::{CLAIMS_PATH, FaultLog, MailClaim, MailGrant, News, wording},
    stages::SOURCE_TIMEOUT,
};
use symphony_protocols::unix_time::now_ms;
use tokio_util::sync::CancellationToken;

use super::{SharedLog, delivery::Delivery, memory::Memory};
use crate::mails;

pub(super) struct Reporter {
    log: SharedLog,
    memory: Memory,
    delivery: Delivery,
    /// Tells this run of the manager from others.
    name: String,
    /// Base URLs of the web nodes, in the same order on every manager.
    web: Vec<String>,
    client: WebClient,
    public_url: Option<String>,
}

impl Reporter {
    pub(super) fn new(log: SharedLog, memory: Memory, delivery: Delivery, config: &Config, client: WebClient) -> Self {
        let mut web = config.manager.web.clone();
        web.sort();
        let name = random_secret().unwrap_or_else(|_| now_ms().to_string());
        Self { log, memory, delivery, name, web, client, public_url: config.web.public_url.clone() }
    }

    /// Acts on each observation, until `shutdown`.
    pub(super) async fn run(mut self, shutdown: CancellationToken) {
        let mut observations = self.log.subscribe();
        let mut settings = self.memory.changes();
        self.memory.read_file().await;
        loop {
            self.memory.read_database().await;
            self.delivery.set_destinations(self.memory.destinations());

            tokio::select! {
                () = Box::pin(self.send_due()) => {}
                () = mails::drained(&shutdown) => return,
            }
            self.memory.save().await;

            // New settings are saved at once, because the machine may fail before the next observation.
            tokio::select! {
                () = shutdown.cancelled() => return,
                _ = observations.changed() => {}
                _ = settings.changed() => {}
            }
        }
    }

    async fn send_due(&mut self) {
        if !self.delivery.has_receivers() {
            self.edit_log(FaultLog::forget_ended);
        }
        // A manager that cannot send must leave the claim to another one.
        if self.delivery.is_paused() {
            return;
        }

        let mut news = self.log.borrow().due(now_ms());
        let grant = self.claim(&news, false).await;
        self.edit_log(|log| log.hold_back(&mut news, &grant, now_ms()));

        let own: Vec<_> = news.iter().filter(|news| !grant.sent.contains(&news.fault.id)).cloned().collect();
        let notice = wording::notice(&own, self.public_url.as_deref());
        let has_left = self.delivery.send(notice.as_ref()).await;
        if news.is_empty() || (notice.is_some() && !has_left) {
            return;
        }

        self.edit_log(|log| log.note_mail(&news, now_ms()));
        self.memory.note_change();
        self.claim(&own, true).await;
    }

    /// Returns which of the news other managers send. If no web node can tell, two notices are better than none.
    async fn claim(&self, news: &[News], is_sent: bool) -> MailGrant {
        if news.is_empty() {
            return MailGrant::default();
        }
        let claim = MailClaim::new(&self.name, news, is_sent);
        for url in &self.web {
            if let Ok(grant) = self.client.post_json(url, CLAIMS_PATH, &claim, SOURCE_TIMEOUT).await {
                return grant;
            }
        }
        MailGrant::default()
    }

    /// Changes the log without a signal, because this task would wake itself.
    fn edit_log(&self, edit: impl FnOnce(&mut FaultLog)) {
        self.log.send_if_modified(|log| {
            edit(log);
            false
        });
    }
}
