//! Why a database cannot be opened, and what to do about it.

use std::fmt;

use super::DatabaseError;

/// A failure to connect or to migrate.
#[derive(Debug)]
pub(super) struct Obstacle {
    pub(super) problem: String,
    pub(super) remedy: Option<String>,
    /// Whether it may end without a change of the configuration.
    pub(super) is_temporary: bool,
}

impl Obstacle {
    pub(super) fn lasting(problem: impl Into<String>) -> Self {
        Self { problem: problem.into(), remedy: None, is_temporary: false }
    }

    pub(super) fn temporary(problem: impl Into<String>) -> Self {
        Self { problem: problem.into(), remedy: None, is_temporary: true }
    }

    pub(super) fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    /// Names the server, the file or the step that has failed.
    pub(super) fn at(self, place: impl fmt::Display) -> Self {
        Self { problem: format!("{place}: {}", self.problem), ..self }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.remedy {
            Some(remedy) => write!(f, "{}; {remedy}", self.problem),
            None => f.write_str(&self.problem),
        }
    }
}

impl From<Obstacle> for DatabaseError {
    fn from(obstacle: Obstacle) -> Self {
        if obstacle.is_temporary {
            Self::Unavailable(obstacle.to_string())
        } else {
            Self::Invalid(obstacle.to_string())
        }
    }
}
