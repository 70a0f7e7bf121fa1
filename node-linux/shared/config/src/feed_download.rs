//! Builds the HTTP request that downloads a feed's price list from its `url`.

use std::time::Duration;

use symphony_model::feed::{FeedSettings, link::ListLink};

use crate::Secret;

/// Time between requests without the setting `every`.
const DEFAULT_INTERVAL: Duration = Duration::from_secs(3600);

/// Returns the link of a feed, if it has one.
pub fn list_link(feed: &FeedSettings) -> Option<ListLink> {
    let exposed = |secret: &Secret| secret.expose().to_owned();
    Some(ListLink {
        url: url::Url::parse(feed.url.as_ref()?.expose()).ok()?.into(),
        every: poll_interval(feed).unwrap_or(DEFAULT_INTERVAL),
        account: feed.user.clone().map(|user| (user, feed.password.as_ref().map(exposed).unwrap_or_default())),
        headers: feed.headers.iter().map(|(name, value)| (name.clone(), exposed(value))).collect(),
        private_network: feed.private_network,
        is_public_only: false,
        private_hosts: Vec::new(),
        ignores_totals: feed.ignore_totals,
    })
}

/// Reads the setting `every`.
pub(crate) fn poll_interval(feed: &FeedSettings) -> Result<Duration, String> {
    let Some(text) = &feed.every else { return Ok(DEFAULT_INTERVAL) };
    let every = humantime::parse_duration(text).ok().filter(|every| !every.is_zero());
    every.ok_or_else(|| format!("expected a duration above 0 with its unit, such as \"6h\"; found {text:?}"))
}
