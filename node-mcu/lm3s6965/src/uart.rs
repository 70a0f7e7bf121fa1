//! The serial ports (data sheet, chapter 12), at 115,200 baud, 8N1. UART0 sends the log, and UART1 is the console.

use core::{convert::Infallible, future::poll_fn, task::Poll};

use embassy_sync::waitqueue::AtomicWaker;
use embedded_io::{ErrorKind, ErrorType, Write};

use crate::{
    interrupt::Interrupt,
    mmio::{
        Peripheral::{self, GpioA, GpioD, Uart0, Uart1},
        Register,
    },
};

const DATA: usize = 0x00;
const FLAGS: usize = 0x18;
const DIVISOR: usize = 0x24;
const DIVISOR_FRACTION: usize = 0x28;
const LINE: usize = 0x2c;
const CONTROL: usize = 0x30;
const CONSOLE_INTERRUPTS: Register = Register::new(Uart1, 0x38);
const GPIO_ALTERNATE: usize = 0x420;
const GPIO_DIGITAL: usize = 0x51c;

/// Overrun, break, parity and framing.
const DATA_ERRORS: u32 = 0b1111 << 8;
const FLAGS_TRANSMIT_FULL: u32 = 1 << 5;
const FLAGS_RECEIVE_EMPTY: u32 = 1 << 4;
const FLAGS_BUSY: u32 = 1 << 3;
/// Eight bits, with FIFO.
const LINE_8N1: u32 = 0b11 << 5 | 1 << 4;
/// UART, transmitter and receiver.
const CONTROL_ON: u32 = 1 << 0 | 1 << 8 | 1 << 9;
/// The FIFO fills up, or bytes wait in it.
const INTERRUPTS_RECEIVE: u32 = 1 << 4 | 1 << 6;

static CONSOLE_WAKER: AtomicWaker = AtomicWaker::new();

/// The transmitting half of a port.
pub(crate) struct Uart(Peripheral);

impl Uart {
    /// Configures UART0.
    pub(crate) fn start() -> Self {
        Self::configure(Uart0, GpioA, 0b11)
    }

    /// The divisor is 50 MHz / (16 × 115,200) = 27 + 8/64.
    fn configure(port: Peripheral, gpio: Peripheral, pins: u32) -> Self {
        Register::new(gpio, GPIO_ALTERNATE).set(pins);
        Register::new(gpio, GPIO_DIGITAL).set(pins);
        let steps = [(CONTROL, 0), (DIVISOR, 27), (DIVISOR_FRACTION, 8), (LINE, LINE_8N1), (CONTROL, CONTROL_ON)];
        for (offset, value) in steps {
            Register::new(port, offset).write(value);
        }
        Self(port)
    }

    fn has_flag(&self, flag: u32) -> bool {
        Register::new(self.0, FLAGS).read() & flag != 0
    }
}

impl ErrorType for Uart {
    type Error = Infallible;
}

impl Write for Uart {
    fn write(&mut self, bytes: &[u8]) -> Result<usize, Infallible> {
        for byte in bytes {
            while self.has_flag(FLAGS_TRANSMIT_FULL) {}
            Register::new(self.0, DATA).write(u32::from(*byte));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> Result<(), Infallible> {
        while self.has_flag(FLAGS_BUSY) {}
        Ok(())
    }
}

/// Both halves of UART1.
pub(crate) struct Console(Uart);

impl Console {
    pub(crate) fn start() -> Self {
        let uart = Uart::configure(Uart1, GpioD, 0b11 << 2);
        Interrupt::Uart1.enable();
        Self(uart)
    }
}

/// Wakes the reader, which enables the interrupt again when it has emptied the FIFO.
pub(crate) fn on_console_interrupt() {
    CONSOLE_INTERRUPTS.write(0);
    CONSOLE_WAKER.wake();
}

impl ErrorType for Console {
    type Error = ErrorKind;
}

impl embedded_io_async::Read for Console {
    async fn read(&mut self, bytes: &mut [u8]) -> Result<usize, ErrorKind> {
        let Some(byte) = bytes.first_mut() else { return Ok(0) };
        poll_fn(|context| {
            CONSOLE_WAKER.register(context.waker());
            CONSOLE_INTERRUPTS.write(INTERRUPTS_RECEIVE);
            if self.0.has_flag(FLAGS_RECEIVE_EMPTY) { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
        let data = Register::new(Uart1, DATA).read();
        [*byte, ..] = data.to_le_bytes();
        if data & DATA_ERRORS == 0 { Ok(1) } else { Err(ErrorKind::InvalidData) }
    }
}

impl embedded_io_async::Write for Console {
    /// Writes one byte, and lets the node run.
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, ErrorKind> {
        embassy_futures::yield_now().await;
        let Ok(size) = self.0.write(bytes.get(..1).unwrap_or_default());
        Ok(size)
    }

    async fn flush(&mut self) -> Result<(), ErrorKind> {
        let Ok(()) = self.0.flush();
        Ok(())
    }
}
