//! Lets one task of the process at a time hold items or changes that take much memory.
//!
//! A read is *heavy* if its rows exceed `Weight::STEP_MAX`. That shows only when they arrive, and by then the task has a
//! connection. Tasks that waited for the permit with their connections could use up the pool, and stall the permit's
//! holder. So such a task is cancelled, waits without a connection, and begins again.

use std::{
    future::pending,
    sync::{Arc, OnceLock},
};

use symphony_adapters::free_pages;
use tokio::sync::{Mutex, MutexGuard, Notify};

static LOCK: Mutex<()> = Mutex::const_new(());

tokio::task_local! {
    static ATTEMPT: Arc<Attempt>;
}

/// The right to hold more than [`Weight::STEP_MAX`](symphony_model::item::weight::Weight::STEP_MAX). Drop it after the data.
pub struct HeavyPermit {
    _guard: MutexGuard<'static, ()>,
}

/// One run of the work of [`with_heavy_permit`].
#[derive(Default)]
struct Attempt {
    permit: OnceLock<HeavyPermit>,
    /// Notified if the work needs the permit, and another task has it.
    refused: Notify,
}

impl HeavyPermit {
    /// Waits for the permit. Hold no connection to the database meanwhile.
    pub async fn acquire() -> Self {
        Self { _guard: LOCK.lock().await }
    }
}

impl Drop for HeavyPermit {
    fn drop(&mut self) {
        // The next holder may run on another thread, whose arena would grow as well.
        free_pages::release();
    }
}

/// Runs `work`, which has the [`HeavyPermit`] from its first heavy read on. It may be cancelled at that read, and run once more.
pub async fn with_heavy_permit<F: Future>(mut work: impl FnMut() -> F) -> F::Output {
    let mut attempt = Arc::new(Attempt::default());
    loop {
        tokio::select! {
            output = ATTEMPT.scope(Arc::clone(&attempt), work()) => return output,
            () = attempt.refused.notified() => {}
        }
        attempt = Arc::new(Attempt { permit: HeavyPermit::acquire().await.into(), ..Attempt::default() });
    }
}

/// Returns when heavy rows may be parsed. Outside [`with_heavy_permit`], that is at once.
pub(crate) async fn admit() {
    let Ok(attempt) = ATTEMPT.try_with(Arc::clone) else { return };
    if attempt.permit.get().is_some() {
        return;
    }
    let Ok(guard) = LOCK.try_lock() else {
        // Never return: `with_heavy_permit` drops this future, and with it the connection.
        attempt.refused.notify_one();
        return pending().await;
    };
    attempt.permit.get_or_init(|| HeavyPermit { _guard: guard });
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, pin::pin};

    use futures_util::FutureExt as _;

    use super::*;

    #[tokio::test]
    async fn heavy_work_waits_for_the_permit_and_begins_again_while_light_work_goes_on() {
        let permit = HeavyPermit::acquire().await;
        let runs = Cell::new(0);
        let mut heavy = pin!(with_heavy_permit(|| async {
            runs.set(runs.get() + 1);
            admit().await;
            admit().await;
        }));
        for _ in 0..3 {
            assert!(heavy.as_mut().now_or_never().is_none());
        }
        assert!(with_heavy_permit(|| async {}).now_or_never().is_some());

        drop(permit);
        heavy.await;
        assert_eq!(runs.get(), 2);
    }
}
