//! Server-sent events for many readers.
//!
//! Each event is a complete state. It is encoded once for all readers, and a slow reader skips to the latest one.

use std::{convert::Infallible, sync::Arc, time::Duration};

use axum::{
    Extension,
    body::Body,
    http::header,
    response::{IntoResponse as _, Response},
};
use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use tokio::{
    sync::{Notify, watch},
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;

use super::{Problem, connections::descriptors_share};
use crate::task;

/// Most readers of one feed. They do not count towards the server's limit of connections, so they displace no request.
const READERS_MAX: usize = 1200;
/// Readers that get an event at the same time. Other requests therefore wait for one such group at most.
const GROUP_LEN: usize = 16;
/// Pause between two groups of readers.
const GROUP_PAUSE: Duration = Duration::from_millis(6);
/// Time between two routine events, before the readers are counted.
const INTERVAL: Duration = Duration::from_secs(1);
/// What each reader adds to that time: with 200 readers, it is 2 s. This limits a feed to 200 writes per second.
const INTERVAL_PER_READER: Duration = Duration::from_millis(5);
/// Longest wait for data from another server's feed. It is longer than the longest interval.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// Largest event from another server, in bytes.
const EVENT_SIZE_MAX: usize = 1024 * 1024;

/// Sends the latest event to all readers. Cheap to clone. Clones share their readers.
#[derive(Clone, Debug)]
pub struct Feed {
    latest: watch::Sender<Option<Bytes>>,
    reader_arrived: Arc<Notify>,
    stop: CancellationToken,
}

/// Marks the response of a [`Feed`] for the server.
#[derive(Clone, Copy, Debug)]
pub(super) struct EventStream;

impl Feed {
    /// Starts a feed that ends with `stop`. It runs `produce` only while it has readers.
    pub fn start<F>(stop: &CancellationToken, produce: impl Fn(Self) -> F + Send + 'static) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let feed = Self { latest: watch::Sender::new(None), reader_arrived: Arc::default(), stop: stop.clone() };
        let handle = feed.clone();
        task::spawn(stop.clone().run_until_cancelled_owned(async move {
            loop {
                feed.reader_arrived.notified().await;
                let producing = produce(feed.clone());
                tokio::select! {
                    biased;
                    () = feed.latest.closed() => {}
                    () = producing => {}
                }
                feed.clear();
            }
        }));
        handle
    }

    /// Sends an event with this data.
    pub fn publish(&self, data: &str) {
        let mut event: String = data.split(['\r', '\n']).flat_map(|line| ["data: ", line, "\n"]).collect();
        event.push('\n');
        self.latest.send_replace(Some(event.into()));
    }

    /// Forgets the latest event, so that new readers do not take it for the present state.
    pub fn clear(&self) {
        self.latest.send_if_modified(|latest| latest.take().is_some());
    }

    /// Passes on the events of another server's feed, until it ends or is silent.
    pub async fn relay(&self, body: Body) {
        let mut chunks = body.into_data_stream();
        let mut buffer = BytesMut::new();
        while buffer.len() <= EVENT_SIZE_MAX
            && let Ok(Some(Ok(chunk))) = timeout(SILENCE_MAX, chunks.next()).await
        {
            buffer.extend_from_slice(&chunk);
            while let Some(end) = buffer.windows(2).position(|pair| pair == b"\n\n") {
                self.latest.send_replace(Some(buffer.split_to(end + 2).freeze()));
            }
        }
    }

    /// Returns the time to wait between routine events. It grows with the number of readers.
    #[must_use]
    pub fn interval(&self) -> Duration {
        INTERVAL + times(INTERVAL_PER_READER, self.latest.receiver_count())
    }

    /// Returns the response for a new reader, or 503 if there are too many.
    #[must_use]
    pub fn subscribe(&self) -> Response {
        let readers = self.latest.receiver_count();
        if readers >= descriptors_share(READERS_MAX) {
            return Problem::unavailable(format!("{readers} live pages are open already"), SILENCE_MAX).into_response();
        }
        let mut latest = self.latest.subscribe();
        latest.mark_changed();
        self.reader_arrived.notify_one();
        let delay = times(GROUP_PAUSE, readers / GROUP_LEN);
        let events = stream::unfold(latest, move |mut latest| async move {
            latest.changed().await.ok()?;
            sleep(delay).await;
            // Browsers ignore a line that starts with a colon.
            let event = latest.borrow_and_update().clone().unwrap_or(Bytes::from_static(b":\n"));
            Some((Ok::<_, Infallible>(event), latest))
        });
        let headers = [
            (header::CONTENT_TYPE, "text/event-stream"),
            (header::CACHE_CONTROL, "no-store"),
            // The server does not count this connection any more, so it must not carry further requests.
            (header::CONNECTION, "close"),
            // Without this, nginx holds events back.
            (header::HeaderName::from_static("x-accel-buffering"), "no"),
        ];
        let body = Body::from_stream(events.take_until(self.stop.clone().cancelled_owned()));
        (headers, Extension(EventStream), body).into_response()
    }
}

fn times(duration: Duration, count: usize) -> Duration {
    duration.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}
