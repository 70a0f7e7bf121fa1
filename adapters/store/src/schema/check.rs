//! Tries a database as a role would, and leaves nothing behind.

use symphony_adapters::{
    finding::Finding,
    sql::{
        Connection, Connector, Obstacle, Servers, SqliteFile,
        check::{fault, in_time, postgres, sqlite, warning},
    },
    tls::Tls,
};

use crate::schema::plan::{self, Plan};
use crate::schema::requirements;

/// Tries the database of `url`. It creates no file and commits nothing.
pub async fn check(url: &str, tls: &Tls) -> Vec<Finding> {
    let mut findings = Vec::new();
    let tried = match Connector::new(url, tls.ca()) {
        Ok(ref connector @ Connector::Sqlite(ref file)) => in_time(check_sqlite(connector, file, &mut findings)).await,
        Ok(ref connector @ Connector::Postgres(ref servers)) => {
            Box::pin(check_postgres(connector, servers, &mut findings)).await
        }
        Err(obstacle) => Err(obstacle),
    };
    findings.extend(tried.err().map(fault));
    findings
}

async fn check_sqlite(connector: &Connector, file: &SqliteFile, findings: &mut Vec<Finding>) -> Result<(), Obstacle> {
    let Some(mut connection) = sqlite::connect(file, findings).await? else { return Ok(()) };
    let plan = Plan::read(&mut connection, connector).await;
    connection.close().await;
    let plan = plan.map_err(|obstacle| obstacle.at(file.path.display()))?;
    findings.extend([Finding::works(format!("{} can be read and written", file.path.display())), schema(&plan)]);
    Ok(())
}

async fn check_postgres(connector: &Connector, servers: &Servers, findings: &mut Vec<Finding>) -> Result<(), Obstacle> {
    let Some(mut connection) = postgres::connect(servers, findings).await? else { return Ok(()) };
    in_time(async {
        let tried = tables(&mut connection, connector, findings).await;
        connection.close().await;
        tried
    })
    .await
}

async fn tables(
    connection: &mut Connection,
    connector: &Connector,
    findings: &mut Vec<Finding>,
) -> Result<(), Obstacle> {
    postgres::settings(connection, findings).await?;
    let (plan, doubt) = Plan::inspect(connection, connector).await?;
    findings.extend(doubt.map(warning));
    if plan.is_new() {
        // The transaction is never committed. On tables in use, this trial would block the running roles.
        plan::run_uncommitted(connection, connector).await?;
        connection.script("ROLLBACK").await?;
    } else if !plan.missing.is_empty() && !requirements::may_migrate(connection).await? {
        let obstacle = Obstacle::lasting("the schema needs an update, which this account may not make");
        return Err(obstacle.with_remedy(requirements::MIGRATION_REMEDY));
    }
    findings.extend([schema(&plan), Finding::works("the account has the rights that the roles need")]);
    Ok(())
}

/// Describes a schema that a role can use or update.
fn schema(plan: &Plan) -> Finding {
    match plan.missing.len() {
        0 => Finding::works("the schema is up to date"),
        _ if plan.is_new() => Finding::works("the database has no tables yet; the first start will create them"),
        count => Finding::works(format!("the next start will update the schema (migrations: {count})")),
    }
}
