//! Limits the replies of mail servers.

use std::{
    fmt, io,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
};

use lettre::transport::smtp::client::AsyncTokioStream;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf, Take};

/// Longest reply, in bytes. Replies to EHLO are the longest, with less than 2 KiB.
const REPLY_SIZE_MAX: u64 = 8 << 10;

/// A connection to a mail server that fails when a reply is too long. lettre 0.11.23 reads a whole line into memory
/// before it checks the length.
pub(super) struct BoundedReplies<S> {
    /// Its limit is what the server may still send before the next write.
    stream: Take<S>,
    peer: SocketAddr,
    /// Bytes that are read before those of the server.
    greeting: &'static [u8],
}

impl<S: AsyncRead> BoundedReplies<S> {
    pub(super) fn new(stream: S, peer: SocketAddr) -> Self {
        Self { stream: stream.take(REPLY_SIZE_MAX), peer, greeting: &[] }
    }

    /// Returns a connection that begins with a greeting of our own. lettre waits for one, and a server sends none
    /// after STARTTLS.
    pub(super) fn after_starttls(stream: S, peer: SocketAddr) -> Self {
        Self { greeting: b"220 encrypted\r\n", ..Self::new(stream, peer) }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for BoundedReplies<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.greeting.is_empty() {
            return Pin::new(&mut self.greeting).poll_read(context, buffer);
        }
        if self.stream.limit() == 0 {
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, "the mail server's reply is too long")));
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for BoundedReplies<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.stream.set_limit(REPLY_SIZE_MAX);
        Pin::new(self.stream.get_mut()).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.stream.get_mut()).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.stream.get_mut()).poll_shutdown(context)
    }
}

impl<S> fmt::Debug for BoundedReplies<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BoundedReplies").field("peer", &self.peer).finish_non_exhaustive()
    }
}

impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> AsyncTokioStream for BoundedReplies<S> {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.peer)
    }
}
