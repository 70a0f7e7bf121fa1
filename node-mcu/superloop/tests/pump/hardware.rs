//! A board: a tick of a millisecond, two pages of flash, a network port, a sensor and a relay.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    ops::Range,
    rc::Rc,
};

use symphony_raft::{
    Duration, Instant,
    flash::{ErrorType, NorFlash, NorFlashErrorKind, ReadNorFlash},
};
use symphony_superloop::Board;

const RELAY_OPENS: Duration = Duration::from_millis(20);
const LATENCY: Duration = Duration::from_micros(300);
const PAGE_SIZE: usize = 4096;

thread_local! {
    /// The true time. Each test has its own, because it has its own thread.
    pub(crate) static NOW: Cell<Instant> = const { Cell::new(Instant::MIN) };
}

#[derive(Default)]
pub(crate) struct Hardware {
    pub(crate) starts: u32,
    /// A call that blocks moves this board ahead of [`NOW`].
    pub(crate) busy_until: Instant,
    /// Milliseconds that are added to the tick, which has 32 bits.
    pub(crate) tick_offset: u32,
    pub(crate) tick_stopped_at: Option<Instant>,

    flash: Cells,
    /// The saves, and the share of a page that the latest one takes.
    pub(crate) writes: usize,
    pub(crate) pages_per_write: f64,
    pub(crate) erasures: usize,
    pub(crate) is_storage_broken: bool,
    pub(crate) time_per_byte: Duration,
    pub(crate) time_per_page: Duration,
    /// The tick stands still for this time in each save.
    pub(crate) erasure: Duration,
    /// The power fails after this many more bytes.
    pub(crate) bytes_until_power_fails: Option<usize>,

    pub(crate) inbox: VecDeque<Frame>,
    pub(crate) outbox: Vec<Frame>,
    pub(crate) time_per_send: Duration,

    pub(crate) is_sensor_broken: bool,
    pub(crate) time_per_test: Duration,
    pub(crate) time_per_step: Duration,
    /// The loop sleeps for this time after each turn, whatever the node says and whatever arrives.
    pub(crate) fixed_sleep: Option<Duration>,
    pub(crate) keypad: Option<u16>,
    pub(crate) set_point: u16,
    pub(crate) is_lamp_on: bool,
    /// The times in which the relay is closed.
    pub(crate) closed: Vec<Range<Instant>>,
}

struct Cells([u8; 2 * PAGE_SIZE]);

impl Default for Cells {
    fn default() -> Self {
        Self([0xff; _])
    }
}

#[derive(Clone)]
pub(crate) struct Frame {
    pub(crate) arrives_at: Instant,
    pub(crate) bytes: Rc<[u8]>,
}

/// The firmware's access to its hardware.
#[derive(Clone, Default)]
pub(crate) struct Wiring(pub(crate) Rc<RefCell<Hardware>>);

impl Hardware {
    pub(crate) fn time(&self) -> Instant {
        self.busy_until.max(NOW.get())
    }

    pub(crate) fn block_for(&mut self, time: Duration) {
        self.busy_until = self.time() + time;
    }

    /// Returns when the next turn begins, unless a frame arrives before.
    pub(crate) fn sleep(&mut self, wait: Duration) -> Instant {
        let Some(time) = self.fixed_sleep else { return self.time() + wait };
        self.block_for(time);
        self.time()
    }

    pub(crate) fn has_power(&self) -> bool {
        self.bytes_until_power_fails != Some(0)
    }
}

impl Wiring {
    pub(crate) fn send(&self, bytes: &[u8]) {
        let hardware = &mut *self.0.borrow_mut();
        hardware.busy_until = hardware.time() + hardware.time_per_send;
        if hardware.has_power() {
            hardware.outbox.push(Frame { arrives_at: hardware.busy_until + LATENCY, bytes: bytes.into() });
        }
    }

    pub(crate) fn take_frame(&self) -> Option<Rc<[u8]>> {
        let mut hardware = self.0.borrow_mut();
        let time = hardware.time();
        hardware.inbox.pop_front_if(|frame| frame.arrives_at <= time).map(|frame| frame.bytes)
    }
}

