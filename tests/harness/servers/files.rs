//! A file server as a process: vsftpd, ProFTPD, Pure-FTPd, or our own.

mod daemon;

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr, TcpStream},
    path::{Path, PathBuf},
};

use symphony_adapters::ftp::{FtpClient, FtpSettings, Security};
use symphony_test_support::{PATIENCE, free_port, wait_until};
use tempfile::TempDir;

pub use self::daemon::FtpDaemon;
use super::{PASSIVE_PORTS, disk::Disk, vsftpd::Vsftpd};
use crate::symphony::Symphony;

/// The transfer rate of a slow vsftpd, bytes per second.
const RATE: usize = 1 << 20;

/// A running file server.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a test has one")]
pub enum FileServer {
    /// vsftpd, which does not support MLSD.
    Vsftpd(Vsftpd),
    /// Role `ftp` of the program under test.
    Own(Own),
    /// ProFTPD or Pure-FTPd. Tests cannot interrupt it.
    Daemon(FtpDaemon),
}

impl FileServer {
    /// Starts vsftpd, at full speed.
    #[must_use]
    pub fn vsftpd() -> Self {
        Self::Vsftpd(Vsftpd::start())
    }

    /// Starts a vsftpd that takes seconds to transfer [`FileServer::large`] bytes.
    #[must_use]
    pub fn slow_vsftpd() -> Self {
        Self::Vsftpd(Vsftpd::start_slow(RATE))
    }

    /// Starts the role `ftp` of `program`.
    #[must_use]
    pub fn own(program: &str) -> Self {
        Self::Own(Own::start(program, None))
    }

    /// Starts the role `ftp` of `program` with a disk of this many bytes.
    ///
    /// # Panics
    /// If it does not listen, or no disk can be mounted ([`Disk::can_be_had`]).
    #[must_use]
    pub fn own_with_disk_of(program: &str, bytes: usize) -> Self {
        Self::Own(Own::start(program, Some(bytes)))
    }

    /// Returns a client that has logged in.
    pub async fn connect(&self) -> FtpClient {
        FtpClient::connect(&self.settings()).await.expect("a server that lets us in")
    }

    /// Returns the settings of a client without TLS.
    #[must_use]
    pub fn settings(&self) -> FtpSettings {
        let (address, user) = match self {
            Self::Vsftpd(server) => (server.address(), Vsftpd::USER),
            Self::Own(server) => (server.address, Own::USER),
            Self::Daemon(server) => (server.address, Own::USER),
        };
        FtpSettings {
            address: address.to_string(),
            user: user.to_owned(),
            password: Own::PASSWORD.to_owned(),
            security: Security::Plain,
            timeout: PATIENCE,
        }
    }

    /// Returns the local path of the served folder.
    #[must_use]
    pub fn home(&self) -> PathBuf {
        match self {
            Self::Vsftpd(server) => server.home(),
            Self::Own(server) => server.root.clone(),
            Self::Daemon(server) => server.home(),
        }
    }

    /// Returns a file's path on the server.
    #[must_use]
    pub fn path(&self, name: &str) -> String {
        match self {
            Self::Vsftpd(server) => server.home().join(name).display().to_string(),
            Self::Own(_) | Self::Daemon(_) => format!("/{name}"),
        }
    }

    /// Returns a file size in bytes whose transfer lasts long enough to be interrupted.
    #[must_use]
    pub fn large(&self) -> usize {
        match self {
            Self::Vsftpd(_) => 3 * RATE,
            // Many times the size of the socket buffers.
            Self::Own(_) | Self::Daemon(_) => 64 << 20,
        }
    }

    /// Returns whether a download of the file is under way: the server, or a child of it, has read some of it.
    #[must_use]
    pub fn is_sending(&self, file: &Path) -> bool {
        let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
        processes.map(|process| has_read_of(&process.path(), file)).any(|bytes| bytes > 0)
    }

