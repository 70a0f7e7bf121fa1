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
