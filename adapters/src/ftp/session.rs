//! A session of the FTP client: login, and the commands for single files.

pub(crate) mod transfer;

use std::{net::SocketAddr, time::Duration};

use jiff::tz::Offset;
use suppaftp::{FtpError as Suppaftp, ProtocolError, Status, tokio::AsyncRustlsFtpStream, types::FileType};
use tokio::net::TcpStream;
use tracing::debug;

use self::transfer::{Content, Passive, Received};
use super::{
    FtpAddress, FtpError, FtpSettings, RemoteFile, Security,
    features::Features,
    name,
    stream::{Connector, EscapedNames, optional, within},
};

/// A connection that has logged in, and on which the server has replied to every command.
pub(super) struct FtpSession {
    pub(super) stream: AsyncRustlsFtpStream,
    pub(super) timeout: Duration,
    pub(super) passive: Passive,
    /// Whether the server is on this machine.
    pub(super) is_local: bool,
    pub(super) home: String,
    pub(super) has_mlsd: bool,
    pub(super) has_mdtm: bool,
    /// A command that does nothing, and whose answer differs from the reply that ends a transfer.
    idle_command: &'static str,
}

impl FtpSession {
    pub(super) async fn connect(settings: &FtpSettings) -> Result<Self, FtpError> {
        let timeout = settings.timeout;
        let (mut stream, mut peer) = log_in(settings).await?;
        let features = match negotiate(&mut stream, timeout).await {
            Ok(features) => features,
            // FEAT is optional. But after a reply without a clear end, no later reply can be matched to its command.
            Err(error) => {
                debug!(%error, "logging in to FTP again, without FEAT");
                drop(stream);
                (stream, peer) = log_in(settings).await?;
                choose_binary(&mut stream, timeout).await?;
                Features::default()
            }
        };
        let Features { has_epsv, has_mdtm, has_mlsd, has_utf8 } = features;

        if has_utf8 {
            // Without it, a server may send names in the code page of its machine.
            optional(within(timeout, "OPTS", stream.opts("UTF8", Some("ON"))).await)?;
        }
        let home = optional(within(timeout, "PWD", stream.pwd()).await)?.unwrap_or_else(|| "/".to_owned());
        // Some servers refuse NOOP, or answer it with 250.
        let idle_command = optional(within(timeout, "NOOP", stream.noop()).await)?.map_or("PWD", |()| "NOOP");

        let (stream, passive) = Passive::install(stream, peer.is_ipv6() || has_epsv, timeout);
        debug!(address = settings.address, has_mlsd, has_mdtm, home, "logged in to FTP");
        Ok(Self { stream, timeout, passive, is_local: peer.ip().is_loopback(), home, has_mlsd, has_mdtm, idle_command })
    }

    pub(super) async fn upload(&mut self, folder: &str, name: &str, content: Content<'_>) -> Result<String, FtpError> {
        let hidden = name::part(name)?;
        let folder = name::absolute(&self.home, folder)?;
        self.enter_or_create(&folder).await?;
        let path = name::join(&folder, name);
        match self.store(&name::join(&folder, &hidden), &path, content).await {
            // Some servers forbid names that begin with a dot.
            Err(FtpError::Refused { step: "upload", code: 550 | 553, .. }) => {
                self.store(&format!("{path}.part"), &path, content).await?;
            }
            stored => stored?,
        }
        Ok(path)
    }

    pub(super) async fn download(&mut self, path: &str, size_max: u64) -> Result<Vec<u8>, FtpError> {
        let path = name::absolute(&self.home, path)?;
        // A server without SIZE may still send the file.
        let size_before = optional(self.size(&path).await)?;
        // `None` is less than any `Some`, so an unknown size passes.
        if size_before > Some(size_max) {
            return Err(FtpError::TooLarge { what: path, size_max });
        }
        let before = if self.has_mdtm { self.mdtm(&path).await? } else { None };
        let Received { content, is_abrupt } = self.retrieve(&path, size_max).await?;
        if let Some(size_before) = size_before {
            // Compare with the size after the transfer, too: the file may have grown meanwhile.
            let actual = len(&content);
            let expected = size_before.max(self.size(&path).await?);
            if actual != expected {
                return Err(FtpError::Incomplete { path, expected, actual });
            }
        } else if is_abrupt {
            self.require_listed_size(&path, len(&content)).await?;
        }
        if self.has_mdtm && self.mdtm(&path).await? != before {
            return Err(FtpError::Changed(path));
        }
        Ok(content)
    }

