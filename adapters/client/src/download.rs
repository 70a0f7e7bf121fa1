//! Responses of any size.

use std::time::Duration;

use bytes::Bytes;
use reqwest::Response;
use tokio::time::timeout;

use super::{ClientError, WebClient, check, join, send, unavailable};

/// Longest wait for the response, and for each part of it. A search may read all items before it finds one.
const PART_TIMEOUT: Duration = Duration::from_secs(300);

/// A response whose body is still arriving.
#[derive(Debug)]
pub struct Download(Response);

impl WebClient {
    /// Sends `GET` with the token, and returns when the response begins.
    pub async fn download(&self, base_url: &str, path: &str) -> Result<Download, ClientError> {
        let request = self.authorized(self.client.get(join(base_url, path)));
        let response = timeout(PART_TIMEOUT, async { check(send(request).await?).await }).await;
        response.map_err(|error| unavailable(&error))?.map(Download)
    }
}

impl Download {
    /// Returns the next part; none at the end of a complete body.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ClientError> {
        let part = timeout(PART_TIMEOUT, self.0.chunk()).await.map_err(|error| unavailable(&error))?;
        part.map_err(|error| unavailable(&error))
    }
}
