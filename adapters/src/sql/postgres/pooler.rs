//! Detects a pooler that shares the server's sessions among its clients, as PgBouncer does in transaction mode.
//!
//! Settings, advisory locks and prepared statements belong to a session. Behind such a pooler, they would be missing
//! from our transactions, and stay in those of other clients.

use crate::sql::{connection::Connection, obstacle::Obstacle};

/// Identifies a session. Servers behind a load balancer may use the same process ids, but did not start together.
const SESSION: &str = "SELECT pg_backend_pid() || ' ' || EXTRACT(EPOCH FROM pg_postmaster_start_time())";

/// An idle pooler shows itself within two rounds. Under load, it may repeat its choice by chance.
const ROUNDS: usize = 4;

/// Checks that two connections have different sessions, and that each keeps its own. Changes nothing on the server.
pub(super) async fn require_sessions(one: &mut Connection, other: &mut Connection) -> Result<(), Obstacle> {
    let ones = session(one).await?;
    let others = session(other).await?;
    for _ in 0..ROUNDS {
        if ones == others || session(other).await? != others || session(one).await? != ones {
            let problem = "a pooler in transaction or statement mode shares the server's sessions among its clients, \
                           but Symphony keeps locks and timeouts in its sessions";
            let remedy = "use session mode (PgBouncer: pool_mode = session), or connect to PostgreSQL directly";
            return Err(Obstacle::lasting(problem).with_remedy(remedy));
        }
    }
    Ok(())
}

async fn session(connection: &mut Connection) -> sqlx::Result<(String,)> {
    connection.script(SESSION).await?.one()
}
