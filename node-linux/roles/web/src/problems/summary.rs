//! The numbers of the problems, which every page shows. The pages cause at most one reading per second.

use std::time::Duration;

use tokio::{sync::watch, time::Instant};

use super::entry::{ProblemEntry, ProblemKind};

const AGE_MAX: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct ProblemSummary {
    pub(crate) total: u64,
    /// The gravest problem that is not one of a managed site. The application shows those by itself.
    pub(crate) headline: Option<ProblemEntry>,
}

impl ProblemSummary {
    pub(crate) fn new(entries: &[ProblemEntry]) -> Self {
        Self {
            total: entries.iter().map(|entry| entry.count).sum(),
            headline: entries.iter().find(|entry| entry.kind != ProblemKind::Managed).cloned(),
        }
    }
}

/// The summary of the latest reading. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct RecentProblems {
    summary: watch::Sender<ProblemSummary>,
    /// When a reading has last begun or ended.
    read_at: watch::Sender<Option<Instant>>,
}

impl RecentProblems {
    pub(super) fn summary(&self) -> ProblemSummary {
        self.summary.borrow().clone()
    }

    pub(super) fn remember(&self, summary: ProblemSummary) {
        self.summary.send_replace(summary);
        self.read_at.send_replace(Some(Instant::now()));
    }

    /// Returns true to one caller when the summary is old. That caller must read the problems.
    pub(super) fn claim_reading(&self) -> bool {
        self.read_at.send_if_modified(|read_at| {
            let is_old = read_at.is_none_or(|at| at.elapsed() > AGE_MAX);
            if is_old {
                *read_at = Some(Instant::now());
            }
            is_old
        })
    }
}
