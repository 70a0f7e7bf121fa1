//! `symphony board`: sets up a board through its serial console, and shows its status.

mod console;
mod identity;
mod settings;

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::{Args, Subcommand};
use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_config::{Config, Sources};
use symphony_model::api::{MemberInfo, Members};
use thiserror::Error;
use tokio::time::Instant;

use self::{
    console::{Console, ConsoleError},
    identity::IdentityError,
    settings::{Network, SettingsError},
};
use super::{
    manager::{RequestError, explain, print_response},
    member,
    node_target::{NodeTarget, at_leader},
};
use crate::{
    options::Options,
    output::{self, complain},
};

pub(crate) const EXAMPLES: &str = "\
Connect the board to a server, and run this where the server's configuration is:
  symphony board setup /dev/ttyACM0 --address 10.0.0.3/24

The board gets the key, the timing and the members of that cluster, and becomes
its witness. Repeat the command after a change of the key or of an address.";

#[derive(Debug, Subcommand)]
pub(crate) enum BoardCommand {
    /// Write the cluster's settings to a board, and add it as a witness; returns when it has its vote
    Setup(Box<SetupOptions>),
    /// Show a board's id, leader, counters and alarm
    Status {
        /// Serial port of the board's console
        port: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct SetupOptions {
    /// Serial port of the board's console, such as /dev/ttyACM0
    port: PathBuf,
    #[command(flatten)]
    network: Network,
    /// Erase the board first, and give it a new id
    #[arg(long)]
    erase: bool,
    #[command(flatten)]
    node: NodeTarget,
}

#[derive(Debug, Error)]
enum SetupError {
    #[error(transparent)]
    Request(#[from] RequestError),
    #[error(transparent)]
    Console(#[from] ConsoleError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Settings(#[from] SettingsError),
    #[error("the board has its settings as node {id}, but does not vote yet: {}", explain(error))]
    NotAdded { id: u16, error: ClientError },
}

impl BoardCommand {
    pub(crate) fn options(&self) -> Option<&Options> {
        match self {
            Self::Setup(setup) => Some(&setup.node.options),
            Self::Status { .. } => None,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Status { port } => status(port).map_or_else(output::fail, |text| output::print(&text)),
            Self::Setup(setup) => match sources.load() {
                Ok(loaded) => setup.node.session(sources, async |client, url| {
                    match setup.run(&loaded.config, client, url).await {
                        Ok(members) => print_response(setup.node.json, &members, member::text),
                        Err(error) => Ok(output::fail(error)),
                    }
                }),
                Err(error) => output::refuse(&error),
            },
        }
    }
}

impl SetupOptions {
    /// Changes the board only after all checks on this side, and the cluster only after the board has accepted.
    async fn run(&self, config: &Config, client: &WebClient, url: &str) -> Result<Members, SetupError> {
        let members = at_leader(client, url, async |leader| client.members(leader).await).await;
        let members = members.map_err(RequestError::at(url))?;
        settings::check_cluster(&config.node, &members)?;
        let mut console = Console::open(&self.port)?;
        let status = console.status()?;
        let board = identity::choose(&status, &members, &self.network.socket().to_string(), self.erase)?;
        let text = settings::text(&config.node, &members, &board, &self.network, status.has_wifi())?;
        if self.erase {
            console.erase()?;
        }
        console.save(&text)?;
        complain(format_args!("the board is node {}; waiting until it answers over the network", board.id));
        add(client, url, &board).await.map_err(|error| SetupError::NotAdded { id: board.id, error })
    }
}

fn status(port: &Path) -> Result<String, ConsoleError> {
    Ok(Console::open(port)?.status()?.to_string())
}

/// Adds a board, and waits until it has its vote and has answered with its new settings.
async fn add(client: &WebClient, url: &str, board: &MemberInfo) -> Result<Members, ClientError> {
    let saved_at = Instant::now();
    at_leader(client, url, async |leader| client.set_member(leader, board).await).await?;
    at_leader(client, url, async |leader| {
        let since_save = saved_at.elapsed().as_millis();
        let members = client.members(leader).await?;
        let has_answered = |listed: &MemberInfo| listed.answered_ms_ago.is_some_and(|ago| u128::from(ago) < since_save);
        if !members.member(board.id).is_some_and(|listed| !listed.joining && has_answered(listed)) {
            let address = board.address.as_deref().unwrap_or_default();
            return Err(ClientError::Unavailable(format!(
                "no answer from {address} (UDP); if that lasts, check cable and firewall, and `symphony board status`"
            )));
        }
        // This changes nothing, and returns when the vote is committed.
        client.set_member(leader, board).await
    })
    .await
}
