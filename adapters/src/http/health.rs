//! Readiness of a process and its dependencies.

use std::{
    fmt::Write as _,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use axum::{
    Json,
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use serde::{Deserialize, Serialize};

use crate::unix_time::now_ms;

/// The dependencies of a role, and whether they work. Cheap to clone. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct Health(Arc<HealthState>);

#[derive(Debug, Default)]
struct HealthState {
    draining: AtomicBool,
    dependencies: Mutex<Vec<Watched>>,
}

#[derive(Debug)]
struct Watched {
    report: DependencyReport,
    /// Whether the process is ready without it.
    is_side_task: bool,
}

impl Health {
    /// Returns a health without dependencies, which is ready.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a dependency, which is down until [`Dependency::up`] is called. A name that exists returns the same
    /// dependency.
    #[must_use]
    pub fn dependency(&self, name: &str) -> Dependency {
        self.add(name, false)
    }

    /// Adds a dependency that the main work does not need. It is reported, but the process is ready while it is down.
    #[must_use]
    pub fn side_task(&self, name: &str) -> Dependency {
        self.add(name, true)
    }

    fn add(&self, name: &str, is_side_task: bool) -> Dependency {
        let mut dependencies = self.lock();
        if !dependencies.iter().any(|watched| watched.report.name == name) {
            let report = DependencyReport {
                name: name.to_owned(),
                status: DependencyStatus::Down,
                detail: Some("not yet reached".to_owned()),
                since_ms: now_ms(),
            };
            dependencies.push(Watched { report, is_side_task });
        }
        drop(dependencies);
        Dependency { health: self.clone(), name: name.into() }
    }

    /// Marks the process as permanently not ready, because it is shutting down.
    pub fn set_draining(&self) {
        self.0.draining.store(true, Ordering::Relaxed);
    }

    /// Returns whether all dependencies except side tasks are up, and the process is not shutting down.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        self.report().status == Readiness::Ready
    }

    /// Returns the response of `/readyz`.
    #[must_use]
    pub fn report(&self) -> Report {
        let watched = self.lock();
        let status = if self.0.draining.load(Ordering::Relaxed) {
            Readiness::Draining
        } else if watched.iter().all(|watched| watched.is_side_task || watched.report.status == DependencyStatus::Up) {
            Readiness::Ready
        } else {
            Readiness::NotReady
        };
        Report { status, dependencies: watched.iter().map(|watched| watched.report.clone()).collect() }
    }

    /// Returns why the dependency `name` is down; none if it is up, or does not exist.
    #[must_use]
    pub fn error_of(&self, name: &str) -> Option<String> {
        self.report().error_of(name)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Watched>> {
        self.0.dependencies.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, name: &str, status: DependencyStatus, detail: Option<String>) {
        let mut dependencies = self.lock();
        let mut reports = dependencies.iter_mut().map(|watched| &mut watched.report);
        let Some(dependency) = reports.find(|dependency| dependency.name == name) else { return };
        dependency.detail = detail;
        if dependency.status == status {
            return;
        }
        dependency.status = status;
        dependency.since_ms = now_ms();
        match status {
            DependencyStatus::Up => tracing::info!(dependency = name, "up"),
            DependencyStatus::Down => tracing::warn!(dependency = name, detail = dependency.detail, "down"),
        }
    }
}

/// Reports on one dependency of a [`Health`].
#[derive(Clone, Debug)]
pub struct Dependency {
    health: Health,
    name: Arc<str>,
}

impl Dependency {
    /// Reports that the dependency works.
    pub fn up(&self) {
        self.health.set(&self.name, DependencyStatus::Up, None);
    }

    /// Returns whether the last report was that it works.
    #[must_use]
    pub fn is_up(&self) -> bool {
        let is_own = |watched: &&Watched| *watched.report.name == *self.name;
        self.health.lock().iter().find(is_own).is_some_and(|watched| watched.report.status == DependencyStatus::Up)
    }

    /// Reports that the dependency does not work, and why.
    pub fn down(&self, reason: impl Into<String>) {
        self.health.set(&self.name, DependencyStatus::Down, Some(reason.into()));
    }
}

/// Response of `/readyz`: 200 if the process is ready, otherwise 503.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Report {
    /// State of the process.
    pub status: Readiness,
    /// State of each dependency.
    pub dependencies: Vec<DependencyReport>,
}

impl Report {
    /// Returns why the dependency `name` is down; none if it is up, or does not exist.
    #[must_use]
    pub fn error_of(&self, name: &str) -> Option<String> {
        self.dependencies.iter().find(|dependency| dependency.name == name)?.detail.clone()
    }

    /// Returns the same as metrics in Prometheus's text format.
    ///
    /// The global recorder cannot hold them, because several roles of one process share it.
    #[must_use]
    pub fn metrics(&self) -> String {
        let number = |holds: bool| u8::from(holds);
        let mut text = "# HELP symphony_dependency_up 1 if the dependency works, else 0.\n\
                        # TYPE symphony_dependency_up gauge\n"
            .to_owned();
        for DependencyReport { name, status, .. } in &self.dependencies {
            let up = number(*status == DependencyStatus::Up);
            // Writing to a string never fails.
            let _ = writeln!(text, "symphony_dependency_up{{dependency=\"{name}\"}} {up}");
        }
        let ready = number(self.status == Readiness::Ready);
        let _ = writeln!(text, "# HELP symphony_ready 1 if the process is ready, else 0.");
        let _ = writeln!(text, "# TYPE symphony_ready gauge\nsymphony_ready {ready}");
        text
    }
}

/// Whether a process accepts work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Readiness {
    /// It accepts work.
    Ready,
    /// A dependency of its main work is down.
    NotReady,
    /// The process is shutting down.
    Draining,
}

