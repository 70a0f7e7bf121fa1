//! The serial console of a board. `node-mcu/src/console.rs` is its other end.

use std::{
    fmt,
    fs::File,
    io::{self, Read as _, Write as _},
    path::{Path, PathBuf},
    str::FromStr,
    time::{Duration, Instant},
};

use rustix::{
    fs::{Mode, OFlags},
    termios::{self, ControlModes, InputModes, OptionalActions, SpecialCodeIndex},
};
use thiserror::Error;

use crate::output::one_line;

const BAUD_RATE: u32 = 115_200;

/// The version of the console that this program understands.
const VERSION: u32 = 1;

/// Longest wait for an answer. Erasing all pages of a board takes several seconds.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(30);

/// Time between the first two greetings. Opening the port restarts some boards, and they miss the first one.
const GREETING_INTERVAL: Duration = Duration::from_secs(1);

/// Limits for the output of another device. Further bytes and lines are dropped.
const LINE_SIZE_MAX: usize = 1024;
const LINES_MAX: usize = 100;

#[derive(Debug, Error)]
pub(super) enum ConsoleError {
    #[error("{}: {error}{}", port.display(), advice(error))]
    Port { port: PathBuf, error: io::Error },
    #[error("{}: no Symphony board answers; check the port and the image, and close other terminals", .0.display())]
    Silent(PathBuf),
    #[error("the board's firmware is later than this program: upgrade `symphony`")]
    Later,
    #[error("the board refuses: {0}")]
    Refused(String),
}

fn advice(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::PermissionDenied => "; join the group that owns the port, usually `dialout`",
        io::ErrorKind::NotFound => "; /dev/serial/by-id lists the ports",
        _ if error.raw_os_error() == Some(rustix::io::Errno::NOTTY.raw_os_error()) => "; it is not a serial port",
        _ => "",
    }
}

/// The answer to `status`: lines of the form `name = value`.
#[derive(Debug)]
pub(super) struct Status(pub(super) Vec<String>);

impl Status {
    pub(super) fn get<T: FromStr>(&self, name: &str) -> Option<T> {
        self.0.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(" = "))?.parse().ok()
    }

    pub(super) fn has_wifi(&self) -> bool {
        self.get::<String>("network").is_some_and(|network| network == "wifi")
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|line| writeln!(f, "{line}"))
    }
}

/// A port at which a board has answered.
pub(super) struct Console {
    port: PathBuf,
    file: File,
    lines: Lines,
}

impl Console {
    /// Opens a port, and waits until a board answers the greeting. That way, no secret is sent to another kind of device.
    pub(super) fn open(port: &Path) -> Result<Self, ConsoleError> {
        let file = open_serial(port).map_err(|error| ConsoleError::Port { port: port.to_owned(), error })?;
        let mut console = Self { port: port.to_owned(), file, lines: Lines::default() };
        let began = Instant::now();
        let mut number = std::process::id();
        while began.elapsed() < RESPONSE_TIME_MAX {
            number = number.wrapping_add(1);
            console.lines = Lines::default();
            // Ctrl-C discards half a line. The number tells this answer from earlier ones.
            console.write_line(&format!("\x03hello {number}"))?;
            // A slow board gets more time with each attempt.
            let deadline = Instant::now() + GREETING_INTERVAL + began.elapsed() / 2;
            let greeting = format!("symphony board {number}");
            while let Some(line) = console.read_line(deadline)? {
                if line.ends_with(&greeting) {
                    console.read_answer()?;
                    return Ok(console);
                }
            }
        }
        Err(ConsoleError::Silent(console.port))
    }

    pub(super) fn status(&mut self) -> Result<Status, ConsoleError> {
        let status = Status(self.ask("status")?);
        if status.get("console").is_some_and(|version: u32| version > VERSION) {
            return Err(ConsoleError::Later);
        }
        Ok(status)
    }

    pub(super) fn erase(&mut self) -> Result<(), ConsoleError> {
        self.ask("erase everything").map(drop)
    }

    /// Replaces the settings. The board checks that they have arrived unchanged.
    pub(super) fn save(&mut self, text: &str) -> Result<(), ConsoleError> {
        for line in text.lines() {
            self.ask(line)?;
        }
        self.ask(&format!("save {:08x}", crc32fast::hash(text.as_bytes()))).map(drop)
    }

