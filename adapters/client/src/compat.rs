//! The names of release 0.0, which `symphony-adapters` re-exports.

#![allow(deprecated, reason = "these items use each other")]

use serde::{Deserialize, Serialize};
use symphony_model::{
    api::{DeadKind, DeadLetterInfo, DeadList},
    records::{DeadFile, DeadMail},
};
use symphony_protocols::{
    http::{Bearer, ClientError},
    tls::Tls,
};

use crate::WebClient;

/// The oldest dead letters.
#[deprecated(since = "0.2.0", note = "use `DeadList<DeadLetterInfo>`")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadLetters {
    /// Number of all dead letters.
    pub total: u64,
    /// The oldest ones, without their bodies.
    pub letters: Vec<DeadLetterInfo>,
}

/// The oldest dead mails.
#[deprecated(since = "0.2.0", note = "use `DeadList<DeadMail>`")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadMails {
    /// Number of all dead mails.
    pub total: u64,
    /// The oldest ones.
    pub mails: Vec<DeadMail>,
}

/// The oldest dead files.
#[deprecated(since = "0.2.0", note = "use `DeadList<DeadFile>`")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadFiles {
    /// Number of all dead files.
    pub total: u64,
    /// The oldest ones.
    pub files: Vec<DeadFile>,
}

/// The result of publishing dead letters again.
#[deprecated(since = "0.2.0", note = "use `Changed`")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replayed {
    /// Number of messages that are back in the queue.
    pub replayed: u64,
}

/// The result of retrying dead mails or files.
#[deprecated(since = "0.2.0", note = "use `Changed`")]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retried {
    /// Number of mails or files that will be tried again.
    pub retried: u64,
}

impl WebClient {
    /// Returns a client that trusts the certificate authorities of `tls`.
    #[deprecated(since = "0.2.0", note = "use `WebClient::with_tls`")]
    pub fn over(tls: &Tls, bearer: Option<Bearer>) -> Result<Self, ClientError> {
        Self::with_tls(tls, bearer)
    }

    /// Returns up to `limit` dead letters of a manager.
    #[deprecated(since = "0.2.0", note = "use `WebClient::list_dead`")]
    pub async fn dead_letters(&self, manager_base_url: &str, limit: usize) -> Result<DeadLetters, ClientError> {
        let DeadList { total, entries } = self.list_dead(manager_base_url, DeadKind::Letters, limit).await?;
        Ok(DeadLetters { total, letters: entries })
    }

    /// Returns up to `limit` dead mails of a manager.
    #[deprecated(since = "0.2.0", note = "use `WebClient::list_dead`")]
    pub async fn dead_mails(&self, manager_base_url: &str, limit: usize) -> Result<DeadMails, ClientError> {
        let DeadList { total, entries } = self.list_dead(manager_base_url, DeadKind::Mails, limit).await?;
        Ok(DeadMails { total, mails: entries })
    }

    /// Returns up to `limit` dead files of a manager.
    #[deprecated(since = "0.2.0", note = "use `WebClient::list_dead`")]
    pub async fn dead_files(&self, manager_base_url: &str, limit: usize) -> Result<DeadFiles, ClientError> {
        let DeadList { total, entries } = self.list_dead(manager_base_url, DeadKind::Files, limit).await?;
        Ok(DeadFiles { total, files: entries })
    }

    /// Publishes the dead letter with this id, or all, again.
    #[deprecated(since = "0.2.0", note = "use `WebClient::retry_dead`")]
    pub async fn replay(&self, manager_base_url: &str, id: Option<&str>) -> Result<Replayed, ClientError> {
        Ok(Replayed { replayed: self.retry_dead(manager_base_url, DeadKind::Letters, id).await?.changed })
    }

    /// Sends the dead mail with this id, or all, again.
    #[deprecated(since = "0.2.0", note = "use `WebClient::retry_dead`")]
    pub async fn retry_mails(&self, manager_base_url: &str, id: Option<i64>) -> Result<Retried, ClientError> {
        let id = id.map(|id| id.to_string());
        Ok(Retried { retried: self.retry_dead(manager_base_url, DeadKind::Mails, id.as_deref()).await?.changed })
    }

    /// Fetches the dead file at this path, or all, again.
    #[deprecated(since = "0.2.0", note = "use `WebClient::retry_dead`")]
    pub async fn retry_files(&self, manager_base_url: &str, path: Option<&str>) -> Result<Retried, ClientError> {
        Ok(Retried { retried: self.retry_dead(manager_base_url, DeadKind::Files, path).await?.changed })
    }
}
