//! Data connections. Each carries one file or listing.

use std::{
    fs::File,
    io::{self, Read as _, Write as _},
    net::IpAddr,
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::timeout,
};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;
use tracing::debug;

use super::{control::ClientStream, listing::Listing, on_disk};

/// Longest wait for a connection, and for its TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest wait for a client to send or receive more data.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Bytes that are read from or written to the disk at once.
const CHUNK_LEN: usize = 256 << 10;

/// Why a transfer ended early.
#[derive(Debug)]
pub(super) enum TransferError {
    /// The data connection was lost or timed out.
    Connection(io::Error),
    /// The file could not be read or written.
    Disk(io::Error),
}

/// A port that accepts one data connection.
#[derive(Debug)]
pub(super) struct PassivePort {
    pub(super) listener: TcpListener,
    /// Address of the client. Connections from other addresses are closed.
    pub(super) client: IpAddr,
}

impl PassivePort {
    pub(super) async fn accept(self) -> io::Result<TcpStream> {
        let accept = async {
            loop {
                let (stream, peer) = self.listener.accept().await?;
                if peer.ip().to_canonical() == self.client {
                    return Ok(stream);
                }
                debug!(%peer, "closed a data connection from another address");
            }
        };
        timeout(CONNECT_TIMEOUT, accept).await?
    }
}

/// Performs the TLS handshake if the connection is encrypted.
pub(super) async fn encrypt(stream: TcpStream, tls: Option<TlsAcceptor>) -> Result<ClientStream, TransferError> {
    let Some(tls) = tls else { return Ok(Either::Left(stream)) };
    let stream = within(CONNECT_TIMEOUT, tls.accept(stream)).await?;
    Ok(Either::Right(Box::new(stream)))
}

/// Sends a file from its current position and returns the number of bytes.
pub(super) async fn send_file(mut stream: ClientStream, mut file: File) -> Result<u64, TransferError> {
    let mut chunk = Vec::with_capacity(CHUNK_LEN);
    let mut sent = 0;
    loop {
        (file, chunk) = on_disk(move || {
            chunk.clear();
            (&file).take(len(CHUNK_LEN)).read_to_end(&mut chunk)?;
            Ok((file, chunk))
        })
        .await
        .map_err(TransferError::Disk)?;
        if chunk.is_empty() {
            close(stream).await?;
            return Ok(sent);
        }
        within(STALL_TIMEOUT, stream.write_all(&chunk)).await?;
        sent += len(chunk.len());
    }
}

/// Sends a listing, and returns the number of entries that it leaves out.
pub(super) async fn send_listing(mut stream: ClientStream, mut listing: Listing) -> Result<usize, TransferError> {
    loop {
        let chunk;
        (listing, chunk) = on_disk(move || {
            let chunk = listing.next_chunk()?;
            Ok((listing, chunk))
        })
        .await
        .map_err(TransferError::Disk)?;
        if chunk.is_empty() {
            close(stream).await?;
            return Ok(listing.left_out);
        }
        within(STALL_TIMEOUT, stream.write_all(&chunk)).await?;
    }
}

/// Receives a file, syncs it to disk and returns the number of bytes.
///
/// With TLS, a connection that ends without `close_notify` is an error, because an attacker on the network may have cut
/// it.
pub(super) async fn receive_file(mut stream: ClientStream, mut file: File) -> Result<u64, TransferError> {
    let mut chunk = Vec::with_capacity(CHUNK_LEN);
    let mut received = 0;
    loop {
        while chunk.len() < CHUNK_LEN {
            let mut room = (&mut stream).take(len(CHUNK_LEN - chunk.len()));
            if within(STALL_TIMEOUT, room.read_buf(&mut chunk)).await? == 0 {
                break;
            }
        }
        let is_last = chunk.len() < CHUNK_LEN;
        if is_last {
            // Clients read the reply only after the data connection has closed.
            close(&mut stream).await?;
        }
        received += len(chunk.len());
        (file, chunk) = on_disk(move || {
            file.write_all(&chunk)?;
            if is_last {
                file.sync_all()?;
            }
            chunk.clear();
            Ok((file, chunk))
        })
        .await
        .map_err(TransferError::Disk)?;
        if is_last {
            return Ok(received);
        }
    }
}

/// Sends the remaining data and closes the connection. The client may have closed it already.
async fn close(mut stream: impl AsyncWrite + Unpin) -> Result<(), TransferError> {
    within(STALL_TIMEOUT, stream.flush()).await?;
    let _ = timeout(STALL_TIMEOUT, stream.shutdown()).await;
    Ok(())
}

async fn within<T>(limit: Duration, work: impl Future<Output = io::Result<T>>) -> Result<T, TransferError> {
    let result = timeout(limit, work).await;
    result.unwrap_or_else(|late| Err(late.into())).map_err(TransferError::Connection)
}

fn len(bytes: usize) -> u64 {
    u64::try_from(bytes).unwrap_or(u64::MAX)
}
