//! Errors of the configuration.

use std::fmt;

use crate::{origin::Origin, path::Path, without_secrets};

/// All problems of a configuration, with the key and the source of each.
#[derive(Debug)]
pub struct ConfigError(Vec<Problem>);

/// A problem.
#[derive(Clone, Debug)]
pub(crate) struct Problem {
    /// Path of the key, if any.
    pub(crate) path: Path,
    /// Description without key, source and secrets.
    pub(crate) message: String,
    /// Source of the value.
    pub(crate) origin: Origin,
}

impl ConfigError {
    /// Returns an error with all `problems`, sorted by source, if there are any.
    pub(crate) fn check(mut problems: Vec<Problem>) -> Result<(), Self> {
        if problems.is_empty() {
            return Ok(());
        }
        problems.sort_by(|a, b| a.origin.rank().cmp(&b.origin.rank()));
        Err(Self(problems))
    }
}

impl From<Problem> for ConfigError {
    fn from(problem: Problem) -> Self {
        Self(vec![problem])
    }
}

impl std::error::Error for ConfigError {}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, problem) in self.0.iter().enumerate() {
            if position > 0 {
                f.write_str("\n\n")?;
            }
            write!(f, "{problem}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("error: ")?;
        if !self.path.segments().is_empty() {
            write!(f, "{}: ", without_secrets(&self.path.to_string()))?;
        }
        f.write_str(&without_secrets(&format!("{}\n{}", self.message, self.origin)))
    }
}
