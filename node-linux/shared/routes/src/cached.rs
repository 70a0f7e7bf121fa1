//! A value that many requests share, and that is read at most once per second.

use std::{convert::Infallible, sync::Arc, time::Duration};

use tokio::{sync::Mutex, time::Instant};

const AGE_MAX: Duration = Duration::from_secs(1);

/// The latest value. Clones share it.
#[derive(Clone)]
pub struct Cached<T>(Arc<Mutex<Option<(Instant, T)>>>);

impl<T: Clone> Cached<T> {
    /// Returns the latest value. Awaits `read` only if that is too old.
    pub async fn get(&self, read: impl Future<Output = T>) -> T {
        let Ok(value) = self.try_get(async { Ok::<_, Infallible>(read.await) }).await;
        value
    }

    /// As [`Cached::get`]. An error is not kept.
    pub async fn try_get<E>(&self, read: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let mut latest = self.0.lock().await;
        if let Some((read_at, value)) = &*latest
            && read_at.elapsed() < AGE_MAX
        {
            return Ok(value.clone());
        }
        let value = read.await?;
        *latest = Some((Instant::now(), value.clone()));
        Ok(value)
    }
}

impl<T> Default for Cached<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}
