//! The FTP client with a server that ends its data connections without `close_notify`.

use symphony_adapters::ftp::{FtpClient, FtpError, FtpSettings, Security};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
};
use tokio_rustls::TlsAcceptor;

use crate::{ftp_server::client_settings, self_signed, serve_once};

#[derive(Clone, Copy)]
struct Script {
    size: &'static str,
    file: &'static str,
    listing: &'static str,
    /// The reply after a transfer.
    end: &'static str,
}

const WHOLE: Script =
    Script { size: "213 5", file: "hello", listing: "-rw-r--r-- 1 ftp ftp 5 Nov 23  2026 a.csv\r\n", end: "226 done" };

const WITHOUT_SIZE: Script = Script { size: "500 unknown", ..WHOLE };

async fn converse(stream: TcpStream, tls: TlsAcceptor, script: Script) -> Option<()> {
    let mut control = BufReader::new(tls.accept(stream).await.ok()?);
    let passive = TcpListener::bind("127.0.0.1:0").await.ok()?;
    let mut reply = "220 ready".to_owned();
    loop {
        control.write_all(format!("{reply}\r\n").as_bytes()).await.ok()?;
        let mut line = String::new();
        control.read_line(&mut line).await.ok()?;
        reply = match line.split_whitespace().next()? {
            "USER" => "230 welcome".to_owned(),
            "FEAT" => "211-Features\r\n EPSV\r\n211 End".to_owned(),
            "PWD" => "257 \"/\"".to_owned(),
            "CWD" => "250 fine".to_owned(),
            "SIZE" => script.size.to_owned(),
            "EPSV" => format!("229 passive (|||{}|)", passive.local_addr().ok()?.port()),
            command @ ("LIST" | "RETR") => {
                control.write_all(b"150 here it comes\r\n").await.ok()?;
                let mut data = tls.accept(passive.accept().await.ok()?.0).await.ok()?;
                data.write_all(if command == "LIST" { script.listing } else { script.file }.as_bytes()).await.ok()?;
                script.end.to_owned()
            }
            _ => "200 fine".to_owned(),
        };
    }
}

async fn connect(script: Script) -> FtpClient {
    let (server, client) = self_signed();
    let (address, _) = serve_once(move |stream| converse(stream, server, script)).await;
    let security = Security::Explicit(client.client());
    let settings = FtpSettings { address: format!("ftps://{address}"), security, ..client_settings(address) };
    FtpClient::connect(&settings).await.unwrap()
}

async fn download(script: Script) -> Result<Vec<u8>, FtpError> {
    connect(script).await.download("/a.csv", 100).await
}

#[tokio::test]
async fn a_confirmed_file_of_the_known_size_is_fetched() {
    assert_eq!(download(WHOLE).await.unwrap(), b"hello");
    assert_eq!(download(WITHOUT_SIZE).await.unwrap(), b"hello");
}

#[tokio::test]
async fn a_file_that_may_be_cut_is_an_error() {
    assert!(matches!(download(Script { end: "426 aborted", ..WHOLE }).await, Err(FtpError::Refused { code: 426, .. })));
    for script in [WHOLE, WITHOUT_SIZE] {
        assert!(matches!(download(Script { file: "hel", ..script }).await, Err(FtpError::Incomplete { .. })));
    }
    assert!(matches!(download(Script { listing: "", ..WITHOUT_SIZE }).await, Err(FtpError::Connection { .. })));
}

#[tokio::test]
async fn a_listing_needs_its_confirmation_and_its_last_line_end() {
    assert_eq!(connect(WHOLE).await.list("/").await.unwrap().len(), 1);
    for script in [Script { end: "426 aborted", ..WHOLE }, Script { listing: WHOLE.listing.trim_end(), ..WHOLE }] {
        assert!(connect(script).await.list("/").await.is_err());
    }
}
