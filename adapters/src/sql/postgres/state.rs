//! States in which PostgreSQL answers, but stores nothing.

use crate::sql::obstacle::Obstacle;

/// Returns the row for [`read_only`].
pub(in crate::sql) const READ_ONLY: &str =
    "SELECT pg_is_in_recovery(), current_setting('transaction_read_only') = 'on'";

/// Returns a row if a commit of this account has waited for a standby for some seconds. No timeout ends that wait, not
/// even the end of the connection. `pg_stat_replication` would tell sooner, but hides its columns from most accounts.
pub(in crate::sql) const COMMIT_WAITS: &str = "SELECT 1::bigint FROM pg_stat_activity \
     WHERE wait_event = 'SyncRep' AND datname = current_database() AND query_start < now() - INTERVAL '3s' LIMIT 1";

/// This does not advise promoting the standby, because we cannot know that the primary has stopped. Even a refused connection
/// can come from a firewall.
const STANDBY_REMEDY: &str = "restore the access to its primary, which database.url must name, and do not fail over \
                              while the primary may still be running";

/// Returns why the server refuses writes, if it does.
pub(in crate::sql) fn read_only((is_standby, is_read_only): (bool, bool)) -> Option<Obstacle> {
    let (problem, remedy) = match (is_standby, is_read_only) {
        (true, _) => ("the server is a read-only standby", STANDBY_REMEDY),
        (false, true) => {
            ("the server is read-only", "check its disk space, and set default_transaction_read_only = off")
        }
        (false, false) => return None,
    };
    Some(Obstacle::temporary(problem).with_remedy(remedy))
}

pub(in crate::sql) fn missing_standby() -> Obstacle {
    Obstacle::temporary("commits wait for a synchronous standby that does not answer")
        .with_remedy("start the standby, or remove it from synchronous_standby_names")
}
