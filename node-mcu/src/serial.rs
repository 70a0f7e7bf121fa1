//! Lines of text on a serial port. Nothing is echoed, because a line may hold a secret.

use core::fmt::{self, Write as _};

use embassy_time::{Duration, Timer};
use embedded_io_async::{Read, Write};
use heapless::{String, Vec};

const LINE_SIZE_MAX: usize = 200;
const ANSWER_SIZE_MAX: usize = 640;

/// The most bytes between two flushes. The STM32's driver fails or hangs if a write does not fit into its buffer.
const WRITE_SIZE_MAX: usize = 32;

/// The wait after an error of the port. A pin without a cable can cause errors without end.
const ERROR_PAUSE: Duration = Duration::from_millis(10);

const CONTROL_C: u8 = 0x03;
const BACKSPACE: u8 = 0x08;
const DELETE: u8 = 0x7f;

pub(crate) type Line = String<LINE_SIZE_MAX>;

pub(crate) struct Serial<P> {
    port: P,
    line: Vec<u8, LINE_SIZE_MAX>,
    is_damaged: bool,
    previous: u8,
    answer: String<ANSWER_SIZE_MAX>,
}

impl<P: Read + Write> Serial<P> {
    pub(crate) const fn new(port: P) -> Self {
        Self { port, line: Vec::new(), is_damaged: false, previous: 0, answer: String::new() }
    }

    /// Waits for a line, which ends with CR, LF or both. Returns none if it is too long, has lost bytes, or is not
    /// text. Ctrl-C discards the part that has arrived.
    pub(crate) async fn read_line(&mut self) -> Option<Line> {
        loop {
            let mut byte = [0];
            if !matches!(self.port.read(&mut byte).await, Ok(1)) {
                self.is_damaged = true;
                Timer::after(ERROR_PAUSE).await;
                continue;
            }
            let [byte] = byte;
            match (core::mem::replace(&mut self.previous, byte), byte) {
                (b'\r', b'\n') => {}
                (_, b'\r' | b'\n') => return self.take_line(),
                (_, CONTROL_C) => drop(self.take_line()),
                // A character ends with any number of UTF-8's continuation bytes.
                (_, BACKSPACE | DELETE) => while self.line.pop().is_some_and(|byte| byte & 0xc0 == 0x80) {},
                _ => self.is_damaged |= (byte < b' ' && byte != b'\t') || self.line.push(byte).is_err(),
            }
        }
    }

    /// Writes a text and the end of a line. Errors are ignored, because there is nobody to tell.
    pub(crate) async fn write_line(&mut self, text: impl fmt::Display) {
        self.answer.clear();
        let _ = write!(self.answer, "{text}");
        for part in self.answer.as_bytes().chunks(WRITE_SIZE_MAX).chain([b"\r\n".as_slice()]) {
            let _ = self.port.write_all(part).await;
            let _ = self.port.flush().await;
        }
    }

    fn take_line(&mut self) -> Option<Line> {
        let (line, is_damaged) = (core::mem::take(&mut self.line), core::mem::take(&mut self.is_damaged));
        Line::from_utf8(line).ok().filter(|_| !is_damaged)
    }
}
