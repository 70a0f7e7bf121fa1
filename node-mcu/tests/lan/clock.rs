//! Virtual time. Each test has its own, because it has its own thread.

use std::{
    cell::Cell,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Wake, Waker},
};

use embassy_time::Instant;

thread_local! {
    static NOW: Cell<u64> = const { Cell::new(0) };
    /// The earliest alarm of the task that is being polled.
    static ALARM: Cell<u64> = const { Cell::new(u64::MAX) };
}

struct Clock;

impl embassy_time_driver::Driver for Clock {
    fn now(&self) -> u64 {
        NOW.get()
    }

    fn schedule_wake(&self, at: u64, _: &Waker) {
        ALARM.set(ALARM.get().min(at));
    }
}

embassy_time_driver::time_driver_impl!(static CLOCK: Clock = Clock);

pub(crate) fn advance_to(time: Instant) {
    NOW.set(NOW.get().max(time.as_ticks()));
}

/// A future that is polled only when it was woken or its alarm is due, as on a board.
pub(crate) struct Task {
    future: Pin<Box<dyn Future<Output = ()>>>,
    woken: Arc<Woken>,
    alarm: Instant,
}

struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Relaxed);
    }
}

impl Task {
    pub(crate) fn new(future: impl Future<Output = ()> + 'static) -> Self {
        Self { future: Box::pin(future), woken: Arc::new(Woken(true.into())), alarm: Instant::MAX }
    }

    pub(crate) fn due_at(&self) -> Instant {
        if self.woken.0.load(Relaxed) { Instant::now() } else { self.alarm }
    }

    /// Polls the future if that is due, and returns whether it has ended.
    pub(crate) fn step(&mut self) -> bool {
        if self.due_at() > Instant::now() {
            return false;
        }
        self.woken.0.store(false, Relaxed);
        ALARM.set(u64::MAX);
        let result = self.future.as_mut().poll(&mut Context::from_waker(&self.woken.clone().into()));
        self.alarm = Instant::from_ticks(ALARM.get());
        result.is_ready()
    }
}
