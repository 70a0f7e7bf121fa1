//! Memory-mapped registers.

#![allow(unsafe_code, reason = "registers are accessed by their addresses")]

use core::ptr;

/// A register of 32 bits.
#[derive(Clone, Copy)]
pub(crate) struct Register(usize);

impl Register {
    /// Returns the register at this offset from the base of a peripheral.
    pub(crate) const fn new(peripheral: Peripheral, offset: usize) -> Self {
        assert!(offset < 0x1000 && offset.is_multiple_of(4), "not a register of the peripheral");
        Self(peripheral as usize + offset)
    }

    pub(crate) fn read(self) -> u32 {
        // SAFETY: `new` checks that the address is aligned and belongs to the peripheral. No peripheral here has DMA.
        unsafe { ptr::with_exposed_provenance::<u32>(self.0).read_volatile() }
    }

    pub(crate) fn write(self, value: u32) {
        // SAFETY: as for `read`.
        unsafe { ptr::with_exposed_provenance_mut::<u32>(self.0).write_volatile(value) }
    }

    pub(crate) fn set(self, bits: u32) {
        self.write(self.read() | bits);
    }
}

/// The base addresses of peripherals (data sheet, table 2-8).
#[derive(Clone, Copy)]
pub(crate) enum Peripheral {
    Watchdog = 0x4000_0000,
    GpioA = 0x4000_4000,
    GpioD = 0x4000_7000,
    GpioF = 0x4002_5000,
    Uart0 = 0x4000_c000,
    Uart1 = 0x4000_d000,
    Timer0 = 0x4003_0000,
    Ethernet = 0x4004_8000,
    System = 0x400f_e000,
}
