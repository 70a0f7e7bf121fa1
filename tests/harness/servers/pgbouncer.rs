//! PgBouncer.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
};

use symphony_test_support::free_port;
use tempfile::TempDir;

use super::{
    postgres::{PASSWORD, Postgres, unprivileged},
    process::Process,
    programs,
};

/// A pooler in front of one server.
#[derive(Debug)]
pub struct PgBouncer {
    _process: Process,
    _folder: TempDir,
    port: u16,
    server_port: u16,
}

impl PgBouncer {
    /// The program that it needs.
    pub const PROGRAM: &str = "pgbouncer";

    /// Starts a pooler with its default settings, except for the lines in `settings`.
    #[must_use]
    pub fn start(server: &Postgres, settings: &str) -> Self {
        let folder = TempDir::with_prefix("symphony-pgbouncer-").expect("a temporary folder");
        let (port, server_port) = (free_port(), server.port());
        let ini = format!(
            "[databases]\n* = host=127.0.0.1 port={server_port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n\
             listen_port = {port}\nunix_socket_dir =\nauth_file = users\n{settings}\n"
        );
        for (name, text) in [("pgbouncer.ini", ini), ("users", format!("\"symphony\" \"{PASSWORD}\"\n"))] {
            fs::write(folder.path().join(name), text).expect("the temporary folder is writable");
        }
        for name in ["", "pgbouncer.ini", "users"] {
            fs::set_permissions(folder.path().join(name), Permissions::from_mode(0o755)).expect("our own file");
        }
        let mut command = unprivileged(&programs::path(Self::PROGRAM));
        let mut process =
            Process::start(command.arg("pgbouncer.ini").current_dir(folder.path()), folder.path().join("log"));
        process.wait_for(([127, 0, 0, 1], port).into());
        Self { _process: process, _folder: folder, port, server_port }
    }

    /// Converts the URL of a database on the server into one that leads through this pooler.
    #[must_use]
    pub fn url(&self, direct: &str) -> String {
        direct.replace(&format!(":{}/", self.server_port), &format!(":{}/", self.port))
    }
}
