//! The pulse: a random value that tells this database from every other, and from its older copies.
//!
//! The leader renews the pulse every 2 s, or every 20 s on SQLite, and is not ready while that fails. Followers compare
//! the leader's pulse with the one that they read, which shows whether they use the same database.

use symphony_adapters::sql::DatabaseError;

use crate::store::Store;

/// Renews the pulse, unless the database has another owner than `$1`.
const RENEW: &str = "
    UPDATE _sqlx_pulse SET pulse = gen_random_uuid()
    WHERE NOT EXISTS (SELECT 1 FROM fence WHERE cluster IS NOT NULL AND COALESCE(owner, '') <> $1)";

impl Store {
    /// Returns the pulse.
    pub async fn pulse(&self) -> Result<String, DatabaseError> {
        Ok(self.read("SELECT pulse FROM _sqlx_pulse", &[]).await?.value()?.unwrap_or_default())
    }

    /// Commits a new pulse. It needs no token, so it never delays a promotion on PostgreSQL.
    pub async fn renew_pulse(&self) -> Result<(), DatabaseError> {
        self.session().await?.run(RENEW, &[&self.required_owner().as_deref()]).await.map(drop)
    }
}
