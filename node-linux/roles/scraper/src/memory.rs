//! Bounds the memory of many runs at once. Most runs are small, and only a few may be large.
//!
//! There are three limits, each over all sites:
//!
//! - `MemoryBudget`: a run with more than 1,000 items or 2,000 known pages is *large*, and waits for one of a few permits.
//! - `BodyReservation`: a body takes a permit for each size in `BODIES` that it exceeds. A body of 2 MiB thus holds one of
//!   the 16 permits above 128 KiB, and one of the 3 above 1 MiB.
//! - `parse_permit`: two ordinary pages are decompressed or parsed at once, or one large page alone.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use symphony_adapters::task;
use tokio::sync::{OnceCell, OwnedSemaphorePermit, Semaphore, SemaphorePermit};

/// Largest page, in bytes.
pub(crate) const PAGE_SIZE_MAX: usize = 8 * 1024 * 1024;

/// Most items of a small run. It may know twice as many pages.
pub(crate) const SMALL_ITEMS_MAX: usize = 1000;

/// Largest body of an ordinary page, in bytes.
pub(crate) const MEDIUM_BODY_SIZE_MAX: usize = 1024 * 1024;

/// Sizes in bytes, each with the number of larger bodies that may be in memory, over all sites.
static BODIES: [(usize, Semaphore); 3] = [
    (128 * 1024, Semaphore::const_new(16)),
    (MEDIUM_BODY_SIZE_MAX, Semaphore::const_new(3)),
    (PAGE_SIZE_MAX, Semaphore::const_new(1)),
];

/// Ordinary pages that are decompressed or read at once, over all sites. Each may take 50 MB.
const READERS_MAX: u32 = 2;

/// The bytes that a tag counts as. So a page of more than about 50,000 tags is read alone.
const SIZE_OF_TAG: usize = 40;

static READERS: Semaphore = Semaphore::const_new(READERS_MAX as usize);

/// The memory that one run may use.
pub(crate) struct MemoryBudget {
    large_runs: Arc<Semaphore>,
    permit: OnceCell<Option<OwnedSemaphorePermit>>,
    is_large: AtomicBool,
}

impl MemoryBudget {
    /// Returns the budget of a small run. A large one takes a permit of `large_runs`.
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

    /// Makes the run large if that needs no wait. Returns whether it is.
    pub(crate) fn try_enlarge(&self) -> bool {
        if !self.permit.initialized()
            && let Ok(permit) = Arc::clone(&self.large_runs).try_acquire_owned()
        {
            self.is_large.store(true, Ordering::Relaxed);
            let _ = self.permit.set(Some(permit));
        }
        self.permit.initialized()
    }
}

/// Allows a body to be in memory. It must not grow while its task holds a [`parse_permit`], or two tasks
/// could wait for each other.
#[derive(Debug, Default)]
pub(crate) struct BodyReservation(Vec<Option<SemaphorePermit<'static>>>);

impl BodyReservation {
    /// Waits until the body may have `size` bytes.
    pub(crate) async fn grow(&mut self, size: usize) {
        for (_, permits) in BODIES.iter().skip(self.0.len()).take_while(|(above, _)| size > *above) {
            self.0.push(permits.acquire().await.ok());
        }
    }

    /// Gives back what a body of `size` bytes does not need.
    pub(crate) fn shrink(&mut self, size: usize) {
        self.0.truncate(BODIES.iter().filter(|(above, _)| size > *above).count());
    }
}

/// Waits for a permit to decompress or read `size` bytes. A page above 2 MiB is read alone. A fifth of real product
/// pages have 1 to 2 MiB, and reading those alone too took a third longer.
pub(crate) async fn parse_permit(size: usize) -> Option<SemaphorePermit<'static>> {
    READERS.acquire_many(if size > 2 * MEDIUM_BODY_SIZE_MAX { READERS_MAX } else { 1 }).await.ok()
}

/// Waits for a permit to read a page. Its tree can take more memory than its size suggests.
pub(crate) async fn page_parse_permit(body: &[u8]) -> Option<SemaphorePermit<'static>> {
    parse_permit(body.len().max(memchr::memchr_iter(b'<', body).count() * SIZE_OF_TAG)).await
}

/// Runs `work` on a thread for blocking work. The permit is held until the work ends, even if the caller is cancelled.
pub(crate) async fn run_with_permit<T: Send + 'static>(
    permit: Option<SemaphorePermit<'static>>,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<T> {
    task::blocking(move || {
        let _permit = permit;
        work()
    })
    .await
}
