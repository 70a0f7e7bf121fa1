//! The body of a response that a thread writes. Compression must not occupy the threads that answer requests.

use std::{
    io::{self, Write},
    mem,
};

use axum::body::Body;
use futures_util::stream;
use tokio::{runtime::Handle, sync::mpsc, task};

/// Bytes that are sent at once.
const PART_SIZE: usize = 64 * 1024;

/// The writing end of a body. It blocks while the client does not read, and fails once the client has left.
pub struct Output {
    unsent: Vec<u8>,
    client: Client,
}

/// The client of an export.
#[derive(Clone)]
pub struct Client {
    /// An empty part marks the end of a complete body.
    parts: mpsc::Sender<Vec<u8>>,
    runtime: Handle,
}

/// Returns the body that `write` produces. If that fails or panics, the response breaks off without its end.
pub(super) fn written_by(write: impl FnOnce(&mut Output) -> io::Result<()> + Send + 'static) -> Body {
    let (parts, receiver) = mpsc::channel(2);
    let mut output = Output { unsent: Vec::new(), client: Client { parts, runtime: Handle::current() } };
    // After `flush`, nothing is unsent. So the last `send` sends the empty part that marks the end.
    task::spawn_blocking(move || match write(&mut output).and(output.flush()).and_then(|()| output.send()) {
        Err(error) if !output.client.parts.is_closed() => tracing::warn!(%error, "an export broke off"),
        _ => {}
    });
    Body::from_stream(stream::try_unfold(receiver, async |mut receiver| match receiver.recv().await {
        Some(part) if part.is_empty() => Ok(None),
        Some(part) => Ok(Some((part, receiver))),
        None => {
            // Lets the server send the last part before it drops the connection.
            task::yield_now().await;
            Err(io::Error::other("the export broke off"))
        }
    }))
}

impl Output {
    /// Returns the client, through which the thread waits for the database.
    pub fn client(&self) -> Client {
        self.client.clone()
    }

    fn send(&mut self) -> io::Result<()> {
        self.client.parts.blocking_send(mem::take(&mut self.unsent)).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.unsent.extend_from_slice(bytes);
        if self.unsent.len() >= PART_SIZE {
            self.send()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.unsent.is_empty() { Ok(()) } else { self.send() }
    }
}

impl Client {
    /// Blocks until `work` is done, or the client has left.
    pub fn wait_for<T, E>(&self, work: impl Future<Output = Result<T, E>>) -> io::Result<T>
    where
        E: std::error::Error + Send + Sync + 'static,
    {
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = self.parts.closed() => Err(io::ErrorKind::BrokenPipe.into()),
                done = work => done.map_err(io::Error::other),
            }
        })
    }
}
