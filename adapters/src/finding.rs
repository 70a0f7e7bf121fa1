//! The results of trying a server, for `symphony config check --connect`.

/// One thing that was tried on a server. Its texts never contain a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A step that has succeeded, such as `logged in as symphony`.
    Works(String),
    /// The role runs, but something is unsafe, slow or could not be tried.
    Warning(Flaw),
    /// The role cannot do its work.
    Fault(Flaw),
}

/// A problem with its remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Flaw {
    /// The problem, with the server's own words.
    pub reason: String,
    /// What an operator can do, in whole sentences.
    pub remedy: String,
}

impl Finding {
    /// Returns [`Finding::Works`].
    pub fn works(what: impl Into<String>) -> Self {
        Self::Works(what.into())
    }

    /// Returns a [`Finding::Warning`].
    pub fn warning(reason: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::Warning(Flaw { reason: reason.into(), remedy: remedy.into() })
    }

    /// Returns a [`Finding::Fault`].
    pub fn fault(reason: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::Fault(Flaw { reason: reason.into(), remedy: remedy.into() })
    }
}

/// Turns the end of an error message into a sentence.
#[cfg(any(feature = "amqp", feature = "sql"))]
pub(crate) fn sentence(clause: &str) -> String {
    let mut letters = clause.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).chain(['.']).collect()
}
