//! The adapters over real sockets, also against clients and servers that stall, lie and flood.

#![allow(
    clippy::expect_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::unwrap_used,
    reason = "a failed step fails the test"
)]

mod amqp;
mod database;
mod driver;
mod flood;
mod ftp_client;
mod ftp_client_hostile;
mod ftp_server;
mod http_server;
mod mailer;
mod web_client;
mod while_leading;

use std::net::SocketAddr;

use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinHandle,
};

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
