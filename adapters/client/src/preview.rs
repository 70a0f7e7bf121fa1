//! Asks a scraper for the preview of a site.

use std::time::Duration;

use reqwest::Response;
use serde::Serialize;
use symphony_model::preview::{PREVIEW_EVENTS_PATH, PREVIEW_SIZE_MAX, SITE_PREVIEW_PATH, SitePreview};

use super::{ClientError, WebClient, check, join, read_up_to, send, unavailable};

/// Longest wait for a preview. A scraper reads for up to 22 s, and may have to finish another preview first.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(48);

impl WebClient {
    /// Reads the first pages of a site with these settings: `POST /v1/previews/site`.
    ///
    /// # Errors
    /// Any [`ClientError`].
    pub async fn preview_site(&self, base_url: &str, settings: &impl Serialize) -> Result<SitePreview, ClientError> {
        let post = self.authorized(self.client.post(join(base_url, SITE_PREVIEW_PATH))).timeout(PREVIEW_TIMEOUT);
        read_up_to(check(send(post.json(settings)).await?).await?, PREVIEW_SIZE_MAX).await
    }

    /// Begins a long preview, and returns the response that will bring its events.
    pub async fn preview_events(&self, base_url: &str, settings: &impl Serialize) -> Result<Response, ClientError> {
        let post = self.authorized(self.client.post(join(base_url, PREVIEW_EVENTS_PATH))).json(settings);
        let head = tokio::time::timeout(PREVIEW_TIMEOUT, async { check(send(post).await?).await });
        head.await.map_err(|elapsed| unavailable(&elapsed))?
    }
}
