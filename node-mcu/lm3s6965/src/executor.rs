//! An executor that sleeps with the instruction WFI.
//!
//! Embassy's own uses WFE, which QEMU does not sleep on. An idle board would keep a processor of the host busy.

use core::{
    ptr,
    sync::atomic::{AtomicBool, Ordering},
};

use embassy_executor::{Spawner, raw};

/// A task was woken since the last check.
static HAS_WORK: AtomicBool = AtomicBool::new(false);

pub(crate) struct Executor(raw::Executor);

impl Executor {
    pub(crate) fn new() -> Self {
        Self(raw::Executor::new(ptr::null_mut()))
    }

    /// Runs the tasks that `start` spawns, for ever.
    #[expect(unsafe_code, reason = "embassy has no safe way to poll an executor")]
    pub(crate) fn run(&'static mut self, start: impl FnOnce(Spawner)) -> ! {
        start(self.0.spawner());
        loop {
            // SAFETY: only this loop polls the executor, so calls never overlap.
            unsafe { self.0.poll() };
            // Masking interrupts keeps them from waking a task between the check and the sleep. They still end WFI.
            critical_section::with(|_| {
                if !HAS_WORK.swap(false, Ordering::Relaxed) {
                    cortex_m::asm::wfi();
                }
            });
        }
    }
}

/// Notes that a task was woken. Embassy calls this function by its exported name.
#[expect(unsafe_code, reason = "an exported name")]
// SAFETY: embassy defines this name only with a platform feature, which this package leaves off.
#[unsafe(export_name = "__pender")]
fn note_work(_context: *mut ()) {
    HAS_WORK.store(true, Ordering::Relaxed);
}
