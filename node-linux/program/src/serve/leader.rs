//! The scraper's way to the only node: for its work, and for its reports where no FTP server takes them.

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use sha2::{Digest as _, Sha256};
use symphony_client::WebClient;
use symphony_manager::media_type;
use symphony_protocols::{
    broker::request::{Ask, AskError},
    driver::Status,
    http::ClientError,
    unix_time::now_ms,
};
use symphony_scraper::{Upload, UploadError};
use tokio::sync::watch;

pub(super) struct OnlyNode {
    pub(super) url: String,
    pub(super) status: watch::Receiver<Status>,
    pub(super) client: WebClient,
}

impl OnlyNode {
    fn term(&self) -> u64 {
        self.status.borrow().term
    }
}

impl Ask for OnlyNode {
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>> {
        Box::pin(async move {
            let answer = self.client.work(&self.url, self.term(), request).await;
            answer.map_err(|error| AskError::Unanswered(error.to_string()))
        })
    }
}

#[async_trait]
impl Upload for OnlyNode {
    async fn upload(&self, name: &str, content: Vec<u8>) -> Result<(), UploadError> {
        let sha256 = hex::encode(Sha256::digest(&content));
        match self.client.store_file(&self.url, self.term(), name, now_ms(), media_type(name), &sha256, content).await {
            // It would hold up all later reports. Its items are stored without it.
            Err(ClientError::Refused { problem, .. }) if problem.is_about_content() => {
                tracing::error!(name, reason = problem.detail, "the report of a run cannot be stored");
                Ok(())
            }
            stored => stored.map(drop).map_err(|error| UploadError(error.to_string())),
        }
    }
}
