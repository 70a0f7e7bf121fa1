//! Dovecot's submission server. It takes only XOAUTH2 after STARTTLS, asks a provider about each token, and relays the mails.

use std::{
    fs::{self, Permissions},
    net::{Ipv4Addr, SocketAddr},
    os::unix::fs::PermissionsExt as _,
};

use libtest_mimic::Trial;
use symphony_test_support::free_port;
use tempfile::TempDir;

use super::{certificates::Certificate, impossible, oauth::OauthProvider, process::Process, programs};

const PROGRAMS: [&str; 2] = ["dovecot", "/usr/lib/dovecot/submission-login"];

/// A running Dovecot.
#[derive(Debug)]
pub struct Dovecot {
    _master: Process,
    _folder: TempDir,
    /// Its port on 127.0.0.1.
    pub port: u16,
}

impl Dovecot {
    /// Returns a test that needs Dovecot, which runs only as root, and the programs `others`.
    #[must_use]
    #[track_caller]
    pub fn trial(name: &str, others: &[&str], test: fn()) -> Trial {
        if rustix::process::geteuid().is_root() {
            super::trial(name, &[&PROGRAMS, others].concat(), test)
        } else {
            impossible(name, "root")
        }
    }

    /// Starts it and waits until it listens. It passes the mails on to `relay_port` on 127.0.0.1.
    #[must_use]
    pub fn start(Certificate { certificate, key }: &Certificate, provider: &OauthProvider, relay_port: u16) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        fs::set_permissions(folder.path(), Permissions::from_mode(0o755)).expect("rights");
        let root = folder.path().display();
        let port = free_port();

        // Without the two last settings, each refused token would delay the next login.
        let main = format!(
            "protocols = submission\nlisten = 127.0.0.1\nhostname = mx.example.org\nlog_path = /dev/stderr\n\
             base_dir = {root}/run\nstate_dir = {root}/state\nmail_location = maildir:{root}/mail\n\
             ssl = required\nssl_cert = <{}\nssl_key = <{}\nauth_mechanisms = xoauth2\n\
             passdb {{\n driver = oauth2\n args = {root}/oauth2.conf\n}}\n\
             userdb {{\n driver = static\n args = uid=65534 gid=65534\n}}\n\
             submission_relay_host = 127.0.0.1\nsubmission_relay_port = {relay_port}\n\
             service submission-login {{\n inet_listener submission {{\n port = {port}\n }}\n}}\n\
             auth_failure_delay = 0\nservice anvil {{\n unix_listener anvil-auth-penalty {{\n mode = 0\n }}\n}}\n",
            certificate.display(),
            key.display()
        );
        let oauth = format!(
            "introspection_url = {}\nintrospection_mode = post\nactive_attribute = active\nactive_value = true\n",
            provider.introspection_url
        );
        for (name, content) in [("dovecot.conf", main), ("oauth2.conf", oauth)] {
            fs::write(folder.path().join(name), content).expect("a file of settings");
        }
        let mails = folder.path().join("mail");
        fs::create_dir(&mails).expect("a folder");
        fs::set_permissions(mails, Permissions::from_mode(0o777)).expect("rights");

        let mut command = programs::command("dovecot");
        command.arg("-F").arg("-c").arg(folder.path().join("dovecot.conf"));
        let mut master = Process::start(&mut command, folder.path().join("output.log"));
        master.wait_for(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        Self { _master: master, _folder: folder, port }
    }
}
