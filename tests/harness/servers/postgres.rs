//! PostgreSQL.

use std::{
    fs,
    os::unix::{fs::chown, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
};

use rustix::process::{Pid, Signal, geteuid, kill_process};
use symphony_test_support::{free_port, wait_until};
use tempfile::TempDir;

use super::{
    certificates::Certificate,
    process::Guard,
    programs::{self, postgresql_folders},
    shared::Shared,
};

/// Programs that [`Postgres`] needs.
pub const PROGRAMS: &[&str] = &["initdb", "postgres", "pg_isready", "createdb"];

/// Password of the account of every URL.
pub const PASSWORD: &str = "correct-horse";

/// Where CI installs a recent version beside Debian's.
const RECENT_FOLDER: &str = "/opt/postgresql-18/bin";

/// A server with its data in a temporary folder.
#[derive(Debug)]
pub struct Postgres {
    folder: TempDir,
    /// The folder of its programs, unless they are the default ones.
    programs: Option<PathBuf>,
    account: Option<SystemUser>,
    port: u16,
    settings: Vec<String>,
    variables: Vec<(&'static str, String)>,
    server: Option<(Child, Guard)>,
    databases: AtomicU32,
}

/// The account that runs the server if the tests run as root, which PostgreSQL refuses.
#[derive(Clone, Copy, Debug)]
struct SystemUser {
    uid: u32,
    gid: u32,
}

impl Postgres {
    /// Starts a server with an empty data folder.
    #[must_use]
    pub fn start() -> Self {
        Self::start_with(&[])
    }

    /// Starts a server with an empty data folder and further settings, each as `name=value`.
    ///
    /// Servers run with `fsync=off`, which makes tests faster. The setting `fsync=on` restores durable commits.
    #[must_use]
    pub fn start_with(settings: &[&str]) -> Self {
        let shared = Shared::hold();
        let template = shared.postgres_template.get_or_init(|| Self::new(None, &[]).initialize());
        let mut server = Self::new(None, settings);
        let copied = Command::new("cp").arg("-a").arg(template.data()).arg(server.data()).status();
        assert!(copied.is_ok_and(|status| status.success()), "the data folder cannot be copied");
        server.resume();
        server
    }

    /// Starts a server with the programs of this folder. See [`recent_programs`].
    #[must_use]
    pub fn start_from(programs: &Path) -> Self {
        let mut server = Self::new(Some(programs.to_owned()), &[]).initialize();
        server.resume();
        server
    }

    /// Starts a standby that streams from this server. It needs the program `pg_basebackup`.
    #[must_use]
    pub fn start_standby(&self) -> Self {
        let mut standby = Self::new(self.programs.clone(), &[]);
        let mut backup = standby.command("pg_basebackup");
        backup.env("PGPASSWORD", PASSWORD).args(["--host=127.0.0.1", &format!("--port={}", self.port)]);
        backup.args([
            "--username=symphony",
            "--write-recovery-conf",
            "--checkpoint=fast",
            "--no-sync",
            "--no-manifest",
        ]);
        let output = backup.arg("--pgdata").arg(standby.data()).output().expect("pg_basebackup runs");
        assert!(output.status.success(), "pg_basebackup: {}", String::from_utf8_lossy(&output.stderr));
        standby.resume();
        standby
    }

    /// Makes an empty database.
    ///
    /// Returns its URL.
    #[must_use]
    pub fn create_database(&self) -> String {
        let name = format!("test{}", self.databases.fetch_add(1, Ordering::Relaxed));
        let mut createdb = self.command("createdb");
        createdb.env("PGPASSWORD", PASSWORD);
        createdb.args(["--host=127.0.0.1", &format!("--port={}", self.port), "--username=symphony", &name]);
        let output = createdb.output().expect("createdb runs");
        assert!(output.status.success(), "createdb: {}", String::from_utf8_lossy(&output.stderr));
        format!("postgres://symphony:{PASSWORD}@127.0.0.1:{}/{name}", self.port)
    }

    /// Restarts the server with this certificate. It still accepts connections without TLS.
    pub fn certify(&mut self, certificate: &Certificate) {
        self.crash();
        let names = ["server.crt", "server.key"];
        certificate.copy_to(&self.data(), names);
        if let Some(SystemUser { uid, gid }) = self.account {
            for name in names {
                chown(self.data().join(name), Some(uid), Some(gid)).expect("root may give its file away");
            }
        }
        let settings = self.data().join("postgresql.auto.conf");
        fs::write(settings, "ssl = on\n").expect("the settings are writable");
        fs::write(self.data().join("pg_hba.conf"), "host all all 127.0.0.1/32 scram-sha-256\n").expect("a file");
        self.resume();
    }

    /// Returns the loopback port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the folder of its Unix socket.
    #[must_use]
    pub fn socket_folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns what the server has logged since its latest start.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Restarts the server as a standby without a primary.
    pub fn demote(&mut self) {
        self.crash();
        self.write("data/standby.signal", "");
        self.resume();
    }

    /// Restarts a server with a certificate, so that clients need one from this authority.
    pub fn require_client_certificates(&mut self, ca: &Path) {
        self.crash();
        self.write("data/clients.crt", &fs::read_to_string(ca).expect("an authority"));
        self.write("data/postgresql.auto.conf", "ssl = on\nssl_ca_file = 'clients.crt'\n");
        self.write("data/pg_hba.conf", "hostssl all all 127.0.0.1/32 password clientcert=verify-ca\n");
        self.resume();
    }

    /// Restarts the server with these environment variables.
    pub fn restart_with(&mut self, variables: Vec<(&'static str, String)>) {
        self.crash();
        self.variables = variables;
        self.resume();
    }

    /// Restores a dump of a database into a new one, and returns its URL. It needs `pg_dump` and `pg_restore`.
    #[must_use]
    pub fn copy_database(&self, url: &str) -> String {
        let copy = self.create_database();
        for (program, arguments) in [
            ("pg_dump", ["--format=custom", "--file=dump", "--dbname", url]),
            ("pg_restore", ["--exit-on-error", "dump", "--dbname", &copy]),
        ] {
            let output = self.command(program).args(arguments).output().expect("the program runs");
            assert!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
        }
        copy
    }

    /// Stops the server at once, as a crash would; the data stay.
    pub fn crash(&mut self) {
        if let Some((mut server, _guard)) = self.server.take() {
            // SIGQUIT is PostgreSQL's immediate shutdown: its children go, too.
            let signalled = kill_process(Pid::from_child(&server), Signal::QUIT);
            let gone = signalled.is_ok() && wait_until(|| !matches!(server.try_wait(), Ok(None)));
            if !gone {
                let _ = server.kill();
                let _ = server.wait();
            }
        }
    }

    /// Starts the server again, on the same port.
    pub fn resume(&mut self) {
        let log = fs::File::create(self.folder.path().join("log")).expect("the temporary folder is writable");
        // libfaketime makes shared memory for the account that loads it, so the variables come after the change of accounts.
        let mut server = unprivileged(Path::new("env"));
        server.current_dir(self.folder.path()).env("LC_ALL", "C");
        server.args(self.variables.iter().map(|(name, value)| format!("{name}={value}"))).arg(self.path("postgres"));
        server.arg("-D").arg(self.data()).args(["-h", "127.0.0.1", "-p", &self.port.to_string(), "-k"]);
        server.arg(self.folder.path()).args(["-c", "fsync=off", "-c", "max_connections=100"]);
        server.args(self.settings.iter().flat_map(|setting| ["-c", setting]));
        server.process_group(0).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let server = server.spawn().expect("postgres runs");
        let guard = Guard::over(&server);
        self.server = Some((server, guard));
        let ready = wait_until(|| {
            let mut is_ready = self.command("pg_isready");
            is_ready.args(["--quiet", "--host=127.0.0.1", &format!("--port={}", self.port)]);
            is_ready.status().is_ok_and(|status| status.success())
        });
        assert!(ready, "postgres does not start: {}", self.log());
    }

    fn new(programs: Option<PathBuf>, settings: &[&str]) -> Self {
        let folder = TempDir::with_prefix("symphony-postgres-").expect("a temporary folder");
        let account = SystemUser::find();
        if let Some(SystemUser { uid, gid }) = account {
            chown(folder.path(), Some(uid), Some(gid)).expect("root may give its folder away");
        }
        let settings = settings.iter().map(|setting| (*setting).to_owned()).collect();
        Self {
            folder,
            programs,
            account,
            port: free_port(),
            settings,
            variables: Vec::new(),
            server: None,
            databases: AtomicU32::new(0),
        }
    }

    /// Makes the data folder.
    fn initialize(self) -> Self {
        let mut initdb = self.command("initdb");
        // SCRAM is slow in a build without optimisation, so only servers with a certificate ask for it.
        initdb.args(["--username=symphony", "--auth=password", "--encoding=UTF8", "--locale=C", "--no-sync"]);
        initdb.arg("--pwfile").arg(self.write("password", PASSWORD)).arg("--pgdata").arg(self.data());
        let output = initdb.output().expect("initdb runs");
        assert!(output.status.success(), "initdb: {}", String::from_utf8_lossy(&output.stderr));
        self
    }

    /// Writes a file for the server into its folder, and returns the path.
    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        fs::write(&path, text).expect("the temporary folder is writable");
        if let Some(SystemUser { uid, gid }) = self.account {
            chown(&path, Some(uid), Some(gid)).expect("root may give its file away");
        }
        path
    }

    fn data(&self) -> PathBuf {
        self.folder.path().join("data")
    }

    fn path(&self, program: &str) -> PathBuf {
        let own = self.programs.as_ref().map(|folder| folder.join(program));
        own.unwrap_or_else(|| {
            programs::assert_declared("postgres");
            programs::find(program).unwrap_or_else(|| program.into())
        })
    }

    fn command(&self, program: &str) -> Command {
        let mut command = unprivileged(&self.path(program));
        command.current_dir(self.folder.path()).env("LC_ALL", "C");
        command
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.crash();
    }
}

/// Returns the folder of the programs of PostgreSQL 17 or later, if they are installed.
#[must_use]
pub fn recent_programs() -> Option<PathBuf> {
    let version = |folder: &Path| folder.parent()?.file_name()?.to_str()?.parse::<u32>().ok();
    let debians = postgresql_folders().into_iter().filter(|folder| version(folder) >= Some(17));
    debians.chain([RECENT_FOLDER.into()]).find(|folder| folder.join("initdb").exists())
}

/// Returns a command that does not run as root.
pub(super) fn unprivileged(program: &Path) -> Command {
    let Some(SystemUser { uid, gid }) = SystemUser::find() else { return Command::new(program) };
    let mut command = Command::new("setpriv");
    command.args([&format!("--reuid={uid}"), &format!("--regid={gid}"), "--clear-groups", "--"]).arg(program);
    command
}

impl SystemUser {
    fn find() -> Option<Self> {
        if !geteuid().is_root() {
            return None;
        }
        let accounts = fs::read_to_string("/etc/passwd").expect("Linux has /etc/passwd");
        let find = |name: &str| {
            let mut columns =
                accounts.lines().map(|line| line.split(':')).find(|line| line.clone().next() == Some(name))?;
            Some(Self { uid: columns.nth(2)?.parse().ok()?, gid: columns.next()?.parse().ok()? })
        };
        find("postgres").or_else(|| find("nobody"))
    }
}