/// State of one dependency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DependencyReport {
    /// Name.
    pub name: String,
    /// State.
    pub status: DependencyStatus,
    /// Why it is down.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// When the state last changed, in milliseconds since the Unix epoch.
    pub since_ms: i64,
}

/// Whether a dependency works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DependencyStatus {
    /// It works.
    Up,
    /// It does not work, or has not been reached yet.
    Down,
}

impl IntoResponse for Report {
    fn into_response(self) -> Response {
        let status = match self.status {
            Readiness::Ready => StatusCode::OK,
            Readiness::NotReady | Readiness::Draining => StatusCode::SERVICE_UNAVAILABLE,
        };
        (status, [(header::CACHE_CONTROL, HeaderValue::from_static("no-store"))], Json(self)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ready_only_while_every_dependency_is_up() {
        let health = Health::new();
        let database = health.dependency("database");
        let broker = health.dependency("broker");
        assert!(!health.is_ready());
        database.up();
        assert!(!health.is_ready());
        broker.up();
        assert!(health.is_ready());
        database.down("connection refused");
        let report = health.report();
        assert_eq!(report.status, Readiness::NotReady);
        assert_eq!(report.dependencies[0].detail.as_deref(), Some("connection refused"));
        assert_eq!(report.into_response().status(), StatusCode::SERVICE_UNAVAILABLE);
    }

    #[test]
    fn a_side_task_that_is_down_is_reported_by_a_ready_process() {
        let health = Health::new();
        health.side_task("mail").down("greylisted");
        let report = health.report();
        assert_eq!((report.status, report.dependencies[0].status), (Readiness::Ready, DependencyStatus::Down));
    }

    #[test]
    fn a_draining_process_is_never_ready_again() {
        let health = Health::new();
        health.set_draining();
        health.dependency("database").up();
        assert_eq!(health.report().status, Readiness::Draining);
    }

    #[test]
    fn the_same_name_is_the_same_dependency() {
        let health = Health::new();
        health.dependency("database").down("no");
        health.dependency("database").up();
        assert_eq!(health.report().dependencies.len(), 1);
        assert!(health.is_ready());
    }
}
