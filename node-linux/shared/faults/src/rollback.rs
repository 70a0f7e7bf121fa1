//! The fault of a database that has lost confirmed changes.

use symphony_store::Rollback;

use super::{Fault, Subject, wording::format_time};

const REMEDY: &str = "If you have a later backup, stop the roles and restore it with `symphony restore`. Then let your \
                      publishers send the missing records again, and repeat what you have changed in the pages. Sites \
                      are repaired by their next run, and files that are still on the FTP server are fetched again. A \
                      synchronous standby prevents such a loss at a failover. This problem ends after a day.";

impl Fault {
    /// Returns the fault of a loss, unless that is old at `now_ms`.
    #[must_use]
    pub fn from_rollback(rollback: Rollback, now_ms: i64) -> Option<Self> {
        if !rollback.is_recent(now_ms) {
            return None;
        }
        let Rollback { found_at_ms, kept_until_ms, lost_until_ms } = rollback;
        let start = kept_until_ms.map(|at_ms| format!("from {} ", format_time(at_ms))).unwrap_or_default();
        let cause = format!(
            "The database has gone back, as after a failover to an asynchronous standby, a restore, or the loss of its \
             disk. It has lost confirmed changes {start}until at least {}.",
            format_time(lost_until_ms)
        );
        // A second loss within the day has another id, and so gets its own notice.
        let id = format!("rollback-{found_at_ms}");
        Some(Self::new(&id, Subject::Rollback, "Lost changes", &cause, REMEDY, found_at_ms))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::{FaultLog, Observation};

    #[test]
    fn a_loss_names_its_period_and_is_a_problem_for_a_day() {
        let rollback = Rollback { found_at_ms: 90_000, kept_until_ms: Some(10_000), lost_until_ms: 20_000 };
        let fault = Fault::from_rollback(rollback, 90_000 + Rollback::LIFETIME_MS - 1).unwrap();
        assert!(fault.cause.ends_with("from 1970-01-01 00:00:10 UTC until at least 1970-01-01 00:00:20 UTC."));
        assert_eq!(Fault::from_rollback(rollback, 90_000 + Rollback::LIFETIME_MS), None);

        let second = Fault::from_rollback(Rollback { found_at_ms: 95_000, ..rollback }, 95_000).unwrap();
        assert_ne!(second.id, fault.id);
    }

    #[test]
    fn a_loss_is_never_called_resolved_and_delays_no_other_end() {
        let rollback = Rollback { found_at_ms: 0, kept_until_ms: None, lost_until_ms: 0 };
        let loss = Fault::from_rollback(rollback, 0).unwrap();
        let outage = Fault::new("member-1", Subject::Member, "Node 1", "it is silent", "Start it.", 0);
        let mut log = FaultLog::new(Duration::from_secs(6));
        let mut notice_after = |faults: &[&Fault]| {
            for _ in 0..10 {
                let faults = faults.iter().copied().cloned().collect();
                log.update(Observation::new(faults), Duration::from_secs(1), 0);
            }
            let news = log.due(0);
            log.note_mail(&news, 0);
            news.into_iter().map(|news| news.fault.title).collect::<Vec<_>>()
        };

        assert_eq!(notice_after(&[&loss, &outage]), ["Lost changes", "Node 1"]);
        assert_eq!(notice_after(&[&loss]), ["Node 1"]);
        assert_eq!(notice_after(&[]), [""; 0]);
    }
}
