//! Passes a scraper's request on to the leader.

use bytes::Bytes;
use reqwest::header::CONTENT_TYPE;
use symphony_adapters::http::{
    ClientError,
    client::{check, send, unavailable},
};
use symphony_model::api::TERM_HEADER;

use crate::{ITEMS_TIMEOUT, WebClient, join};

impl WebClient {
    /// Sends JSON to `POST /v1/work`, and returns that of the answer. Neither is parsed, because scraper and leader may
    /// be of a later release.
    ///
    /// # Errors
    /// Any [`ClientError`].
    pub async fn work(&self, base_url: &str, term: u64, request: Bytes) -> Result<Bytes, ClientError> {
        let post = self.authorized(self.client.post(join(base_url, "/v1/work"))).timeout(ITEMS_TIMEOUT);
        let post = post.header(TERM_HEADER, term).header(CONTENT_TYPE, "application/json").body(request);
        check(send(post).await?).await?.bytes().await.map_err(|error| unavailable(&error))
    }
}
