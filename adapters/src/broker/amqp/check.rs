//! Tries RabbitMQ as a role would.
//!
//! RabbitMQ checks the rights for a request before its arguments. So a request with an invalid argument shows whether
//! the account has a right, and has no effect.

use std::time::Duration;

use futures_util::future::join_all;
use lapin::{
    Connection,
    options::{BasicConsumeOptions, BasicGetOptions, ExchangeDeleteOptions, QueueDeclareOptions},
    types::{AMQPValue, FieldTable, ShortString},
    uri::{AMQPScheme, AMQPUri},
};
use tokio::time::timeout;

use super::{
    REPLY_TIMEOUT, address, dial,
    failure::Failure,
    link::close,
    mark, probe,
    topology::{ACCESS_REFUSED, MISMATCH_REMEDY, MISSING_REMEDY, NOT_FOUND, PRECONDITION_FAILED, Topology},
    topology::{code, count, declare_one, explain, inspect},
    version,
};
use crate::{
    broker::BrokerError,
    finding::{Finding, Flaw, sentence},
    tls::Tls,
};

/// Longest time for all requests after the login.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Longest time in which a queue that is down tells its length. It answers at once, while RabbitMQ first waits 250 ms for a
/// busy queue.
const DOWN_ANSWER_MAX: Duration = Duration::from_millis(200);

const ADDRESS_REMEDY: &str = "Check that RabbitMQ runs. With Docker Compose, `docker compose up --wait` starts it, and \
                              `docker compose logs rabbitmq` has its errors. With a server of your own, check scheme, \
                              host and port in `broker.url`, and for amqps `tls.ca`.";
const HEALTH_REMEDY: &str = "Check that most nodes of RabbitMQ run, and read their logs.";

/// See [`crate::broker::check::check`].
pub(in crate::broker) async fn check(
    url: &str,
    queue: &str,
    tls: &Tls,
    consumes: bool,
) -> Result<Vec<Finding>, BrokerError> {
    let uris = address::parse(url)?;
    let own_trust = address::own_trust(url)?;
    let tls = own_trust.as_ref().unwrap_or(tls);
    let topology = Topology::new(queue)?;
    let attempts = join_all(uris.iter().map(|uri| dial::connect(uri, "symphony check", tls))).await;
    let first = attempts.iter().flatten().next();
    let mut findings: Vec<_> =
        uris.iter().zip(&attempts).map(|(uri, attempt)| login(uri, attempt.as_ref().err(), first.is_some())).collect();
    if let Some((connection, _)) = first
        && timeout(TIMEOUT, rights(connection, &topology, consumes, &mut findings)).await.is_err()
    {
        findings.push(Finding::fault("the broker did not answer in time", HEALTH_REMEDY));
    }
    let delay = attempts.iter().flatten().map(|(_, socket)| version::return_delay(socket.version())).max();
    if let Some(delay) = delay.filter(|delay| consumes && !delay.is_zero()) {
        findings.push(Finding::works(format!(
            "in a cluster, the hand-over between managers keeps the order if the policy consumer-disconnected-timeout \
             of {queue} is at most {} ms, as it is by default",
            delay.as_millis()
        )));
    }
    // A blocked connection would not answer. Its socket is shut down when it is dropped.
    let open = attempts.iter().flatten().filter(|(connection, _)| !connection.status().blocked());
    join_all(open.map(|(connection, _)| close(connection))).await;
    Ok(findings)
}

/// See [`crate::broker::check::queue_failure`].
pub(in crate::broker) async fn queue_failure(url: &str, queue: &str, tls: &Tls) -> Option<Flaw> {
    let own_trust = address::own_trust(url).ok()?;
    let tls = own_trust.as_ref().unwrap_or(tls);
    let topology = Topology::new(queue).ok()?;
    for uri in address::parse(url).ok()? {
        let Ok((connection, _socket)) = dial::connect(&uri, "symphony health", tls).await else { continue };
        let flaw = timeout(REPLY_TIMEOUT, why_down(&connection, topology.queue())).await.ok().flatten();
        close(&connection).await;
        return flaw;
    }
    None
}

