//! Requests whose types belong to the caller.

use std::time::Duration;

use serde::{Serialize, de::DeserializeOwned};

use super::{ClientError, WebClient, check, join, read, read_up_to, send};

/// Largest response to [`WebClient::get_json`], in bytes. The recording of a node takes less than half of it.
const DOWNLOAD_SIZE_MAX: usize = 4 * 1024 * 1024;

impl WebClient {
    /// Returns whether this client has a token to send.
    #[must_use]
    pub fn has_token(&self) -> bool {
        self.bearer.is_some()
    }

    /// Sends `GET` to any server, without the token, and returns the status of the response.
    pub async fn get_status(&self, url: &str, timeout: Duration) -> Result<reqwest::StatusCode, ClientError> {
        Ok(send(self.client.get(url).timeout(timeout)).await?.status())
    }

    /// Sends `GET` with the token, and reads JSON.
    pub async fn get_json<T: DeserializeOwned>(
        &self,
        base_url: &str,
        path: &str,
        timeout: Duration,
    ) -> Result<T, ClientError> {
        let request = self.authorized(self.client.get(join(base_url, path))).timeout(timeout);
        read_up_to(check(send(request).await?).await?, DOWNLOAD_SIZE_MAX).await
    }

    /// Sends `POST` with the token and with JSON, and reads JSON.
    ///
    /// # Errors
    /// Any [`ClientError`]. After [`ClientError::Unavailable`], the request may have been carried out.
    pub async fn post_json<T: DeserializeOwned>(
        &self,
        base_url: &str,
        path: &str,
        body: &impl Serialize,
        timeout: Duration,
    ) -> Result<T, ClientError> {
        let request = self.authorized(self.client.post(join(base_url, path))).timeout(timeout);
        read(check(send(request.json(body)).await?).await?).await
    }
}
