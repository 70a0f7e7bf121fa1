//! Tries the servers of a PostgreSQL URL.

use futures_util::future::join_all;
use sqlx::postgres::PgSslMode;

use super::{fault, standby_names, warning};
use crate::{
    finding::Finding,
    sql::{
        connection::Connection,
        obstacle::Obstacle,
        postgres::{Server, Servers, state},
    },
};

/// The oldest version with `idle_session_timeout`, as in `server_version_num`.
const VERSION_MIN: i64 = 140_000;

/// Returns the account, the database, and the version as text and as a number.
const LOGIN: &str = "SELECT current_user::text, current_database()::text, \
     split_part(current_setting('server_version'), ' ', 1), current_setting('server_version_num')::bigint";

/// Returns the settings with which a crash loses confirmed commits.
const NOT_DURABLE: &str =
    "SELECT name FROM pg_settings WHERE name IN ('fsync', 'synchronous_commit') AND setting = 'off'";

/// Returns the standbys that commits wait for, if they wait for any.
const AWAITED_STANDBYS: &str = "SELECT current_setting('synchronous_standby_names') \
                                WHERE current_setting('synchronous_standby_names') <> '' \
                                AND current_setting('synchronous_commit') NOT IN ('off', 'local')";

/// Returns the names of the connected standbys. Every account may read these.
const STANDBY_NAMES: &str = "SELECT COALESCE(application_name, '') FROM pg_stat_replication";

/// Returns the number of standbys that stream from this server, and how many of them confirm each commit. A logical subscriber
/// and an archive of the log are no standbys. Most accounts see no states in `pg_stat_replication`. For them, no standby counts as synchronous.
/// With `ANY`, no standby is sure to have a commit.
const STANDBYS: &str = "SELECT COUNT(*), COUNT(*) FILTER (WHERE sync_state = 'sync') \
     FROM pg_stat_replication AS sender \
     WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE active_pid = sender.pid AND slot_type = 'logical') \
     AND sender.state IS DISTINCT FROM 'backup' AND sender.application_name IS DISTINCT FROM 'pg_receivewal'";

/// Returns a row if commits wait for no standby at all.
const WAITS_FOR_NONE: &str = "SELECT 1::bigint WHERE current_setting('synchronous_standby_names') = '' \
                              OR current_setting('synchronous_commit') IN ('off', 'local')";

/// Tries each server, and returns a connection to the first that accepts writes.
pub async fn connect(servers: &Servers, findings: &mut Vec<Finding>) -> Result<Option<Connection>, Obstacle> {
    for name in &servers.url.ignored {
        findings
            .push(Finding::warning(format!("the parameter {name:?} has no effect"), "Remove it from database.url."));
    }
    let attempts = join_all(servers.all.iter().map(|server| servers.connect_to(server))).await;
    let has_primary = attempts.iter().any(|attempt| matches!(attempt, Ok((_, None))));
    // Such a host may be a standby that is not streaming right now.
    let has_other_server = attempts.iter().any(|attempt| !matches!(attempt, Ok((_, None))));
    let mut primary = None;
    for (server, attempt) in servers.all.iter().zip(attempts) {
        let host = &server.host;
        match attempt {
            Ok((connection, read_only)) => {
                findings.push(encryption(servers, server)?);
                match read_only {
                    Some(obstacle) if has_primary => findings.push(Finding::works(obstacle.at(host).problem)),
                    Some(obstacle) => findings.push(fault(obstacle.at(host))),
                    None => primary = primary.or(Some(connection)),
                }
            }
            Err(obstacle) if has_primary => findings.push(warning(obstacle.at(host))),
            Err(obstacle) => findings.push(fault(obstacle.at(host))),
        }
    }
    if let Some(primary) = &mut primary {
        findings.extend(lossy_failover(primary, has_other_server).await);
    }
    Ok(primary)
}

