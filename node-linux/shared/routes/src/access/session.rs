//! Sessions of operators, and protection against cross-site request forgery (CSRF).
//!
//! The cookie holds the end of the session, signed with the API token. Nodes store nothing, so a session survives a
//! change of leaders, and a new token ends all sessions. Each form carries a second signature, which other sites cannot
//! read. A private server also notes each session in the database, so that logging out ends it. A public one does so
//! for a login with the password, and marks that cookie as revocable.

use std::time::Duration;

use axum::http::{HeaderMap, header};
use maud::{Markup, html};
use symphony_adapters::{http::Bearer, unix_time::now_ms};

/// The name of the session's cookie, up to its value.
pub const COOKIE_PREFIX: &str = "symphony_session=";

/// The start of a revocable cookie's value. It is signed too.
const REVOCABLE: &str = "r";

/// Most time that a session can have left: twice the longest lifetime, so that it survives a clock that is days behind.
const TIME_LEFT_MAX_MS: i64 = 60 * 24 * 3_600_000;

/// The session of an operator.
pub struct Session<'a> {
    bearer: &'a Bearer,
    ends_at_ms: i64,
    /// Whether it counts only while the database has it, even on a public server.
    pub is_revocable: bool,
}

impl<'a> Session<'a> {
    /// Begins a session. The caller must have checked the password or the API token.
    pub fn begin(bearer: &'a Bearer, lifetime: Duration, is_revocable: bool) -> Self {
        let ends_at_ms = now_ms().saturating_add(lifetime.as_millis().try_into().unwrap_or(i64::MAX));
        Self { bearer, ends_at_ms, is_revocable }
    }

    /// Returns the session of a request, if its cookie is authentic and has not expired.
    pub fn from_headers(bearer: &'a Bearer, headers: &HeaderMap) -> Option<Self> {
        Self::all(bearer, headers).next()
    }

    /// Returns all such sessions. A browser may have cookies for several paths.
    pub(super) fn all(bearer: &'a Bearer, headers: &HeaderMap) -> impl Iterator<Item = Self> {
        let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
        lines.flat_map(|line| line.split(';')).filter_map(move |cookie| {
            let (id, signature) = cookie.trim().strip_prefix(COOKIE_PREFIX)?.split_once('.')?;
            let ends_at_ms = id.strip_prefix(REVOCABLE).unwrap_or(id).parse().ok()?;
            let session = Self { bearer, ends_at_ms, is_revocable: id.starts_with(REVOCABLE) };
            let is_valid =
                bearer.verify(&session.claim("session"), signature) && is_current(session.ends_at_ms, now_ms());
            is_valid.then_some(session)
        })
    }

    /// Accepts a form only within a session, and only with the field `csrf` of that session. The error is for the user.
    pub fn check(bearer: &'a Bearer, headers: &HeaderMap, csrf: &str) -> Result<(), &'static str> {
        let reason = match Self::from_headers(bearer, headers) {
            Some(session) if bearer.verify(&session.claim("form"), csrf) => return Ok(()),
            Some(_) => "Nothing was changed: the form came from another site or an earlier session.",
            None => "Nothing was changed: you are not logged in.",
        };
        metrics::counter!("symphony_unauthorized_requests_total").increment(1);
        Err(reason)
    }

    /// Returns the signed value of the cookie.
    pub fn cookie_value(&self) -> String {
        format!("{}.{}", self.id(), self.bearer.sign(&self.claim("session")))
    }

    /// Returns the hidden field that each form needs for [`Self::check`].
    pub fn csrf_field(&self) -> Markup {
        html! { input type="hidden" name="csrf" value=(self.bearer.sign(&self.claim("form"))); }
    }

    fn claim(&self, purpose: &str) -> String {
        format!("{purpose} {}", self.id())
    }

    fn id(&self) -> String {
        let mark = if self.is_revocable { REVOCABLE } else { "" };
        format!("{mark}{}", self.ends_at_ms)
    }
}

/// Returns whether a session counts now. One that began while the clock was years ahead must not last for years.
fn is_current(ends_at_ms: i64, now_ms: i64) -> bool {
    (1..=TIME_LEFT_MAX_MS).contains(&ends_at_ms.saturating_sub(now_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_survives_a_clock_that_is_days_behind_but_not_years() {
        let counts = |days_left: i64| is_current(days_left * 24 * 3_600_000, 0);
        assert_eq!([-1, 0, 30, 33, 400].map(counts), [false, false, true, true, false]);
    }
}
