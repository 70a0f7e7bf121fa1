//! Uploads one file to the leader, whether it comes from the FTP server or from a URL.

use sha2::{Digest as _, Sha256};
use symphony_adapters::{http::ClientError, task};
use symphony_client::WebClient;
use symphony_model::records::{FileState, Token};

use super::TransferError;
use crate::known_leader::KnownLeader;

/// The leader's response to an upload.
pub(crate) enum UploadOutcome {
    /// The leader with this token has the file.
    Stored(Token),
    /// The file can never be stored, for this reason.
    Refused(String),
}

/// Uploads a file to the leader, with one request. After an error, the caller tries again later.
pub(crate) async fn upload(
    client: &WebClient,
    known_leader: &KnownLeader,
    FileState { path, size, modified_at_ms }: &FileState,
    sha256: &str,
    content: Vec<u8>,
) -> Result<UploadOutcome, TransferError> {
    let leader = known_leader.current().ok_or_else(|| TransferError::Leader("none is known".into()))?;
    let request =
        client.store_file(&leader.url, leader.token.term, path, *modified_at_ms, media_type(path), sha256, content);

    match known_leader.ask(&leader, request).await {
        Ok(response) => {
            tracing::info!(path, size, sha256, outcome = ?response.outcome, "file delivered");
            Ok(UploadOutcome::Stored(leader.token))
        }
        Err(ClientError::Refused { status, problem }) if problem.is_about_content() => {
            Ok(UploadOutcome::Refused(format!("{status}: {}", problem.detail.unwrap_or(problem.title))))
        }
        Err(error) => {
            if let ClientError::NotLeader { leader, .. } = &error {
                known_leader.follow_node(leader.clone());
            }
            known_leader.request_search();
            Err(TransferError::Leader(format!("{}: {error}", leader.url)))
        }
    }
}

/// Returns a content and its SHA-256 in hexadecimal. The hash is computed on a thread for blocking work.
pub(crate) async fn with_sha256(content: Vec<u8>) -> Result<(Vec<u8>, String), TransferError> {
    let hashed = task::blocking(move || {
        let sha256 = hex::encode(Sha256::digest(&content));
        (content, sha256)
    });
    hashed.await.map_err(|error| TransferError::Leader(error.to_string()))
}

/// Returns the media type of a file by its name.
pub fn media_type(name: &str) -> &'static str {
    match name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase()).as_deref() {
        Some("csv") => "text/csv",
        Some("json") => "application/json",
        Some("txt") => "text/plain",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn media_types_follow_the_name() {
        assert_eq!(media_type("run.CSV"), "text/csv");
        assert_eq!(media_type("run.json"), "application/json");
        assert_eq!(media_type("run"), "application/octet-stream");
    }
}
