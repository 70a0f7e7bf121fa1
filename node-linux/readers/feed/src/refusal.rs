//! The error for a list that cannot be used at all, and helpers that quote the file in messages.

use std::io;

use symphony_model::text::shorten;
use thiserror::Error;

/// A sentence with the reason and the remedy.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct Refusal(pub String);

impl Refusal {
    /// Refuses a list without rows.
    pub fn empty() -> Self {
        Self("the list is empty: upload it again with its rows".to_owned())
    }

    pub(crate) fn damaged(cause: impl std::fmt::Display) -> Self {
        Self(format!("the file is damaged, cut off or protected by a password ({cause}): save and upload it again"))
    }
}

/// Lets a reader refuse a list.
impl From<Refusal> for io::Error {
    fn from(refusal: Refusal) -> Self {
        Self::other(refusal)
    }
}

impl From<io::Error> for Refusal {
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(Self::damaged)
    }
}

/// Returns names in quotes, with commas between them.
pub fn quoted<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    let names = names.into_iter().take(20).map(|name| format!("{:?}", excerpt(name.as_ref())));
    names.collect::<Vec<_>>().join(", ")
}

/// Returns as much of a text from the file as a message shows.
pub fn excerpt(text: &str) -> String {
    shorten(text, 60)
}
