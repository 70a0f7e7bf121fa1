//! Saves states beside the node, so that heartbeats go on while the flash erases a page.
//!
//! That works if the flash driver waits without blocking. A chip that runs its program from the same flash stops
//! anyway.

use core::cell::Cell;

use embassy_futures::yield_now;
use embassy_sync::{blocking_mutex::raw::NoopRawMutex, signal::Signal};
use embassy_time::{Duration, Timer};
use embedded_storage_async::nor_flash::NorFlash;
use symphony_raft::flash::Endurance;

use crate::{
    capacity::State,
    log::{self, Format},
    storage::Storage,
};

/// Backoff after a failed save. Each attempt wears the flash.
const RETRY_MIN: Duration = Duration::from_millis(125);
const RETRY_MAX: Duration = Duration::from_secs(30);

/// The connection between a node and its storage. States are written one at a time, so an older one never replaces a
/// newer one.
pub(crate) struct Saver {
    requested: Signal<NoopRawMutex, State>,
    saved: Signal<NoopRawMutex, (State, Endurance)>,
    is_busy: Cell<bool>,
    failures: Cell<u32>,
}

impl Saver {
    pub(crate) const fn new() -> Self {
        Self { requested: Signal::new(), saved: Signal::new(), is_busy: Cell::new(false), failures: Cell::new(0) }
    }

    /// Asks for a save. It replaces a request that still waits.
    pub(crate) fn request(&self, state: State) {
        self.requested.signal(state);
    }

    /// Waits until a state is in flash, and returns it with the endurance of the flash.
    pub(crate) async fn saved(&self) -> (State, Endurance) {
        self.saved.wait().await
    }

    /// Returns whether the flash is being written.
    pub(crate) fn is_busy(&self) -> bool {
        self.is_busy.get()
    }

    /// Returns how many saves have failed in a row.
    pub(crate) fn failures(&self) -> u32 {
        self.failures.get()
    }

    /// Carries out requests for ever. `erasures` is how often a page of the flash can be erased.
    pub(crate) async fn run<F: NorFlash<Error: Format>>(&self, storage: &mut Storage<F>, erasures: u32) -> ! {
        let mut retry = RETRY_MIN;
        loop {
            let state = self.requested.wait().await;
            self.is_busy.set(true);
            let result = storage.append(&state, erasures).await;
            self.is_busy.set(false);
            let endurance = match result {
                Ok(endurance) => endurance,
                Err(error) => {
                    self.failures.set(self.failures().saturating_add(1));
                    log::error!("cannot save the state, so this board cannot vote: {}", error);
                    Timer::after(retry).await;
                    retry = RETRY_MAX.min(retry * 2);
                    continue;
                }
            };
            retry = RETRY_MIN;
            self.failures.set(0);
            // The node repeats its request while it waits. Drop a repetition of the state that was just saved, and keep a
            // newer one.
            if let Some(newer) = self.requested.try_take().filter(|requested| *requested != state) {
                self.request(newer);
            }
            self.saved.signal((state, endurance));
            // Lets the node answer, and feed the watchdog.
            yield_now().await;
        }
    }
}
