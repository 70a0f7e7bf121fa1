//! Cuts the items of a list into transactions. Long ones are cheaper, but other writes wait for each.
//!
//! A thread reads the items, and sends them in *batches* of up to 500. A *step* is one transaction of 1 to 10 batches. The
//! first step has one batch. Each later step has as many as would have fitted into 500 ms at the speed of the step before,
//! but at most twice as many as that step. So if 4 batches took 400 ms, the next step has 5.

use std::{ops::ControlFlow, time::Duration};

use symphony_feed::CheckedList;
use symphony_model::item::Item;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

/// Most items of a batch.
pub(super) const BATCH_ITEMS: usize = 500;
/// The size of the items' texts at which a batch is full, in bytes.
const BATCH_SIZE: usize = 128 * 1024;

/// Most batches in one transaction. SQLite writes most pages of each index in every transaction: with 5, a list of
/// 100,000 rows took a fifth longer.
const BATCHES_MAX: usize = 10;

/// The size of texts at which a transaction is full. A batch exceeds its size by up to one row, which may have 1 MiB.
const STEP_SIZE: usize = BATCHES_MAX * BATCH_SIZE;

/// The time that a transaction should not exceed.
const STEP_TIME: Duration = Duration::from_millis(500);

/// The time that a transaction should not exceed while scraped items come too. Such an item may wait for two steps, because a
/// manager sends one batch at a time.
const SHARED_STEP_TIME: Duration = Duration::from_millis(200);
/// How long that shorter time applies after scraped items have come.
const SHARED_FOR: Duration = Duration::from_secs(10);

/// A pause between two steps for the writers of other processes. SQLite does not queue them, and they try only every 100 ms.
const GAP: Duration = Duration::from_millis(110);
/// Time between two such pauses.
const GAP_EVERY: Duration = Duration::from_millis(2000);

/// Items that the reading thread sends at once.
struct Batch {
    /// Each item with the number of its row.
    rows: Vec<(u32, Item)>,
    /// The size of their texts.
    size: usize,
    has_more: bool,
}

/// The items of a list on their way to the database. The reading ends when this is dropped.
pub(super) struct Steps {
    received: mpsc::Receiver<Batch>,
    has_more: bool,
    /// Batches in the next step.
    len: usize,
    gap_at: Instant,
    shared_until: Instant,
}

impl Steps {
    /// Also returns the work that reads the items below row `after`. It needs a thread that may block.
    pub(super) fn new(mut checked: CheckedList, after: u32) -> (Self, impl FnOnce() + Send + 'static) {
        let (batches, received) = mpsc::channel(BATCHES_MAX - 1);
        let steps =
            Self { received, has_more: true, len: 1, gap_at: Instant::now() + GAP_EVERY, shared_until: Instant::now() };
        (steps, move || send_in_batches(&mut checked, after, &batches))
    }

    /// Returns the items of the next step; none if the list cannot be read.
    pub(super) async fn next(&mut self) -> Option<Vec<(u32, Item)>> {
        let mut rows = Vec::new();
        let mut size = 0;
        for _ in 0..self.len {
            if self.has_more && size < STEP_SIZE {
                let batch = self.received.recv().await?;
                rows.extend(batch.rows);
                size += batch.size;
                self.has_more = batch.has_more;
            }
        }
        Some(rows)
    }

    /// Returns whether further items follow those of the current step.
    pub(super) fn has_more(&self) -> bool {
        self.has_more
    }

    /// Sets the length of the next step by the time of the last one, and by whether scraped items have come meanwhile.
    pub(super) async fn pace(&mut self, took: Duration, has_scraped_items: bool, is_sqlite: bool) {
        if has_scraped_items {
            self.shared_until = Instant::now() + SHARED_FOR;
        }
        let time = if Instant::now() < self.shared_until { SHARED_STEP_TIME } else { STEP_TIME };
        let fitting = time.as_micros() * self.len as u128 / took.as_micros().max(1);
        self.len = usize::try_from(fitting).unwrap_or(BATCHES_MAX).clamp(1, BATCHES_MAX.min(2 * self.len));
        if is_sqlite && Instant::now() >= self.gap_at {
            sleep(GAP).await;
            self.gap_at = Instant::now() + GAP_EVERY;
        }
    }
}

fn send_in_batches(checked: &mut CheckedList, after: u32, batches: &mpsc::Sender<Batch>) {
    let mut batch = Vec::new();
    let mut size = 0;
    let read = checked.items(after, |row, item| {
        if batch.len() >= BATCH_ITEMS || size >= BATCH_SIZE {
            let full = Batch { rows: std::mem::take(&mut batch), size: std::mem::take(&mut size), has_more: true };
            if batches.blocking_send(full).is_err() {
                return ControlFlow::Break(());
            }
        }
        size += item.fields.iter().map(|(name, value)| name.len() + value.as_str().map_or(0, str::len)).sum::<usize>();
        batch.push((row, item));
        ControlFlow::Continue(())
    });
    if read.is_ok() {
        // Without a receiver, there is nothing more to do.
        let _ = batches.blocking_send(Batch { rows: batch, size, has_more: false });
    }
}
