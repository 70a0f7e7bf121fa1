//! The time driver. SysTick is the clock, and Timer0 wakes tasks.
//!
//! SysTick has 24 bits and interrupts when it wraps, three times a second. If interrupts are held back for longer than
//! that, the clock loses a third of a second, and a leader's lease lasts too long. The firmware never does that. A busy
//! host that emulates the board can, so do not rely on the lease of an emulated board.
//!
//! Timer0 (data sheet, chapter 10: 32 bits, one shot) is set to the next deadline.

use core::{
    cell::{Cell, RefCell},
    task::Waker,
};

use cortex_m::peripheral::{SCB, SYST, syst::SystClkSource};
use critical_section::{CriticalSection, Mutex};
use embassy_time_driver::{Driver, TICK_HZ, time_driver_impl};
use embassy_time_queue_utils::Queue;

use crate::{
    interrupt::Interrupt,
    mmio::{Peripheral::Timer0, Register},
    system::CYCLES_PER_MICROSECOND,
};

const CONTROL: Register = Register::new(Timer0, 0x00c);
const MODE: Register = Register::new(Timer0, 0x004);
const INTERRUPTS: Register = Register::new(Timer0, 0x018);
const CLEAR: Register = Register::new(Timer0, 0x024);
const LOAD: Register = Register::new(Timer0, 0x028);

const MODE_ONE_SHOT: u32 = 1;
const CONTROL_ENABLE: u32 = 1;
const TIME_OUT: u32 = 1;

const WRAP_CYCLES: u32 = 1 << 24;

const _: () = assert!(TICK_HZ == 1_000_000, "a tick is a microsecond");

struct TimeDriver {
    wraps: Mutex<Cell<u32>>,
    /// The latest time returned, in cycles.
    latest: Mutex<Cell<u64>>,
    queue: Mutex<RefCell<Queue>>,
}

time_driver_impl!(static DRIVER: TimeDriver = TimeDriver {
    wraps: Mutex::new(Cell::new(0)),
    latest: Mutex::new(Cell::new(0)),
    queue: Mutex::new(RefCell::new(Queue::new())),
});

/// Starts the clock at zero.
pub(crate) fn start(mut systick: SYST) {
    systick.set_clock_source(SystClkSource::Core);
    systick.set_reload(WRAP_CYCLES - 1);
    systick.clear_current();
    systick.enable_interrupt();
    systick.enable_counter();
    MODE.write(MODE_ONE_SHOT);
    INTERRUPTS.write(TIME_OUT);
    Interrupt::Timer0A.enable();
}

pub(crate) fn on_wrap() {
    critical_section::with(|cs| {
        let wraps = DRIVER.wraps.borrow(cs);
        wraps.set(wraps.get().wrapping_add(1));
    });
}

pub(crate) fn on_alarm() {
    CLEAR.write(TIME_OUT);
    critical_section::with(|cs| DRIVER.wake_tasks(cs));
}

impl Driver for TimeDriver {
    fn now(&self) -> u64 {
        let cycles = critical_section::with(|cs| {
            let mut wraps = self.wraps.borrow(cs).get();
            let mut left = SYST::get_current();
            if SCB::is_pendst_pending() {
                // It has wrapped before or after the first reading. Read again, so that it is certainly after the wrap.
                wraps = wraps.wrapping_add(1);
                left = SYST::get_current();
            }
            // The interrupt comes when the counter is 0, so 0 is the beginning of a period.
            let elapsed = if left == 0 { 0 } else { WRAP_CYCLES - left };
            let cycles = u64::from(wraps) * u64::from(WRAP_CYCLES) + u64::from(elapsed);
            // In an emulator, the counter may be 0 a moment before the interrupt. Time must not go back.
            let latest = self.latest.borrow(cs);
            latest.set(latest.get().max(cycles));
            latest.get()
        });
        cycles / u64::from(CYCLES_PER_MICROSECOND)
    }

    fn schedule_wake(&self, at: u64, waker: &Waker) {
        critical_section::with(|cs| {
            if self.queue.borrow_ref_mut(cs).schedule_wake(at, waker) {
                self.wake_tasks(cs);
            }
        });
    }
}

impl TimeDriver {
    /// Wakes the tasks whose time has come, and sets the timer to the next deadline.
    fn wake_tasks(&self, cs: CriticalSection) {
        let now = self.now();
        let next = self.queue.borrow_ref_mut(cs).next_expiration(now);
        CONTROL.write(0);
        if next < u64::MAX {
            // The timer counts up to 85 s. For a later deadline it expires early, and is set again.
            let cycles = next.saturating_sub(now).saturating_mul(u64::from(CYCLES_PER_MICROSECOND));
            LOAD.write(u32::try_from(cycles).unwrap_or(u32::MAX).max(1));
            CONTROL.write(CONTROL_ENABLE);
        }
    }
}
