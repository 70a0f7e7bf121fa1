//! ProFTPD and Pure-FTPd, each with one virtual account that is confined to its home. Only root can start them.

use std::{
    fs::{self, Permissions},
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::{PermissionsExt as _, chown},
    path::PathBuf,
    process::Command,
};

use libtest_mimic::Trial;
use symphony_test_support::free_port;
use tempfile::TempDir;

use crate::servers::{PASSIVE_PORTS, impossible, process::Process, programs, trial};

/// The password `secret`, from `openssl passwd -6`.
const HASH: &str = "$6$symphony$PQfStrQpxJsnua62ec2cCkfZ2xWrVvOXUvke9qhNTXmcgv6z35WaNFG0vNjXBYBfT7ePhDIrmd/ZwRmWQhM/r/";
/// The user and group `nobody`.
const NOBODY: u32 = 65534;

/// A running server with the account `symphony` and the password `secret`.
#[derive(Debug)]
pub struct FtpDaemon {
    _process: Process,
    folder: TempDir,
    pub(super) address: SocketAddr,
}

impl FtpDaemon {
    /// Returns a test that needs both servers.
    #[must_use]
    #[track_caller]
    pub fn trial(name: &str, test: impl FnOnce() + Send + 'static) -> Trial {
        if !rustix::process::geteuid().is_root() {
            return impossible(name, "root, for ProFTPD and Pure-FTPd");
        }
        trial(name, &["proftpd", "pure-ftpd", "pure-pw"], test)
    }

    /// Starts ProFTPD with further lines of configuration.
    #[must_use]
    pub fn proftpd(more: &str) -> Self {
        let (folder, address) = prepare("::$HOME:/bin/sh");
        let (path, first, last) = (folder.path().display(), PASSIVE_PORTS.start(), PASSIVE_PORTS.end());
        let settings = format!(
            "DefaultAddress 127.0.0.1\nSocketBindTight on\nPort {}\nPassivePorts {first} {last}\nUseIPv6 off\n\
             PidFile {path}/pid\nScoreboardFile off\nDelayTable none\nWtmpLog off\nUseReverseDNS off\n\
             AuthOrder mod_auth_file.c\nAuthUserFile {path}/passwd\nRequireValidShell off\nDefaultRoot ~\n{more}\n",
            address.port()
        );
        fs::write(folder.path().join("proftpd.conf"), settings).expect("a configuration");
        let mut command = command("proftpd");
        command.args(["--nodaemon", "--config"]).arg(folder.path().join("proftpd.conf"));
        Self::start(command, folder, address)
    }

    /// Starts Pure-FTPd with further options.
    #[must_use]
    pub fn pure_ftpd(more: &[&str]) -> Self {
        let (folder, address) = prepare("::$HOME/./::::::::::::");
        let made = command("pure-pw").args(["mkdb", "accounts", "-f", "passwd"]).current_dir(folder.path()).status();
        assert!(made.is_ok_and(|status| status.success()), "pure-pw fails");
        let path = folder.path().display();
        let mut command = command("pure-ftpd");
        command.args(["--noanonymous", "--dontresolve", "--syslogfacility=none"]).args(more).args([
            format!("--bind=127.0.0.1,{}", address.port()),
            format!("--passiveportrange={}:{}", PASSIVE_PORTS.start(), PASSIVE_PORTS.end()),
            format!("--login=puredb:{path}/accounts"),
            format!("--pidfile={path}/pid"),
        ]);
        Self::start(command, folder, address)
    }

    pub(super) fn home(&self) -> PathBuf {
        self.folder.path().join("home")
    }

    fn start(mut command: Command, folder: TempDir, address: SocketAddr) -> Self {
        let mut process = Process::start(&mut command, folder.path().join("output.log"));
        process.wait_for(address);
        Self { _process: process, folder, address }
    }
}

fn command(program: &str) -> Command {
    programs::command(program)
}

/// Creates the home and the file of accounts. `fields` follow the group in the account's line.
fn prepare(fields: &str) -> (TempDir, SocketAddr) {
    let folder = tempfile::Builder::new().permissions(Permissions::from_mode(0o755)).tempdir().expect("a folder");
    let (home, passwd) = (folder.path().join("home"), folder.path().join("passwd"));
    fs::create_dir(&home).and_then(|()| chown(&home, Some(NOBODY), Some(NOBODY))).expect("a home");
    let fields = fields.replace("$HOME", &home.display().to_string());
    fs::write(&passwd, format!("symphony:{HASH}:{NOBODY}:{NOBODY}{fields}\n")).expect("an account");
    fs::set_permissions(&passwd, Permissions::from_mode(0o600)).expect("a private file");
    (folder, SocketAddr::from((Ipv4Addr::LOCALHOST, free_port())))
}
