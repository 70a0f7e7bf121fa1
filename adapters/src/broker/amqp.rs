//! The queue in RabbitMQ (3.10 or later), by AMQP 0-9-1.
//!
//! The queue and its dead-letter queue `NAME.dead` are durable quorum queues. Messages are persistent, mandatory and
//! confirmed. To reject a message, the consumer copies it to the dead-letter queue, with the reason and the time in
//! headers, and then acknowledges it.
//!
//! Publishing and consuming use separate connections. Each reconnects for ever, with backoff. Without a connection,
//! [`Broker::publish`] fails at once.

mod confirms;
mod consumer;
mod dead;
mod dial;
mod headers;
mod link;
mod publisher;
mod reactor;
mod topology;
mod unsettled;

use std::{
    net::Ipv6Addr,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::future::BoxFuture;
use lapin::uri::AMQPUri;
use tokio::time::timeout;
use url::{Host, Url};

use self::{
    consumer::AmqpConsumer,
    link::Link,
    publisher::Publisher,
    topology::{Topology, explain},
};
use super::{Broker, BrokerError, BrokerFuture, Consumer, DeadLetter, Depth, Message};
use crate::tls::Tls;

/// Label of this broker in metrics.
const NAME: &str = "amqp";

/// First and longest wait before another attempt to connect or subscribe. A connection that lasted longer resets the
/// backoff.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// Longest wait for the answer to one request. RabbitMQ may take seconds to elect the leader of a new queue.
const REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// Heartbeat in seconds, unless the URL sets `heartbeat`. A connection counts as lost after twice that time without
/// data.
const HEARTBEAT_S: u16 = 10;

/// Largest frame in bytes; RabbitMQ's own default. lapin allocates 32 frames of the negotiated size for each direction,
/// and the process aborts if that fails.
const FRAME_SIZE_MAX: u32 = 128 << 10;

/// One queue in RabbitMQ, with its dead-letter queue.
pub struct AmqpBroker {
    uri: AMQPUri,
    topology: Topology,
    tls: Tls,
    publisher: Arc<Publisher>,
    /// The connection of all consumers, opened for the first.
    consuming: OnceLock<Arc<Link>>,
}

impl AmqpBroker {
    /// Starts to connect to `amqp[s]://USER:PASSWORD@HOST:PORT/VHOST`, and returns at once.
    ///
    /// With `amqps`, the server needs a certificate that `tls` trusts. Without a virtual host, `/` is used, which can
    /// also be written as `%2f`. Needs a tokio runtime.
    ///
    /// # Errors
    /// [`BrokerError::Configuration`] for a URL or a queue name that cannot be used.
    pub fn open(url: &str, queue: &str, tls: Tls) -> Result<Self, BrokerError> {
        let uri = parse(url)?;
        let topology = Topology::new(queue)?;
        let link = Link::spawn(uri.clone(), topology.clone(), tls.clone(), "publish");
        let publisher = Arc::new(Publisher::new(link, topology.clone()));
        Ok(Self { uri, topology, tls, publisher, consuming: OnceLock::new() })
    }
}

impl Broker for AmqpBroker {
    fn publish<'a>(&'a self, message: &'a Message) -> BrokerFuture<'a, ()> {
        Box::pin(self.publisher.publish(message))
    }

    fn consume(&self, prefetch: u16) -> BrokerFuture<'_, Box<dyn Consumer>> {
        Box::pin(async move {
            if prefetch == 0 {
                return Err(BrokerError::Configuration("a prefetch of 0 would be unlimited".into()));
            }
            let link = self
                .consuming
                .get_or_init(|| {
                    Arc::new(Link::spawn(self.uri.clone(), self.topology.clone(), self.tls.clone(), "consume"))
                })
                .clone();
            Ok(Box::new(AmqpConsumer::spawn(link, self.topology.clone(), self.publisher.clone(), prefetch))
                as Box<dyn Consumer>)
        })
    }

    fn depth(&self) -> BrokerFuture<'_, Depth> {
        Box::pin(async move {
            let connection = self.publisher.link.connection()?;
            match timeout(REPLY_TIMEOUT, async { self.topology.declare(&connection.open_channel().await?).await }).await
            {
                Ok(depth) => depth.map_err(|error| BrokerError::Disconnected(explain(&error))),
                Err(_) => Err(BrokerError::Disconnected("the broker did not answer in time".into())),
            }
        })
    }

    fn dead_letters<'a>(&'a self, id: Option<&'a str>, limit: usize) -> BrokerFuture<'a, Vec<DeadLetter>> {
        Box::pin(dead::list(&self.publisher, &self.topology, id, limit))
    }

    fn bury<'a>(&'a self, message: &'a Message, reason: &'a str) -> BrokerFuture<'a, ()> {
        Box::pin(self.publisher.bury(message, reason))
    }

    fn replay<'a>(&'a self, id: Option<&'a str>) -> BrokerFuture<'a, u64> {
        Box::pin(dead::replay(&self.publisher, &self.topology, id))
    }

    fn discard<'a>(&'a self, id: Option<&'a str>) -> BrokerFuture<'a, u64> {
        Box::pin(dead::discard(&self.publisher, &self.topology, id))
    }

    fn expire(&self, before_ms: i64, letters_max: u64) -> BrokerFuture<'_, u64> {
        self.expire_since(i64::MIN, before_ms, letters_max)
    }

    fn expire_since(&self, since_ms: i64, before_ms: i64, letters_max: u64) -> BrokerFuture<'_, u64> {
        Box::pin(dead::expire(&self.publisher, &self.topology, since_ms, before_ms, letters_max))
    }

    fn health(&self) -> Result<(), BrokerError> {
        self.publisher.link.health()?;
        self.consuming.get().map_or(Ok(()), |link| link.health())
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // The consumers' connection first, because rejecting a message publishes it on the other.
            if let Some(link) = self.consuming.get() {
                link.close().await;
            }
            self.publisher.link.close().await;
        })
    }
}

