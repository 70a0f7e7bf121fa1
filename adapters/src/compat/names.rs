//! The names of release 0.0. A submodule with new items is exported by the module of the same name.

#![allow(deprecated, reason = "these items use each other")]

#[cfg(any(feature = "amqp", feature = "sql"))]
pub(crate) mod broker {
    use std::sync::Arc;

    use crate::{
        broker::{Broker, BrokerError, open_with_tls},
        tls::Tls,
    };

    /// Opens a queue.
    #[deprecated(since = "0.2.0", note = "use `open_with_tls`")]
    pub async fn open_over(url: &str, queue: &str, tls: &Tls) -> Result<Arc<dyn Broker>, BrokerError> {
        open_with_tls(url, queue, tls).await
    }
}

#[cfg(feature = "sql")]
pub(crate) mod database {
    use crate::{
        database::{Database, DatabaseError, Lock},
        tls::Tls,
    };

    /// A lock on a name.
    #[deprecated(since = "0.2.0", note = "use `Lock`")]
    pub type Turn = Lock;

    impl Database {
        /// Opens a database.
        #[deprecated(since = "0.2.0", note = "use `Database::open_with_tls`")]
        pub async fn open_over(url: &str, tls: &Tls) -> Result<Self, DatabaseError> {
            Self::open_with_tls(url, tls).await
        }

        /// Locks a name. Returns none if another process holds the lock.
        #[deprecated(since = "0.2.0", note = "use `Database::try_lock`")]
        pub async fn take_turn(&self, name: &'static str) -> Result<Option<Turn>, DatabaseError> {
            self.try_lock(name).await
        }
    }
}

#[cfg(feature = "udp")]
mod driver {
    use std::panic::{RefUnwindSafe, UnwindSafe};

    use crate::driver::Commander;

    // Its mutex guards a path that never changes, so a panic leaves nothing half done.
    impl UnwindSafe for Commander {}
    impl RefUnwindSafe for Commander {}
}

#[cfg(feature = "ftp")]
pub(crate) mod ftp {
    use std::collections::HashMap;

    use crate::ftp::RemoteFile;

    /// Finds the files that did not change between two listings.
    #[deprecated(since = "0.2.0", note = "compare `size` and `modified_at_ms` in two results of `FtpClient::list`")]
    #[derive(Clone, Debug, Default)]
    pub struct StableFiles {
        /// Size and time of each file in the previous listing.
        seen: HashMap<String, (u64, i64)>,
    }

    impl StableFiles {
        /// Starts without a listing.
        #[must_use]
        pub fn new() -> Self {
            Self::default()
        }

        /// Returns the files that had the same size and time in the previous listing.
        #[must_use]
        pub fn look(&mut self, mut listing: Vec<RemoteFile>) -> Vec<RemoteFile> {
            let seen = listing.iter().map(|file| (file.path.clone(), (file.size, file.modified_at_ms))).collect();
            let before = std::mem::replace(&mut self.seen, seen);
            listing.retain(|file| before.get(&file.path) == Some(&(file.size, file.modified_at_ms)));
            listing
        }
    }
}

#[cfg(feature = "http")]
pub(crate) mod api {
    use serde::{Deserialize, Serialize};

    use crate::{
        http::{
            ClientError, WebClient,
            api::{DeadKind, DeadLetterInfo, DeadList},
        },
        records::{DeadFile, DeadMail},
    };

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
}

#[cfg(feature = "http")]
pub(crate) mod bearer {
    use axum::Router;

    use crate::http::{Bearer, require_token, require_token_to_change};

    /// Refuses requests that change something and lack the token.
    #[deprecated(since = "0.2.0", note = "use `require_token_to_change`")]
    pub fn guarded<S: Clone + Send + Sync + 'static>(router: Router<S>, bearer: Bearer) -> Router<S> {
        require_token_to_change(router, bearer)
    }

    /// Refuses all requests that lack the token.
    #[deprecated(since = "0.2.0", note = "use `require_token`")]
    pub fn closed<S: Clone + Send + Sync + 'static>(router: Router<S>, bearer: Bearer) -> Router<S> {
        require_token(router, bearer)
    }
}

#[cfg(feature = "http")]
mod client {
    use crate::{
        http::{Bearer, ClientError, Proxy, WebClient},
        tls::Tls,
    };

    impl WebClient {
        /// Returns a client that trusts the certificate authorities of `tls`.
        #[deprecated(since = "0.2.0", note = "use `WebClient::with_tls`")]
        pub fn over(tls: &Tls, bearer: Option<Bearer>) -> Result<Self, ClientError> {
            Self::with_tls(tls, bearer)
        }
    }

    impl Proxy {
        /// Returns a proxy that trusts the certificate authorities of `tls`.
        #[deprecated(since = "0.2.0", note = "use `Proxy::with_tls`")]
        pub fn over(tls: &Tls, scheme: &'static str) -> Result<Self, ClientError> {
            Self::with_tls(tls, scheme)
        }
    }
}

#[cfg(feature = "http")]
pub(crate) mod metrics {
    use crate::http::metrics::Registry;

    /// The metrics of this process.
    #[deprecated(since = "0.2.0", note = "use `&'static Registry`")]
    pub type Handle = &'static Registry;

    impl Registry {
        /// Does nothing, because the registry bounds the memory of its histograms by itself.
        #[deprecated(since = "0.2.0", note = "remove the call")]
        pub fn upkeep(&self) {}
    }
}

#[cfg(feature = "smtp")]
mod smtp {
    use crate::{
        smtp::{MailSettings, MailSettingsError, Mailer},
        tls::Tls,
    };

    impl Mailer {
        /// Returns a mailer that trusts the certificate authorities of `tls`.
        #[deprecated(since = "0.2.0", note = "use `Mailer::with_tls`")]
        pub fn over(settings: &MailSettings, tls: &Tls) -> Result<Self, MailSettingsError> {
            Self::with_tls(settings, tls)
        }
    }
}

#[cfg(feature = "udp")]
pub(crate) mod store {
    /// The persistent state of a node on Linux.
    #[deprecated(since = "0.2.0", note = "use `State`")]
    pub type Record = crate::store::State;
}

#[cfg(feature = "tls")]
mod tls {
    use std::path::Path;

    use crate::tls::Identity;

    impl Identity {
        /// Returns the file of the certificate.
        #[deprecated(since = "0.2.0", note = "keep the path that you pass to `Identity::read`")]
        #[must_use]
        pub fn certificate(&self) -> &Path {
            &self.certificate_file
        }

        /// Returns the file of the private key.
        #[deprecated(since = "0.2.0", note = "keep the path that you pass to `Identity::read`")]
        #[must_use]
        pub fn key(&self) -> &Path {
            &self.key_file
        }
    }
}
