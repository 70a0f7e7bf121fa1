//! Tells a RabbitMQ that refuses a role from one that is not there yet.

use futures_util::future::join_all;
use lapin::{ErrorKind, uri::AMQPUri};
use tokio::time::timeout;

use super::{REPLY_TIMEOUT, address, dial, failure::Failure, link::close, topology::Topology};
use crate::tls::Tls;

const NO_AMQP: &str = "the answer is no AMQP; check the port, and write amqps:// for one with TLS";

/// See [`crate::broker::check::refusal`].
pub(in crate::broker) async fn refusal(url: &str, queue: &str, tls: &Tls) -> Option<String> {
    let uris = address::parse(url).ok()?;
    let own_trust = address::own_trust(url).ok()?;
    let tls = own_trust.as_ref().unwrap_or(tls);
    let topology = Topology::new(queue).ok()?;

    // A role needs only one host, so it is worth waiting for any host that has not refused.
    let refusals = join_all(uris.iter().map(|uri| refusal_of_host(uri, &topology, tls))).await;
    Some(refusals.into_iter().collect::<Option<Vec<_>>>()?.join("; "))
}

async fn refusal_of_host(uri: &AMQPUri, topology: &Topology, tls: &Tls) -> Option<String> {
    let reason = match dial::connect(uri, "symphony health", tls).await {
        Ok((connection, _socket)) => {
            let declared = timeout(REPLY_TIMEOUT, topology.declare(&connection)).await;
            // An error that ends the connection is no answer about the queues.
            let has_answered = connection.status().connected();
            close(&connection).await;
            declared.ok()?.err().filter(|_| has_answered)?
        }
        Err(error) if matches!(error.kind(), ErrorKind::ParsingError(_)) => NO_AMQP.to_owned(),
        // A virtual host that is still starting has no refusal with a remedy.
        Err(error) => Failure::from_login(&error).flaw()?.reason,
    };
    Some(format!("{}: {reason}", address::host_and_port(uri)))
}