    /// Returns whether an upload of the file `name` is under way: some of it is on the server's disk.
    #[must_use]
    pub fn is_receiving(&self, name: &str) -> bool {
        let parts = match self {
            Self::Vsftpd(_) | Self::Daemon(_) => vec![self.home().join(format!(".{name}.part"))],
            Self::Own(server) => {
                let uploads = fs::read_dir(server.root.join(".uploads")).into_iter().flatten().flatten();
                uploads.map(|upload| upload.path()).collect()
            }
        };
        parts.iter().any(|part| fs::metadata(part).is_ok_and(|part| part.len() > 0))
    }

    /// Kills the server, which closes all its connections.
    pub fn stop(&mut self) {
        match self {
            Self::Vsftpd(server) => server.stop(),
            Self::Own(server) => server.process = None,
            Self::Daemon(_) => panic!("this server cannot be interrupted"),
        }
    }

    /// Restarts the server with the same address and files.
    pub fn restart(&mut self) {
        match self {
            Self::Vsftpd(server) => server.restart(),
            Self::Own(server) => server.restart(),
            Self::Daemon(_) => panic!("this server cannot be interrupted"),
        }
    }
}

/// Our own file server.
#[derive(Debug)]
pub struct Own {
    process: Option<Symphony>,
    program: String,
    folder: TempDir,
    root: PathBuf,
    address: SocketAddr,
    operations: SocketAddr,
    _disk: Option<Disk>,
}

impl Own {
    const USER: &str = "symphony";
    const PASSWORD: &str = "secret";

    fn start(program: &str, disk: Option<usize>) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let disk = disk.map(|bytes| Disk::mount(&folder.path().join("disk"), bytes));
        let root = disk.as_ref().map_or_else(|| folder.path().to_owned(), Disk::path).join("root");
        let [address, operations] = [(); 2].map(|()| SocketAddr::from((Ipv4Addr::LOCALHOST, free_port())));
        let program = program.to_owned();
        let mut server = Self { process: None, program, folder, root, address, operations, _disk: disk };
        server.restart();
        server
    }

    fn restart(&mut self) {
        self.process = None;
        let variables = [
            ("SYMPHONY_FTP_SERVER__LISTEN", self.address.to_string()),
            ("SYMPHONY_FTP_SERVER__OPERATIONS", self.operations.to_string()),
            ("SYMPHONY_FTP_SERVER__ROOT", self.root.display().to_string()),
            ("SYMPHONY_FTP_SERVER__USER", Self::USER.to_owned()),
            ("SYMPHONY_FTP_SERVER__PASSWORD", Self::PASSWORD.to_owned()),
            ("SYMPHONY_FTP_SERVER__PASSIVE_PORT_MIN", PASSIVE_PORTS.start().to_string()),
            ("SYMPHONY_FTP_SERVER__PASSIVE_PORT_MAX", PASSIVE_PORTS.end().to_string()),
        ];
        let mut process = Symphony::start(&self.program, self.folder.path(), "ftp", ["ftp"], &variables);
        let listens = wait_until(|| !process.is_running() || TcpStream::connect(self.address).is_ok());
        assert!(listens && process.is_running(), "it does not listen:\n{}", process.log());
        self.process = Some(process);
    }
}

/// Returns a process's position in a file, or 0 if the file is not open.
fn has_read_of(process: &Path, file: &Path) -> u64 {
    let descriptors = fs::read_dir(process.join("fd")).into_iter().flatten().flatten();
    let open = descriptors.filter(|descriptor| fs::read_link(descriptor.path()).is_ok_and(|at| at == file));
    let positions = open.filter_map(|descriptor| {
        let state = fs::read_to_string(process.join("fdinfo").join(descriptor.file_name())).ok()?;
        state.lines().find_map(|line| line.strip_prefix("pos:"))?.trim().parse().ok()
    });
    positions.max().unwrap_or(0)
}
