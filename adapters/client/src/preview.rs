//! Asks a scraper for the preview of a site.

use std::time::Duration;

use serde::Serialize;
use symphony_model::preview::{SITE_PREVIEW_PATH, SitePreview};

use super::{ClientError, WebClient, check, join, read_up_to, send};

/// Longest wait for a preview. A scraper reads for up to 22 s, and may have to finish another preview first.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(48);

/// Largest preview, in bytes: 20 items of up to 256 KiB, and a picture.
const PREVIEW_SIZE_MAX: usize = 8 * 1024 * 1024;

impl WebClient {
    /// Reads the first pages of a site with these settings: `POST /v1/previews/site`.
    ///
    /// # Errors
    /// Any [`ClientError`]. A scraper of release 0.2.1 refuses the request with 404.
    pub async fn preview_site(&self, base_url: &str, settings: &impl Serialize) -> Result<SitePreview, ClientError> {
        let post = self.authorized(self.client.post(join(base_url, SITE_PREVIEW_PATH))).timeout(PREVIEW_TIMEOUT);
        read_up_to(check(send(post.json(settings)).await?).await?, PREVIEW_SIZE_MAX).await
    }
}
