//! A connection to RabbitMQ that reconnects for ever.
//!
//! The URL may name several hosts, and lapin would reconnect only to the same one.

use std::{sync::Arc, time::Duration};

use futures_util::StreamExt as _;
use lapin::{Channel, Connection, Event, uri::AMQPUri};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{
    BACKOFF_MAX, BACKOFF_MIN, NAME, REPLY_TIMEOUT, address,
    confirms::Confirms,
    dial::{self, SocketGuard},
    failure::Failure,
    topology::{Topology, explain},
};
use crate::{backoff::Backoff, broker::BrokerError, finding::Flaw, task, tls::Tls};

/// Time between checks whether a connection is still open. lapin does not announce every end.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A connection that a background task opens, watches and reopens. Dropping it ends the task.
pub(super) struct Link {
    state: watch::Receiver<LinkState>,
    /// Why a consumer cannot subscribe although there is a connection.
    pub(super) refusal: watch::Sender<Option<Failure>>,
    stop: CancellationToken,
    _stop_on_drop: DropGuard,
}

/// One connection, from handshake to loss.
pub(super) struct OpenConnection {
    pub(super) connection: Arc<Connection>,
    pub(super) messages: Confirms,
    /// Separate from `messages`, so that one missing or stalled queue does not affect the other queue.
    pub(super) dead_letters: Confirms,
    pub(super) socket: SocketGuard,
    /// RabbitMQ's reason for the latest block, such as "low on disk".
    alarm: watch::Sender<Option<String>>,
}

enum LinkState {
    /// The latest attempt to connect has failed, or the first is under way.
    Down(Failure),
    /// The connection was lost for this reason, and no attempt has failed since.
    Lost(String),
    Up(Arc<OpenConnection>),
    Closed,
}

impl Link {
    /// Starts to connect and returns at once. RabbitMQ shows `purpose` in its list of connections.
    pub(super) fn spawn(uris: Vec<AMQPUri>, topology: Topology, tls: Tls, purpose: &'static str) -> Self {
        let (sender, state) = watch::channel(LinkState::Down("connecting".to_owned().into()));
        let stop = CancellationToken::new();
        let supervisor = Supervisor { uris, topology, tls, purpose, state: sender, stop: stop.clone() };
        task::spawn(supervisor.run());
        Self { state, refusal: watch::Sender::default(), _stop_on_drop: stop.clone().drop_guard(), stop }
    }

    /// Returns the connection if it is open now.
    pub(super) fn connection(&self) -> Result<Arc<OpenConnection>, BrokerError> {
        match &*self.state.borrow() {
            LinkState::Up(connection) if connection.is_open() => Ok(connection.clone()),
            LinkState::Up(_) => Err(BrokerError::Disconnected("the connection was lost".into())),
            LinkState::Down(Failure { reason, .. }) | LinkState::Lost(reason) => {
                Err(BrokerError::Disconnected(reason.clone()))
            }
            LinkState::Closed => Err(BrokerError::Disconnected("closed".into())),
        }
    }