    fn ask(&mut self, line: &str) -> Result<Vec<String>, ConsoleError> {
        self.write_line(line)?;
        self.read_answer()
    }

    /// Returns the lines before `ok`.
    fn read_answer(&mut self) -> Result<Vec<String>, ConsoleError> {
        let deadline = Instant::now() + RESPONSE_TIME_MAX;
        let mut lines = Vec::new();
        while let Some(line) = self.read_line(deadline)? {
            if line.split(';').next() == Some("ok") {
                return Ok(lines);
            } else if let Some(reason) = line.strip_prefix("error: ") {
                return Err(ConsoleError::Refused(reason.replace("`erase everything`", "use --erase")));
            } else if lines.len() < LINES_MAX {
                lines.push(line);
            }
        }
        Err(ConsoleError::Silent(self.port.clone()))
    }

    fn write_line(&mut self, line: &str) -> Result<(), ConsoleError> {
        let result = self.file.write_all(line.as_bytes()).and_then(|()| self.file.write_all(b"\n"));
        result.map_err(|error| ConsoleError::Port { port: self.port.clone(), error })
    }

    fn read_line(&mut self, deadline: Instant) -> Result<Option<String>, ConsoleError> {
        while Instant::now() < deadline {
            let mut byte = [0];
            let size = self.file.read(&mut byte);
            if size.map_err(|error| ConsoleError::Port { port: self.port.clone(), error })? == 1
                && let Some(line) = self.lines.push(byte[0])
            {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }
}

/// Splits bytes into lines. An ESP32 writes its log between them, in frames that begin with FF 00 and end with 00.
#[derive(Default)]
struct Lines {
    line: Vec<u8>,
    previous: u8,
    is_in_frame: bool,
}

impl Lines {
    fn push(&mut self, byte: u8) -> Option<String> {
        match (std::mem::replace(&mut self.previous, byte), byte) {
            // The encoder puts one more zero before its first frame.
            (0, 0) => {}
            (_, 0) if self.is_in_frame => self.is_in_frame = false,
            (previous, 0) => self.is_in_frame = previous == 0xff,
            (_, byte) if self.is_in_frame || byte == 0xff => {}
            (_, b'\n') => return Some(one_line(String::from_utf8_lossy(&std::mem::take(&mut self.line)).trim_end())),
            _ if self.line.len() < LINE_SIZE_MAX => self.line.push(byte),
            _ => {}
        }
        None
    }
}

/// Opens a port for raw bytes without flow control. A read returns nothing after a tenth of a second.
fn open_serial(port: &Path) -> io::Result<File> {
    // Without `NONBLOCK`, opening waits for a modem's carrier.
    let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::NONBLOCK | OFlags::CLOEXEC;
    let file = File::from(rustix::fs::open(port, flags, Mode::empty())?);
    let mut settings = termios::tcgetattr(&file)?;
    settings.make_raw();
    settings.set_speed(BAUD_RATE)?;
    settings.control_modes |= ControlModes::CLOCAL | ControlModes::CREAD;
    settings.control_modes -= ControlModes::CRTSCTS | ControlModes::CSTOPB;
    settings.input_modes -= InputModes::IXOFF;
    settings.special_codes[SpecialCodeIndex::VMIN] = 0;
    settings.special_codes[SpecialCodeIndex::VTIME] = 1;
    termios::tcsetattr(&file, OptionalActions::Now, &settings)?;
    rustix::fs::fcntl_setfl(&file, OFlags::empty())?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_of_the_log_are_left_out() {
        let bytes = b"\xff\x00\x00first\n\x00id = \xff\x00\x01\nok\n\xff\x003\r\no\xff\x00x\x00k\r\n";
        let mut lines = Lines::default();
        assert_eq!(bytes.iter().filter_map(|byte| lines.push(*byte)).collect::<Vec<_>>(), ["id = 3", "ok"]);
    }

    #[test]
    fn a_file_is_not_taken_for_a_port() {
        let file = tempfile::NamedTempFile::new().unwrap();
        assert!(matches!(Console::open(file.path()), Err(ConsoleError::Port { .. })));
        assert_eq!(std::fs::read(file.path()).unwrap(), b"");
    }
}
