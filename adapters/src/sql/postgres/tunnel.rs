//! Connects to PostgreSQL with our own TLS settings.
//!
//! sqlx trusts Mozilla's authorities beside those of `sslrootcert`, and takes neither a verifier nor an open socket. So
//! the TLS connection is made here, and sqlx reaches it through a Unix socket. That socket serves one connection,
//! and accepts it only from this process.

use std::{io, path::Path, process, sync::Arc};

use rustls::{ClientConfig, pki_types::ServerName};
use sqlx::{
    ConnectOptions as _, PgConnection,
    postgres::{PgConnectOptions, PgSslMode},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, copy, split},
    net::{TcpStream, UnixListener, UnixStream},
};
use tokio_rustls::{TlsConnector, client::TlsStream};

use crate::{task, tls::Refusal};

/// The message SSLRequest: its length, and the code 1234.5679.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

/// Connects to `address`, where the host of `options` is expected, and logs in.
pub(super) async fn connect(options: PgConnectOptions, address: &str, tls: ClientConfig) -> sqlx::Result<PgConnection> {
    let server = handshake(&options, address, tls).await?;
    let folder = socket_folder()?;
    let listener = UnixListener::bind(folder.as_ref().join(format!(".s.PGSQL.{}", options.get_port())))?;
    let options = options.socket(&folder).ssl_mode(PgSslMode::Disable);
    let accept = async {
        loop {
            let (driver, _) = listener.accept().await?;
            if driver.peer_cred()?.pid() == Some(process::id().cast_signed()) {
                task::spawn(forward(driver, server));
                return Ok(());
            }
        }
    };
    Ok(tokio::try_join!(options.connect(), accept)?.0)
}

/// Returns a name in Linux's abstract namespace, which a leading NUL selects. That needs no writable folder.
#[cfg(not(target_os = "macos"))]
fn socket_folder() -> io::Result<impl AsRef<Path>> {
    Ok(format!("\0symphony-{:016x}", getrandom::u64()?))
}

/// Returns a folder that is deleted when it is dropped.
#[cfg(target_os = "macos")]
fn socket_folder() -> io::Result<impl AsRef<Path>> {
    tempfile::tempdir()
}

async fn handshake(options: &PgConnectOptions, address: &str, tls: ClientConfig) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(options.get_host().to_owned()).map_err(io::Error::other)?;
    let mut socket = TcpStream::connect((address, options.get_port())).await?;
    socket.set_nodelay(true)?;
    socket.write_all(&SSL_REQUEST).await?;
    if socket.read_u8().await? != b'S' {
        return Err(io::Error::other(Refusal::Plain.to_string()));
    }
    TlsConnector::from(Arc::new(tls)).connect(name, socket).await
}

/// Copies in both directions, until one side closes its connection.
async fn forward(mut driver: UnixStream, server: TlsStream<TcpStream>) {
    let (mut from_driver, mut to_driver) = driver.split();
    let (mut from_server, mut to_server) = split(server);
    let send = async {
        copy(&mut from_driver, &mut to_server).await?;
        to_server.shutdown().await
    };
    let ended = tokio::select! {
        sent = send => sent,
        received = copy(&mut from_server, &mut to_driver) => received.map(drop),
    };
    // The driver sees only the end of its connection. An alert, as for a refused client certificate, has the reason.
    if let Some(error) = ended.err().filter(|error| error.kind() == io::ErrorKind::InvalidData) {
        tracing::warn!(%error, "the TLS connection to the database has failed");
    }
}