fn parse(url: &str) -> Result<AMQPUri, BrokerError> {
    let configuration = |error: String| BrokerError::Configuration(format!("AMQP URL: {error}"));
    let mut uri: AMQPUri = url.parse().map_err(configuration)?;
    let parsed = Url::parse(url).map_err(|error| configuration(error.to_string()))?;
    // lapin's parser reads an IPv6 address as a missing host, and a missing host as localhost.
    match parsed.host() {
        Some(Host::Ipv6(address)) => uri.authority.host = Ipv6Addr::to_string(&address),
        Some(_) => {}
        None => return Err(configuration("no host".into())),
    }
    if uri.vhost.is_empty() {
        uri.vhost = "/".into();
    }
    uri.query.heartbeat.get_or_insert(HEARTBEAT_S);
    // Without a value, or with 0, the broker would set the limit.
    let frame_size = uri.query.frame_max.filter(|size| *size > 0).unwrap_or(FRAME_SIZE_MAX);
    uri.query.frame_max = Some(frame_size.min(FRAME_SIZE_MAX));
    Ok(uri)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_host_port_and_virtual_host() {
        let uri = parse("amqp://me:p%40ss@broker:5673/%2f").unwrap();
        assert_eq!((uri.authority.host.as_str(), uri.authority.port, uri.vhost.as_str()), ("broker", 5673, "/"));
        assert_eq!(uri.authority.userinfo.password, "p@ss");
        assert_eq!(uri.query.heartbeat, Some(HEARTBEAT_S));
        assert_eq!(parse("amqp://broker/").unwrap().vhost, "/");
        assert_eq!(parse("amqp://broker").unwrap().vhost, "/");
        assert_eq!(parse("amqps://broker/orders?heartbeat=30").unwrap().query.heartbeat, Some(30));
    }

    #[test]
    fn an_ipv6_address_is_not_taken_for_localhost() {
        assert_eq!(parse("amqp://[2001:db8::1]:5672").unwrap().authority.host, "2001:db8::1");
    }

    #[test]
    fn a_url_without_a_host_is_refused() {
        for url in ["amqp:", "amqp://", "amqp:///vhost", "http://broker"] {
            assert!(matches!(parse(url), Err(BrokerError::Configuration(_))), "{url}");
        }
    }

    #[tokio::test]
    async fn open_returns_without_a_broker_and_reports_it() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        drop(listener);
        let broker = AmqpBroker::open(&format!("amqp://127.0.0.1:{port}"), "items", Tls::new(None).unwrap()).unwrap();
        assert!(matches!(broker.health(), Err(BrokerError::Disconnected(_))));
        let message = Message { id: "1".into(), content_type: "text/plain".into(), body: "x".into() };
        assert!(matches!(broker.publish(&message).await, Err(BrokerError::Disconnected(_))));
        assert!(matches!(broker.depth().await, Err(BrokerError::Disconnected(_))));
        assert!(matches!(broker.consume(0).await, Err(BrokerError::Configuration(_))));
        broker.close().await;
        assert!(matches!(broker.publish(&message).await, Err(BrokerError::Disconnected(_))));
    }
}
