//! A server that never stops sending.

use std::net::SocketAddr;

use tokio::{
    io::{AsyncWrite, AsyncWriteExt as _},
    net::TcpStream,
    task::JoinHandle,
};

/// Most bytes that are sent: more than all buffers between server and client hold, but few enough for a client without
/// a limit.
pub(crate) const SIZE: usize = 64 << 20;

/// Sends `more` repeatedly until the client closes the connection. Returns the number of bytes.
pub(crate) async fn flood(mut stream: impl AsyncWrite + Unpin, more: &str) -> usize {
    let chunk = more.repeat((64 << 10) / more.len());
    let mut sent = 0;
    while sent < SIZE && stream.write_all(chunk.as_bytes()).await.is_ok() {
        sent += chunk.len();
    }
    sent
}

/// Sends `begin` to the first client, and then `more` repeatedly.
pub(crate) async fn serve(begin: &'static str, more: &'static str) -> (SocketAddr, JoinHandle<usize>) {
    crate::serve_once(async move |mut stream: TcpStream| {
        stream.write_all(begin.as_bytes()).await.unwrap();
        flood(stream, more).await
    })
    .await
}