    pub(super) async fn remove(&mut self, file: &RemoteFile) -> Result<(), FtpError> {
        // Leave a file alone that has changed already.
        optional(self.require_unchanged(&file.path, file).await)?;
        // FTP has no conditional delete. Rename the file first, then check it, so that a new upload under the same name
        // is never deleted.
        let aside = name::aside(&file.path);
        match self.rename(&file.path, &aside).await {
            // The file is gone already.
            Err(FtpError::Refused { code: 550, .. }) if optional(self.size(&file.path).await)?.is_none() => {
                return Ok(());
            }
            renamed => renamed?,
        }
        let removed = match self.require_unchanged(&aside, file).await {
            Ok(()) => self.delete(&aside).await,
            changed => changed,
        };
        // The file was not deleted. Give it its name back, unless a new upload has taken that name.
        if removed.as_ref().is_err_and(FtpError::keeps_connection) && optional(self.size(&file.path).await)?.is_none() {
            self.rename(&aside, &file.path).await?;
        }
        removed
    }

    pub(super) async fn quit(&mut self) {
        if let Err(error) = within(self.timeout, "QUIT", self.stream.quit()).await {
            debug!(%error, "the FTP server did not answer QUIT");
        }
    }

    pub(super) async fn enter(&mut self, folder: &str) -> Result<(), FtpError> {
        match within(self.timeout, "CWD", self.stream.cwd(folder)).await {
            Err(FtpError::Refused { code: 550, .. }) => Err(FtpError::FolderMissing(folder.to_owned())),
            result => result,
        }
    }

    pub(super) async fn rename(&mut self, from: &str, to: &str) -> Result<(), FtpError> {
        within(self.timeout, "rename", self.stream.rename(from, to)).await
    }

    pub(super) async fn delete(&mut self, path: &str) -> Result<(), FtpError> {
        within(self.timeout, "DELE", self.stream.rm(path)).await
    }

    pub(super) async fn size(&mut self, path: &str) -> Result<u64, FtpError> {
        let size = within(self.timeout, "SIZE", self.stream.size(path)).await?;
        u64::try_from(size).map_err(|_| FtpError::Protocol("SIZE"))
    }

    /// Asks for the modification time, in milliseconds since the Unix epoch. Returns none if the server refuses, or
    /// names a time that does not exist.
    pub(super) async fn mdtm(&mut self, path: &str) -> Result<Option<i64>, FtpError> {
        let asked = within(self.timeout, "MDTM", async {
            match self.stream.mdtm(path).await {
                Err(Suppaftp::Protocol(ProtocolError::InvalidModificationTime)) => Ok(None),
                modified => modified.map(Some),
            }
        });
        let modified = optional(asked.await)?.flatten();
        Ok(modified.and_then(|time| Some(Offset::UTC.to_timestamp(time).ok()?.as_millisecond())))
    }

    async fn require_unchanged(&mut self, path: &str, expected: &RemoteFile) -> Result<(), FtpError> {
        let modified_at_ms = if self.has_mdtm { self.mdtm(path).await? } else { None };
        // MLSD may have fractions of a second.
        let is_same = self.size(path).await? == expected.size
            && modified_at_ms.is_none_or(|at_ms| at_ms.div_euclid(1000) == expected.modified_at_ms.div_euclid(1000));
        if is_same { Ok(()) } else { Err(FtpError::Changed(expected.path.clone())) }
    }

    /// Compares the size of a download with the listing of its folder, for a server without SIZE.
    async fn require_listed_size(&mut self, path: &str, actual: u64) -> Result<(), FtpError> {
        let folder = path.rsplit_once('/').map(|(folder, _)| folder).filter(|folder| !folder.is_empty());
        let listed = Box::pin(self.read_folder(folder.unwrap_or("/"), &|other| other == path)).await?;
        match listed.files.iter().find(|file| file.path == path).map(|file| file.size) {
            Some(expected) if expected == actual => Ok(()),
            Some(expected) => Err(FtpError::Incomplete { path: path.to_owned(), expected, actual }),
            None => Err(transfer::maybe_cut("download")),
        }
    }

    async fn enter_or_create(&mut self, folder: &str) -> Result<(), FtpError> {
        match self.enter(folder).await {
            Err(FtpError::FolderMissing(_)) => {}
            result => return result,
        }
        let ends = folder.match_indices('/').map(|(at, _)| at).skip(1).chain([folder.len()]);
        for ancestor in ends.filter_map(|end| folder.get(..end)) {
            // MKD fails for a folder that exists. CWD below shows whether the last one does.
            optional(within(self.timeout, "MKD", self.stream.mkdir(ancestor)).await)?;
        }
        self.enter(folder).await
    }

