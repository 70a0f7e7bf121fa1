//! The faults of the ways by which the owner learns of other faults. The mail server is a stage of the pipeline instead.

use std::collections::BTreeMap;

use symphony_faults::{Fault, Observation, Subject};
use tokio::sync::watch;

/// A way that can fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Route {
    /// The channels of the Settings page.
    Channel,
    /// `monitor.url`.
    Monitor,
    /// `manager.state`.
    StateFile,
}

/// The ways that fail, or may fail. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct RouteErrors(watch::Sender<BTreeMap<Route, RouteState>>);

#[derive(PartialEq, Eq)]
enum RouteState {
    /// This run of the manager has made no attempt yet, so a fault from before its restart may still be there.
    Untried,
    /// With the latest error.
    Failed(String),
}

impl RouteErrors {
    /// Keeps an earlier fault of a way from ending before the first attempt.
    pub(super) fn mark_untried(&self, route: Route) {
        self.0.send_modify(|states| drop(states.insert(route, RouteState::Untried)));
    }

    /// Notes the result of the latest attempt, and logs a new error.
    pub(crate) fn set(&self, route: Route, error: Option<String>) {
        let Some(error) = error else { return self.0.send_modify(|states| drop(states.remove(&route))) };
        let state = RouteState::Failed(error.clone());
        if self.0.borrow().get(&route) != Some(&state) {
            tracing::warn!(?route, error, "a way to the owner fails");
        }
        self.0.send_modify(|states| drop(states.insert(route, state)));
    }

    /// Adds a fault for each way that fails.
    pub(super) fn add_to(&self, observation: &mut Observation, now_ms: i64) {
        for (route, state) in &*self.0.borrow() {
            match state {
                RouteState::Untried => observation.unknown.push(route.subject()),
                RouteState::Failed(error) => observation.faults.push(route.fault(error, now_ms)),
            }
        }
    }
}

impl Route {
    fn fault(self, error: &str, now_ms: i64) -> Fault {
        let (id, title, remedy) = match self {
            Self::Channel => ("channel", "Channel", "Test the channels under Settings. Their notices wait meanwhile."),
            Self::Monitor => (
                "monitor",
                "Monitor",
                "Check `monitor.url`, and that the manager can reach it. Until then, the monitor cannot tell whether \
                 the cluster runs.",
            ),
            Self::StateFile => (
                "manager-state",
                "Manager's state file",
                "Set `manager.state` to a file in a folder that the manager may write to. Without it, a manager that \
                 starts while the database is down knows only the mail server of `[mail]`.",
            ),
        };
        Fault::new(id, self.subject(), title, error, remedy, now_ms)
    }

    fn subject(self) -> Subject {
        match self {
            Self::Channel => Subject::Channel,
            Self::Monitor | Self::StateFile => Subject::Setup,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_monitor_is_neither_well_nor_failed_before_its_first_request() {
        let errors = RouteErrors::default();
        let observe = || {
            let mut observation = Observation::default();
            errors.add_to(&mut observation, 0);
            (observation.faults.len(), observation.unknown)
        };
        errors.mark_untried(Route::Monitor);
        assert_eq!(observe(), (0, vec![Subject::Setup]));
        errors.set(Route::Monitor, Some("no answer".into()));
        assert_eq!(observe(), (1, Vec::new()));
        errors.set(Route::Monitor, None);
        assert_eq!(observe(), (0, Vec::new()));
    }
}
