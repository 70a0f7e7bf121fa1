//! A pool of connections.
//!
//! sqlx's pool knows one server, and reports every failure to connect as a timeout. This one follows a failover, and
//! reports the cause.

use std::{
    collections::VecDeque,
    future::pending,
    mem,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{
    runtime::Handle,
    sync::{Notify, OwnedSemaphorePermit, Semaphore},
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{DatabaseError, connection::Connection, connector::Connector};
use crate::task;

/// Longest wait for a connection.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest wait for an idle connection to answer, and for a connection to close.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(2);

/// Time after which an unused connection is closed. It is short, because other processes may wait for its place in a
/// pooler: by default, PgBouncer has 20 for all of them.
const IDLE_TIME_MAX: Duration = Duration::from_secs(15);

/// Age after which a connection is replaced, so that a changed address or certificate takes effect.
const AGE_MAX: Duration = Duration::from_secs(30 * 60);

/// Age after which PostgreSQL's plans are made anew. By itself, it keeps a plan until the table is analysed again. A plan that
/// was made for a few rows would meanwhile read all rows of a table that has grown.
const PLAN_AGE_MAX: Duration = Duration::from_secs(5);

pub(super) struct Pool {
    pub(super) connector: Connector,
    /// One permit for each caller that has or seeks a connection. Further callers wait in order.
    turns: Arc<Semaphore>,
    /// One permit for each connection, from the attempt to open it until it is closed.
    slots: Arc<Semaphore>,
    state: Mutex<State>,
    returned: Notify,
    closed: CancellationToken,
}

#[derive(Default)]
struct State {
    /// Unused connections with the time of their return, the latest last.
    idle: VecDeque<(Open, Instant)>,
    /// Number of connections that are in use.
    busy: usize,
    /// Connections of an earlier generation are not used again.
    generation: u64,
    /// The server of this generation.
    server: usize,
}

struct Open {
    connection: Connection,
    generation: u64,
    opened_at: Instant,
    /// No plan of the connection is older than this.
    plans_since: Instant,
    slot: OwnedSemaphorePermit,
}

/// A connection that is in use. It returns to the pool when it is dropped.
pub(super) struct Pooled {
    /// None only while this is dropped.
    open: Option<Open>,
    pool: Arc<Pool>,
    /// If false, the connection is closed instead.
    pub(super) is_reusable: bool,
    /// Whether the pool has run the caller's first statement.
    pub(super) has_begun: bool,
    turn: Option<OwnedSemaphorePermit>,
}

impl Pool {
    pub(super) fn new(connector: Connector) -> Arc<Self> {
        let permits = || Arc::new(Semaphore::new(connector.connections_max() as usize));
        let turns = permits();
        let slots = permits();
        let closed = CancellationToken::new();
        Arc::new(Self { connector, turns, slots, state: Mutex::default(), returned: Notify::new(), closed })
    }

    /// Returns a connection. With PostgreSQL, the server has just answered on it. The pool may check that with `begin`, the
    /// start of the caller's transaction, which spares a ping.
    pub(super) async fn acquire(self: &Arc<Self>, begin: Option<&'static str>) -> Result<Pooled, DatabaseError> {
        let mut failure = None;
        let acquire = async {
            let turn = Arc::clone(&self.turns).acquire_owned().await.map_err(|_| closed())?;
            let mut pooled = self.idle_or_new(begin, &mut failure).await?;
            pooled.turn = Some(turn);
            Ok(pooled)
        };
        let acquired = timeout(ACQUIRE_TIMEOUT, acquire).await;
        let late = || DatabaseError::Unavailable(format!("no connection within {ACQUIRE_TIMEOUT:?}"));
        acquired.unwrap_or_else(|_| Err(failure.unwrap_or_else(late)))
    }

    /// Replaces all connections, each as soon as it is unused.
    pub(super) fn renew(&self) {
        self.lock().renew();
    }

    /// Closes all connections. Waits a moment for those that are in use.
    pub(super) async fn close(&self) {
        self.closed.cancel();
        self.turns.close();
        self.renew();
        if timeout(ACQUIRE_TIMEOUT, self.slots.acquire_many(self.connector.connections_max())).await.is_err() {
            tracing::debug!("a connection to the database is still in use");
        }
    }

    /// Returns the connection that is available first. If the server takes no further connection, sets `failure` and
    /// waits for one that is in use.
    async fn idle_or_new(
        self: &Arc<Self>,
        begin: Option<&'static str>,
        failure: &mut Option<DatabaseError>,
    ) -> Result<Pooled, DatabaseError> {
        let mut new = pin!(async {
            let error = match self.connect().await {
                Err(error) if self.lock().has_connections() => error,
                result => return result,
            };
            *failure = Some(error);
            pending().await
        });
        loop {
            let mut returned = pin!(self.returned.notified());
            returned.as_mut().enable();
            if let Some(pooled) = self.take_idle(begin).await {
                return Ok(pooled);
            }
            tokio::select! {
                biased;
                () = returned => {}
                result = &mut new => return result,
            }
        }
    }

    async fn take_idle(self: &Arc<Self>, begin: Option<&'static str>) -> Option<Pooled> {
        let (open, _) = self.lock().idle.pop_back()?;
        let mut pooled = self.lend(open);
        // A connection to a file cannot break while it is unused, and a ping would wake its thread.
        if self.connector.is_sqlite() {
            return Some(pooled);
        }
        pooled.is_reusable = false;
        if let Ok(Ok(has_begun)) = timeout(ROUND_TRIP_MAX, pooled.open.as_mut()?.probe(begin)).await {
            pooled.is_reusable = true;
            pooled.has_begun = has_begun;
            return Some(pooled);
        }
        // The other connections lead to the same server, and each would cost another wait.
        self.renew();
        None
    }

    /// Opens a connection in a task of its own. The search through several servers may outlast the caller, and then the
    /// next caller gets the connection.
    async fn connect(self: &Arc<Self>) -> Result<Pooled, DatabaseError> {
        let slot = Arc::clone(&self.slots).acquire_owned().await.map_err(|_| closed())?;
        let pool = Arc::clone(self);
        let connecting = task::spawn(async move {
            let connected = pool.closed.run_until_cancelled(Box::pin(pool.connector.connect())).await;
            // An operator can repair even a wrong password, and the request is not at fault.
            let (connection, server) =
                connected.ok_or_else(closed)?.map_err(|obstacle| DatabaseError::Unavailable(obstacle.to_string()))?;
            let generation = pool.lock().generation_of(server);
            let now = Instant::now();
            Ok(pool.lend(Open { connection, generation, opened_at: now, plans_since: now, slot }))
        });
        connecting.await.map_err(|_| closed())?
    }

    fn lend(self: &Arc<Self>, open: Open) -> Pooled {
        self.lock().busy += 1;
        Pooled { open: Some(open), pool: Arc::clone(self), is_reusable: true, has_begun: false, turn: None }
    }

    fn take_back(&self, mut open: Open, is_reusable: bool) {
        open.connection.shrink_buffers();

        let mut state = self.lock();
        state.busy -= 1;
        // SQLite's connections never expire, because opening one can wake a sleeping disk: under root, SQLite then sets the
        // owner of its log file.
        let has_passed = |since: Instant, limit| !self.connector.is_sqlite() && since.elapsed() > limit;
        let is_current = open.generation == state.generation && !has_passed(open.opened_at, AGE_MAX);
        if is_reusable && is_current && !self.closed.is_cancelled() {
            state.idle.push_back((open, Instant::now()));
            self.returned.notify_one();
        } else {
            open.close();
        }
        while let Some((unused, _)) = state.idle.pop_front_if(|(_, since)| has_passed(*since, IDLE_TIME_MAX)) {
            unused.close();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn renew(&mut self) {
        self.generation += 1;
        self.idle.drain(..).for_each(|(open, _)| open.close());
    }

    /// Returns the generation of a new connection. All connections of a generation lead to one server.
    fn generation_of(&mut self, server: usize) -> u64 {
        if mem::replace(&mut self.server, server) != server {
            self.renew();
        }
        self.generation
    }

    fn has_connections(&self) -> bool {
        self.busy > 0 || !self.idle.is_empty()
    }
}

impl Open {
    /// Makes one round trip to PostgreSQL. Returns whether it has run `begin`.
    async fn probe(&mut self, begin: Option<&'static str>) -> sqlx::Result<bool> {
        if self.plans_since.elapsed() > PLAN_AGE_MAX {
            self.plans_since = Instant::now();
            return self.connection.script("DISCARD PLANS").await.map(|_| false);
        }
        match begin {
            Some(begin) => self.connection.script(begin).await.map(|_| true),
            None => self.connection.ping().await.map(|()| false),
        }
    }

    /// Closes the connection in the background.
    fn close(self) {
        if Handle::try_current().is_ok() {
            task::spawn(async move {
                // After the timeout, the socket is closed without a word to the server.
                let _ = timeout(ROUND_TRIP_MAX, self.connection.close()).await;
                drop(self.slot);
            });
        }
    }
}

impl Pooled {
    pub(super) fn connection(&mut self) -> Result<&mut Connection, DatabaseError> {
        self.open.as_mut().map(|open| &mut open.connection).ok_or_else(closed)
    }
}

impl Drop for Pooled {
    fn drop(&mut self) {
        if let Some(open) = self.open.take() {
            self.pool.take_back(open, self.is_reusable);
        }
    }
}

fn closed() -> DatabaseError {
    DatabaseError::Unavailable("its connections are closed".into())
}
