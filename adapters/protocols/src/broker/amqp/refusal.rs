//! Tells a RabbitMQ that refuses a role from one that is not there yet.

use futures_util::future::join_all;
use lapin::{ErrorKind, uri::AMQPUri};
use tokio::time::timeout;

use super::{
    REPLY_TIMEOUT, address, dial,
    link::close,
    topology::{Topology, code, explain},
};
use crate::tls::Tls;

/// Reply codes for a wrong account, and for a virtual host that is missing or closed to the account. A virtual host that
/// is still starting has another.
const REFUSED_LOGIN: [u16; 2] = [403, 530];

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
        Err(error) if code(&error).is_some_and(|code| REFUSED_LOGIN.contains(&code)) => explain(&error),
        Err(error) if matches!(error.kind(), ErrorKind::ParsingError(_)) => NO_AMQP.to_owned(),
        Err(_) => return None,
    };
    Some(format!("{}: {reason}", address::host_and_port(uri)))
}
