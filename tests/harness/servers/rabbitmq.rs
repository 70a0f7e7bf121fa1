//! A RabbitMQ node with a port mapper of its own, or a cluster of nodes that share one.

use std::{
    env,
    fs::{self, File},
    io::Write as _,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream},
    os::unix::{fs::OpenOptionsExt as _, process::CommandExt as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use symphony_test_support::{free_port, wait_until};
use tempfile::TempDir;

use super::{certificates::Certificate, disk::Disk, process::Guard, programs};

/// The programs without which a node cannot run.
pub const PROGRAMS: &[&str] = &["rabbitmq-server", "epmd"];

/// Debian's wrappers on the path require the user `rabbitmq`. The scripts in this folder run as any user. The variable
/// `RABBITMQ_BIN` names another folder, to test another version.
const SCRIPTS: &str = "/usr/lib/rabbitmq/bin";

/// The password of the account `guest`.
pub const PASSWORD: &str = "battery-staple";

/// One node, which keeps its ports and its data when it is stopped and started again.
#[derive(Debug)]
pub struct RabbitMq {
    server: Option<(Child, Guard)>,
    port_mapper: (Child, Guard),
    folder: TempDir,
    data: PathBuf,
    /// The program that starts each script of RabbitMQ.
    launcher: PathBuf,
    address: IpAddr,
    port: u16,
    tls_port: Option<u16>,
    distribution_port: u16,
    port_mapper_port: u16,
}

impl RabbitMq {
    /// Chooses ports and a folder; the node is not yet running.
    ///
    /// # Panics
    /// If there is no folder, or no port mapper to run.
    #[must_use]
    pub fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        fs::write(folder.path().join("plugins"), "[].").expect("a file in it");
        // Translating a file in the usual format takes a fifth of the time to start.
        let settings = format!("[{{rabbit, [{{default_pass, <<{PASSWORD:?}>>}}]}}].\n");
        fs::write(folder.path().join("settings.config"), settings).expect("a file of settings");
        let port_mapper_port = free_port();
        let port_mapper = programs::command("epmd")
            .process_group(0)
            .args(["-port", &port_mapper_port.to_string(), "-address", "127.0.0.1"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("epmd runs");
        let guard = Guard::over(&port_mapper);
        let port_mapper = (port_mapper, guard);
        Self {
            server: None,
            port_mapper,
            data: folder.path().join("data"),
            launcher: "env".into(),
            folder,
            address: Ipv4Addr::LOCALHOST.into(),
            port: free_port(),
            tls_port: None,
            distribution_port: free_port(),
            port_mapper_port,
        }
    }

    /// Creates and starts a node.
    #[must_use]
    pub fn started() -> Self {
        let mut node = Self::new();
        node.start();
        node
    }

    /// Creates and starts the nodes of a cluster. All but the first listen on IPv6, if the machine has it.
    #[must_use]
    pub fn cluster(size: usize) -> Vec<Self> {
        let mut nodes: Vec<_> = (0..size).map(|_| Self::new()).collect();
        let Some((seed, port_mapper_port)) = nodes.first().map(|first| (first.name(), first.port_mapper_port)) else {
            return nodes;
        };
        let has_ipv6 = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok();
        for node in &mut nodes {
            node.port_mapper_port = port_mapper_port;
            let path = node.folder.path().join(".erlang.cookie");
            let cookie = File::options().write(true).create_new(true).mode(0o400).open(path);
            cookie.and_then(|mut cookie| cookie.write_all(PASSWORD.as_bytes())).expect("a cookie");
            if node.name() != seed {
                node.configure(&format!(
                    "cluster_formation.peer_discovery_backend = classic_config\n\
                     cluster_formation.classic_config.nodes.1 = {seed}\n\
                     cluster_formation.classic_config.nodes.2 = {}\n",
                    node.name()
                ));
                node.address = if has_ipv6 { Ipv6Addr::LOCALHOST.into() } else { node.address };
            }
            node.start();
        }
        nodes
    }

    /// Sets the users, virtual hosts, queues and policies for when the node is started next, in the format of
    /// RabbitMQ's definitions. They replace the account `guest`.
    pub fn define(&mut self, definitions: &serde_json::Value) {
        let path = self.folder.path().join("definitions.json");
        fs::write(&path, definitions.to_string()).expect("a file of definitions");
        self.configure(&format!("load_definitions = {}\n", path.display()));
    }

    /// Puts the data of a node that has not run yet on a disk of its own. The node then runs in the disk's namespace,
    /// because it measures the free space with `df`.
    pub fn keep_data_on(&mut self, disk: &Disk) {
        let launcher = self.folder.path().join("on-disk");
        disk.write_program(&launcher, "env");
        self.launcher = launcher;
        self.data = disk.mount_point().join("data");
    }

    /// Runs `rabbitmqctl`.
    pub fn control(&self, arguments: &[&str]) {
        let mut command = self.command("rabbitmqctl");
        let output = command.args(["--timeout", "60"]).args(arguments).output().expect("rabbitmqctl runs");
        assert!(output.status.success(), "{output:?}");
    }

    /// Returns the port for clients.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the address for clients, as in a URL.
    #[must_use]
    pub fn address(&self) -> String {
        SocketAddr::new(self.address, self.port).to_string()
    }

    /// Returns the URL for a user with [`PASSWORD`], and a virtual host.
    #[must_use]
    pub fn url_of(&self, user: &str, vhost: &str) -> String {
        format!("amqp://{user}:{PASSWORD}@{}/{vhost}", self.address())
    }

    /// Returns the URL for clients.
    #[must_use]
    pub fn url(&self) -> String {
        self.url_of("guest", "%2f")
    }

    /// Chooses a port for TLS, and this certificate for when the node is started next.
    pub fn certify(&mut self, certificate: &Certificate) {
        let port = *self.tls_port.get_or_insert_with(free_port);
        let (pem, key) = (certificate.certificate.display(), certificate.key.display());
        let more = format!(
            "listeners.ssl.1 = 127.0.0.1:{port}\nssl_options.cacertfile = {pem}\nssl_options.certfile = {pem}\n\
             ssl_options.keyfile = {key}\nssl_options.verify = verify_none\n"
        );
        self.configure(&more);
    }

    /// Returns the URL for TLS clients, with `host` as the name of this machine.
    ///
    /// # Panics
    /// Without a certificate.
    #[must_use]
    pub fn tls_url(&self, host: &str) -> String {
        format!("amqps://guest:{PASSWORD}@{host}:{}/%2f", self.tls_port.expect("a certificate"))
    }

    /// Starts the node and waits until it takes connections.
    ///
    /// # Panics
    /// If it does not start. The message includes its log.
    pub fn start(&mut self) {
        let log = self.folder.path().join("output.log");
        let output = File::options().create(true).append(true).open(&log).expect("a log file");
        let errors = output.try_clone().expect("a second handle of the log file");
        let mut server = self
            .command("rabbitmq-server")
            .process_group(0)
            .stdout(output)
            .stderr(errors)
            .spawn()
            .expect("RabbitMQ runs");
        let guard = Guard::over(&server);
        let address = SocketAddr::new(self.address, self.port);
        let listens = wait_until(|| {
            TcpStream::connect(address).is_ok() || server.try_wait().is_ok_and(|status| status.is_some())
        }) && TcpStream::connect(address).is_ok();
        let tls = self.tls_port.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let listens = listens && tls.is_none_or(|tls| wait_until(|| TcpStream::connect(tls).is_ok()));
        self.server = Some((server, guard));
        assert!(listens, "RabbitMQ does not listen on {address}; it wrote:\n{}", self.output(&log));
    }

    /// Asks the node to stop, and waits until it has.
    pub fn stop(&mut self) {
        if let Some((mut server, _guard)) = self.server.take() {
            // To the whole process group: the node is a child of its start script.
            let term = format!("kill -s TERM -- -{}", server.id());
            Command::new("/bin/sh").args(["-c", &term]).status().expect("a shell");
            let stopped = wait_until(|| server.try_wait().is_ok_and(|status| status.is_some()));
            assert!(stopped, "RabbitMQ does not stop");
        }
    }

    /// Ends the node as a crash would.
    pub fn crash(&mut self) {
        if let Some((mut server, guard)) = self.server.take() {
            drop(guard);
            let _ = server.wait();
        }
    }

    fn name(&self) -> String {
        format!("symphony-{}@localhost", self.port)
    }

    fn configure(&self, more: &str) {
        let _ = fs::remove_file(self.folder.path().join("settings.config"));
        let settings = format!("default_pass = {PASSWORD}\n{more}");
        fs::write(self.folder.path().join("settings.conf"), settings).expect("a file of settings");
    }

    /// Returns the command for a script of RabbitMQ, with the settings of this node.
    fn command(&self, script: &str) -> Command {
        let scripts = env::var_os("RABBITMQ_BIN").map_or_else(|| SCRIPTS.into(), PathBuf::from);
        let program = Some(scripts.join(script)).filter(|program| program.is_file()).or_else(|| programs::find(script));
        let folder = self.folder.path();
        let mut command = Command::new(&self.launcher);
        command
            .arg(program.expect("RabbitMQ is installed"))
            .env("HOME", folder)
            .env("ERL_EPMD_ADDRESS", "127.0.0.1")
            .env("ERL_EPMD_PORT", self.port_mapper_port.to_string())
            .env("RABBITMQ_NODENAME", self.name())
            .env("RABBITMQ_NODE_IP_ADDRESS", self.address.to_string())
            .env("RABBITMQ_NODE_PORT", self.port.to_string())
            .env("RABBITMQ_DIST_PORT", self.distribution_port.to_string())
            .env("RABBITMQ_MNESIA_BASE", &self.data)
            .env("RABBITMQ_LOG_BASE", folder.join("log"))
            .env("RABBITMQ_CONFIG_FILE", folder.join("settings"))
            .env("RABBITMQ_CONF_ENV_FILE", folder.join("none.conf"))
            .env("RABBITMQ_ENABLED_PLUGINS_FILE", folder.join("plugins"))
            // By default, the busiest thread of every node is bound to the first processor.
            .env("RABBITMQ_SCHEDULER_BIND_TYPE", "u")
            .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}")
            .stdin(Stdio::null());
        command
    }

    fn output(&self, log: &Path) -> String {
        fs::read_to_string(log).unwrap_or_default()
    }
}

impl Default for RabbitMq {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for RabbitMq {
    fn drop(&mut self) {
        self.crash();
        self.port_mapper.1.end();
        let _ = self.port_mapper.0.wait();
    }
}
