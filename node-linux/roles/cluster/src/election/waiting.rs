//! `/leader?wait=30s` and `/leader/events`: programs wait for the leadership instead of polling.

use std::{convert::Infallible, time::Duration};

use axum::{
    Extension, Json,
    body::Body,
    http::{HeaderName, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures_util::{StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use symphony_adapters::{http::Problem, lease::BootTime, unix_time::now_ms};
use symphony_model::api::LeaderInfo;
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep, timeout},
};
use tokio_util::sync::CancellationToken;

/// Longest wait of a request. The server ends every request a little later.
const LEADER_WAIT_MAX: Duration = Duration::from_secs(55);
/// Longest life of an event stream.
const LEADER_STREAM_TIME_MAX: Duration = Duration::from_secs(3600);
/// Most waiting requests and event streams of a process, together. That is half of a server's connections.
const LEADER_WAITERS_MAX: usize = 256;
/// Shortest and longest time between two events while nothing changes.
const EVENT_INTERVAL_MIN: Duration = Duration::from_millis(10);
const EVENT_INTERVAL_MAX: Duration = Duration::from_secs(1);
/// Events in the time that is left of a lease, so that the reader learns of the renewal well before the end.
const EVENTS_PER_LEASE: u32 = 3;

static WAITERS: Semaphore = Semaphore::const_new(LEADER_WAITERS_MAX);

/// Cancelled when the server stops. Only a server of another program does not provide it.
pub type Stopping = Option<Extension<CancellationToken>>;

/// Tells a role's routes whether its node leads.
pub trait Standings: Send + 'static {
    /// Returns the standing at this moment.
    fn standing(&self) -> Standing;

    /// Waits until the standing may have changed, other than by a renewed lease. Returns false when the election has
    /// ended.
    fn changed(&mut self) -> impl Future<Output = bool> + Send;
}

/// Whether a node leads.
#[derive(Debug)]
pub struct Standing {
    /// This node.
    pub node: u16,
    /// The latest term that it knows.
    pub term: u64,
    /// The leader of that term.
    pub leader: Option<LeaderInfo>,
    /// The remaining lease, while this node may act as the leader.
    pub lease: Option<Duration>,
    /// When this node was elected, while it leads.
    pub elected_at: Option<BootTime>,
}

/// Query of `/leader`.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub struct LeaderQuery {
    /// How long the node must have led, such as `3s`.
    // In that time, the previous leader's host gives up a floating address.
    #[schemars(with = "String")]
    #[serde(default, rename = "for", with = "symphony_config::duration")]
    tenure: Duration,
    /// How long to wait for the answer 200, such as `30s`. A longer wait than `55s` ends after that time.
    #[schemars(with = "String")]
    #[serde(default, with = "symphony_config::duration")]
    wait: Duration,
}

/// The data of an event of `/leader/events`.
#[derive(Debug, Serialize)]
struct LeaderEvent {
    node: u16,
    term: u64,
    leader: Option<u16>,
    leads: bool,
    lease_ms: u128,
    at_ms: i64,
}

/// Answers `/leader`: 200 as soon as the node leads, or 503 when the wait is over or the server stops.
pub async fn leader(mut source: impl Standings, query: LeaderQuery, stopping: Stopping) -> Response {
    let deadline = Instant::now() + query.wait.min(LEADER_WAIT_MAX);
    let stopping = cancellation(stopping);
    let mut permit = None;
    let mut is_running = true;
    loop {
        let Standing { term, leader, lease, elected_at, .. } = source.standing();
        let led_for = elected_at.map_or(Duration::ZERO, |elected| BootTime::now().saturating_since(elected));
        let leads = lease.is_some() && led_for >= query.tenure;
        let left = deadline.saturating_duration_since(Instant::now());
        if leads || left.is_zero() || !is_running {
            return answer(leads, term, leader);
        }
        permit = permit.or_else(try_acquire_permit);
        if permit.is_none() {
            return too_many();
        }
        let next_check = lease.map_or(EVENT_INTERVAL_MAX, |_| query.tenure.saturating_sub(led_for));
        is_running = stopping.run_until_cancelled(pause(&mut source, next_check.min(left))).await.unwrap_or(false);
    }
}

/// Answers `/leader/events`: an event at once, at every change, and regularly in between.
///
/// Each event is made when the connection can take it, so a reader that does not read costs no memory.
pub fn events(source: impl Standings, stopping: Stopping) -> Response {
    let Some(permit) = try_acquire_permit() else { return too_many() };
    let events = stream::unfold((source, permit, None), |(mut source, permit, interval)| async move {
        if let Some(interval) = interval {
            pause(&mut source, interval).await.then_some(())?;
        }
        // The time comes first, so that `at_ms + lease_ms` is never later than the end of the lease.
        let at_ms = now_ms();
        let Standing { node, term, leader, lease, .. } = source.standing();
        let leader = leader.map(|leader| leader.node);
        let lease_ms = lease.unwrap_or_default().as_millis();
        let event = LeaderEvent { node, term, leader, leads: lease.is_some(), lease_ms, at_ms };
        let text = format!("data: {}\n\n", serde_json::to_string(&event).ok()?);
        let interval = lease.map_or(EVENT_INTERVAL_MAX, |lease| lease / EVENTS_PER_LEASE);
        Some((
            Ok::<_, Infallible>(text),
            (source, permit, Some(interval.clamp(EVENT_INTERVAL_MIN, EVENT_INTERVAL_MAX))),
        ))
    });
    let events = events.take_until(cancellation(stopping).cancelled_owned()).take_until(sleep(LEADER_STREAM_TIME_MAX));
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
        // Without this, nginx holds events back.
        (HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    (headers, Body::from_stream(events)).into_response()
}

/// Returns 200 or 503, with the leader that this node knows.
pub fn answer(has_role: bool, term: u64, leader: Option<LeaderInfo>) -> Response {
    let code = if has_role { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    match leader {
        Some(leader) => (code, [(header::CACHE_CONTROL, "no-store")], Json(leader)).into_response(),
        None => Problem::new(StatusCode::SERVICE_UNAVAILABLE)
            .with_detail("no leader is known")
            .with("term", term)
            .into_response(),
    }
}

/// Waits for a change, for at most `time`. Returns false when the election has ended.
async fn pause(source: &mut impl Standings, time: Duration) -> bool {
    timeout(time, source.changed()).await.unwrap_or(true)
}

fn cancellation(stopping: Stopping) -> CancellationToken {
    stopping.map(|Extension(cancellation)| cancellation).unwrap_or_default()
}

fn try_acquire_permit() -> Option<SemaphorePermit<'static>> {
    WAITERS.try_acquire().ok()
}

fn too_many() -> Response {
    let detail = format!("{LEADER_WAITERS_MAX} requests wait for this node already; try again, or ask without waiting");
    ([(header::RETRY_AFTER, "1")], Problem::new(StatusCode::TOO_MANY_REQUESTS).with_detail(detail)).into_response()
}
