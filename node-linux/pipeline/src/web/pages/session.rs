//! Sessions of operators, and protection against cross-site request forgery (CSRF).
//!
//! The cookie holds the end of the session, signed with the API token. Nodes store nothing, so a session survives a
//! change of leaders, and a new token ends all sessions. Each form carries a second signature, which other sites cannot
//! read.

use axum::http::{HeaderMap, header};
use maud::{Markup, html};
use symphony_protocols::http::Bearer;

use super::time;

pub(super) const COOKIE_PREFIX: &str = "symphony_session=";
pub(super) const LIFETIME_SECONDS: i64 = 8 * 3600;

/// The session of an operator.
pub(super) struct Session<'a> {
    bearer: &'a Bearer,
    ends_at_ms: i64,
}

impl<'a> Session<'a> {
    /// Begins a session. The caller must have checked the API token.
    pub(super) fn begin(bearer: &'a Bearer) -> Self {
        Self { bearer, ends_at_ms: time::now_ms() + LIFETIME_SECONDS * 1000 }
    }

    /// Returns the session of a request, if its cookie is authentic and has not expired.
    pub(super) fn of(bearer: &'a Bearer, headers: &HeaderMap) -> Option<Self> {
        let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
        lines.flat_map(|line| line.split(';')).find_map(|cookie| {
            let (ends_at_ms, signature) = cookie.trim().strip_prefix(COOKIE_PREFIX)?.split_once('.')?;
            let session = Self { bearer, ends_at_ms: ends_at_ms.parse().ok()? };
            let is_valid = bearer.verify(&session.claim("session"), signature) && time::now_ms() < session.ends_at_ms;
            is_valid.then_some(session)
        })
    }

    /// Accepts a form only within a session, and only with the field `csrf` of that session. The error is for the user.
    pub(super) fn check(bearer: &'a Bearer, headers: &HeaderMap, csrf: &str) -> Result<(), &'static str> {
        let reason = match Self::of(bearer, headers) {
            Some(session) if bearer.verify(&session.claim("form"), csrf) => return Ok(()),
            Some(_) => "Nothing was changed: the form came from another site or an earlier session.",
            None => "Nothing was changed: you are not logged in.",
        };
        metrics::counter!("symphony_unauthorized_requests_total").increment(1);
        Err(reason)
    }

    /// Returns the signed value of the cookie.
    pub(super) fn cookie_value(&self) -> String {
        format!("{}.{}", self.ends_at_ms, self.bearer.sign(&self.claim("session")))
    }

    /// Returns the hidden field that each form needs for [`Self::check`].
    pub(super) fn csrf_field(&self) -> Markup {
        html! { input type="hidden" name="csrf" value=(self.bearer.sign(&self.claim("form"))); }
    }

    fn claim(&self, purpose: &str) -> String {
        format!("{purpose} {}", self.ends_at_ms)
    }
}
