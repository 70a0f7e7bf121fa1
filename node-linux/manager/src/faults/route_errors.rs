//! The faults of the ways by which the owner learns of other faults. The mail server is a stage of the pipeline instead.

use std::collections::BTreeMap;

use symphony_pipeline::faults::{Fault, Subject};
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

/// The latest error of each way that fails. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct RouteErrors(watch::Sender<BTreeMap<Route, String>>);

impl RouteErrors {
    /// Notes the result of the latest attempt, and logs a new error.
    pub(crate) fn set(&self, route: Route, error: Option<String>) {
        if let Some(error) = error.as_ref().filter(|error| self.0.borrow().get(&route) != Some(error)) {
            tracing::warn!(?route, error, "a way to the owner fails");
        }
        self.0.send_modify(|errors| match error {
            Some(error) => drop(errors.insert(route, error)),
            None => drop(errors.remove(&route)),
        });
    }

    pub(super) fn faults(&self, now_ms: i64) -> Vec<Fault> {
        self.0.borrow().iter().map(|(route, error)| route.fault(error, now_ms)).collect()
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
        let subject = if self == Self::Channel { Subject::Channel } else { Subject::Setup };
        Fault::new(id, subject, title, error, remedy, now_ms)
    }
}
