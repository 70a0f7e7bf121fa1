//! The cookies of one run.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use cookie_store::CookieStore;
use reqwest::header::{HeaderMap, HeaderValue, SET_COOKIE};
use symphony_model::secret::Redacted;
use url::Url;

/// Longest cookie, in bytes (RFC 6265, 6.1).
const SIZE_MAX: usize = 4096;

/// Most cookies. A site that sets more loses all, and can set those again that it needs.
const COOKIES_MAX: usize = 300;

/// The cookies that a site has set.
#[derive(Debug, Default)]
pub(crate) struct Cookies(Mutex<CookieStore>);

impl Cookies {
    pub(crate) fn is_empty(&self) -> bool {
        self.lock().iter_any().next().is_none()
    }

    /// Returns a copy, whose changes do not reach these cookies.
    pub(crate) fn fork(&self) -> Self {
        Self(Mutex::new(self.lock().clone()))
    }

    /// Forgets all cookies.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    /// Stores the cookies of a response. Returns whether any has changed.
    pub(super) fn store(&self, url: &Url, headers: &HeaderMap) -> bool {
        if !headers.contains_key(SET_COOKIE) {
            return false;
        }
        let mut store = self.lock();
        let all = |store: &CookieStore| store.iter_unexpired().map(|cookie| cookie.stripped().to_string()).collect();
        let mut before: Vec<String> = all(&store);
        for line in headers.get_all(SET_COOKIE).iter().filter(|line| line.len() <= SIZE_MAX) {
            if store.iter_any().count() >= COOKIES_MAX {
                store.clear();
            }
            if let Err(error) = store.parse(&String::from_utf8_lossy(line.as_bytes()), url) {
                tracing::debug!(url = %Redacted(url), %error, "a cookie is ignored");
            }
        }
        let mut after: Vec<String> = all(&store);
        before.sort_unstable();
        after.sort_unstable();
        before != after
    }

    /// Returns the header Cookie for a request. The `configured` cookies win over the site's, so that a currency or a
    /// login that the user has chosen stays.
    pub(super) fn header(&self, url: &Url, configured: Option<&HeaderValue>) -> Option<HeaderValue> {
        let configured = configured.map(|line| String::from_utf8_lossy(line.as_bytes())).unwrap_or_default();
        let mut pairs: Vec<String> = configured.split(';').map(str::trim).map(str::to_owned).collect();
        pairs.retain(|pair| !pair.is_empty());
        let is_configured = |name: &str| configured.split(';').any(|pair| pair.trim().split('=').next() == Some(name));
        let store = self.lock();
        let site_cookies = store.get_request_values(url).filter(|(name, _)| !is_configured(name));
        pairs.extend(site_cookies.map(|(name, value)| format!("{name}={value}")));
        let mut header = HeaderValue::try_from(pairs.join("; ")).ok().filter(|header| !header.is_empty())?;
        header.set_sensitive(true);
        Some(header)
    }

    /// Returns the values of the cookies that the scripts of a page may read, by name. The `configured` ones win, but
    /// stay hidden if the site has called a cookie of their name `HttpOnly`.
    pub(super) fn for_scripts(&self, url: &Url, configured: Option<&HeaderValue>) -> BTreeMap<String, String> {
        let store = self.lock();
        let (hidden, readable): (Vec<_>, Vec<_>) =
            store.matches(url).into_iter().partition(|cookie| cookie.http_only() == Some(true));

        let configured = configured.map(|line| String::from_utf8_lossy(line.as_bytes())).unwrap_or_default();
        let configured = configured.split(';').filter_map(|pair| pair.trim().split_once('='));
        let configured = configured.filter(|(name, _)| hidden.iter().all(|cookie| cookie.name() != *name));

        let mut values = BTreeMap::new();
        for (name, value) in readable.iter().map(|cookie| cookie.name_value()).chain(configured) {
            values.insert(name.to_owned(), value.to_owned());
        }
        values
    }

    fn lock(&self) -> MutexGuard<'_, CookieStore> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
