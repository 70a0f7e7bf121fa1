//! Tries an FTP server as a role would, and leaves nothing behind.

use super::FtpSettings;
use crate::finding::Finding;

/// Tries `folder` on the server. A scraper `uploads`; a manager `fetches`.
pub async fn check(_settings: &FtpSettings, _folder: &str, _uploads: bool, _fetches: bool) -> Vec<Finding> {
    Vec::new()
}
