//! Requests about the dead letters, mails and files of a manager.

use serde::de::DeserializeOwned;
use symphony_adapters::http::server::BODY_SIZE_MAX;
use symphony_model::api::{Changed, DeadKind, DeadLetterInfo, DeadList};

use super::{ClientError, DEAD_LETTERS_TIMEOUT, WebClient, check, join, query, read, read_up_to, send};

impl WebClient {
    /// Returns up to `limit` dead letters, mails or files of a manager, the oldest first.
    ///
    /// # Errors
    /// [`ClientError::Unavailable`], or [`ClientError::Refused`]: 401 without the token.
    pub async fn list_dead<T: DeserializeOwned>(
        &self,
        manager_base_url: &str,
        kind: DeadKind,
        limit: usize,
    ) -> Result<DeadList<T>, ClientError> {
        let url = join(manager_base_url, &format!("{}?limit={limit}", kind.path()));
        read_up_to(self.get(url).await?, BODY_SIZE_MAX).await
    }

    /// Returns a dead letter of the manager with its body: `GET /v1/dead-letter`.
    ///
    /// # Errors
    /// [`ClientError::Unavailable`], or [`ClientError::Refused`]: 401 without the token, 404 for an unknown id.
    pub async fn dead_letter(&self, manager_base_url: &str, id: &str) -> Result<DeadLetterInfo, ClientError> {
        let url = join(manager_base_url, &format!("/v1/dead-letter?{}", query("id", id)));
        read_up_to(self.get(url).await?, BODY_SIZE_MAX).await
    }

    /// Publishes, sends or fetches the dead letter, mail or file with this id, or all, again.
    ///
    /// # Errors
    /// [`ClientError::Unavailable`], or [`ClientError::Refused`]: 401 without the token, 404 for an unknown id.
    pub async fn retry_dead(
        &self,
        manager_base_url: &str,
        kind: DeadKind,
        id: Option<&str>,
    ) -> Result<Changed, ClientError> {
        self.post(join(manager_base_url, &format!("{}/retry?{}", kind.path(), one_or_all(id)))).await
    }

    /// Deletes the dead letter or mail with this id, or all.
    ///
    /// # Errors
    /// [`ClientError::Unavailable`], or [`ClientError::Refused`]: 401 without the token, 404 for an unknown id.
    pub async fn discard_dead(
        &self,
        manager_base_url: &str,
        kind: DeadKind,
        id: Option<&str>,
    ) -> Result<Changed, ClientError> {
        self.post(join(manager_base_url, &format!("{}/discard?{}", kind.path(), one_or_all(id)))).await
    }

    async fn post<T: DeserializeOwned>(&self, url: String) -> Result<T, ClientError> {
        read(check(send(self.authorized(self.client.post(url)).timeout(DEAD_LETTERS_TIMEOUT)).await?).await?).await
    }
}

fn one_or_all(id: Option<&str>) -> String {
    id.map_or_else(|| query("all", "true"), |id| query("id", id))
}
