//! Why RabbitMQ cannot be used.
//!
//! The usual remedy is to start the server. Two failures of a running server have remedies of their own: it refuses the
//! login, or a queue is down.

use super::topology::{ACCESS_REFUSED, INTERNAL_ERROR, NOT_ALLOWED, code, explain};
use crate::finding::Flaw;

/// After a full disk, RabbitMQ can refuse the right password until it is restarted.
const LOGIN_REMEDY: &str = "If this login has worked before, RabbitMQ may have had a full disk: free space, copy its \
                            volume, and restart it, as \"A broken RabbitMQ\" in docs/troubleshooting.md shows. With \
                            Docker Compose, a restart also loads the accounts again. With a server of your own, correct \
                            user and password in `broker.url`. The user guest works only on localhost.";

const VHOST_REMEDY: &str = "With Docker Compose, `docker compose restart rabbitmq` loads the virtual host and the \
                            permissions again. With a server of your own, correct the virtual host in `broker.url`, or \
                            give the account permissions in it. If the cause names a limit of connections, raise that limit.";

const QUEUE_REMEDY: &str = "In a cluster, start the nodes of RabbitMQ that are missing. Otherwise a full disk may have \
                            damaged the queue: free space, copy RabbitMQ's volume, and restart it. Deleting the queue \
                            loses its messages, so first read \"A broken RabbitMQ\" in docs/troubleshooting.md.";

/// A failed attempt to connect or to subscribe.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) reason: String,
    /// None unless the kind of the failure is known.
    pub(super) remedy: Option<&'static str>,
}

impl Failure {
    /// Returns the failure for an error of the handshake.
    pub(super) fn from_login(error: &lapin::Error) -> Self {
        let remedy = match code(error) {
            Some(ACCESS_REFUSED) => LOGIN_REMEDY,
            Some(NOT_ALLOWED) => VHOST_REMEDY,
            _ => return explain(error).into(),
        };
        Self { reason: format!("RabbitMQ refuses the login: {}", explain(error)), remedy: Some(remedy) }
    }

    /// Returns the failure for an error of reading a queue.
    pub(super) fn from_reading(queue: &str, error: &lapin::Error) -> Self {
        // RabbitMQ has no code for a quorum queue whose process has stopped, and version 3.10 not even a text.
        if code(error) != Some(INTERNAL_ERROR) {
            return explain(error).into();
        }
        Self { reason: format!("the queue {queue} is down: {}", explain(error)), remedy: Some(QUEUE_REMEDY) }
    }

    /// Joins the failures of several hosts. A remedy is kept if any of them has one.
    pub(super) fn join(failures: Vec<Self>) -> Self {
        let remedy = failures.iter().find_map(|failure| failure.remedy);
        let reasons: Vec<_> = failures.into_iter().map(|failure| failure.reason).collect();
        Self { reason: reasons.join("; "), remedy }
    }

    /// Returns the failure with its remedy, if it has one.
    pub(super) fn flaw(&self) -> Option<Flaw> {
        Some(Flaw { reason: self.reason.clone(), remedy: self.remedy?.to_owned() })
    }
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self { reason, remedy: None }
    }
}
