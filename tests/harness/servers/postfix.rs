//! Postfix, with the checks that providers use. It keeps the mails of its known recipients as files.

use std::{
    fs::{self, Permissions},
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::PermissionsExt as _,
    process::Command,
};

use libtest_mimic::Trial;
use symphony_test_support::free_port;
use tempfile::TempDir;

use super::{impossible, process::Process, programs};

/// The recipients at `example.org` that exist.
const USERS: [&str; 2] = ["ann", "bob"];

/// A running Postfix.
#[derive(Debug)]
pub struct Postfix {
    _master: Process,
    folder: TempDir,
    address: SocketAddr,
}

impl Postfix {
    /// Returns a test that needs Postfix, which runs only as root.
    #[must_use]
    #[track_caller]
    pub fn trial(name: &str, test: fn()) -> Trial {
        if rustix::process::geteuid().is_root() {
            super::trial(name, &["postconf", "postfix"], test)
        } else {
            impossible(name, "root")
        }
    }

    /// Starts it and waits until it listens.
    #[must_use]
    pub fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()));
        let root = folder.path().display();
        for (name, mode) in [("", 0o755), ("etc", 0o755), ("queue", 0o755), ("mails", 0o777)] {
            fs::create_dir_all(folder.path().join(name)).expect("a folder");
            fs::set_permissions(folder.path().join(name), Permissions::from_mode(mode)).expect("rights");
        }
        let users = USERS.map(|user| format!("{user}@example.org={user}/")).join(",");
        // Each connection gets a new process, which reads the tables again.
        let main = format!(
            "compatibility_level = 3.6\nmyhostname = mx.example.org\nmydestination =\nalias_maps =\n\
             inet_protocols = ipv4\ndefault_transport = error\nrelay_transport = error\nsmtpd_peername_lookup = no\n\
             queue_directory = {root}/queue\ndata_directory = {root}/data\nmaillog_file = /dev/stdout\n\
             virtual_mailbox_domains = example.org\nvirtual_mailbox_base = {root}/mails\n\
             virtual_mailbox_maps = inline:{{{users}}}\nvirtual_uid_maps = static:65534\n\
             virtual_gid_maps = static:65534\nmax_use = 1\nsmtpd_relay_restrictions = reject_unauth_destination\n\
             smtpd_helo_restrictions = reject_invalid_helo_hostname, reject_non_fqdn_helo_hostname\n\
             smtpd_recipient_restrictions = check_recipient_access texthash:{root}/etc/recipients\n\
             smtpd_end_of_data_restrictions = check_sender_access texthash:{root}/etc/senders\n"
        );
        let master = format!(
            "{address} inet n - n - - smtpd\ncleanup unix n - n - 0 cleanup\nqmgr unix n - n 300 1 qmgr\n\
             rewrite unix - - n - - trivial-rewrite\nvirtual unix - n n - - virtual\nanvil unix - - n - 1 anvil\n\
             proxymap unix - - n - - proxymap\npostlog unix-dgram n - n - 1 postlogd\n"
        );
        for (name, content) in [("main.cf", &*main), ("master.cf", &master), ("recipients", ""), ("senders", "")] {
            fs::write(folder.path().join("etc").join(name), content).expect("a file of settings");
        }
        let (etc, postconf) = (folder.path().join("etc"), programs::path("postconf"));
        // `check` creates the folders of the queue. `postfix start` would detach the server from this process.
        let checked = Command::new(postconf.with_file_name("postfix")).arg("-c").arg(&etc).arg("check").output();
        assert!(checked.as_ref().is_ok_and(|checked| checked.status.success()), "{checked:?}");
        let daemons = Command::new(postconf).args(["-dh", "daemon_directory"]).output().expect("postconf runs").stdout;
        let mut command = Command::new(format!("{}/master", String::from_utf8_lossy(&daemons).trim()));
        let mut master = Process::start(command.arg("-dsc").arg(etc), folder.path().join("output.log"));
        master.wait_for(address);
        Self { _master: master, folder, address }
    }

    /// Returns the URL for clients.
    #[must_use]
    pub fn url(&self) -> String {
        format!("smtp://{}", self.address)
    }

    /// Sets the replies to recipients, as lines of an access table such as `bob@example.org 450 later`.
    pub fn refuse_recipients(&self, table: &str) {
        fs::write(self.folder.path().join("etc/recipients"), table).expect("a table");
    }

    /// Sets the replies to the mails of senders, once they have arrived.
    pub fn refuse_senders(&self, table: &str) {
        fs::write(self.folder.path().join("etc/senders"), table).expect("a table");
    }

    /// Returns the mails of a user.
    #[must_use]
    pub fn received(&self, user: &str) -> Vec<String> {
        let entries = self.folder.path().join("mails").join(user).join("new").read_dir().into_iter().flatten();
        entries.filter_map(|entry| fs::read_to_string(entry.ok()?.path()).ok()).collect()
    }
}
