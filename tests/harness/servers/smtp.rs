//! aiosmtpd, which keeps every mail as a file and refuses on demand.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
    process::Command,
};

use serde::Deserialize;
use symphony_test_support::free_port;
use tempfile::TempDir;

use super::{certificates::Certificate, process::Process, programs};

/// A running SMTP server.
///
/// Some recipient names make it misbehave: see `smtp_keeper.py`. All other mail is kept.
#[derive(Debug)]
pub struct SmtpServer {
    process: Option<Process>,
    folder: TempDir,
    address: SocketAddr,
    certificate: Option<Certificate>,
    /// TLS from the first byte, or STARTTLS.
    is_wrapped: bool,
}

/// A mail as its reader sees it.
#[derive(Clone, Debug, Deserialize)]
pub struct ReceivedMail {
    /// The recipients of the envelope.
    pub to: Vec<String>,
    /// The header `Message-ID`.
    pub message_id: String,
    /// The subject.
    pub subject: String,
    /// The plain text.
    pub text: String,
}

impl SmtpServer {
    /// The program's name.
    pub const PROGRAM: &str = "aiosmtpd";

    /// Starts it and waits until it listens.
    #[must_use]
    pub fn start() -> Self {
        Self::start_as(None, false)
    }

    /// Starts one that asks for STARTTLS, with this certificate.
    #[must_use]
    pub fn start_with_tls(certificate: &Certificate) -> Self {
        Self::start_as(Some(certificate.clone()), false)
    }

    /// Starts one that speaks TLS from the first byte, with this certificate.
    #[must_use]
    pub fn start_with_wrapped_tls(certificate: &Certificate) -> Self {
        Self::start_as(Some(certificate.clone()), true)
    }

    fn start_as(certificate: Option<Certificate>, is_wrapped: bool) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        fs::create_dir(folder.path().join("mails")).expect("a folder for mails");
        fs::write(folder.path().join("keeper.py"), include_str!("smtp_keeper.py")).expect("a handler");
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()));
        let mut server = Self { process: None, folder, address, certificate, is_wrapped };
        server.restart();
        server
    }

    /// Ends it, with all its connections, and starts it again at the same address.
    pub fn restart(&mut self) {
        self.stop();
        let program = programs::path(Self::PROGRAM);
        let mut command = Command::new(program);
        command.env("PYTHONPATH", self.folder.path()).args(["--nosetuid", "--listen", &self.address.to_string()]);
        if let Some(Certificate { certificate, key }) = &self.certificate {
            let [certificate_flag, key_flag] =
                if self.is_wrapped { ["--smtpscert", "--smtpskey"] } else { ["--tlscert", "--tlskey"] };
            command.arg(certificate_flag).arg(certificate).arg(key_flag).arg(key);
        }
        command.args(["--class", "keeper.Keeper"]).arg(self.mails());
        let mut process = Process::start(&mut command, self.folder.path().join("output.log"));
        process.wait_for(self.address);
        self.process = Some(process);
    }

    /// Ends it, with all its connections.
    pub fn stop(&mut self) {
        self.process = None;
    }

    /// Returns the address that it listens on.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the mails kept so far, in the order they came, each after a line with the envelope's sender and
    /// recipients.
    #[must_use]
    pub fn received(&self) -> Vec<String> {
        self.paths().iter().map(|path| fs::read_to_string(path).expect("a mail in UTF-8")).collect()
    }

    /// Returns the same mails, decoded by Python's library.
    #[must_use]
    pub fn decoded(&self) -> Vec<ReceivedMail> {
        let read = |path: &PathBuf| fs::read(path.with_extension("json")).expect("a decoded mail");
        self.paths().iter().map(|path| serde_json::from_slice(&read(path)).expect("JSON")).collect()
    }

    fn paths(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.mails()).expect("the folder of mails");
        let mut paths: Vec<_> = entries.map(|entry| entry.expect("a mail").path()).collect();
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "eml"));
        paths.sort();
        paths
    }

    fn mails(&self) -> PathBuf {
        self.folder.path().join("mails")
    }
}

impl ReceivedMail {
    /// Returns the subjects of all mails that a digest of the outbox stands for, or of the mail itself.
    #[must_use]
    pub fn subjects(&self) -> Vec<String> {
        let listed: Vec<_> = self.text.lines().filter_map(|line| line.strip_prefix("  - ")).collect();
        let subjects = if listed.is_empty() { vec![&*self.subject] } else { listed };
        subjects.into_iter().map(|subject| subject.trim().to_owned()).collect()
    }
}
