//! Why a database cannot be opened, and what to do about it.

use std::fmt;

/// A failure to connect or to migrate.
#[derive(Clone, Debug)]
pub struct Obstacle {
    /// What has failed.
    pub problem: String,
    /// What an operator can do.
    pub remedy: Option<String>,
    /// Whether it may end without a change of the configuration.
    pub is_temporary: bool,
}

impl Obstacle {
    /// Returns an obstacle that needs an operator.
    pub fn lasting(problem: impl Into<String>) -> Self {
        Self { problem: problem.into(), remedy: None, is_temporary: false }
    }

    /// Returns an obstacle that may end by itself.
    pub fn temporary(problem: impl Into<String>) -> Self {
        Self { problem: problem.into(), remedy: None, is_temporary: true }
    }

    /// Sets the remedy.
    pub fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    /// Names the server, the file or the step that has failed.
    pub fn at(self, place: impl fmt::Display) -> Self {
        Self { problem: format!("{place}: {}", self.problem), ..self }
    }

    /// Joins the obstacles of two servers, of which either would do.
    pub(super) fn and(self, next: Self) -> Self {
        Self {
            problem: format!("{self}; {}", next.problem),
            remedy: next.remedy,
            is_temporary: self.is_temporary || next.is_temporary,
        }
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
