//! The leader that the manager knows. It changes only to a higher term.
//!
//! Several sources *offer* a leader: its own announcement, the answers of web nodes, and the *fence*. The fence is the
//! row of the database that names the term which may write.

use std::{sync::Arc, time::Duration};

use symphony_adapters::http::ClientError;
use symphony_model::{
    api::LeaderInfo,
    records::{Leader, Token},
};
use thiserror::Error;
use tokio::sync::{Notify, watch};
use url::Url;

/// The error of a request that was given up because its leader was superseded.
pub(crate) const SUPERSEDED: &str = "no answer, and another node leads now";

/// Time for a leader to finish a request after the next one is known.
const GRACE_PERIOD: Duration = Duration::from_millis(250);

/// The target of items, files and users. Cheap to clone. All clones share the leader.
#[derive(Clone, Debug)]
pub(crate) struct KnownLeader {
    leader: watch::Sender<Option<Leader>>,
    request_search: Arc<Notify>,
}

/// The change by an accepted offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// A leader of a higher term.
    Leader,
    /// The same leader at another URL.
    Url,
    /// Nothing.
    None,
}

/// An offered leader was refused.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub(crate) enum OfferError {
    /// The known leader has a higher term, or the same term and another id.
    #[error("the route is at term {} with node {}", .0.token.term, .0.token.holder)]
    Stale(Leader),
    /// The URL is invalid.
    #[error("{url:?} is not a base URL: {reason}")]
    Url {
        /// The URL.
        url: String,
        /// What is wrong with it.
        reason: String,
    },
}

impl KnownLeader {
    /// Returns a handle without a leader.
    #[must_use]
    pub(crate) fn new() -> Self {
        Self { leader: watch::Sender::new(None), request_search: Arc::new(Notify::new()) }
    }

    /// Returns the leader, if known.
    #[must_use]
    pub(crate) fn current(&self) -> Option<Leader> {
        self.leader.borrow().clone()
    }

    /// Returns the base URLs of the leader and then of the other nodes of `web`.
    pub(crate) fn nodes(&self, web: &[String]) -> Vec<String> {
        let leader = self.current().map(|leader| leader.url);
        let others = web.iter().map(|url| url.trim_end_matches('/').to_owned());
        leader.iter().cloned().chain(others.filter(|url| Some(url) != leader.as_ref())).collect()
    }

    /// Returns a receiver that wakes up at every change.
    #[must_use]
    pub(crate) fn subscribe(&self) -> watch::Receiver<Option<Leader>> {
        self.leader.subscribe()
    }

    /// Accepts `offered` if its term is higher than the current one, or if it is the same leader with a new URL.
    ///
    /// # Errors
    /// [`OfferError`]. The leader does not change.
    pub(crate) fn offer(&self, mut offered: Leader) -> Result<Change, OfferError> {
        offered.url = base_url(&offered.url)?;
        let mut outcome = Ok(Change::None);
        self.leader.send_if_modified(|current| {
            outcome = compare(current.as_ref(), &offered);
            let changed = matches!(outcome, Ok(Change::Leader | Change::Url));
            if changed {
                tracing::info!(term = offered.token.term, node = offered.token.holder, url = offered.url, "new leader");
                *current = Some(offered);
            }
            changed
        });
        outcome
    }

    /// Offers the leader that holds the fence.
    pub(crate) fn follow_fence(&self, fence: Option<Leader>) {
        if let Some(Err(error)) = fence.map(|leader| self.offer(leader)) {
            tracing::debug!(%error, "the fence has no newer leader");
        }
    }

    /// Offers the leader that a web node knows, if its URL is known.
    pub(crate) fn follow_node(&self, leader: Option<LeaderInfo>) {
        let Some(LeaderInfo { term, node, url: Some(url) }) = leader else { return };
        if let Err(error) = self.offer(Leader { token: Token { term, holder: node }, url }) {
            tracing::debug!(%error, "a web node knows no newer leader");
        }
    }

    /// Waits until a later leader than `leader` has been known for a moment. A request to `leader` that is still open
    /// then would wait for its timeout, if that node is frozen or cut off.
    pub(crate) async fn superseded(&self, leader: &Leader) {
        let is_later =
            |known: &Option<Leader>| known.as_ref().is_some_and(|known| known.token.term > leader.token.term);
        // `self` keeps the channel open.
        let _ = self.subscribe().wait_for(is_later).await;
        tokio::time::sleep(GRACE_PERIOD).await;
    }

    /// Runs a request to `leader`, and gives it up when that leader is [superseded](Self::superseded).
    pub(crate) async fn ask<T>(
        &self,
        leader: &Leader,
        request: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        tokio::select! {
            response = request => response,
            () = self.superseded(leader) => Err(ClientError::Unavailable(SUPERSEDED.into())),
        }
    }

