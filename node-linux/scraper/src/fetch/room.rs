//! Bounds the memory of many runs at once. Most runs are small, and only a few may be large.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::sync::{OnceCell, OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// Most items of a small run, and half of its most known pages.
pub(crate) const SMALL_ITEMS_MAX: usize = 1000;

/// Largest body that is read without a permit, in bytes.
pub(crate) const SMALL_BODY_SIZE_MAX: usize = 128 * 1024;

/// Larger bodies in memory, over all sites.
static BODIES: Semaphore = Semaphore::const_new(16);

/// Small runs that read a sitemap, which may turn out to be large.
static SITEMAPS: Semaphore = Semaphore::const_new(4);

/// The memory that one run may use.
pub(crate) struct Room {
    large_runs: Arc<Semaphore>,
    permit: OnceCell<Option<OwnedSemaphorePermit>>,
    is_large: AtomicBool,
}

impl Room {
    /// Returns the room of a small run. A large one takes a permit of `large_runs`.
    pub(crate) fn new(large_runs: Arc<Semaphore>) -> Self {
        Self { large_runs, permit: OnceCell::new(), is_large: AtomicBool::new(false) }
    }

    /// Waits until the run may be large. Cancel safe.
    pub(crate) async fn enlarge(&self) {
        self.is_large.store(true, Ordering::Relaxed);
        self.permit.get_or_init(|| async { Arc::clone(&self.large_runs).acquire_owned().await.ok() }).await;
    }

    /// Returns whether the run is large, or waits for that.
    pub(crate) fn is_large(&self) -> bool {
        self.is_large.load(Ordering::Relaxed)
    }

    /// Waits until the run may read a sitemap.
    pub(crate) async fn for_sitemap(&self) -> Option<SemaphorePermit<'static>> {
        if self.permit.initialized() { None } else { SITEMAPS.acquire().await.ok() }
    }
}

/// Waits until a large body may be in memory.
pub(crate) async fn for_body() -> Option<SemaphorePermit<'static>> {
    BODIES.acquire().await.ok()
}
