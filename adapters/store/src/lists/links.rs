//! The links of feeds. The leader keeps them as the feeds define them, and managers fetch those that are due.

use std::{collections::HashMap, time::Duration};

use serde::Deserialize;
use sha2::{Digest, Sha256};
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    alert::Notice,
    feed::{
        FeedSettings,
        link::{LinkState, ListLink},
    },
    notice::{Presence, Subject},
    records::{MailText, Token},
};

use crate::notices::lifecycle::{self, Observation};
use crate::query::value;
use crate::store::Store;

/// Adds the link of a feed, or replaces it if the link or the feed's settings have changed.
///
/// After a change, the file is fetched at once. It is stored again only if it differs, or retention has deleted it.
const DEFINE: &str = "
    INSERT INTO list_links (feed, link, settings, defined_at_ms) VALUES ($1, $2, $3, $4)
    ON CONFLICT (feed) DO UPDATE SET link = $2, settings = $3, defined_at_ms = $4, due_at_ms = 0, failures = 0,
        error = NULL, validators = '{}', sha256 = (SELECT sha256 FROM files WHERE files.sha256 = list_links.sha256)
    WHERE list_links.link <> $2 OR list_links.settings <> $3";

/// Makes a link without failures due at `$2` at the latest, which is one interval from now. An earlier release may have
/// stored a later time, if its clock was ahead.
const LIMIT_WAIT: &str = "UPDATE list_links SET due_at_ms = $2 WHERE feed = $1 AND due_at_ms > $2 AND failures = 0";

const DUE: &str = "
    SELECT feed, link, defined_at_ms, validators, sha256, failures, error FROM list_links
    WHERE due_at_ms <= $1 ORDER BY due_at_ms, feed LIMIT 1";

const FAILURES: &str = "SELECT failures FROM list_links WHERE feed = $1 AND defined_at_ms = $2 FOR UPDATE";

const NOTE: &str = "
    UPDATE list_links SET due_at_ms = $3, validators = $4, sha256 = $5, failures = $6, error = $7,
        answered_at_ms = CASE WHEN $6 = 0 THEN $8 ELSE answered_at_ms END
    WHERE feed = $1 AND defined_at_ms = $2";

const FAILING: &str = "SELECT feed, error, due_at_ms FROM list_links WHERE error IS NOT NULL ORDER BY feed LIMIT 50";

const ALL_FAILING: &str = "SELECT feed, error, due_at_ms FROM list_links WHERE error IS NOT NULL";

/// A link whose last request has failed.
#[derive(Clone, Debug, Deserialize)]
pub struct FailingLink {
    /// Name of its feed.
    pub feed: String,
    /// The cause.
    pub error: String,
    /// When it is tried again.
    pub due_at_ms: i64,
}

impl Store {
    /// Replaces all links by those of these feeds. One that has not changed keeps its state. An unsent mail about a
    /// removed one is withdrawn.
    pub async fn define_links(&self, token: &Token, links: &[(&FeedSettings, ListLink)]) -> Result<(), DatabaseError> {
        let known: Vec<String> = self.read("SELECT feed FROM list_links", &[]).await?.column()?;
        if known.is_empty() && links.is_empty() {
            return Ok(());
        }
        let mut write = self.write(token).await?;
        for name in known.iter().filter(|name| !links.iter().any(|(feed, _)| feed.name == **name)) {
            write.session.run("DELETE FROM list_links WHERE feed = $1", &[name]).await?;
            lifecycle::withdraw(&mut write, &subject(name)).await?;
        }
        for (feed, link) in links {
            write.session.run(LIMIT_WAIT, &[&feed.name, &value::after(write.now_ms, link.every)]).await?;
            let link = value::json(link)?;
            let settings = value::json(&feed.without_link())?;
            write.session.run(DEFINE, &[&feed.name, &link, &settings, &write.now_ms]).await?;
        }
        write.commit().await
    }

    /// Returns the link that has been due for the longest time.
    pub async fn due_link(&self) -> Result<Option<LinkState>, DatabaseError> {
        let now_ms = self.now_ms().await?;
        self.read(DUE, &[&now_ms]).await?.first()
    }

    /// Stores the result of a request, and makes the link due after `wait`. `mail` is sent if the link becomes a problem with
    /// this result. Does nothing if the feed has changed since the link was read.
    pub async fn note_link(
        &self,
        state: &LinkState,
        wait: Duration,
        mail: Option<MailText>,
    ) -> Result<(), DatabaseError> {
        let LinkState { feed, defined_at_ms, validators, sha256, failures, error, .. } = state;
        let validators = value::json(validators)?;
        let sha256 = sha256.as_deref();
        let error = error.as_deref();
        let mut write = self.write_for_current_leader().await?;
        let failures_before = write.session.run(FAILURES, &[feed, defined_at_ms]).await?.value()?;
        let Some(failures_before) = failures_before else { return write.commit().await };

        let due_at_ms = value::after(write.now_ms, wait);
        write
            .session
            .run(NOTE, &[feed, defined_at_ms, &due_at_ms, &validators, &sha256, failures, &error, &write.now_ms])
            .await?;

        let notice = mail.map(Notice::from);
        let observation = Observation {
            subject: subject(feed),
            at_ms: write.now_ms,
            presence: LinkState::presence_after(*failures),
            is_notified: LinkState::presence_after(failures_before) == Presence::Present,
            notice: notice.as_ref(),
        };
        lifecycle::observe(&mut write, observation).await?;
        write.commit().await
    }

    /// Returns the error of each link whose last request has failed, by its feed.
    pub(crate) async fn link_errors(&self) -> Result<HashMap<String, String>, DatabaseError> {
        let links: Vec<FailingLink> = self.read(ALL_FAILING, &[]).await?.all()?;
        Ok(links.into_iter().map(|link| (link.feed, link.error)).collect())
    }

    /// Returns the first links whose last request has failed.
    pub async fn failing_links(&self) -> Result<Vec<FailingLink>, DatabaseError> {
        self.read(FAILING, &[]).await?.all()
    }
}

/// Returns the subject of the notices about a feed's link.
fn subject(feed: &str) -> Subject {
    Subject::Link { feed_hash: hex::encode(Sha256::digest(feed)) }
}