    /// Reports that the current leader does not act as one. This wakes up [`KnownLeader::search_requested`].
    pub(crate) fn request_search(&self) {
        self.request_search.notify_one();
    }

    /// Waits for the next call of [`KnownLeader::request_search`].
    pub(crate) async fn search_requested(&self) {
        self.request_search.notified().await;
    }
}

impl Default for KnownLeader {
    fn default() -> Self {
        Self::new()
    }
}

fn compare(current: Option<&Leader>, offered: &Leader) -> Result<Change, OfferError> {
    let Some(current) = current else { return Ok(Change::Leader) };
    if offered.token.term > current.token.term {
        Ok(Change::Leader)
    } else if offered.token != current.token {
        Err(OfferError::Stale(current.clone()))
    } else if offered.url != current.url {
        Ok(Change::Url)
    } else {
        Ok(Change::None)
    }
}

/// Returns `url` without a slash at its end, if it is a valid base URL.
fn base_url(url: &str) -> Result<String, OfferError> {
    let refuse = |reason: String| OfferError::Url { url: url.to_owned(), reason };
    let parsed = Url::parse(url).map_err(|error| refuse(error.to_string()))?;
    if !matches!(parsed.scheme(), "http" | "https") {
        return Err(refuse("neither http nor https".into()));
    }
    if !parsed.username().is_empty() || parsed.password().is_some() {
        return Err(refuse("it names a user".into()));
    }
    if parsed.query().is_some() || parsed.fragment().is_some() {
        return Err(refuse("it has a query or a fragment".into()));
    }
    Ok(parsed.as_str().trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leader(term: u64, holder: u16, url: &str) -> Leader {
        Leader { token: Token { term, holder }, url: url.to_owned() }
    }

    #[test]
    fn changes_only_to_a_higher_term() {
        let known_leader = KnownLeader::new();
        assert_eq!(known_leader.offer(leader(5, 1, "http://one")), Ok(Change::Leader));
        assert_eq!(known_leader.offer(leader(4, 2, "http://two")), Err(OfferError::Stale(leader(5, 1, "http://one"))));
        assert_eq!(known_leader.offer(leader(5, 2, "http://two")), Err(OfferError::Stale(leader(5, 1, "http://one"))));
        assert_eq!(known_leader.current(), Some(leader(5, 1, "http://one")));
        assert_eq!(known_leader.offer(leader(6, 2, "http://two")), Ok(Change::Leader));
        assert_eq!(known_leader.current(), Some(leader(6, 2, "http://two")));
    }

    #[tokio::test]
    async fn a_request_is_given_up_only_for_a_later_leader() {
        let known_leader = KnownLeader::new();
        let asked = leader(5, 1, "http://one");
        known_leader.offer(leader(5, 1, "http://one:81")).unwrap();
        let slow = async {
            tokio::time::sleep(GRACE_PERIOD * 2).await;
            Ok(())
        };
        assert!(known_leader.ask(&asked, slow).await.is_ok());
        known_leader.offer(leader(6, 2, "http://two")).unwrap();
        let frozen = std::future::pending::<Result<(), _>>();
        assert!(matches!(known_leader.ask(&asked, frozen).await, Err(ClientError::Unavailable(_))));
    }

    #[test]
    fn same_leader_may_move() {
        let known_leader = KnownLeader::new();
        assert_eq!(known_leader.offer(leader(5, 1, "http://one/")), Ok(Change::Leader));
        assert_eq!(known_leader.offer(leader(5, 1, "http://one")), Ok(Change::None));
        assert_eq!(known_leader.offer(leader(5, 1, "http://one:81")), Ok(Change::Url));
        assert_eq!(known_leader.current(), Some(leader(5, 1, "http://one:81")));
    }

    #[test]
    fn refuses_urls_that_are_no_base() {
        let known_leader = KnownLeader::new();
        for url in
            ["", "one", "//one", "ftp://one", "javascript:alert(1)", "http://u:p@one", "http://one/?q", "http://one#f"]
        {
            assert!(matches!(known_leader.offer(leader(1, 1, url)), Err(OfferError::Url { .. })), "{url}");
        }
        assert_eq!(known_leader.current(), None);
    }

    #[test]
    fn subscribers_hear_changes_and_nothing_else() {
        let known_leader = KnownLeader::new();
        let mut changes = known_leader.subscribe();
        known_leader.offer(leader(5, 1, "http://one")).unwrap();
        assert!(changes.has_changed().unwrap());
        changes.mark_unchanged();
        known_leader.offer(leader(5, 1, "http://one")).unwrap();
        known_leader.offer(leader(3, 1, "http://one")).unwrap_err();
        assert!(!changes.has_changed().unwrap());
    }
}