/// Returns the finding about one host. A role needs only one host that works.
fn login(uri: &AMQPUri, error: Option<&lapin::Error>, any_works: bool) -> Finding {
    let host = address::host_and_port(uri);
    let user = &uri.authority.userinfo.username;
    let Some(error) = error else {
        let way = if uri.scheme == AMQPScheme::AMQPS { "with TLS" } else { "without TLS" };
        return Finding::works(format!("logged in to {host} as {user}, {way}"));
    };
    let Failure { reason, remedy } = Failure::from_login(error);
    let reason = format!("{host}: {reason}");
    let remedy = remedy.unwrap_or(ADDRESS_REMEDY);
    if any_works { Finding::warning(reason, remedy) } else { Finding::fault(reason, remedy) }
}

async fn rights(connection: &Connection, topology: &Topology, consumes: bool, findings: &mut Vec<Finding>) {
    for (name, arguments) in topology.queues() {
        findings.push(queue(connection, name, arguments).await);
        if consumes {
            findings.push(reading(connection, name).await);
        }
        if consumes && let Some(Flaw { reason, remedy }) = why_down(connection, name).await {
            findings.push(Finding::fault(reason, remedy));
            // RabbitMQ has ended the connection.
            return;
        }
    }
    if consumes {
        findings.push(answering(connection, topology).await);
    } else {
        findings.extend(marking(connection, topology).await);
    }
    // This comes last, because RabbitMQ may block the connection for it.
    findings.push(publishing(connection).await);
}

async fn queue(connection: &Connection, name: &ShortString, arguments: FieldTable) -> Finding {
    let exists = match async { count(&connection.create_channel().await?, name).await }.await {
        Ok(_) => true,
        Err(error) if code(&error) == Some(NOT_FOUND) => false,
        Err(error) if code(&error) == Some(ACCESS_REFUSED) => {
            let remedy = "Give a manager's account the permission configure for this queue, so that it can see its length \
                          and its consumers. Until then, run only one manager, or changes get lost.";
            return Finding::warning(format!("cannot tell whether {name} exists: {}", explain(&error)), remedy);
        }
        Err(error) => return Finding::fault(explain(&error), HEALTH_REMEDY),
    };
    // A quorum queue cannot be auto-delete, so a missing queue is not created.
    let options = QueueDeclareOptions { auto_delete: !exists, ..QueueDeclareOptions::durable() };
    let Err(error) = declare_one(connection, name, options, arguments).await else {
        return Finding::works(format!("the queue {name} exists, with the right arguments"));
    };
    match (exists, code(&error)) {
        (true, Some(ACCESS_REFUSED)) => {
            Finding::works(format!("the queue {name} exists; the account may not configure it, so it is used as it is"))
        }
        (true, Some(PRECONDITION_FAILED)) => Finding::fault(explain(&error), sentence(MISMATCH_REMEDY)),
        (false, Some(PRECONDITION_FAILED)) => Finding::works(format!("the queue {name} can be created")),
        (false, Some(ACCESS_REFUSED)) => {
            Finding::fault(format!("the queue {name} is missing: {}", explain(&error)), sentence(MISSING_REMEDY))
        }
        _ => Finding::fault(explain(&error), HEALTH_REMEDY),
    }
}

async fn reading(connection: &Connection, name: &ShortString) -> Finding {
    match try_reading(connection, name).await {
        Ok(_) => Finding::works(format!("the account may read {name}")),
        Err(error) => refusal(&error, &format!("Give the account the permission read for {name}.")),
    }
}

