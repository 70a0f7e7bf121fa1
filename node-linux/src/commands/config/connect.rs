//! `symphony config check --connect`: tries the configured servers.

use std::{fmt::Write as _, process::ExitCode, time::Duration};

use futures_util::future::join_all;
use symphony_adapters::{broker, finding::Finding, ftp, tls::Tls};
use symphony_config::{Loaded, Role, ftp_client};
use symphony_notify::{MailAccount, webhook::WebhookClient};
use tokio::{runtime, time::timeout};

use crate::{
    commands::table::{BAD, Cell, GOOD, WARNING},
    output::{self, one_line},
};

/// Longest trial of one server.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A server that roles connect to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Server {
    Broker,
    Database,
    Ftp,
    Mail,
    Monitor,
}

const SERVERS: [Server; 5] = [Server::Broker, Server::Database, Server::Ftp, Server::Mail, Server::Monitor];

/// Tries the servers of `role`, or else all that have settings. Fails if one has a fault.
///
/// The monitor gets a request only with `ping_monitor`. It takes that as a sign of life, which would hide a dead cluster.
pub(in crate::commands) fn run(loaded: &Loaded, role: Option<Role>, ping_monitor: bool) -> ExitCode {
    let is_tried = |server: &Server| match server {
        Server::Monitor => ping_monitor,
        _ => server.is_used(loaded, role),
    };
    let servers: Vec<_> = SERVERS.into_iter().filter(is_tried).collect();
    if !ping_monitor && Server::Monitor.is_used(loaded, role) {
        let _ = output::print(
            "\nthe monitor is not tried; `config check --connect --ping-monitor` sends it a sign of life\n",
        );
    }
    if servers.is_empty() {
        return output::print(match role {
            Some(_) => "\nthis role connects to no server\n",
            None => "\nno server is configured; name a role to try its default servers\n",
        });
    }
    let tls = match loaded.config.tls.client() {
        Ok(tls) => tls,
        Err(error) => return output::fail(format_args!("[tls]: {error}")),
    };
    let runtime = match runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return output::fail(error),
    };
    let found = runtime.block_on(join_all(servers.iter().map(|server| server.check(loaded, role, &tls))));
    runtime.shutdown_background();

    let mut text: String = servers.iter().zip(&found).map(|(server, found)| describe(*server, found)).collect();
    let faults = found.iter().flatten().filter(|finding| matches!(finding, Finding::Fault(_))).count();
    text += &match faults {
        0 => "\nall servers work\n".to_owned(),
        1 => "\n1 fault\n".to_owned(),
        _ => format!("\n{faults} faults\n"),
    };
    let printed = output::print(&text);
    if faults == 0 { printed } else { ExitCode::FAILURE }
}

impl Server {
    fn section(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Database => "database",
            Self::Ftp => "ftp",
            Self::Mail => "mail",
            Self::Monitor => "monitor",
        }
    }

    fn is_used(self, loaded: &Loaded, role: Option<Role>) -> bool {
        match (self, role) {
            (Self::Mail, None | Some(Role::Manager)) => loaded.config.mail.url.is_some(),
            (Self::Monitor, None | Some(Role::Manager)) => loaded.config.monitor.url.is_some(),
            (_, None) => loaded.origins().iter().any(|(key, ..)| key.split('.').next() == Some(self.section())),
            (_, Some(Role::Manager))
            | (Self::Database, Some(Role::Web))
            | (Self::Broker | Self::Ftp, Some(Role::Scraper)) => true,
            (_, Some(_)) => false,
        }
    }

    async fn check(self, loaded: &Loaded, role: Option<Role>, tls: &Tls) -> Vec<Finding> {
        let config = &loaded.config;
        let as_scraper = role != Some(Role::Manager);
        let as_manager = role != Some(Role::Scraper);
        let trial = async {
            match self {
                Self::Broker => {
                    broker::check::check(config.broker.url.expose(), &config.broker.queue, tls, as_manager).await
                }
                Self::Database => symphony_store::check(config.database.url.expose(), tls).await,
                Self::Ftp => {
                    ftp::check::check(&ftp_client(&config.ftp, tls), &config.ftp.folder, as_scraper, as_manager).await
                }
                Self::Mail => match MailAccount::from_config(&config.mail) {
                    Some(account) => account.check(tls).await,
                    None => Vec::new(),
                },
                Self::Monitor => match &config.monitor.url {
                    Some(url) => vec![check_monitor(url.expose(), tls).await],
                    None => vec![Finding::fault("no monitor is configured", "Set `monitor.url`.")],
                },
            }
        };
        timeout(TIMEOUT, Box::pin(trial)).await.unwrap_or_else(|_| {
            let reason = format!("no result within {} s", TIMEOUT.as_secs());
            vec![Finding::fault(reason, "Check the address, and that no firewall drops the connection.")]
        })
    }
}

async fn check_monitor(url: &str, tls: &Tls) -> Finding {
    let request = async { WebhookClient::new(tls)?.call_monitor(url).await };
    match request.await {
        Ok(()) => Finding::works("the monitor has taken a request"),
        Err(error) => Finding::fault(error.to_string(), "Copy the URL of the check again into `monitor.url`."),
    }
}

/// Returns a heading, and a line for each finding and each remedy.
fn describe(server: Server, findings: &[Finding]) -> String {
    let mut text = format!("\n[{}]\n", server.section());
    for finding in findings {
        let (label, what, remedy) = match finding {
            Finding::Works(what) => (Cell::styled("ok     ", GOOD), what, None),
            Finding::Warning(flaw) => (Cell::styled("warning", WARNING), &flaw.reason, Some(&flaw.remedy)),
            Finding::Fault(flaw) => (Cell::styled("fault  ", BAD), &flaw.reason, Some(&flaw.remedy)),
        };
        // Writing to a string cannot fail.
        let _ = writeln!(text, "  {label}  {}", one_line(what));
        if let Some(remedy) = remedy {
            let _ = writeln!(text, "           {}", one_line(remedy));
        }
    }
    text
}
