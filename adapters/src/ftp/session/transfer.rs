//! Commands that use a passive data connection.

use std::{
    borrow::Cow,
    io,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use suppaftp::{
    FtpError as Suppaftp, FtpResult, Mode, Status,
    tokio::{AsyncRustlsFtpStream, AsyncRustlsStream, TransferStream},
    types::Response,
};
use tokio::{
    fs,
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time,
};
use tracing::debug;

use super::{FtpSession, len};
use crate::ftp::{
    FtpError,
    stream::{code_and_message, optional, within},
};

/// Bytes that are transferred within one timeout.
const CHUNK_SIZE: usize = 64 << 10;
/// Longest transfer. A slow server could otherwise send single bytes for ever.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Pause before the next idle command, while a server has not yet ended a listing.
const IDLE_PAUSE: Duration = Duration::from_millis(20);

type DataStream = TransferStream<AsyncRustlsStream>;

/// How a session makes its data connections.
pub(crate) struct Passive {
    is_extended: bool,
    /// Whether the latest attempt has reached its port. The errors of suppaftp do not tell which command has failed.
    is_connected: Arc<AtomicBool>,
}

impl Passive {
    /// Prepares a stream for data connections, with EPSV first if `is_extended`.
    pub(crate) fn install(
        mut stream: AsyncRustlsFtpStream,
        is_extended: bool,
        timeout: Duration,
    ) -> (AsyncRustlsFtpStream, Self) {
        // Data connections always go to the address of the control connection. The address in a reply to PASV is wrong
        // behind NAT, and a malicious server could name a victim.
        stream.set_passive_nat_workaround(true);
        let passive = Self { is_extended, is_connected: Arc::default() };
        let is_connected = passive.is_connected.clone();
        let stream = stream.passive_stream_builder(move |address| {
            let is_connected = is_connected.clone();
            Box::pin(async move {
                let socket =
                    time::timeout(timeout, TcpStream::connect(address)).await.map_err(io::Error::from).flatten();
                is_connected.store(socket.is_ok(), Ordering::Relaxed);
                socket.map_err(Suppaftp::Io)
            })
        });
        (stream, passive)
    }

    pub(crate) fn command(&self) -> &'static str {
        if self.is_extended { "EPSV" } else { "PASV" }
    }

    fn is_connected(&self) -> bool {
        self.is_connected.load(Ordering::Relaxed)
    }
}

/// A command that uses a data connection.
#[derive(Clone, Copy)]
enum Transfer<'a> {
    Store(&'a str),
    Retrieve(&'a str),
    List(&'static str),
}

impl Transfer<'_> {
    fn step(self) -> &'static str {
        match self {
            Self::Store(_) => "upload",
            Self::Retrieve(_) => "download",
            Self::List(_) => "listing",
        }
    }
}

/// The content of an upload.
#[derive(Clone, Copy)]
pub(crate) enum Content<'a> {
    Memory(&'a [u8]),
    File(&'a Path),
}

impl<'a> Content<'a> {
    pub(crate) async fn bytes(self) -> io::Result<Cow<'a, [u8]>> {
        match self {
            Self::Memory(bytes) => Ok(bytes.into()),
            Self::File(path) => Ok(fs::read(path).await?.into()),
        }
    }

    async fn reader(self) -> io::Result<Box<dyn AsyncRead + Send + Unpin + 'a>> {
        match self {
            Self::Memory(bytes) => Ok(Box::new(bytes)),
            Self::File(path) => Ok(Box::new(fs::File::open(path).await?)),
        }
    }
}

/// The bytes of a data connection.
pub(crate) struct Received {
    pub(crate) content: Vec<u8>,
    /// Whether TLS has ended without `close_notify`. Some servers never send it. But anybody on the network can end a
    /// connection in this way, while the server still confirms the transfer.
    pub(crate) is_abrupt: bool,
}

impl FtpSession {
    /// Sends a file, and returns its size.
    pub(crate) async fn send(&mut self, path: &str, content: Content<'_>) -> Result<u64, FtpError> {
        let transfer = Transfer::Store(path);
        let step = transfer.step();
        let timeout = self.timeout;
        let mut reader = within(timeout, step, async { content.reader().await.map_err(Suppaftp::Io) }).await?;
        let mut data = self.open(transfer).await?;
        let sent = within_transfer_timeout(step, async {
            let mut chunk = Vec::with_capacity(CHUNK_SIZE);
            let mut size = 0;
            loop {
                let pass_on = async {
                    reader.read_buf(&mut chunk).await?;
                    data.write_all(&chunk).await
                };
                within(timeout, step, async { pass_on.await.map_err(Suppaftp::Io) }).await?;
                if chunk.is_empty() {
                    return Ok(size);
                }
                size += len(&chunk);
                chunk.clear();
            }
        })
        .await;
        if matches!(sent, Err(FtpError::Timeout(_))) {
            return sent;
        }
        // If the server has closed the data connection early, its reply says why.
        within(timeout, step, data.finish()).await?;
        sent
    }

    /// Receives a file, and the server's confirmation of the transfer.
    pub(crate) async fn retrieve(&mut self, path: &str, size_max: u64) -> Result<Received, FtpError> {
        let transfer = Transfer::Retrieve(path);
        let (received, data) = self.receive(transfer, path, size_max).await?;
        within(self.timeout, transfer.step(), data.finish()).await?;
        Ok(received)
    }