    /// Uploads to `part`, and renames that to `path`. Deletes `part` after a failure, if the server still answers.
    async fn store(&mut self, part: &str, path: &str, content: Content<'_>) -> Result<(), FtpError> {
        let stored = self.store_and_rename(part, path, content).await;
        let Err(error) = &stored else { return stored };
        if !error.keeps_connection() && !matches!(error, FtpError::Connection { step: "upload", .. }) {
            return stored;
        }
        optional(self.delete(part).await)?;
        // ProFTPD replaces no file by default, but an upload that is repeated after a crash must succeed.
        if matches!(error, FtpError::Refused { step: "rename", .. })
            && let Ok(content) = content.bytes().await
        {
            match self.download(path, len(&content)).await {
                Ok(existing) if existing == *content => return Ok(()),
                Err(error) if !error.keeps_connection() => return Err(error),
                _ => {}
            }
        }
        stored
    }

    async fn store_and_rename(&mut self, part: &str, path: &str, content: Content<'_>) -> Result<(), FtpError> {
        let expected = self.send(part, content).await?;
        let actual = self.size(part).await?;
        if actual != expected {
            return Err(FtpError::Incomplete { path: part.to_owned(), expected, actual });
        }
        self.rename(part, path).await
    }
}

pub(super) fn len(content: &[u8]) -> u64 {
    u64::try_from(content.len()).unwrap_or(u64::MAX)
}

/// Returns a connection that has logged in, and the address of the server.
async fn log_in(settings: &FtpSettings) -> Result<(AsyncRustlsFtpStream, SocketAddr), FtpError> {
    let address = FtpAddress::new(&settings.address);
    let timeout = settings.timeout;
    let mut stream = Box::pin(greet(&address, settings)).await?;
    let peer = {
        let socket = stream.get_ref().await;
        // Commands are small, so waiting for more data would only delay them.
        let _ = socket.set_nodelay(true);
        socket.peer_addr().map_err(|source| FtpError::Connection { step: "connection", source })?
    };
    within(timeout, "login", stream.login(&settings.user, &settings.password)).await.map_err(login_failure)?;
    // Set only after the login: a password is no file name, so a `\xNN` in it must be sent as it is.
    stream.set_encoding(EscapedNames).await;
    if address.is_implicit {
        // Servers that refuse these encrypt data connections without being asked.
        for command in ["PBSZ 0", "PROT P"] {
            optional(within(timeout, command, stream.custom_command(command, &[Status::CommandOk])).await)?;
        }
    }
    Ok((stream, peer))
}

/// Asks for the features, and chooses binary transfers. A proper reply to TYPE shows that the reply to FEAT was read to its
/// end.
async fn negotiate(stream: &mut AsyncRustlsFtpStream, timeout: Duration) -> Result<Features, FtpError> {
    let features = Features::ask(stream, timeout).await?;
    choose_binary(stream, timeout).await?;
    Ok(features)
}

async fn choose_binary(stream: &mut AsyncRustlsFtpStream, timeout: Duration) -> Result<(), FtpError> {
    within(timeout, "TYPE I", stream.transfer_type(FileType::Binary)).await
}

/// Connects, reads the greeting, and encrypts the connection before or after that.
async fn greet(address: &FtpAddress, settings: &FtpSettings) -> Result<AsyncRustlsFtpStream, FtpError> {
    let timeout = settings.timeout;
    let server = address.host_and_port.as_str();
    let connector = match &settings.security {
        Security::Explicit(config) => Some(Connector::new(config)),
        Security::Plain => None,
    };
    if address.is_implicit {
        let missing = || FtpError::Tls { step: "connection", reason: "ftps:// needs certificates".to_owned() };
        let connect =
            AsyncRustlsFtpStream::connect_secure_implicit(server, connector.ok_or_else(missing)?, address.host());
        return within(timeout, "connection", connect).await;
    }
    let connect = async { TcpStream::connect(server).await.map_err(Suppaftp::Io) };
    let socket = within(timeout, "connection", connect).await?;
    let stream = within(timeout, "greeting", AsyncRustlsFtpStream::connect_with_stream(socket)).await?;
    match connector {
        Some(connector) => {
            within(timeout, "AUTH TLS", stream.into_secure(connector, address.host())).await.map_err(tls_failure)
        }
        None => Ok(stream),
    }
}

fn tls_failure(error: FtpError) -> FtpError {
    match error {
        FtpError::Refused { code, message, .. } if code >= 500 => FtpError::NoTls(format!("{code} {message}")),
        error => error,
    }
}

fn login_failure(error: FtpError) -> FtpError {
    match error {
        FtpError::Refused { code, message, .. } if code >= 500 => FtpError::Login(message),
        error => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_permanent_refusal_is_a_login_error() {
        let refused = |code| FtpError::Refused { step: "login", code, message: String::new() };
        assert!(matches!(login_failure(refused(530)), FtpError::Login(_)));
        assert!(matches!(login_failure(refused(421)), FtpError::Refused { .. }));
    }
}
