//! The interrupts that drivers enable. `handlers.rs` dispatches them.

#![allow(unsafe_code, reason = "the interface of the interrupt controller is unsafe")]

use cortex_m::{interrupt::InterruptNumber, peripheral::NVIC};

/// The numbers of interrupts in the vector table (data sheet, table 2-9).
#[derive(Clone, Copy)]
pub(crate) enum Interrupt {
    Uart1 = 6,
    Timer0A = 19,
    Ethernet = 42,
}

// SAFETY: the numbers are from the vector table.
unsafe impl InterruptNumber for Interrupt {
    fn number(self) -> u16 {
        self as u16
    }
}

impl Interrupt {
    pub(crate) fn enable(self) {
        // SAFETY: no critical section relies on a masked interrupt.
        unsafe { NVIC::unmask(self) }
    }
}
