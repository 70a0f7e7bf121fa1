//! The names of release 0.0. A submodule with new items is exported by the module of the same name.

#![allow(deprecated, reason = "these items use each other")]

#[cfg(any(feature = "amqp", feature = "sql"))]
pub(crate) mod broker {
    use std::sync::Arc;

    #[doc(hidden)]
    pub use symphony_protocols::broker::check;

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

#[cfg(feature = "ftp")]
pub(crate) mod ftp {
    use std::collections::HashMap;

    #[doc(hidden)]
    pub use symphony_protocols::ftp::check;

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
pub(crate) mod metrics {
    use crate::http::metrics::Registry;

    /// The metrics of this process.
    #[deprecated(since = "0.2.0", note = "use `&'static Registry`")]
    pub type Handle = &'static Registry;
}

#[cfg(feature = "udp")]
pub(crate) mod store {
    /// The persistent state of a node on Linux.
    #[deprecated(since = "0.2.0", note = "use `State`")]
    pub type Record = crate::store::State;
}
