//! Tries the file of the embedded queue without creating or changing one.

use std::{
    fs::{File, TryLockError},
    path::Path,
};

use rustix::fs::{Access, access};

use super::{format, queue_file};
use crate::{broker::BrokerError, finding::Finding};

const RIGHTS_REMEDY: &str = "Let this user write the file and its folder, or set `broker.url` to another file.";

/// See [`crate::broker::check::check`].
///
/// # Errors
/// The URL names no file, or the file is damaged or has a later format.
pub(in crate::broker) async fn check(url: &str) -> Result<Vec<Finding>, BrokerError> {
    let options = queue_file::options(url)?;
    let path = options.get_filename().to_owned();
    // SQLite writes its log beside the file. Missing folders are created.
    let folder = path.ancestors().skip(1).find(|folder| folder.exists()).unwrap_or(Path::new("."));
    if !folder.is_dir() {
        return Ok(vec![Finding::fault(format!("{} is no folder", folder.display()), RIGHTS_REMEDY)]);
    }
    for needed in [folder, &path].into_iter().filter(|needed| needed.exists()) {
        if let Err(error) = access(needed, Access::READ_OK | Access::WRITE_OK) {
            return Ok(vec![Finding::fault(format!("{}: {error}", needed.display()), RIGHTS_REMEDY)]);
        }
    }
    if !path.exists() {
        return Ok(vec![Finding::works(format!("the queue {} can be created", path.display()))]);
    }
    let lock = File::open(path.with_added_extension("lock"));
    if lock.is_ok_and(|lock| matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock))) {
        let remedy = "Only one process at a time can open this queue. To share a queue between roles, use RabbitMQ.";
        return Ok(vec![Finding::warning(format!("{} is in use by another process", path.display()), remedy)]);
    }
    // For an immutable file, SQLite creates neither a log nor its index.
    format::check(&options.read_only(true).immutable(true)).await?;
    Ok(vec![Finding::works(format!("the queue {} can be read and written", path.display()))])
}

#[cfg(test)]
mod tests {
    use std::fs;

    use crate::{
        broker::{check::check, embedded::EmbeddedBroker},
        finding::Finding,
        tls::Tls,
    };

    #[tokio::test]
    async fn the_check_judges_the_file_and_creates_none() {
        let folder = tempfile::tempdir().unwrap();
        let url = |name: &str| format!("sqlite:{}", folder.path().join(name).display());
        let finding = async |name| {
            let files = || fs::read_dir(folder.path()).unwrap().count();
            let before = files();
            let findings = check(&url(name), "items", &Tls::new(None).unwrap(), true).await;
            assert_eq!(files(), before);
            findings.into_iter().next().unwrap()
        };
        assert!(matches!(finding("new/queue.db").await, Finding::Works(_)));
        fs::write(folder.path().join("text"), "no database, but long enough for one").unwrap();
        assert!(matches!(finding("text").await, Finding::Fault(_)));
        assert!(matches!(finding("text/queue.db").await, Finding::Fault(_)));
        let _open = EmbeddedBroker::open(&url("queue.db"), "items").await.unwrap();
        assert!(matches!(finding("queue.db").await, Finding::Warning(_)));
        fs::copy(folder.path().join("queue.db"), folder.path().join("copy.db")).unwrap();
        assert!(matches!(finding("copy.db").await, Finding::Works(_)));
    }
}
