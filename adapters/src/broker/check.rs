//! Tries a broker as a role would, and leaves nothing behind.

use super::{BrokerError, check_queue_name, unknown_scheme};
use crate::{finding::Finding, tls::Tls};

/// Tries the broker of `url`. Every role publishes; a manager also `consumes`.
#[cfg_attr(not(feature = "amqp"), expect(unused_variables, reason = "only RabbitMQ has TLS and rights"))]
pub async fn check(url: &str, queue: &str, tls: &Tls, consumes: bool) -> Vec<Finding> {
    if let Err(error) = check_queue_name(queue) {
        return vec![Finding::fault(error.to_string(), "Correct `broker.queue`.")];
    }
    let findings: Result<_, BrokerError> = match url.split_once(':').map(|(scheme, _)| scheme) {
        #[cfg(feature = "amqp")]
        Some("amqp" | "amqps") => super::amqp::check::check(url, queue, tls, consumes).await,
        #[cfg(feature = "sql")]
        Some("sqlite") => super::embedded::check::check(url).await,
        _ => Err(unknown_scheme()),
    };
    findings.unwrap_or_else(|error| vec![Finding::fault(error.to_string(), "Correct `broker.url`.")])
}

/// Returns why all hosts of a RabbitMQ refuse a role's login or its queues. Returns none if waiting may help: a host does
/// not answer, or accepts both. Like a role, it declares queues that are missing.
#[cfg(feature = "amqp")]
pub async fn refusal(url: &str, queue: &str, tls: &Tls) -> Option<String> {
    super::amqp::refusal::refusal(url, queue, tls).await
}

/// Returns why the queue in a RabbitMQ is down. Returns none if it works, or if that cannot be found out.
#[cfg(feature = "amqp")]
pub async fn queue_failure(url: &str, queue: &str, tls: &Tls) -> Option<crate::finding::Flaw> {
    super::amqp::check::queue_failure(url, queue, tls).await
}
