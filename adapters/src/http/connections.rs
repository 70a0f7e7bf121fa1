//! The open connections of a server.
//!
//! Their number is limited, but a new client is never refused. Instead, the server closes a connection that makes no
//! progress. It therefore still answers health checks when many clients stall.

use std::{
    collections::HashMap,
    io::{self, IoSlice},
    net::{IpAddr, Ipv6Addr, SocketAddr},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::body::HttpBody;
use hyper::body::{Frame, SizeHint};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    task::Id,
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use crate::descriptors;

/// The part of an IPv6 address that identifies a client. A client can choose the other 64 bits.
const IPV6_PREFIX: u128 = !0 << 64;
/// The connections of one server may take an eighth of the file descriptors, because the role `dev` runs six servers.
const DESCRIPTORS_PART: usize = 8;

/// Returns `wanted` connections, or fewer if they would not leave enough file descriptors for the rest of the process.
pub(super) fn descriptors_share(wanted: usize) -> usize {
    let descriptors = descriptors::limit().and_then(|limit| usize::try_from(limit).ok());
    descriptors.map_or(wanted, |limit| (limit / DESCRIPTORS_PART).clamp(1, wanted))
}

/// The open connections, by the task that serves each.
#[derive(Debug, Default)]
pub(super) struct Connections(HashMap<Id, Arc<Activity>>);

impl Connections {
    pub(super) fn insert(&mut self, task: Id, activity: Arc<Activity>) {
        self.0.insert(task, activity);
    }

    pub(super) fn remove(&mut self, task: Id) {
        self.0.remove(&task);
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether `limit` connections are open. Event streams do not count, because they have their own limit.
    pub(super) fn is_full(&self, limit: usize) -> bool {
        self.len() >= limit && self.requests().count() >= limit
    }

    fn requests(&self) -> impl Iterator<Item = (&Id, &Arc<Activity>)> {
        self.0.iter().filter(|(_, activity)| !activity.state().is_event_stream)
    }

    /// Closes the connection that has been without progress longest, among those of the client address that has the
    /// most.
    ///
    /// A client that floods the server therefore loses its own connections, not those of others.
    pub(super) fn close_one(&mut self) {
        let mut by_client: HashMap<IpAddr, (usize, Instant, Id)> = HashMap::new();
        for (task, activity) in self.requests() {
            let progress = activity.state().progress;
            let (count, oldest, victim) = by_client.entry(activity.client).or_insert((0, progress, *task));
            *count += 1;
            if progress < *oldest {
                *oldest = progress;
                *victim = *task;
            }
        }
        // The client with the most connections. Among equals, the one whose connection has been without progress longest.
        let most = by_client.into_values().max_by(|one, other| one.0.cmp(&other.0).then(other.1.cmp(&one.1)));
        if let Some(activity) = most.and_then(|(_, _, task)| self.0.remove(&task)) {
            activity.close("full");
        }
    }

    /// Closes connections whose client has not sent or received a byte for `timeout`, while the server was waiting for
    /// it.
    pub(super) fn close_stalled(&mut self, timeout: Duration) {
        self.0.retain(|_, activity| {
            let ActivityState { progress, wait, .. } = *activity.state();
            let is_stalled = wait != Wait::None && progress.elapsed() >= timeout;
            if is_stalled {
                activity.close("stalled");
            }
            !is_stalled
        });
    }

    /// Limits the memory of responses that clients do not read.
    ///
    /// A response counts if its client has not received any of it for `age_min`. Connections are closed until these
    /// responses take at most `size_max` bytes. Those without progress longest are closed first.
    pub(super) fn limit_unread(&mut self, size_max: u64, age_min: Duration) {
        let states = self.0.iter().map(|(task, activity)| (*task, *activity.state()));
        let is_unread = |state: &ActivityState| state.wait == Wait::Receive && state.progress.elapsed() >= age_min;
        let mut unread: Vec<_> = states.filter(|(_, state)| is_unread(state)).collect();
        unread.sort_unstable_by_key(|(_, state)| state.progress);
        let mut size: u64 = unread.iter().map(|(_, state)| state.response_size).sum();
        for (task, state) in unread {
            if size <= size_max {
                return;
            }
            size -= state.response_size;
            if let Some(activity) = self.0.remove(&task) {
                activity.close("memory");
            }
        }
    }
}

/// The progress of one connection, which decides whether it is closed.
#[derive(Debug)]
pub(super) struct Activity {
    client: IpAddr,
    state: Mutex<ActivityState>,
    closed: CancellationToken,
}

#[derive(Clone, Copy, Debug)]
struct ActivityState {
    /// When the client last sent or received data, or when the server began to wait for it.
    progress: Instant,
    wait: Wait,
    /// Size of the latest response in bytes, if all of it is in memory; 0 if it is streamed.
    response_size: u64,
    is_event_stream: bool,
}

impl ActivityState {
    /// Records progress, and what the server waits for now.
    fn set(&mut self, wait: Wait) {
        self.progress = Instant::now();
        self.wait = wait;
    }
}

/// What the server expects from the client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    None,
    /// To send more of the request's body.
    Send,
    /// To receive more of the response. Meanwhile, data that the client sends does not count as progress.
    Receive,
}

impl Activity {
    pub(super) fn new(remote: SocketAddr) -> Arc<Self> {
        let client = match remote.ip().to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & IPV6_PREFIX).into(),
            address @ IpAddr::V4(_) => address,
        };
        let state = Mutex::new(ActivityState {
            progress: Instant::now(),
            wait: Wait::None,
            response_size: 0,
            is_event_stream: false,
        });
        Arc::new(Self { client, state, closed: CancellationToken::new() })
    }

    /// Runs a connection until it ends or is closed by this module. Returns whether it ended by itself.
    pub(super) async fn run(&self, connection: impl Future<Output = ()>) -> bool {
        self.closed.run_until_cancelled(connection).await.is_some()
    }

    fn state(&self) -> MutexGuard<'_, ActivityState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that data was received.
    fn received(&self) {
        let mut state = self.state();
        if state.wait != Wait::Receive {
            state.progress = Instant::now();
        }
    }

    /// Records whether a write has to wait for the client.
    fn sent(&self, is_pending: bool) {
        let mut state = self.state();
        match (state.wait, is_pending) {
            (Wait::Receive, true) => {}
            (_, true) => state.set(Wait::Receive),
            (_, false) => state.set(Wait::None),
        }
    }

    /// Records whether a handler waits for more of the request's body.
    fn reads_body(&self, is_pending: bool) {
        let mut state = self.state();
        match (state.wait, is_pending) {
            (Wait::None, true) => state.set(Wait::Send),
            (Wait::Send, false) => state.set(Wait::None),
            _ => {}
        }
    }

    /// Records the size of a response before it is sent.
    pub(super) fn responds(&self, body: &impl HttpBody) {
        self.state().response_size = body.size_hint().exact().unwrap_or_default();
    }

    /// Records that the response is an event stream, of which the server buffers up to `buffer_size` bytes.
    pub(super) fn streams_events(&self, buffer_size: u64) {
        let mut state = self.state();
        state.is_event_stream = true;
        state.response_size = buffer_size;
    }

    fn close(&self, reason: &'static str) {
        metrics::counter!("symphony_http_connections_closed_total", "reason" => reason).increment(1);
        self.closed.cancel();
    }
}

