//! Limits the replies of mail servers.

use std::{
    fmt, io,
    net::SocketAddr,
    ops::RangeInclusive,
    pin::Pin,
    task::{Context, Poll, ready},
};

use lettre::transport::smtp::client::AsyncTokioStream;
use tokio::io::{AsyncRead, AsyncWrite, BufReader, ReadBuf};

/// Longest reply, in bytes. Replies to EHLO are the longest, with less than 2 KiB.
const REPLY_SIZE_MAX: usize = 8 << 10;
/// Longest answer to a TLS record, in bytes. Certificate chains have less than 16 KiB.
const TLS_REPLY_SIZE_MAX: usize = 32 << 10;
/// First bytes of TLS records (RFC 8446, section 5.1). SMTP commands and mails begin with other bytes.
const TLS_RECORD_TYPES: RangeInclusive<u8> = 20..=23;

/// A connection to a mail server that fails when a reply is too long.
///
/// This protects lettre 0.11.23 from two attacks:
/// - lettre reads a whole line into memory before it checks the length.
/// - lettre keeps bytes that follow the reply to STARTTLS, and reads them as replies over TLS. An attacker on the
///   network could thereby confirm mails that the server never received. So lettre gets single bytes, and never reads
///   beyond a reply.
pub(super) struct BoundedReplies<S> {
    stream: BufReader<S>,
    peer: SocketAddr,
    /// Bytes that the server may still send before the next write.
    left: usize,
}

impl<S: AsyncRead> BoundedReplies<S> {
    pub(super) fn new(stream: S, peer: SocketAddr) -> Self {
        Self { stream: BufReader::new(stream), peer, left: REPLY_SIZE_MAX }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for BoundedReplies<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if buffer.remaining() == 0 {
            return Poll::Ready(Ok(()));
        }
        let Some(left) = self.left.checked_sub(1) else {
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, "the mail server's reply is too long")));
        };
        let mut byte = [0];
        let mut read = ReadBuf::new(&mut byte);
        ready!(Pin::new(&mut self.stream).poll_read(context, &mut read))?;
        buffer.put_slice(read.filled());
        self.left = left;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for BoundedReplies<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let is_tls = bytes.first().is_some_and(|first| TLS_RECORD_TYPES.contains(first));
        self.left = if is_tls { TLS_REPLY_SIZE_MAX } else { REPLY_SIZE_MAX };
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<S> fmt::Debug for BoundedReplies<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BoundedReplies").field("peer", &self.peer).field("left", &self.left).finish_non_exhaustive()
    }
}

impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> AsyncTokioStream for BoundedReplies<S> {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.peer)
    }
}
