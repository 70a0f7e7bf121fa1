//! A bounded queue between the code that logs and standard error.
//!
//! A stuck reader of the log must block no thread. So the queue has a limit in bytes, and counts the lines that it
//! drops.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, Write as _},
    mem,
    os::fd::AsFd as _,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread,
    time::Duration,
};

/// How many bytes of the log may wait for their reader.
const LOG_QUEUE_SIZE_MAX: usize = 4 << 20;
/// Longest wait for the reader at the end of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);
/// Time between two attempts to write to a full pipe that another process has made non-blocking.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// Takes lines without waiting. Drops and counts those that do not fit.
#[derive(Clone, Default)]
pub(super) struct LogQueue(Arc<SharedLines>);

/// Waits for the rest of the log when it is dropped.
pub struct QueueFlush(LogQueue);

#[derive(Default)]
struct SharedLines {
    lines: Mutex<Lines>,
    added: Condvar,
    emptied: Condvar,
}

#[derive(Default)]
struct Lines {
    waiting: VecDeque<String>,
    /// Bytes that wait or are being written.
    size: usize,
    dropped: u64,
}

impl LogQueue {
    /// Starts the thread that writes.
    pub(super) fn start() -> io::Result<(Self, QueueFlush)> {
        // A blocked write to `io::stderr` would hold its lock.
        let output = File::from(io::stderr().as_fd().try_clone_to_owned()?);
        let queue = Self::default();
        let writer = thread::Builder::new().name("log".to_owned());
        let own = queue.clone();
        writer.spawn(move || own.write_to(&output))?;
        Ok((queue.clone(), QueueFlush(queue)))
    }

    pub(super) fn push(&self, line: String) {
        let mut lines = self.lock();
        if lines.size >= LOG_QUEUE_SIZE_MAX {
            lines.dropped += 1;
            return;
        }
        lines.size += line.len();
        lines.waiting.push_back(line);
        self.0.added.notify_one();
    }

    fn write_to(&self, output: &File) {
        loop {
            let lines = self.0.added.wait_while(self.lock(), |lines| lines.waiting.is_empty());
            let line = lines.unwrap_or_else(PoisonError::into_inner).waiting.pop_front().unwrap_or_default();
            write_line(output, line.as_bytes());
            let mut lines = self.lock();
            lines.size -= line.len();
            if lines.dropped > 0 && lines.size < LOG_QUEUE_SIZE_MAX / 2 {
                let dropped = mem::take(&mut lines.dropped);
                drop(lines);
                tracing::error!(dropped, "lines of the log were dropped, because standard error was not read in time");
            } else if lines.size == 0 {
                self.0.emptied.notify_all();
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Lines> {
        self.0.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for QueueFlush {
    fn drop(&mut self) {
        let Self(queue) = self;
        drop(queue.0.emptied.wait_timeout_while(queue.lock(), FLUSH_TIMEOUT, |lines| lines.size > 0));
    }
}

/// Writes a line. After an error, there is nowhere to report it.
fn write_line(mut output: &File, mut rest: &[u8]) {
    while !rest.is_empty() {
        match output.write(rest) {
            Ok(written @ 1..) => rest = rest.get(written..).unwrap_or_default(),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => thread::sleep(RETRY_INTERVAL),
            Ok(_) | Err(_) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_reader_lines_beyond_the_limit_are_dropped_and_counted() {
        let queue = LogQueue::default();
        for _ in 0..7 {
            queue.push("x".repeat(LOG_QUEUE_SIZE_MAX / 4));
        }
        let lines = queue.lock();
        assert_eq!((lines.waiting.len(), lines.dropped), (4, 3));
    }
}
