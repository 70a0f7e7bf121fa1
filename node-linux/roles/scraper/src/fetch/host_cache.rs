//! Keeps the connections to hosts, and their robots.txt, from one run to the next. It is lost when the scraper stops.

use std::{
    collections::{HashMap, HashSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use reqwest::Client;
use url::Url;

use super::robots::rules::Rules;
use crate::{hash::Hash128, urls::bare_host};

/// Most hosts whose connections stay open. Each client has its own copy of the certificate authorities.
const CLIENTS_MAX: usize = 40;

/// Longest use of a robots.txt (RFC 9309, 2.4).
const ROBOTS_AGE_MAX_MS: i64 = 24 * 3600 * 1000;

/// Most bytes of all rules.
const ROBOTS_SIZE_MAX: usize = 8 * 1024 * 1024;
/// An estimate of the bytes that each host takes beside its rules.
const ENTRY_SIZE: usize = 200;

/// The keys are hashes of a host and of all settings that change requests to it. So a site never uses a connection that
/// only another one may open.
#[derive(Default)]
pub(crate) struct HostCache {
    /// The clients that were used last come first.
    clients: Mutex<VecDeque<(Hash128, Clients)>>,
    robots: Mutex<Robots>,
    /// The shops that have kept their validators when a page has changed, by host and port alone.
    stale_shops: Mutex<HashSet<(String, Option<u16>)>>,
}

/// HTTP clients, which hold their idle connections.
#[derive(Clone)]
pub(super) struct Clients {
    /// Connects to the site itself.
    pub(super) direct: Client,
    /// Connects to the proxies; none if there is no usable one.
    pub(super) proxied: Option<Client>,
}

#[derive(Default)]
struct Robots {
    entries: HashMap<Hash128, RobotsEntry>,
    size: usize,
}

struct RobotsEntry {
    rules: Arc<Rules>,
    /// By the wall clock, because the monotonic one stands still while a machine sleeps.
    fetched_at_ms: i64,
    size: usize,
}

impl HostCache {
    /// Returns whether a run of any site has found the validators of a URL's shop stale.
    pub(crate) fn has_stale_validators(&self, url: &Url) -> bool {
        lock(&self.stale_shops).contains(&(bare_host(url).to_owned(), url.port()))
    }

    pub(crate) fn note_stale_validators(&self, url: &Url) {
        lock(&self.stale_shops).insert((bare_host(url).to_owned(), url.port()));
    }

    /// Returns the clients that an earlier run has left.
    pub(super) fn clients(&self, key: Hash128) -> Option<Clients> {
        lock(&self.clients).iter().find(|(other, _)| *other == key).map(|(_, clients)| clients.clone())
    }

    pub(super) fn keep_clients(&self, key: Hash128, clients: Clients) {
        let mut all = lock(&self.clients);
        all.retain(|(other, _)| *other != key);
        all.push_front((key, clients));
        all.truncate(CLIENTS_MAX);
    }

    /// Returns the rules for a key, unless they are too old.
    pub(super) fn robots(&self, key: Hash128, now_ms: i64) -> Option<Arc<Rules>> {
        lock(&self.robots)
            .entries
            .get(&key)
            .filter(|entry| entry.is_fresh(now_ms))
            .map(|entry| Arc::clone(&entry.rules))
    }

    /// Keeps rules if there is room. Hosts come round in turn, so dropping the oldest would drop each before its next use.
    pub(super) fn keep_robots(&self, key: Hash128, rules: Arc<Rules>, now_ms: i64) {
        let size = rules.size() + ENTRY_SIZE;
        let mut robots = lock(&self.robots);
        robots.remove(key);
        if robots.size + size > ROBOTS_SIZE_MAX {
            robots.entries.retain(|_, entry| entry.is_fresh(now_ms));
            robots.size = robots.entries.values().map(|entry| entry.size).sum();
        }
        if robots.size + size <= ROBOTS_SIZE_MAX {
            robots.size += size;
            robots.entries.insert(key, RobotsEntry { rules, fetched_at_ms: now_ms, size });
        }
    }

    pub(super) fn forget_robots(&self, key: Hash128) {
        lock(&self.robots).remove(key);
    }
}

impl Robots {
    fn remove(&mut self, key: Hash128) {
        self.size -= self.entries.remove(&key).map_or(0, |entry| entry.size);
    }
}

impl RobotsEntry {
    fn is_fresh(&self, now_ms: i64) -> bool {
        (0..ROBOTS_AGE_MAX_MS).contains(&now_ms.saturating_sub(self.fetched_at_ms))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_used_for_less_than_a_day() {
        let cache = HostCache::default();
        let key = Hash128::digest(&1);
        cache.keep_robots(key, Arc::default(), 0);
        let is_used = [0, 86_399_999, 86_400_000, -1].map(|now_ms| cache.robots(key, now_ms).is_some());
        assert_eq!(is_used, [true, true, false, false]);
    }

    #[test]
    fn a_full_cache_takes_further_rules_when_old_ones_have_expired() {
        let cache = HostCache::default();
        let rules = Arc::new(Rules::parse(
            b"User-agent: *\nDisallow: /a-long-path-of-the-shop\n".repeat(100).as_slice(),
            "symphony",
        ));
        let is_kept = |host: usize, now_ms| {
            cache.keep_robots(Hash128::digest(&host), Arc::clone(&rules), now_ms);
            cache.robots(Hash128::digest(&host), now_ms).is_some()
        };
        let refused = (0..=ROBOTS_SIZE_MAX / rules.size()).find(|host| !is_kept(*host, 0)).unwrap();
        assert!(is_kept(0, 1) && is_kept(refused, ROBOTS_AGE_MAX_MS));
    }
}
