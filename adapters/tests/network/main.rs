//! The adapters over real sockets, also against clients and servers that stall, lie and flood.

#![allow(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::unwrap_used,
    reason = "a failed step fails the test"
)]

mod amqp;
mod driver;
mod flood;
mod ftp_client;
mod ftp_client_hostile;
mod ftp_server;
mod http_server;
mod mailer;
mod web_client;
mod while_leading;

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinHandle,
};

/// The time limit for an expected event.
const PATIENCE: Duration = Duration::from_secs(120);

/// Polls `look` until it returns a value, and returns that value.
async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(seen) = look().await {
            return seen;
        }
        assert!(start.elapsed() < PATIENCE, "{what}: not within {PATIENCE:?}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Serves one connection. Returns the address of the server, and its task.
async fn serve_once<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
    converse: impl FnOnce(TcpStream) -> F + Send + 'static,
) -> (SocketAddr, JoinHandle<T>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let conversation = tokio::spawn(async move {
        let (stream, _) = listener.accept().await.unwrap();
        converse(stream).await
    });
    (address, conversation)
}