/// Returns why a queue is down. Such a queue looks like an empty one without consumers, until somebody reads it.
async fn why_down(connection: &Connection, name: &ShortString) -> Option<Flaw> {
    let channel = connection.create_channel().await.ok()?;
    // A busy queue also shows no message and no consumer, and a message taken from it would return out of order.
    let queue = timeout(DOWN_ANSWER_MAX, inspect(&channel, name)).await.ok()?.ok()?;
    if queue.message_count() > 0 || queue.consumer_count() > 0 {
        return None;
    }
    let error = channel.basic_get(name.clone(), BasicGetOptions::default()).await.err();
    // If a message has arrived just now, this returns it to the head of the queue.
    let _ = channel.close(200, "done".into()).await;
    Failure::from_reading(name.as_str(), &error?).flaw()
}

/// Tries the queue of requests. A manager that cannot use it reports a fault, and does all its other work.
async fn answering(connection: &Connection, topology: &Topology) -> Finding {
    let name = topology.requests();
    let tried = async {
        if try_reading(connection, name).await? {
            return Ok(format!("the queue {name} exists, and the account may read it"));
        }
        // No queue has a negative length, so none is created.
        let mut arguments = FieldTable::default();
        arguments.insert("x-max-length".into(), AMQPValue::LongLongInt(-1));
        match declare_one(connection, name, QueueDeclareOptions::durable(), arguments).await {
            Err(error) if code(&error) != Some(PRECONDITION_FAILED) => Err(error),
            _ => Ok(format!("the queue {name} can be created and read")),
        }
    };
    match tried.await {
        Ok(what) => Finding::works(what),
        Err(error) => {
            let is_refused = code(&error) == Some(ACCESS_REFUSED);
            let remedy = if is_refused { sentence(&topology.requests_remedy()) } else { HEALTH_REMEDY.to_owned() };
            Finding::warning(format!("the manager cannot answer scrapers: {}", explain(&error)), remedy)
        }
    }
}

/// Fails if the account may not read a queue. Otherwise returns whether the queue exists.
async fn try_reading(connection: &Connection, name: &ShortString) -> Result<bool, lapin::Error> {
    let mut arguments = FieldTable::default();
    // A priority must be a number, so no message is delivered.
    arguments.insert("x-priority".into(), AMQPValue::LongString("check".into()));
    let consumed = async {
        let channel = connection.create_channel().await?;
        channel.basic_consume(name.clone(), "".into(), BasicConsumeOptions::default(), arguments).await
    };
    match consumed.await {
        Err(error) if code(&error) == Some(NOT_FOUND) => Ok(false),
        Err(error) if code(&error) != Some(PRECONDITION_FAILED) => Err(error),
        _ => Ok(true),
    }
}

/// Deletes a mark that no scraper uses, which needs the same permission as setting one.
async fn marking(connection: &Connection, topology: &Topology) -> Option<Finding> {
    let name = mark::exchange(topology, "check").ok()?;
    let deleted =
        async { connection.create_channel().await?.exchange_delete(name, ExchangeDeleteOptions::default()).await };
    let error = deleted.await.err()?;
    let remedy = format!(
        "List this scraper in `manager.scrapers`. Or give the account the permissions configure and read for names \
         that begin with {0}.mark., and write for {0}.",
        topology.queue()
    );
    Some(Finding::warning(format!("the scraper cannot notice a deleted queue: {}", explain(&error)), remedy))
}

async fn publishing(connection: &Connection) -> Finding {
    tokio::select! {
        confirmed = timeout(REPLY_TIMEOUT, probe::publish_unroutable(connection)) => match confirmed {
            Ok(Ok(())) => Finding::works("the account may publish"),
            Ok(Err(error)) => refusal(&error, "Give the account the permission write for amq.default."),
            Err(_) => Finding::fault("the broker did not confirm a message in time", HEALTH_REMEDY),
        },
        () = probe::blocked(connection) => Finding::fault(
            "the broker blocks publishers: it is short of memory or disk",
            probe::BLOCKED_REMEDY,
        ),
    }
}

/// Returns the fault for a request that failed. `remedy` applies if the account lacks a right.
fn refusal(error: &lapin::Error, remedy: &str) -> Finding {
    Finding::fault(explain(error), if code(error) == Some(ACCESS_REFUSED) { remedy } else { HEALTH_REMEDY })
}
