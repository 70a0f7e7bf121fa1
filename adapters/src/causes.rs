//! The causes of an error.

use std::{error::Error, io, iter};

/// Returns an error, then its source, then the source of that, and so on.
pub fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    iter::successors(Some(error), |&error| error.source())
}

/// Returns the last error of the [`chain`].
#[must_use]
pub fn root_cause<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    chain(error).last().unwrap_or(error)
}

/// Returns the first error of type `T` in the [`chain`].
#[must_use]
pub fn find<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    // `io::Error::source` skips the error that it wraps.
    chain(error).find_map(|error| error.downcast_ref().or_else(|| find(error.downcast_ref::<io::Error>()?.get_ref()?)))
}

/// Returns an error with its causes in one line. Leaves out a cause that an error has already quoted.
#[must_use]
pub fn join(error: &(dyn Error + 'static)) -> String {
    let append = |text: String, cause: String| if text.contains(&cause) { text } else { format!("{text}: {cause}") };
    chain(error).map(ToString::to_string).reduce(append).unwrap_or_default()
}
