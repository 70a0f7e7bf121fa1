//! The fault of a database that has lost confirmed changes.

use symphony_store::Rollback;

use super::{Fault, Subject, wording::format_time};

/// Time for which the loss is a problem. No sign could tell that it has been made good.
const LIFETIME_MS: i64 = 24 * 60 * 60 * 1000;

const REMEDY: &str = "Let your publishers send the records of that time again, and repeat what you have changed in the \
                      pages. Sites are repaired by their next run, and files that are still on the FTP server are \
                      fetched again. A synchronous standby prevents such a loss at a failover. This problem ends after \
                      a day.";

impl Fault {
    /// Returns the fault of a loss, unless that is old at `now_ms`.
    #[must_use]
    pub fn from_rollback(
        Rollback { found_at_ms, kept_until_ms, lost_until_ms }: Rollback,
        now_ms: i64,
    ) -> Option<Self> {
        if now_ms.saturating_sub(found_at_ms) >= LIFETIME_MS {
            return None;
        }
        let start = kept_until_ms.map(|at_ms| format!("from {} ", format_time(at_ms))).unwrap_or_default();
        let cause = format!(
            "The database has gone back, as after a failover to an asynchronous standby, or a restore. It has lost \
             confirmed changes {start}until at least {}.",
            format_time(lost_until_ms)
        );
        // A second loss within the day has another id, and so gets its own notice.
        let id = format!("rollback-{found_at_ms}");
        Some(Self::new(&id, Subject::Rollback, "Lost changes", &cause, REMEDY, found_at_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_names_its_period_and_is_a_problem_for_a_day() {
        let rollback = Rollback { found_at_ms: 90_000, kept_until_ms: Some(10_000), lost_until_ms: 20_000 };
        let fault = Fault::from_rollback(rollback, 90_000 + LIFETIME_MS - 1).unwrap();
        assert!(fault.cause.ends_with("from 1970-01-01 00:00:10 UTC until at least 1970-01-01 00:00:20 UTC."));
        assert_eq!(Fault::from_rollback(rollback, 90_000 + LIFETIME_MS), None);

        let second = Fault::from_rollback(Rollback { found_at_ms: 95_000, ..rollback }, 95_000).unwrap();
        assert_ne!(second.id, fault.id);
    }
}
