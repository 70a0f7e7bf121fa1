//! The file `manager.state`: what a manager needs to report a database that is away or lost after a restart.
//!
//! It has the password of the mail server and the URLs of channels, so only its owner can read it. Managers may share it.

use std::{
    fs,
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use symphony_adapters::file;
use symphony_faults::{MailedFault, StoredDestinations, stages::within};
use symphony_store::ChangeMark;
use tokio::task::spawn_blocking;

use super::delivery::WaitingNotices;

/// The format that this release writes.
const FORMAT: u32 = 1;
/// Longest wait for a disk that hangs. The notices wait meanwhile.
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) destinations: StoredDestinations,
    /// The reported faults, while the database does not have them.
    pub(super) unsaved_faults: Vec<MailedFault>,
    /// The revision of the destinations. The files of release 0.2.5 lack this and the following members.
    #[serde(default)]
    pub(super) revision: Option<i64>,
    /// A recent change in the database.
    #[serde(default)]
    pub(super) known_change: Option<ChangeMark>,
    /// The notices that a failed receiver lacks.
    #[serde(default)]
    pub(super) waiting: Vec<WaitingNotices>,
}

#[derive(Serialize, Deserialize)]
struct Content<T> {
    format: u32,
    state: T,
}

pub(super) struct StateFile {
    path: PathBuf,
    /// As last read or written. An empty state needs no file.
    state: State,
    /// Whether a later release has written the file. It is then left as it is.
    is_of_later_release: bool,
}

impl StateFile {
    pub(super) fn new(path: PathBuf) -> Self {
        Self { path, state: State::default(), is_of_later_release: false }
    }

    pub(super) fn state(&self) -> &State {
        &self.state
    }

    /// Reads the file. A damaged one counts as empty, because the database has the original.
    pub(super) async fn read(&mut self) {
        let path = self.path.display();
        let bytes = match tokio::fs::read(&self.path).await {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => return,
            Err(error) => return tracing::warn!(%path, %error, "cannot read the state file"),
        };

        let header = serde_json::from_slice::<Content<serde::de::IgnoredAny>>(&bytes);
        self.is_of_later_release = header.is_ok_and(|content| content.format > FORMAT);
        match serde_json::from_slice::<Content<State>>(&bytes) {
            _ if self.is_of_later_release => tracing::warn!(%path, "a later release has written the state file"),
            Ok(content) => self.state = content.state,
            // The error could quote a secret.
            Err(_) => tracing::warn!(%path, "the state file is damaged; it is written anew"),
        }
    }

    /// Replaces the file, if the state has changed. The error is the reason in words.
    pub(super) async fn write(&mut self, state: State) -> Result<(), String> {
        if state == self.state {
            return Ok(());
        }
        let path = self.path.display();
        if self.is_of_later_release {
            return Err(format!("a later release has written {path}; delete it, and restart the manager"));
        }

        let own_path = self.path.clone();
        let new = state.clone();
        let written = within(WRITE_TIMEOUT, async { spawn_blocking(move || replace(&own_path, &new)).await? }).await;
        written.map_err(|error| format!("cannot write {path}: {error}"))?;
        self.state = state;
        Ok(())
    }
}

fn replace(path: &Path, state: &State) -> io::Result<()> {
    let bytes = serde_json::to_vec(&Content { format: FORMAT, state })?;
    fs::create_dir_all(file::folder(path))?;
    file::replace(path, file::PRIVATE, |file| file.write_all(&bytes))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use serde_json::json;

    use super::*;

    fn with_password() -> State {
        let server = json!({"host": "a.example", "user": "me", "password": "secret", "to": ["me@a.example"]});
        let destinations =
            StoredDestinations { mail_server: serde_json::from_value(server).unwrap(), channels: Vec::new() };
        State { destinations, ..State::default() }
    }

    async fn open(path: &Path) -> StateFile {
        let mut file = StateFile::new(path.to_owned());
        file.read().await;
        file
    }

    #[tokio::test]
    async fn only_the_owner_can_read_the_secrets_and_a_damaged_file_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("manager.state");
        fs::write(&path, "{\"format\":1,\"sta").unwrap();

        open(&path).await.write(with_password()).await.unwrap();
        assert!(*open(&path).await.state() == with_password());
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
    }

    #[tokio::test]
    async fn the_file_of_a_later_release_is_left_as_it_is() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("manager.state");
        let later = "{\"format\":2,\"state\":[]}";
        fs::write(&path, later).unwrap();

        assert!(open(&path).await.write(with_password()).await.is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), later);
    }
}
