//! Requests about the members of the election and their shared value.

use std::time::Duration;

use reqwest::RequestBuilder;
use symphony_model::api::{MemberInfo, Members};

use super::{ClientError, LEADER_TIMEOUT, WebClient, check, join, read, send};

/// Longest change of the members. The node gives up earlier.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);

impl WebClient {
    /// Returns the members of the election, as a node knows them: `GET /v1/members`.
    pub async fn members(&self, base_url: &str) -> Result<Members, ClientError> {
        let request = self.authorized(self.client.get(join(base_url, "/v1/members"))).timeout(LEADER_TIMEOUT);
        read(check(send(request).await?).await?).await
    }

    /// Adds or changes a member, and returns when the members have agreed: `PUT /v1/members/ID`.
    ///
    /// # Errors
    /// [`ClientError::NotLeader`], [`ClientError::Refused`]: 409 with the reason. After [`ClientError::Unavailable`],
    /// the change may have been made.
    pub async fn set_member(&self, leader_url: &str, member: &MemberInfo) -> Result<Members, ClientError> {
        let url = join(leader_url, &format!("/v1/members/{}", member.id));
        self.change(self.client.put(url).json(member)).await
    }

    /// Adds a member under an id that the leader chooses: `POST /v1/members`.
    ///
    /// # Errors
    /// As [`Self::set_member`].
    pub async fn add_member(&self, leader_url: &str, member: &MemberInfo) -> Result<Members, ClientError> {
        self.change(self.client.post(join(leader_url, "/v1/members")).json(member)).await
    }

    /// Removes a member, and returns when the members have agreed: `DELETE /v1/members/ID`.
    ///
    /// # Errors
    /// As [`Self::set_member`].
    pub async fn remove_member(&self, leader_url: &str, id: u16) -> Result<Members, ClientError> {
        self.change(self.client.delete(join(leader_url, &format!("/v1/members/{id}")))).await
    }

    /// Returns the value that the members share: `GET /v1/value`.
    pub async fn value(&self, leader_url: &str) -> Result<String, ClientError> {
        let request = self.authorized(self.client.get(join(leader_url, "/v1/value"))).timeout(CHANGE_TIMEOUT);
        read(check(send(request).await?).await?).await
    }

    /// Replaces the shared value, and returns when the members have agreed: `PUT /v1/value`. With a `term`, the request is
    /// refused in any other term.
    ///
    /// # Errors
    /// As [`Self::set_member`].
    pub async fn set_value(&self, leader_url: &str, value: &str, term: Option<u64>) -> Result<Members, ClientError> {
        let query = term.map(|term| format!("?term={term}")).unwrap_or_default();
        self.change(self.client.put(join(leader_url, &format!("/v1/value{query}"))).json(value)).await
    }

    async fn change(&self, request: RequestBuilder) -> Result<Members, ClientError> {
        read(check(send(self.authorized(request).timeout(CHANGE_TIMEOUT)).await?).await?).await
    }
}
