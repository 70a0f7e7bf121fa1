//! `symphony member` and `symphony value`: the members of the election, and the value that they share.
//!
//! Recoveries in quick succession push the term ahead of the clock.

use std::process::ExitCode;

use clap::{Args, Subcommand, ValueEnum};
use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_config as config;
use symphony_config::Sources;
use symphony_model::api::{MemberInfo, Members};

use super::{
    node_target::{NodeTarget, at_leader, latest},
    recover::{self, RecoverOptions},
    server_url::{ServerUrl, scheme_and_port},
    table::{self, Cell},
};
use crate::options::Options;

pub(crate) const EXAMPLES: &str = "\
A new node needs the cluster's key and timeouts, but no node.members.
If it also has the token, it adds itself:
  symphony node --join http://host1:8090 --address host4:7400

Otherwise give it an id, and add it from a machine that has the token:
  symphony node --join http://host1:8090 --id 4
  symphony member add 4 host4:7400 --url http://host1:8090";

#[derive(Debug, Subcommand)]
pub(crate) enum MemberCommand {
    /// List the members
    Ls(NodeTarget),
    /// Add a member, or change only the given options of one; returns when it has its vote
    Add {
        #[command(flatten)]
        node: NodeTarget,
        /// Id of the new member, which no other node has ever had
        #[arg(value_name = "ID")]
        id: u16,
        /// Address of its UDP socket
        #[arg(value_name = "HOST:PORT", value_parser = parse_address)]
        address: String,
        #[command(flatten)]
        settings: MemberSettings,
    },
    /// Remove a member; keep its node running until this returns
    Remove {
        #[command(flatten)]
        node: NodeTarget,
        /// Id or UDP address of the member
        #[arg(value_name = "ID")]
        id: String,
    },
    /// Add a member, wait until it has its vote, and remove another one
    Replace {
        #[command(flatten)]
        node: NodeTarget,
        /// Id or UDP address of the member to remove
        #[arg(value_name = "OLD")]
        old: String,
        /// Id of the new member, which no other node has ever had
        #[arg(value_name = "NEW")]
        new: u16,
        /// Address of its UDP socket
        #[arg(value_name = "HOST:PORT", value_parser = parse_address)]
        address: String,
        #[command(flatten)]
        settings: MemberSettings,
    },
    /// Make this stopped node the only member, after the majority is permanently lost
    Recover(RecoverOptions),
}

