//! A board: a tick of a millisecond, two slots, a network port, a sensor and a relay.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    ops::Range,
    rc::Rc,
};

use symphony_raft::{Duration, Instant, slots::SlotMemory};
use symphony_superloop::Board;

const RELAY_OPENS: Duration = Duration::from_millis(20);
const LATENCY: Duration = Duration::from_micros(300);

thread_local! {
    /// The true time. Each test has its own, because it has its own thread.
    pub(crate) static NOW: Cell<Instant> = const { Cell::new(Instant::MIN) };
}

#[derive(Default)]
pub(crate) struct Hardware {
    /// A call that blocks moves this board ahead of [`NOW`].
    pub(crate) busy_until: Instant,
    /// Milliseconds that are added to the tick, which has 32 bits.
    pub(crate) tick_offset: u32,

    pub(crate) slots: [Vec<u8>; 2],
    pub(crate) writes: usize,
    pub(crate) is_storage_broken: bool,
    pub(crate) time_per_byte: Duration,
    /// The tick stands still for this time in each write.
    pub(crate) erasure: Duration,
    /// The power fails after this many more bytes.
    pub(crate) bytes_until_power_fails: Option<usize>,

    pub(crate) inbox: VecDeque<Frame>,
    pub(crate) outbox: Vec<Frame>,
    pub(crate) time_per_send: Duration,

    pub(crate) is_sensor_broken: bool,
    pub(crate) keypad: Option<u16>,
    pub(crate) set_point: u16,
    pub(crate) is_lamp_on: bool,
    /// The times in which the relay is closed.
    pub(crate) closed: Vec<Range<Instant>>,
}

#[derive(Clone)]
pub(crate) struct Frame {
    pub(crate) arrives_at: Instant,
    bytes: Rc<[u8]>,
}

/// The firmware's access to its hardware.
#[derive(Clone, Default)]
pub(crate) struct Wiring(pub(crate) Rc<RefCell<Hardware>>);

impl Hardware {
    pub(crate) fn time(&self) -> Instant {
        self.busy_until.max(NOW.get())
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

impl SlotMemory for Wiring {
    type Error = ();

    fn read(&mut self, slot: u8, bytes: &mut [u8]) -> Result<(), ()> {
        let stored = &self.0.borrow().slots[usize::from(slot)];
        for (index, byte) in bytes.iter_mut().enumerate() {
            *byte = stored.get(index).copied().unwrap_or(0xff);
        }
        Ok(())
    }

    /// Returns no error, as worn memory does not.
    fn write(&mut self, slot: u8, bytes: &[u8]) -> Result<(), ()> {
        let hardware = &mut *self.0.borrow_mut();
        hardware.writes += 1;
        hardware.busy_until = hardware.time() + hardware.erasure + hardware.time_per_byte * bytes.len() as u32;
        hardware.tick_offset = hardware.tick_offset.wrapping_sub(hardware.erasure.as_millis() as u32);

        if !hardware.is_storage_broken && hardware.has_power() {
            let size = bytes.len().min(hardware.bytes_until_power_fails.unwrap_or(usize::MAX));
            hardware.bytes_until_power_fails = hardware.bytes_until_power_fails.map(|left| left - size);
            hardware.slots[usize::from(slot)] = bytes[..size].to_vec();
        }
        Ok(())
    }
}

impl Board for Wiring {
    fn now(&self) -> Instant {
        let hardware = self.0.borrow();
        let tick = (hardware.time().as_micros() / 1000) as u32;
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
        self.test_sensor().then(|| self.0.borrow_mut().set_point = set_point)
    }

    fn test_sensor(&mut self) -> bool {
        !self.0.borrow().is_sensor_broken
    }

    fn read_keypad(&mut self) -> Option<u16> {
        self.0.borrow_mut().keypad.take()
    }

    fn set_alarm_lamp(&mut self, is_on: bool) {
        self.0.borrow_mut().is_lamp_on = is_on;
    }
}
