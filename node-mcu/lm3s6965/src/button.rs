//! The button SELECT at pin F1, which is low while the button is pressed. In QEMU it is the key Ctrl, and the pin is
//! low until that key has been pressed and released once.

use crate::mmio::{Peripheral::GpioF, Register};

/// The address selects the pin (data sheet, section 8.2.1.2).
const PIN: Register = Register::new(GpioF, (SELECT << 2) as usize);
const PULL_UP: Register = Register::new(GpioF, 0x510);
const DIGITAL: Register = Register::new(GpioF, 0x51c);

const SELECT: u32 = 1 << 1;

/// Configures the pin.
pub(crate) fn start() {
    PULL_UP.set(SELECT);
    DIGITAL.set(SELECT);
}

pub(crate) fn is_down() -> bool {
    PIN.read() == 0
}