/// Returns a warning if the promotion of a standby would lose confirmed commits.
async fn lossy_failover(primary: &mut Connection, has_other_server: bool) -> Option<Finding> {
    // An account that may not read these views still has a working database.
    let (standbys, synchronous): (i64, i64) = primary.script(STANDBYS).await.ok()?.one().ok()?;
    let waits_for_none = primary.script(WAITS_FOR_NONE).await.ok()?.has_rows();

    if waits_for_none && (standbys > 0 || has_other_server) {
        return Some(Finding::warning(
            "a standby is asynchronous, so a failover to it loses the latest confirmed records",
            "If that standby can become the primary, name it in synchronous_standby_names, and set \
             synchronous_commit = on.",
        ));
    }
    // Commits wait for some standby. So a single one is synchronous, even if the count does not show that.
    (standbys > synchronous.max(1)).then(|| {
        Finding::warning(
            format!("of {standbys} standbys, some may be asynchronous, and lack the latest confirmed records"),
            "Let a failover choose only a standby that synchronous_standby_names has made synchronous, or the one that \
             has received the most.",
        )
    })
}

/// Describes the connection to a server that has accepted it.
fn encryption(servers: &Servers, server: &Server) -> Result<Finding, Obstacle> {
    let connected = format!("connected to {}", server.host);
    Ok(match servers.ssl_mode(&servers.url.options(&server.host)?) {
        PgSslMode::VerifyFull => Finding::works(format!("{connected} by TLS; authority and name are verified")),
        PgSslMode::VerifyCa => {
            Finding::works(format!("{connected} by TLS; the authority is verified, the name is not"))
        }
        _ if server.host.is_local() => Finding::works(connected),
        _ => Finding::warning(
            format!("{connected} without verifying a certificate"),
            "Add sslmode=verify-full to database.url, and set tls.ca if the server has a private authority.",
        ),
    })
}

/// Checks the version and the settings of a server.
pub async fn settings(connection: &mut Connection, findings: &mut Vec<Finding>) -> Result<(), Obstacle> {
    let (account, database, version, number): (String, String, String, i64) = connection.script(LOGIN).await?.one()?;
    findings.push(Finding::works(format!("logged in as {account} to the database {database} on PostgreSQL {version}")));
    if number < VERSION_MIN {
        return Err(Obstacle::lasting("this version is too old").with_remedy("upgrade to PostgreSQL 14 or later"));
    }
    for (name,) in connection.script(NOT_DURABLE).await?.all::<(String,)>()? {
        let reason = format!("{name} is off, so a crash of the server loses commits that it has confirmed");
        findings.push(Finding::warning(reason, format!("Set {name} = on.")));
    }
    // An account that may not read these views still has a working database.
    if let Ok(Some(absent)) = absent_standby(connection).await {
        findings.push(fault(absent));
    } else if connection.script(state::COMMIT_WAITS).await.is_ok_and(|answer| answer.has_rows()) {
        findings.push(fault(state::missing_standby()));
    }
    Ok(())
}

/// Returns the obstacle of a synchronous standby that is named, but not connected under that name.
async fn absent_standby(connection: &mut Connection) -> sqlx::Result<Option<Obstacle>> {
    let Some((setting,)) = connection.script(AWAITED_STANDBYS).await?.all::<(String,)>()?.pop() else {
        return Ok(None);
    };
    let connected = connection.script(STANDBY_NAMES).await?.all::<(String,)>()?;
    let connected: Vec<_> = connected.iter().map(|(name,)| name.as_str()).collect();

    if connected.is_empty() {
        return Ok(Some(state::missing_standby()));
    }
    if standby_names::are_connected(&setting, &connected) {
        return Ok(None);
    }
    let problem = format!(
        "commits wait for a synchronous standby that is not there: synchronous_standby_names is '{setting}', but \
         the connected standbys are called {}",
        connected.join(", ")
    );
    let remedy = "start that standby, or give it this name as application_name in its primary_conninfo";
    Ok(Some(Obstacle::temporary(problem).with_remedy(remedy)))
}