#[derive(Debug, Args)]
pub(crate) struct MemberSettings {
    /// What it does in elections [default: as before, or as the replaced member, or voter]
    #[arg(long, value_enum)]
    kind: Option<Kind>,
    /// The member with the highest priority leads [default: as before, or as the replaced member, or 0]
    #[arg(long, value_name = "NUMBER")]
    priority: Option<u8>,
    /// Base URL of its HTTP interface [default: as before, or its host with the port of the other nodes]
    #[arg(long, value_name = "URL")]
    http: Option<ServerUrl>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    /// Votes and can lead
    Voter,
    /// Votes, but never leads
    Witness,
    /// Follows the leader, but never votes
    Observer,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ValueCommand {
    /// Print the value
    Get(NodeTarget),
    /// Replace the value; returns when the members have agreed
    Set {
        #[command(flatten)]
        node: NodeTarget,
        /// The new value
        #[arg(value_name = "VALUE")]
        value: String,
        /// Fail unless this is the current term, so that a former leader cannot overwrite the value
        #[arg(long, value_name = "TERM")]
        term: Option<u64>,
    },
}

impl MemberCommand {
    pub(crate) fn options(&self) -> &Options {
        match self {
            Self::Ls(node) | Self::Add { node, .. } | Self::Remove { node, .. } | Self::Replace { node, .. } => {
                &node.options
            }
            Self::Recover(recover) => &recover.options,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Ls(node) => node.run(sources, async |client, url| latest(client, url).await, text),
            Self::Add { node, id, address, settings } => {
                let add = async |client: &WebClient, url: &str| {
                    let members = at_leader(client, url, async |leader| client.members(leader).await).await?;
                    add(client, url, &settings.member(*id, address, members.member(*id), url)).await
                };
                node.run(sources, add, text)
            }
            Self::Remove { node, id } => {
                let remove = async |client: &WebClient, url: &str| {
                    let members = at_leader(client, url, async |leader| client.members(leader).await).await?;
                    let id = find(&members, id)?.id;
                    at_leader(client, url, async |leader| client.remove_member(leader, id).await).await
                };
                node.run(sources, remove, text)
            }
            Self::Replace { node, old, new, address, settings } => {
                let replace = async |client: &WebClient, url: &str| {
                    let members = at_leader(client, url, async |leader| client.members(leader).await).await?;
                    let old = find(&members, old)?;
                    let new = settings.member(*new, address, members.member(*new).or(Some(old)), url);
                    replace(client, url, &members, old, &new).await
                };
                node.run(sources, replace, text)
            }
            Self::Recover(options) => recover::run(options, sources),
        }
    }
}

impl ValueCommand {
    pub(crate) fn options(&self) -> &Options {
        match self {
            Self::Get(node) | Self::Set { node, .. } => &node.options,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Get(node) => {
                let get = async |client: &WebClient, url: &str| {
                    at_leader(client, url, async |leader| client.value(leader).await).await
                };
                node.run(sources, get, |value| format!("{value}\n"))
            }
            Self::Set { node, value, term } => {
                let set = async |client: &WebClient, url: &str| {
                    at_leader(client, url, async |leader| client.set_value(leader, value, *term).await).await
                };
                node.run(sources, set, |_| String::new())
            }
        }
    }
}

impl MemberSettings {
    /// Returns the member to set. Options that were left out come from `before`. The leader keeps a URL by itself.
    fn member(&self, id: u16, address: &str, before: Option<&MemberInfo>, node_url: &str) -> MemberInfo {
        let kind = match self.kind {
            Some(Kind::Voter) => "voter",
            Some(Kind::Witness) => "witness",
            Some(Kind::Observer) => "observer",
            None => before.map_or("voter", |before| &before.kind),
        };
        let (scheme, port) = scheme_and_port(node_url);
        MemberInfo {
            id,
            kind: kind.into(),
            priority: self.priority.or(before.map(|before| before.priority)).unwrap_or(0),
            address: Some(address.to_owned()),
            url: self.http.as_ref().map(|url| url.base(scheme, port)),
            ..MemberInfo::default()
        }
    }
}

/// Adds a member, and waits until it has its vote.
async fn add(client: &WebClient, url: &str, member: &MemberInfo) -> Result<Members, ClientError> {
    at_leader(client, url, async |leader| client.set_member(leader, member).await).await?;
    let id = member.id;
    let address = member.address.as_deref().unwrap_or_default();
    at_leader(client, url, async |leader| {
        if find(&client.members(leader).await?, &id.to_string())?.joining {
            return Err(ClientError::Unavailable(format!(
                "node {id} gets its vote when it answers at {address} (UDP): start it with --id {id} --join {leader}"
            )));
        }
        // This changes nothing, and returns when the vote is committed.
        client.set_member(leader, member).await
    })
    .await
}

/// Adds a member and then removes another one. If both have the same address, the old one goes first.
async fn replace(
    client: &WebClient,
    url: &str,
    members: &Members,
    old: &MemberInfo,
    new: &MemberInfo,
) -> Result<Members, ClientError> {
    if members.member(new.id).is_some_and(|listed| listed.id == old.id || listed.address != new.address) {
        return Err(ClientError::invalid_request(format!(
            "the id {} is taken: give the new member the id {}",
            new.id, members.next_id
        )));
    }
    let remove = async || at_leader(client, url, async |leader| client.remove_member(leader, old.id).await).await;
    if old.address == new.address {
        remove().await?;
        add(client, url, &MemberInfo { url: new.url.clone().or_else(|| old.url.clone()), ..new.clone() }).await
    } else {
        add(client, url, new).await?;
        remove().await
    }
}

/// Returns the member with an id or a UDP address.
fn find<'a>(members: &'a Members, name: &str) -> Result<&'a MemberInfo, ClientError> {
    let member = name.parse().map_or_else(|_| members.member_at(name), |id| members.member(id));
    member
        .ok_or_else(|| ClientError::invalid_request(format!("{name} is not a member: `symphony member ls` lists them")))
}

fn parse_address(text: &str) -> Result<String, String> {
    config::host_and_port(text).map(|()| text.to_owned())
}

pub(super) fn text(members: &Members) -> String {
    let rows = members.members.iter().map(|member| {
        let state = match member.answered_ms_ago {
            _ if members.leader == Some(member.id) => "leads".to_owned(),
            _ if member.joining => "joins: gets its vote when it answers".to_owned(),
            _ if members.leader != Some(members.node) => "unknown: only the leader knows".to_owned(),
            _ if members.answers(member) => "follows".to_owned(),
            Some(ago) => format!("silent for {} s", ago.div_ceil(1000)),
            None => "has not answered yet".to_owned(),
        };
        let address = Cell::optional(member.address.as_ref());
        [Cell::plain(member.id), Cell::plain(&member.kind), Cell::plain(member.priority), address, Cell::plain(state)]
    });
    table::format(["ID", "KIND", "PRIORITY", "ADDRESS", "STATE"], rows)
}
