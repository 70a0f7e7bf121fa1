//! Requests about sites, feeds and rules. A manager passes them on to the leader.

use reqwest::{
    Method, RequestBuilder,
    header::{IF_MATCH, IF_NONE_MATCH},
};
use serde::de::DeserializeOwned;
use symphony_model::{
    definition::{DefinitionView, Expected, Kind, SettingsRequest},
    records::Page,
};
use url::form_urlencoded::byte_serialize;

use super::{ClientError, ITEMS_TIMEOUT, WebClient, check, join, query, read_up_to, send};

/// Largest response, in bytes: a page with the findings of its runs.
const RESPONSE_SIZE_MAX: usize = 16 << 20;

/// An action on a definition.
#[derive(Clone, Copy, Debug)]
pub enum DefinitionAction<'a> {
    /// Reads it.
    Get,
    /// Adds or replaces it.
    Put(&'a SettingsRequest, Expected),
    /// Removes it.
    Remove,
    /// `pause`, `resume` or `check`.
    Post(&'a str),
}

impl WebClient {
    /// Returns a page of definitions. `parameter` is `cursor` or `host`.
    pub async fn definitions(
        &self,
        base_url: &str,
        kind: Kind,
        (parameter, value): (&str, &str),
    ) -> Result<Page<DefinitionView>, ClientError> {
        let path = format!("{}?limit=200&{}", kind.path(), query(parameter, value));
        self.answer(self.client.get(join(base_url, &path))).await
    }

    /// Reads or changes a definition, and returns it.
    ///
    /// # Errors
    /// Any [`ClientError`]. After [`ClientError::Unavailable`], a change may have been made.
    pub async fn definition(
        &self,
        base_url: &str,
        (kind, name): (Kind, &str),
        action: DefinitionAction<'_>,
    ) -> Result<DefinitionView, ClientError> {
        let name = byte_serialize(name.as_bytes()).collect::<String>().replace('+', "%20");
        let request =
            |method, end: &str| self.client.request(method, join(base_url, &format!("{}/{name}{end}", kind.path())));
        self.answer(match action {
            DefinitionAction::Get => request(Method::GET, ""),
            DefinitionAction::Put(settings, expected) => {
                let put = request(Method::PUT, "").json(settings);
                match expected {
                    Expected::Anything => put,
                    Expected::Absent => put.header(IF_NONE_MATCH, "*"),
                    Expected::Present => put.header(IF_MATCH, "*"),
                    Expected::Version(version) => put.header(IF_MATCH, format!("\"{version}\"")),
                }
            }
            DefinitionAction::Remove => request(Method::DELETE, ""),
            DefinitionAction::Post(verb) => request(Method::POST, &format!("/{verb}")),
        })
        .await
    }

    async fn answer<T: DeserializeOwned>(&self, request: RequestBuilder) -> Result<T, ClientError> {
        read_up_to(check(send(self.authorized(request).timeout(ITEMS_TIMEOUT)).await?).await?, RESPONSE_SIZE_MAX).await
    }
}