impl ErrorType for Wiring {
    type Error = NorFlashErrorKind;
}

impl ReadNorFlash for Wiring {
    const READ_SIZE: usize = 1;

    fn read(&mut self, offset: u32, bytes: &mut [u8]) -> Result<(), Self::Error> {
        bytes.copy_from_slice(&self.0.borrow().flash.0[offset as usize..][..bytes.len()]);
        Ok(())
    }

    fn capacity(&self) -> usize {
        2 * PAGE_SIZE
    }
}

/// No call returns an error, as on worn flash.
impl NorFlash for Wiring {
    const WRITE_SIZE: usize = 4;
    const ERASE_SIZE: usize = PAGE_SIZE;

    fn write(&mut self, offset: u32, bytes: &[u8]) -> Result<(), Self::Error> {
        let hardware = &mut *self.0.borrow_mut();
        hardware.block_for(hardware.time_per_byte * bytes.len() as u32);
        if bytes.starts_with(b"\xdbSy\xb7") {
            // This is the header of a record.
            let size = bytes.len() + usize::from(u16::from_le_bytes([bytes[10], bytes[11]]));
            hardware.pages_per_write = 1.0 / (PAGE_SIZE / size.next_multiple_of(Self::WRITE_SIZE)) as f64;
            hardware.writes += 1;
            hardware.block_for(hardware.erasure);
            hardware.tick_offset = hardware.tick_offset.wrapping_sub(hardware.erasure.as_millis() as u32);
        }

        if !hardware.is_storage_broken {
            let size = bytes.len().min(hardware.bytes_until_power_fails.unwrap_or(usize::MAX));
            hardware.bytes_until_power_fails = hardware.bytes_until_power_fails.map(|left| left - size);
            hardware.flash.0[offset as usize..].iter_mut().zip(&bytes[..size]).for_each(|(cell, byte)| *cell &= byte);
        }
        Ok(())
    }

    fn erase(&mut self, from: u32, to: u32) -> Result<(), Self::Error> {
        let hardware = &mut *self.0.borrow_mut();
        if hardware.has_power() {
            hardware.block_for(hardware.time_per_page);
            hardware.erasures += 1;
            hardware.flash.0[from as usize..to as usize].fill(0xff);
        }
        Ok(())
    }
}

impl Board for Wiring {
    const STATE_PAGES: Range<u32> = 0..2 * PAGE_SIZE as u32;
    const ERASURES: u32 = 10_000;

    fn now(&self) -> Instant {
        let hardware = self.0.borrow();
        let tick = (hardware.tick_stopped_at.unwrap_or(hardware.time()).as_micros() / 1000) as u32;
        Instant::from_millis(tick.wrapping_add(hardware.tick_offset).into())
    }

    fn run_pump_for(&mut self, time: Duration) {
        let mut hardware = self.0.borrow_mut();
        let now = hardware.time();
        let opens_at = now + time + RELAY_OPENS;
        match hardware.closed.last_mut().filter(|closed| now < closed.end) {
            Some(closed) if time == Duration::ZERO => closed.end = closed.end.min(opens_at),
            Some(closed) => closed.end = opens_at,
            None if time == Duration::ZERO => {}
            None => hardware.closed.push(now..opens_at),
        }
    }

    fn regulate(&mut self, set_point: u16) -> Option<()> {
        let hardware = &mut *self.0.borrow_mut();
        hardware.block_for(hardware.time_per_step);
        (!hardware.is_sensor_broken).then(|| hardware.set_point = set_point)
    }

    fn test_sensor(&mut self) -> bool {
        let hardware = &mut *self.0.borrow_mut();
        hardware.block_for(hardware.time_per_test);
        !hardware.is_sensor_broken
    }

    fn read_keypad(&mut self) -> Option<u16> {
        self.0.borrow_mut().keypad.take()
    }

    fn set_alarm_lamp(&mut self, is_on: bool) {
        self.0.borrow_mut().is_lamp_on = is_on;
    }
}
