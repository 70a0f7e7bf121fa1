//! A mail server that keeps what it gets. It runs in the process of the test, and needs no installed program.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use quoted_printable::ParseMode;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};

/// A mail as its reader sees it.
#[derive(Clone)]
pub struct Mail {
    /// The decoded subject.
    pub subject: String,
    /// The decoded plain text.
    pub text: String,
}

/// Clones share the mails.
#[derive(Clone, Default)]
pub struct Mailbox {
    /// The port on 127.0.0.1.
    pub port: u16,
    mails: Arc<Mutex<Vec<Mail>>>,
    is_away: Arc<AtomicBool>,
}

impl Mailbox {
    /// Starts a server, which lasts as long as the runtime.
    pub async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mailbox = Self { port: listener.local_addr().unwrap().port(), ..Self::default() };
        let server = mailbox.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(server.clone().converse(stream));
            }
        });
        mailbox
    }

    /// Makes the server refuse all connections with 421, or accept them again.
    pub fn set_away(&self, is_away: bool) {
        self.is_away.store(is_away, Ordering::Relaxed);
    }

    /// Returns the mails after the first `skipped`.
    pub fn mails_after(&self, skipped: usize) -> Vec<Mail> {
        self.mails.lock().unwrap()[skipped..].to_vec()
    }

    async fn converse(self, mut stream: TcpStream) -> std::io::Result<()> {
        if self.is_away.load(Ordering::Relaxed) {
            return stream.write_all(b"421 away\r\n").await;
        }
        let (reader, mut writer) = stream.split();
        let mut lines = BufReader::new(reader).lines();
        writer.write_all(b"220 ready\r\n").await?;

        while let Some(command) = lines.next_line().await? {
            if command == "DATA" {
                writer.write_all(b"354 go on\r\n").await?;
                let mut message = String::new();
                while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                    message.extend([line.strip_prefix('.').unwrap_or(&line), "\r\n"]);
                }
                self.mails.lock().unwrap().push(Mail { subject: subject(&message), text: plain_text(&message) });
            }
            writer.write_all(b"250 ok\r\n").await?;
        }
        Ok(())
    }
}

/// Returns the subject without the encoding of RFC 2047.
fn subject(message: &str) -> String {
    let unfolded = message.replace("\r\n ", " ").replace("?= =?", "?==?");
    let header = unfolded.lines().find_map(|line| line.strip_prefix("Subject: ")).unwrap();
    let decode = |part: &str| match part.split_once("?=") {
        Some((encoded, rest)) => String::from_utf8(STANDARD.decode(encoded).unwrap()).unwrap() + rest,
        None => part.to_owned(),
    };
    header.split("=?utf-8?b?").map(decode).collect()
}

fn plain_text(message: &str) -> String {
    let part = match message.split_once("boundary=\"").and_then(|(_, rest)| rest.split_once('"')) {
        Some((boundary, parts)) => {
            parts.split(&format!("--{boundary}")).find(|part| part.contains("text/plain")).unwrap()
        }
        None => message,
    };
    let (headers, body) = part.split_once("\r\n\r\n").unwrap();
    let bytes = match headers.lines().find_map(|line| line.strip_prefix("Content-Transfer-Encoding: ")) {
        Some("base64") => STANDARD.decode(body.replace("\r\n", "")).unwrap(),
        Some("quoted-printable") => quoted_printable::decode(body, ParseMode::Robust).unwrap(),
        _ => body.into(),
    };
    String::from_utf8(bytes).unwrap()
}