/// A TCP stream that records its progress.
#[derive(Debug)]
pub(super) struct TrackedStream {
    tcp: TcpStream,
    activity: Arc<Activity>,
}

impl TrackedStream {
    pub(super) fn new(tcp: TcpStream, activity: Arc<Activity>) -> Self {
        Self { tcp, activity }
    }

    /// Waits for the next byte, and leaves it unread. Returns none if the client has closed the connection.
    pub(super) async fn peek(&self) -> io::Result<Option<u8>> {
        let mut byte = 0;
        let len = self.tcp.peek(std::slice::from_mut(&mut byte)).await?;
        Ok((len > 0).then_some(byte))
    }

    /// Records whether a write has to wait for the client.
    fn written(&self, polled: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        self.activity.sent(polled.is_pending());
        polled
    }
}

impl AsyncRead for TrackedStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let result = ready!(Pin::new(&mut self.tcp).poll_read(cx, buffer));
        self.activity.received();
        Poll::Ready(result)
    }
}

impl AsyncWrite for TrackedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.tcp).poll_write(cx, bytes);
        self.written(polled)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.tcp).poll_write_vectored(cx, slices);
        self.written(polled)
    }

    fn is_write_vectored(&self) -> bool {
        self.tcp.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}

impl Drop for TrackedStream {
    /// Resets a connection that is closed while the client does not read. Otherwise the kernel would keep the unsent
    /// data, and try to send it, for minutes.
    fn drop(&mut self) {
        if self.activity.closed.is_cancelled() && self.activity.state().wait == Wait::Receive {
            // If this fails, the kernel stops after a few minutes.
            let _ = self.tcp.set_zero_linger();
        }
    }
}

