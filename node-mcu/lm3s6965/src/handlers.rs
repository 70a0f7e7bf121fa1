//! Passes interrupts to their drivers.

#![allow(unsafe_code, reason = "exception handlers are unsafe functions")]

use cortex_m_rt::exception;

use crate::{ethernet, time_driver, uart};

#[exception]
unsafe fn DefaultHandler(number: i16) {
    match number {
        6 => uart::on_console_interrupt(),
        19 => time_driver::on_alarm(),
        42 => ethernet::on_interrupt(),
        _ => defmt::panic!("no driver for interrupt {}", number),
    }
}

#[exception]
fn SysTick() {
    time_driver::on_wrap();
}
