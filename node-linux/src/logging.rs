//! The log: `tracing` events on standard error, as text or JSON.

mod queue;

use std::{
    env,
    io::{self, IsTerminal as _, Write},
    panic,
};

use symphony_adapters::direction::escape_marks;
use symphony_config::{Log, LogFormat};
use symphony_model::secret::Redacted;
use thiserror::Error;
use tracing_subscriber::{
    Layer as _,
    filter::{FilterExt as _, LevelFilter, Targets},
    fmt,
    layer::SubscriberExt as _,
    registry,
    util::{SubscriberInitExt as _, TryInitError},
};

use queue::LogQueue;
pub use queue::QueueFlush;

/// An error while starting the log.
#[derive(Debug, Error)]
pub enum LoggingError {
    /// The filter is invalid.
    #[error("log.filter: {0}")]
    Filter(String),
    /// The process already has a log.
    #[error(transparent)]
    Twice(#[from] TryInitError),
    /// The system refused the thread that writes the log.
    #[error(transparent)]
    Thread(io::Error),
}

/// Upper limit for every filter: all events of Symphony, and those of libraries from DEBUG on. At TRACE, suppaftp and
/// lapin log passwords, and others may start to. html5ever warns of harmless mistakes in pages, and lapin prints
/// each returned message in full.
fn without_secrets() -> Targets {
    let libraries = Targets::new().with_default(LevelFilter::DEBUG).with_target("html5ever", LevelFilter::OFF);
    libraries.with_target("lapin::returned_messages", LevelFilter::OFF).with_target("symphony", LevelFilter::TRACE)
}

/// Starts the log. Text is coloured on a terminal, unless `NO_COLOR` is set. As JSON, each event is an object on one
/// line, panics included.
///
/// A thread writes the lines, so that a stalled reader blocks nothing else. Keep the result until the process ends.
pub fn init(log: &Log) -> Result<QueueFlush, LoggingError> {
    let (queue, flush) = LogQueue::start().map_err(LoggingError::Thread)?;
    let filter = log.parse_filter().map_err(LoggingError::Filter)?.and(without_secrets());
    let lines = fmt::layer().with_writer(move || EscapedStderr(queue.clone()));
    match log.format {
        LogFormat::Text => {
            let plain = env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
            let lines = lines.with_ansi(io::stderr().is_terminal() && !plain);
            registry().with(lines.with_filter(filter)).try_init()?;
        }
        LogFormat::Json => {
            let lines = lines.json().flatten_event(true).with_current_span(false);
            registry().with(lines.with_filter(filter)).try_init()?;
            panic::set_hook(Box::new(|panic| {
                let place = panic.location().map(ToString::to_string);
                let message = panic.payload_as_str().unwrap_or("panic");
                tracing::error!(place, "{message}");
            }));
        }
    }
    Ok(flush)
}

/// Standard error, without direction marks and without the secrets of URLs. Each write is a whole event.
///
/// Every line passes here, so that also holds for libraries, and for errors that quote a URL.
struct EscapedStderr(LogQueue);

impl Write for EscapedStderr {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let line = Redacted(escape_marks(&String::from_utf8_lossy(event))).to_string();
        self.0.push(line);
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