    /// Waits for an open connection. After [`Link::close`], waits for ever.
    pub(super) async fn connected(&self) -> Arc<OpenConnection> {
        let mut state = self.state.clone();
        loop {
            if let LinkState::Up(connection) = &*state.borrow_and_update()
                && connection.is_open()
            {
                return connection.clone();
            }
            if state.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns an error while there is no connection, and while RabbitMQ blocks publishers or refuses consumers.
    pub(super) fn health(&self) -> Result<(), BrokerError> {
        self.connection()?.check_blocked()?;
        self.refusal.borrow().clone().map_or(Ok(()), |refusal| Err(BrokerError::Disconnected(refusal.reason)))
    }

    /// Returns the present failure, if its kind is known.
    pub(super) fn diagnosis(&self) -> Option<Flaw> {
        match &*self.state.borrow() {
            LinkState::Down(failure) => failure.flaw(),
            // RabbitMQ ends the connection at each attempt to read a queue that is down.
            LinkState::Up(_) | LinkState::Lost(_) => self.refusal.borrow().as_ref()?.flaw(),
            LinkState::Closed => None,
        }
    }

    /// Closes the connection, and returns when it is closed or after twice [`REPLY_TIMEOUT`].
    pub(super) async fn close(&self) {
        self.stop.cancel();
        let mut state = self.state.clone();
        // An error means that the background task has ended, and the connection with it.
        let _ = timeout(REPLY_TIMEOUT * 2, state.wait_for(|state| matches!(state, LinkState::Closed))).await;
    }
}

impl OpenConnection {
    /// Opens a channel without confirms.
    pub(super) async fn open_channel(&self) -> Result<Channel, lapin::Error> {
        self.connection.create_channel().await
    }

    /// Returns an error while RabbitMQ blocks publishers because it is short of memory or disk. Meanwhile lapin writes
    /// nothing, so a publication would only time out.
    pub(super) fn check_blocked(&self) -> Result<(), BrokerError> {
        self.why_blocked().map_or(Ok(()), |reason| Err(BrokerError::Disconnected(reason)))
    }

    /// Returns the reason while RabbitMQ blocks this connection.
    pub(super) fn why_blocked(&self) -> Option<String> {
        self.connection.status().blocked().then(|| {
            let alarm = self.alarm.borrow();
            format!("the broker blocks publishers: {}", alarm.as_deref().unwrap_or("it is short of memory or disk"))
        })
    }

    /// Ends the connection without waiting for the server. The link then connects to the next host.
    pub(super) fn abandon(&self) {
        self.socket.shut_down();
    }

    pub(super) fn is_open(&self) -> bool {
        self.connection.status().connected()
    }
}

/// The background task of a [`Link`].
struct Supervisor {
    uris: Vec<AMQPUri>,
    topology: Topology,
    tls: Tls,
    purpose: &'static str,
    state: watch::Sender<LinkState>,
    stop: CancellationToken,
}

impl Supervisor {
    async fn run(self) {
        let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX);
        let mut is_first = true;
        let mut turn = 0;
        while let Some(attempt) = self.stop.run_until_cancelled(self.connect_to_any(&mut turn)).await {
            let (reason, state) = match attempt {
                Ok(connection) => {
                    if !std::mem::replace(&mut is_first, false) {
                        metrics::counter!("symphony_broker_reconnects_total", "broker" => NAME).increment(1);
                    }
                    let since = Instant::now();
                    let connection = Arc::new(connection);
                    self.state.send_replace(LinkState::Up(connection.clone()));
                    let Some(reason) = self.stop.run_until_cancelled(lost(&connection)).await else {
                        close(&connection.connection).await;
                        break;
                    };
                    if since.elapsed() > BACKOFF_MAX {
                        backoff.reset();
                    }
                    (reason.clone(), LinkState::Lost(reason))
                }
                Err(failure) => (failure.reason.clone(), LinkState::Down(failure)),
            };
            let wait = backoff.next_wait();
            tracing::warn!(purpose = self.purpose, reason, ?wait, "no connection to the broker");
            self.state.send_replace(state);
            if self.stop.run_until_cancelled(sleep(wait)).await.is_none() {
                break;
            }
        }
        self.state.send_replace(LinkState::Closed);
    }

    /// Tries each host once, from the one whose `turn` it is. After a lost connection, that is the next host.
    async fn connect_to_any(&self, turn: &mut usize) -> Result<OpenConnection, Failure> {
        let mut failures = Vec::new();
        for (index, uri) in self.uris.iter().enumerate().cycle().skip(*turn).take(self.uris.len()) {
            *turn = index + 1;
            let host = address::host_and_port(uri);
            match self.connect(uri).await {
                Ok(connection) => {
                    for Failure { reason, .. } in &failures {
                        tracing::warn!(reason, "a host of the broker cannot be used");
                    }
                    tracing::info!(purpose = self.purpose, host, "connected to the broker");
                    return Ok(connection);
                }
                Err(failure) if self.uris.len() == 1 => return Err(failure),
                Err(failure) => failures.push(Failure { reason: format!("{host}: {}", failure.reason), ..failure }),
            }
        }
        Err(Failure::join(failures))
    }

    /// Connects and declares the queues.
    async fn connect(&self, uri: &AMQPUri) -> Result<OpenConnection, Failure> {
        let name = format!("symphony {} {}", self.topology.queue(), self.purpose);
        let dialled = dial::connect(uri, &name, &self.tls).await;
        let (connection, socket) = dialled.map_err(|error| Failure::from_login(&error))?;
        let declared = timeout(REPLY_TIMEOUT, self.topology.declare(&connection));
        let reason = match declared.await {
            Ok(Ok(())) => {
                let connection = Arc::new(connection);
                return Ok(OpenConnection {
                    messages: Confirms::spawn(&connection),
                    dead_letters: Confirms::spawn(&connection),
                    connection,
                    socket,
                    alarm: watch::Sender::default(),
                });
            }
            Ok(Err(reason)) => reason,
            Err(_) => "the broker did not declare the queues in time".into(),
        };
        close(&connection).await;
        Err(reason.into())
    }
}

/// Waits until the connection is lost, and returns the reason.
async fn lost(connection: &OpenConnection) -> String {
    let mut events = std::pin::pin!(connection.connection.events_listener());
    let mut check = interval(CHECK_INTERVAL);
    check.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut reason = "the connection was lost".to_owned();
    while connection.is_open() {
        tokio::select! {
            event = events.next() => match event {
                // A soft error ends only its channel.
                Some(Event::Error(error)) if !error.is_amqp_soft_error() => reason = explain(&error),
                Some(Event::ConnectionBlocked(why)) => {
                    tracing::warn!(why, "the broker blocks publishers");
                    connection.alarm.send_replace(Some(why));
                }
                Some(Event::ConnectionUnblocked) => tracing::info!("the broker accepts messages again"),
                Some(_) => {}
                None => break,
            },
            _ = check.tick() => {}
        }
    }
    reason
}

pub(super) async fn close(connection: &Connection) {
    match timeout(REPLY_TIMEOUT, connection.close(200, "closed".into())).await {
        Ok(Ok(())) => tracing::debug!("closed the connection to the broker"),
        Ok(Err(error)) => tracing::debug!(%error, "the connection to the broker was lost before it was closed"),
        Err(_) => tracing::warn!("the broker did not confirm in time that the connection is closed"),
    }
}
