//! A pin that is high only while the lease holds: PA3, which is A0 on the Arduino connector.
//!
//! A timer drives the pin, and keeps it high while its counter is below the compare value. So the pin falls in time
//! even if the processor hangs or a debugger halts it. The counter wraps after five days, long after the watchdog's
//! reset. During a reset the pin floats, so give it a pull-down resistor.

use embassy_stm32::{
    Peri,
    gpio::OutputType,
    peripherals::{PA3, TIM5},
    time::Hertz,
    timer::{
        Ch4, Channel,
        low_level::{OutputCompareMode, Timer},
        simple_pwm::PwmPin,
    },
};
use symphony_raft::Duration;

const TICK_US: u32 = 100;

/// The pin falls this long before the lease ends. Add the time that your relay takes to open.
const MARGIN_US: u64 = 2000;

pub(crate) struct LeasePin {
    timer: Timer<'static, TIM5>,
    _pin: PwmPin<'static, TIM5, Ch4>,
}

impl LeasePin {
    pub(crate) fn new(timer: Peri<'static, TIM5>, pin: Peri<'static, PA3>) -> Self {
        let mut timer = Timer::new(timer);
        timer.set_tick_freq(Hertz(1_000_000 / TICK_US));
        timer.set_max_compare_value(u32::MAX);
        timer.set_compare_value(Channel::Ch4, 0);
        timer.set_output_compare_mode(Channel::Ch4, OutputCompareMode::PwmMode1);
        timer.enable_channel(Channel::Ch4, true);
        timer.start();
        Self { timer, _pin: PwmPin::new(pin, OutputType::PushPull) }
    }

    /// Keeps the pin high for the rest of a lease, or lowers it at once.
    pub(crate) fn keep_high_for(&mut self, lease: Option<Duration>) {
        let time_us = lease.map_or(0, |lease| lease.as_micros().saturating_sub(MARGIN_US));
        let ticks = u32::try_from(time_us).unwrap_or(u32::MAX) / TICK_US;
        // In this order, the pin neither rises without a lease nor falls for a moment during one.
        if ticks > 0 {
            self.timer.reset();
        }
        self.timer.set_compare_value(Channel::Ch4, ticks);
    }
}
