//! Tries a SQLite file.

use std::path::Path;

use rustix::fs::{Access, access};
use sqlx::ConnectOptions as _;

use crate::{
    database::{
        connection::Connection,
        dialect::SQLITE,
        migrations::{self, Plan},
        obstacle::Obstacle,
        sqlite::SqliteFile,
    },
    finding::Finding,
};

pub(super) async fn check(file: &SqliteFile, findings: &mut Vec<Finding>) -> Result<(), Obstacle> {
    let path = &file.path;
    // SQLite keeps its log beside the file.
    let folder = path.ancestors().skip(1).find(|folder| folder.exists()).unwrap_or(Path::new("/"));
    if !folder.is_dir() {
        return Err(Obstacle::lasting("not a folder").at(folder.display()));
    }
    require(folder, Access::WRITE_OK | Access::EXEC_OK)?;
    if !path.exists() {
        findings.push(Finding::works(format!("{} does not exist yet; the first start will create it", path.display())));
        return Ok(());
    }
    require(path, Access::READ_OK | Access::WRITE_OK)?;
    let plan = read_plan(file).await.map_err(|obstacle| obstacle.at(path.display()))?;
    findings.push(Finding::works(format!("{} can be read and written", path.display())));
    findings.push(super::schema(&plan));
    Ok(())
}

async fn read_plan(file: &SqliteFile) -> Result<Plan, Obstacle> {
    // A read-only connection could not delete the files of the log when it closes.
    let mut connection = Connection::new(file.options().connect().await?);
    let plan = Plan::read(&mut connection, &SQLITE, migrations::SQLITE).await;
    connection.close().await;
    plan
}

fn require(path: &Path, rights: Access) -> Result<(), Obstacle> {
    access(path, rights).map_err(|error| {
        Obstacle::lasting(format!("cannot write to {}: {error}", path.display()))
            .with_remedy("give it to the user that runs the role, or choose another path in database.url")
    })
}
