//! The only web node of `serve`, which always leads. Without an FTP server, the scraper uploads its reports to it.

use async_trait::async_trait;
use sha2::{Digest as _, Sha256};
use symphony_adapters::{driver::Status, http::ClientError, unix_time::now_ms};
use symphony_client::WebClient;
use symphony_manager::media_type;
use symphony_scraper::{Upload, UploadError};
use tokio::sync::watch;

pub(super) struct OnlyNode {
    pub(super) url: String,
    pub(super) status: watch::Receiver<Status>,
    pub(super) client: WebClient,
}

impl OnlyNode {
    pub(super) fn term(&self) -> u64 {
        self.status.borrow().term
    }
}

#[async_trait]
impl Upload for OnlyNode {
    async fn upload(&self, name: &str, content: Vec<u8>) -> Result<(), UploadError> {
        let sha256 = hex::encode(Sha256::digest(&content));
        match self.client.store_file(&self.url, self.term(), name, now_ms(), media_type(name), &sha256, content).await {
            // Retrying this report would hold up all later reports. Its items are stored without it.
            Err(ClientError::Refused { problem, .. }) if problem.is_about_content() => {
                tracing::error!(name, reason = problem.detail, "the report of a run cannot be stored");
                Ok(())
            }
            stored => stored.map(drop).map_err(|error| UploadError(error.to_string())),
        }
    }
}
