//! The control connection, which carries commands and replies.

use std::{collections::VecDeque, io, time::Duration};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_util::either::Either;

/// Longest command line, in bytes.
const LINE_LEN_MAX: usize = 4096;
/// Most commands that are read during a transfer.
const POSTPONED_MAX: usize = 64;
/// Longest wait for a client to receive a reply.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// A connection, encrypted or not.
pub(super) type ClientStream = Either<TcpStream, Box<TlsStream<TcpStream>>>;

/// A reply code of RFC 959 and its text. Text of several lines is sent as one reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reply {
    code: u16,
    text: Vec<u8>,
}

impl Reply {
    pub(super) fn new(code: u16, text: impl Into<Vec<u8>>) -> Self {
        Self { code, text: text.into() }
    }

    fn encode(&self) -> Vec<u8> {
        let mut encoded = Vec::new();
        let mut lines = self.text.split(|byte| *byte == b'\n').peekable();
        while let Some(line) = lines.next() {
            if lines.peek().is_none() {
                encoded.extend(format!("{} ", self.code).bytes());
            } else if encoded.is_empty() {
                encoded.extend(format!("{}-", self.code).bytes());
            }
            encoded.extend(line.iter().chain(b"\r\n"));
        }
        encoded
    }
}

/// How a client interrupts a running transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interruption {
    /// It sent `ABOR`.
    Abort,
    /// It closed the connection.
    Disconnect,
}

/// Reads command lines and writes replies.
#[derive(Debug)]
pub(super) struct Control {
    /// None after a failed TLS handshake.
    stream: Option<ClientStream>,
    /// Received bytes after the last command line.
    received: Vec<u8>,
    /// Commands that arrived during a transfer.
    postponed: VecDeque<Vec<u8>>,
}

impl Control {
    pub(super) fn new(stream: TcpStream) -> Self {
        Self {
            stream: Some(Either::Left(stream)),
            received: Vec::with_capacity(LINE_LEN_MAX),
            postponed: VecDeque::new(),
        }
    }

    pub(super) fn is_encrypted(&self) -> bool {
        matches!(self.stream, Some(Either::Right(_)))
    }

    /// Performs the TLS handshake.
    ///
    /// Fails if plaintext followed `AUTH TLS`. An attacker could inject commands into the encrypted session that way.
    pub(super) async fn encrypt(&mut self, tls: &TlsAcceptor) -> io::Result<()> {
        match self.stream.take() {
            Some(Either::Left(stream)) if self.received.is_empty() => {
                self.stream = Some(Either::Right(Box::new(tls.accept(stream).await?)));
                Ok(())
            }
            _ => Err(io::Error::new(io::ErrorKind::InvalidData, "plaintext commands after AUTH TLS")),
        }
    }

    /// Returns the next command line without its line break. Fails at the end of the connection, and for a line of more
    /// than 4 KiB. Cancel safe.
    pub(super) async fn next_line(&mut self) -> io::Result<Vec<u8>> {
        match self.postponed.pop_front() {
            Some(line) => Ok(line),
            None => self.read_line().await,
        }
    }

    async fn read_line(&mut self) -> io::Result<Vec<u8>> {
        loop {
            while let Some(end) = self.line_end() {
                // Telnet signals may precede ABOR.
                let mut line: Vec<u8> =
                    self.received.drain(..=end).skip_while(|byte| !byte.is_ascii_alphabetic()).collect();
                while line.pop_if(|byte| matches!(byte, b'\r' | b'\n')).is_some() {}
                if !line.is_empty() {
                    return Ok(without_doubled_iac(&line));
                }
            }
            let room = LINE_LEN_MAX.saturating_sub(self.received.len());
            if room == 0 {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "a command line of more than 4096 bytes"));
            }
            let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
            let mut limited = stream.take(u64::try_from(room).unwrap_or(0));
            if limited.read_buf(&mut self.received).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }

    /// Returns the position where the first command line ends. Some clients send the last byte of ABOR as urgent data,
    /// which the socket leaves out.
    fn line_end(&self) -> Option<usize> {
        let end = self.received.iter().position(|byte| *byte == b'\n');
        end.or_else(|| self.received.ends_with(b"ABOR\r").then(|| self.received.len() - 1))
    }

    /// Waits until the client interrupts a running transfer. Keeps other commands until the transfer has finished.
    pub(super) async fn interruption(&mut self) -> Interruption {
        // After QUIT, a client may close its side and still expect the transfer to finish (RFC 959, section 4.1.1).
        while self.postponed.len() < POSTPONED_MAX
            && !self.postponed.iter().any(|line| line.eq_ignore_ascii_case(b"QUIT"))
        {
            match self.read_line().await {
                Ok(line) if line.eq_ignore_ascii_case(b"ABOR") => return Interruption::Abort,
                Ok(line) => self.postponed.push_back(line),
                Err(_) => return Interruption::Disconnect,
            }
        }
        std::future::pending().await
    }

    pub(super) async fn reply(&mut self, reply: &Reply) -> io::Result<()> {
        let stream = self.stream.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        let text = reply.encode();
        let write = async {
            stream.write_all(&text).await?;
            stream.flush().await
        };
        timeout(REPLY_TIMEOUT, write).await?
    }
}

/// Undoes Telnet's doubling of the byte 0xFF (RFC 854). A single one stays, because many clients do not double it.
fn without_doubled_iac(line: &[u8]) -> Vec<u8> {
    const IAC: u8 = 0xFF;
    let mut bytes = line.iter().copied().peekable();
    let mut result = Vec::with_capacity(line.len());
    while let Some(byte) = bytes.next() {
        if byte == IAC {
            bytes.next_if_eq(&IAC);
        }
        result.push(byte);
    }
    result
}
