//! Starts tasks on tokio.
//!
//! The compiler generates about 150 functions of tokio for each type of task, which came to a fifth of the program.
//! These functions box their task, so that all tasks share that code.

use std::{io, pin::Pin};

use tokio::{sync::oneshot, task::JoinHandle};

/// Runs a future in the background, like [`tokio::spawn`].
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let future: Pin<Box<dyn Future<Output = T> + Send>> = Box::pin(future);
    tokio::spawn(future)
}

/// Runs a function on a thread that may block. Once started, it continues even if the future is dropped.
///
/// # Errors
/// The function panicked, or the runtime is shutting down.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    let (sender, result) = oneshot::channel();
    let work: Box<dyn FnOnce() + Send> = Box::new(move || drop(sender.send(work())));
    tokio::task::spawn_blocking(work).await.map_err(io::Error::other)?;
    result.await.map_err(io::Error::other)
}

/// Works like [`blocking`] if the work `is_long`, and otherwise does it at once.
pub async fn blocking_if<T: Send + 'static>(is_long: bool, work: impl FnOnce() -> T + Send + 'static) -> io::Result<T> {
    if is_long { blocking(work).await } else { Ok(work()) }
}
