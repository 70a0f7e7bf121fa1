//! Adapters between Symphony and the outside world, for other programs: one module per protocol.
//!
//! Each protocol is a feature, and all are on by default. A program that only needs a leader switches the others off:
//!
//! ```toml
//! symphony-adapters = { version = "0.2", default-features = false, features = ["udp"] }
//! ```
//!
//! Then exactly one of three processes of this program works, and the work moves if it fails:
//!
#![cfg_attr(all(doc, feature = "udp"), doc = concat!("```no_run\n", include_str!("../examples/leader.rs"), "```"))]
//!
//! Every name here is a promise, except members with `#[doc(hidden)]`. The code is in crates that promise nothing else:
//! `symphony-protocols`, `symphony-client` and `symphony-store`.

mod compat;
#[cfg(feature = "sql")]
pub mod database;
#[cfg(feature = "http")]
pub mod http;

pub use compat::hidden::*;
#[cfg(any(feature = "http", feature = "sql"))]
pub use symphony_model::{item, records};

/// Waits between attempts.
pub mod backoff {
    pub use symphony_protocols::backoff::Backoff;
}

/// A message queue, in RabbitMQ or in a SQLite file. Delivery is at least once.
#[cfg(any(feature = "amqp", feature = "sql"))]
pub mod broker {
    pub use symphony_protocols::broker::{
        Broker, BrokerError, BrokerFuture, Consumer, DeadLetter, Delivery, Depth, Message, Settle, open, open_with_tls,
    };

    pub use crate::compat::names::broker::*;

    /// The queue in RabbitMQ.
    #[cfg(feature = "amqp")]
    pub mod amqp {
        pub use symphony_protocols::broker::amqp::AmqpBroker;
    }

    /// The queue in a SQLite file.
    #[cfg(feature = "sql")]
    pub mod embedded {
        pub use symphony_protocols::broker::embedded::EmbeddedBroker;
    }
}

/// The limit of file descriptors.
pub mod descriptors {
    pub use symphony_protocols::descriptors::{limit, raise_limit};
}

/// Runs a node of the election on a thread of its own.
///
#[cfg_attr(doc, doc = concat!("```no_run\n", include_str!("../examples/leader.rs"), "```"))]
#[cfg(feature = "udp")]
pub mod driver {
    pub use symphony_protocols::driver::{
        ClusterView, Commander, Driver, DriverError, EndCode, Inspection, Leadership, Lease, LeaseHold, OpenError,
        PEERS_MAX, PeerContact, Recording, Settings, Status, Takeover, Tenure, TenureEnd, TenureReport, VALUE_MAX,
    };
}

/// FTP client for uploads, listings and downloads.
#[cfg(feature = "ftp")]
pub mod ftp {
    pub use symphony_protocols::ftp::{FtpClient, FtpError, FtpSettings, RemoteFile, Security};

    pub use crate::compat::names::ftp::*;
}

/// A small FTP server.
#[cfg(feature = "ftp")]
pub mod ftp_server {
    pub use symphony_protocols::ftp_server::{FtpServer, FtpServerError, FtpServerSettings};
}

/// The file of a cluster's keys.
#[cfg(feature = "udp")]
pub mod keys {
    pub use symphony_protocols::key_file::{KeyFileError, RotationStep, generate, load, rotate};
}

/// The time for which a leader is certain that there is no other.
pub mod lease {
    pub use symphony_protocols::lease::{BootTime, Lease};
}

/// Files that hold secrets.
pub mod secret {
    pub use symphony_protocols::secret::{
        create_private_files, current_user, is_exposed, is_padding, is_trusted, stray_character, to_utf8,
    };
}

/// Sends mail by SMTP, or writes it to a folder. Delivery is at least once.
#[cfg(feature = "smtp")]
pub mod smtp {
    pub use symphony_protocols::smtp::{MailError, MailSettings, MailSettingsError, Mailer, OutgoingMail};
}

/// The file of a node's persistent state.
#[cfg(feature = "udp")]
pub mod store {
    pub use symphony_protocols::state_file::{PEERS_MAX, State, Store, StoreError, VALUE_MAX, read};

    pub use crate::compat::names::store::*;
}

/// Starts tasks.
pub mod task {
    pub use symphony_protocols::task::{blocking, spawn};
}

/// Certificates and their authorities.
#[cfg(feature = "tls")]
pub mod tls {
    pub use symphony_protocols::tls::{Expiry, Identity, Refusal, Tls, TlsError, describe, install_provider};
}

/// The socket of a node, and the addresses of its peers.
#[cfg(feature = "udp")]
pub mod udp {
    pub use symphony_protocols::udp::{AddressBook, Names, bind, resolve, resolve_changing};
}

/// The wall clock.
pub mod unix_time {
    pub use symphony_protocols::unix_time::now_ms;
}