/// The body of a request, which records when a handler waits for more of it.
#[derive(Debug)]
pub(super) struct RequestBody<B> {
    body: B,
    activity: Arc<Activity>,
}

impl<B> RequestBody<B> {
    pub(super) fn new(body: B, activity: Arc<Activity>) -> Self {
        Self { body, activity }
    }
}

impl<B: HttpBody + Unpin> HttpBody for RequestBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(cx);
        self.activity.reads_body(polled.is_pending());
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Opens a connection from each address, one second after the other.
    fn open(clients: &[&str]) -> (Connections, Vec<Arc<Activity>>) {
        let mut connections = Connections::default();
        let mut activities = Vec::new();
        for client in clients {
            activities.iter().for_each(|activity| wait(activity, 1));
            let activity = Activity::new(SocketAddr::new(client.parse().unwrap(), 1));
            connections.insert(tokio::spawn(async {}).id(), activity.clone());
            activities.push(activity);
        }
        (connections, activities)
    }

    /// Makes a connection older.
    fn wait(activity: &Arc<Activity>, seconds: u64) {
        activity.state().progress -= Duration::from_secs(seconds);
    }

    fn closed(activities: &[Arc<Activity>]) -> Vec<usize> {
        (0..activities.len()).filter(|index| activities[*index].closed.is_cancelled()).collect()
    }

    #[tokio::test]
    async fn the_client_with_the_most_connections_loses_the_one_idle_longest() {
        let (mut connections, activities) = open(&["10.0.0.1", "10.0.0.2", "10.0.0.2", "10.0.0.2"]);
        activities[1].received();
        connections.close_one();
        assert_eq!(closed(&activities), [2]);
        connections.close_one();
        connections.close_one();
        assert_eq!(closed(&activities), [0, 2, 3], "if all clients have one, the one idle longest is closed");
        connections.close_one();
        connections.close_one();
        assert_eq!((closed(&activities).len(), connections.len()), (4, 0));
    }

    #[tokio::test]
    async fn all_addresses_of_an_ipv6_network_are_one_client() {
        let (mut connections, activities) = open(&["2001:db8::1", "2001:db8:0:1::1", "2001:db8:0:1::2"]);
        connections.close_one();
        assert_eq!(closed(&activities), [1]);
    }

    #[tokio::test]
    async fn only_a_client_that_the_server_waits_for_can_stall() {
        let (mut connections, activities) = open(&["10.0.0.1"; 4]);
        activities[0].sent(true);
        activities[1].reads_body(true);
        activities[2].sent(true);
        activities.iter().for_each(|activity| wait(activity, 3600));
        // Sending data does not count while the client should receive.
        activities[0].received();
        activities[2].sent(false);
        connections.close_stalled(Duration::from_secs(3600));
        assert_eq!(closed(&activities), [0, 1]);
    }

    #[tokio::test]
    async fn unread_responses_have_a_limit() {
        let (mut connections, activities) = open(&["10.0.0.1"; 4]);
        for activity in &activities {
            activity.responds(&axum::body::Body::from(vec![0; 10]));
        }
        for (index, seconds) in [(3, 3600), (1, 2000), (0, 1500), (2, 0)] {
            activities[index].sent(true);
            wait(&activities[index], seconds);
        }
        let age_min = Duration::from_secs(1000);
        connections.limit_unread(30, age_min);
        assert!(closed(&activities).is_empty());
        connections.limit_unread(15, age_min);
        assert_eq!(closed(&activities), [1, 3]);
        connections.limit_unread(0, age_min);
        assert_eq!(closed(&activities), [0, 1, 3], "a client that makes progress stays");
    }
}
