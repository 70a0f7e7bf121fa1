//! Tries a SQLite file.

use std::path::Path;

use rustix::fs::{Access, access};
use sqlx::ConnectOptions as _;

use crate::{
    finding::Finding,
    sql::{connection::Connection, obstacle::Obstacle, sqlite::SqliteFile},
};

/// Checks the rights to the file and its folder, and returns a connection if the file exists.
pub async fn connect(file: &SqliteFile, findings: &mut Vec<Finding>) -> Result<Option<Connection>, Obstacle> {
    let path = &file.path;
    // SQLite keeps its log beside the file.
    let folder = path.ancestors().skip(1).find(|folder| folder.exists()).unwrap_or(Path::new("/"));
    if !folder.is_dir() {
        return Err(Obstacle::lasting("not a folder").at(folder.display()));
    }
    require(folder, Access::WRITE_OK | Access::EXEC_OK)?;
    if !path.exists() {
        findings.push(Finding::works(format!("{} does not exist yet; the first start will create it", path.display())));
        return Ok(None);
    }
    require(path, Access::READ_OK | Access::WRITE_OK)?;
    // A read-only connection could not delete the files of the log when it closes.
    let connection = file.options().connect().await.map_err(|error| Obstacle::from(error).at(path.display()))?;
    Ok(Some(Connection::new(connection)))
}

fn require(path: &Path, rights: Access) -> Result<(), Obstacle> {
    access(path, rights).map_err(|error| {
        Obstacle::lasting(format!("cannot write to {}: {error}", path.display()))
            .with_remedy("give it to the user that runs the role, or choose another path in database.url")
    })
}
