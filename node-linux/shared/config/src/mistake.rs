//! Why the values of a request are refused.

use std::fmt;

use serde_json::Value;
use symphony_adapters::http::Problem;

/// The member of a [`Problem`] that has the key.
const KEY_MEMBER: &str = "key";

/// A wrong value in a request. It is shown as `KEY: REASON`, and a form shows the label of the key's input instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    /// The key of the value, such as `start[0]`; none if the mistake concerns the whole request.
    pub key: Option<String>,
    /// What is wrong, and what to do.
    pub reason: String,
}

impl Mistake {
    /// Returns a mistake in the value of `key`.
    pub fn new(key: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { key: Some(key.into()), reason: reason.into() }
    }

    /// Returns a mistake that concerns the whole request.
    pub fn without_key(reason: impl Into<String>) -> Self {
        Self { key: None, reason: reason.into() }
    }

    /// Returns the mistake that an answer of the API reports. Any other problem becomes a mistake without a key.
    #[must_use]
    pub fn from_problem(problem: &Problem) -> Self {
        let detail = problem.detail.as_deref().unwrap_or(&problem.title);
        Self::from_text(problem.extensions.get(KEY_MEMBER).and_then(Value::as_str), detail)
    }

    /// Returns the mistake that has travelled as its key and its whole text.
    #[must_use]
    pub fn from_text(key: Option<&str>, text: &str) -> Self {
        let Some(key) = key else { return Self::without_key(text) };
        match text.strip_prefix(&Self::new(key, "").to_string()) {
            Some(reason) => Self::new(key, reason),
            // A page has put its own words into the problem.
            None => Self::without_key(text),
        }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) => write!(f, "{key}: {}", self.reason),
            None => f.write_str(&self.reason),
        }
    }
}

impl From<Mistake> for Problem {
    fn from(mistake: Mistake) -> Self {
        let problem = Self::unprocessable(mistake.to_string());
        match mistake.key {
            Some(key) => problem.with(KEY_MEMBER, key),
            None => problem,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_travels_beside_the_reason() {
        for mistake in [Mistake::new("headers.A: B", "too long: shorten it"), Mistake::without_key("url: no key")] {
            let answer = serde_json::to_string(&Problem::from(mistake.clone())).unwrap();
            assert_eq!(Mistake::from_problem(&serde_json::from_str(&answer).unwrap()), mistake);
        }
    }
}
