//! A server that never stops sending.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::net::SocketAddr;

use tokio::{
    io::{AsyncWrite, AsyncWriteExt as _},
    net::TcpListener,
    task::JoinHandle,
};

/// Most bytes that are sent: more than all buffers between server and client hold, but few enough for a client without
/// a limit.
pub const SIZE: usize = 64 << 20;

/// Sends `more` repeatedly until the client closes the connection. Returns the number of bytes.
pub async fn flood(mut stream: impl AsyncWrite + Unpin, more: &str) -> usize {
    let chunk = more.repeat((64 << 10) / more.len());
    let mut sent = 0;
    while sent < SIZE && stream.write_all(chunk.as_bytes()).await.is_ok() {
        sent += chunk.len();
    }
    sent
}

/// Sends `begin` to the first client, and then `more` repeatedly.
pub async fn serve(begin: &'static str, more: &'static str) -> (SocketAddr, JoinHandle<usize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let sent = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        stream.write_all(begin.as_bytes()).await.unwrap();
        flood(stream, more).await
    });
    (address, sent)
}