    /// Receives a listing. Also returns the message that ends it, where a server may admit that it is incomplete.
    pub(crate) async fn listing(
        &mut self,
        command: &'static str,
        size_max: u64,
    ) -> Result<(Vec<u8>, String), FtpError> {
        let transfer = Transfer::List(command);
        let step = transfer.step();
        let timeout = self.timeout;
        let (Received { content, is_abrupt }, mut data) = self.receive(transfer, "listing", size_max).await?;
        if is_abrupt && content.last().is_some_and(|last| *last != b'\n') {
            return Err(maybe_cut(step));
        }

        // vsftpd replies only after the client's `close_notify`. Other servers have closed the connection already.
        let _ = time::timeout(timeout, data.get_mut().shutdown()).await;
        let reply = match within(timeout, step, self.read_last_reply()).await {
            Err(error) if !error.keeps_connection() => return Err(error),
            reply => reply,
        };
        optional(within(timeout, step, data.finish()).await)?;
        Ok((content, code_and_message(&reply?).1))
    }

    /// Reads the reply that ends a transfer, with its text. suppaftp's `finish` must read one reply, and drops its text.
    /// So this sends the idle command, and leaves the answer to `finish`. If a server answers that first, it sends another.
    async fn read_last_reply(&mut self) -> FtpResult<Response> {
        let complete = [Status::ClosingDataConnection, Status::RequestedFileActionOk];
        let idle = [Status::CommandOk, Status::PathCreated];
        loop {
            match self.stream.custom_command(self.idle_command, &complete).await {
                Err(Suppaftp::UnexpectedResponse(answer)) if idle.contains(&answer.status) => {
                    time::sleep(IDLE_PAUSE).await;
                }
                reply => return reply,
            }
        }
    }

    /// Reads a data connection to its end. Its content is called `what` in errors.
    ///
    /// The reply that ends the transfer stays unread. For that, only the socket of `get_mut` may be used: the stream
    /// around it takes a reply that comes early, drops the text of a success, and makes a refusal an I/O error.
    async fn receive(
        &mut self,
        transfer: Transfer<'_>,
        what: &str,
        size_max: u64,
    ) -> Result<(Received, DataStream), FtpError> {
        let step = transfer.step();
        let timeout = self.timeout;
        let mut data = self.open(transfer).await?;
        let received = within_transfer_timeout(step, async {
            let mut content = Vec::new();
            let mut chunk = vec![0; CHUNK_SIZE];
            loop {
                let read = async { data.get_mut().read(&mut chunk).await.map_err(Suppaftp::Io) };
                let count = match within(timeout, step, read).await {
                    Ok(0) => return Ok(Received { content, is_abrupt: false }),
                    Err(FtpError::Connection { source, .. }) if source.kind() == io::ErrorKind::UnexpectedEof => {
                        return Ok(Received { content, is_abrupt: true });
                    }
                    count => count?,
                };
                content.extend_from_slice(chunk.get(..count).unwrap_or_default());
                if len(&content) > size_max {
                    return Err(FtpError::TooLarge { what: what.to_owned(), size_max });
                }
            }
        })
        .await?;
        Ok((received, data))
    }

    /// Opens a data connection. Servers refuse EPSV or PASV with all sorts of codes, and some firewalls open the port
    /// for only one. So the other is tried after any such failure, and kept if it works.
    async fn open(&mut self, transfer: Transfer<'_>) -> Result<DataStream, FtpError> {
        let error = match self.open_once(transfer).await {
            Err(error @ (FtpError::Timeout(_) | FtpError::Refused { code: 421, .. })) => return Err(error),
            Err(error) if !self.passive.is_connected() => error,
            opened => return opened,
        };
        debug!(%error, "no FTP data connection by {}", self.passive.command());
        self.passive.is_extended ^= true;
        match self.open_once(transfer).await {
            // Both have failed. Go back to the first command, and report its error: that is the command which the server
            // has announced.
            Err(second) if !self.passive.is_connected() && second.keeps_connection() => {
                self.passive.is_extended ^= true;
                Err(error)
            }
            opened => opened,
        }
    }

    async fn open_once(&mut self, transfer: Transfer<'_>) -> Result<DataStream, FtpError> {
        self.stream.set_mode(if self.passive.is_extended { Mode::ExtendedPassive } else { Mode::Passive });
        self.passive.is_connected.store(false, Ordering::Relaxed);
        let preliminary = [Status::AboutToSend, Status::AlreadyOpen];
        // One timeout for the connection to the port, and one for the commands.
        let opened = within(self.timeout.saturating_mul(2), transfer.step(), async {
            match transfer {
                Transfer::Store(path) => self.stream.put_with_stream(path).await,
                Transfer::Retrieve(path) => self.stream.retr_as_stream(path).await,
                Transfer::List(command) => {
                    self.stream.custom_data_command(command, &preliminary).await.map(|(_, data)| data)
                }
            }
        });
        opened.await.map_err(|error| match error {
            error if self.passive.is_connected() => error,
            FtpError::Refused { code, message, .. } => {
                FtpError::Refused { step: self.passive.command(), code, message }
            }
            FtpError::Connection { source, .. } => FtpError::Connection { step: "data connection", source },
            error => error,
        })
    }
}

/// Returns the error of a transfer that has ended abruptly, and that nothing shows to be whole.
pub(super) fn maybe_cut(step: &'static str) -> FtpError {
    let reason = "it may be cut off, because the server has sent no close_notify; make the server end TLS properly";
    FtpError::Connection { step, source: io::Error::new(io::ErrorKind::UnexpectedEof, reason) }
}

/// Runs a whole transfer with [`TRANSFER_TIMEOUT`].
async fn within_transfer_timeout<T>(
    step: &'static str,
    work: impl Future<Output = Result<T, FtpError>>,
) -> Result<T, FtpError> {
    time::timeout(TRANSFER_TIMEOUT, work).await.unwrap_or(Err(FtpError::Timeout(step)))
}
