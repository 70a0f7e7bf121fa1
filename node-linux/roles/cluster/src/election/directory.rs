//! The value of the election on Linux: the addresses of the members, and a small part for the user.
//!
//! The value is a [`Directory`] in postcard, followed by the letter `V` and the number of the format in one byte. A
//! value without that mark, as in the state files of release 0.1, has format 1. Every later format must begin
//! with the same addresses, so that all members still find each other.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use symphony_adapters::{driver::VALUE_MAX, udp::Names};
use symphony_config as config;
use symphony_raft::{Member, NodeId};
use symphony_service::format::{self, LaterFormat};
use thiserror::Error;

/// Longest value of the user, in bytes. The rest of [`VALUE_MAX`] is for addresses.
pub(super) const USER_VALUE_MAX: usize = 128;

const FORMAT: u8 = 1;
const MARK: u8 = b'V';

/// Why a node can neither read nor edit the value of the election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ValueError {
    /// A later version has written it.
    #[error("the shared value {0}; upgrade this node")]
    Later(#[from] LaterFormat),
    /// It cannot be parsed.
    #[error("the shared value is damaged, or another program has set it; `symphony value set` replaces it")]
    Damaged,
}

/// The value of the election.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    /// The addresses of each member, by id.
    pub addresses: BTreeMap<u16, Address>,
    /// The highest id that a member has ever had.
    pub highest_id: u16,
    /// The value of the user.
    pub(super) value: String,
}

/// Where a member is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    /// `host:port` of its UDP socket.
    pub(super) udp: String,
    http: Http,
}

/// The HTTP interface of a member. The value is small, so the host is not repeated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Http {
    SameHost { tls: bool, port: u16 },
    Url(String),
}

/// What a node knows about its cluster from its configuration.
#[derive(Clone, Debug)]
pub struct AddressBook {
    pub(crate) node: config::Node,
    /// This node's HTTP interface. Members without a URL are expected to have the same.
    usual: Http,
    /// This node's base URL, if it is configured.
    url: Option<String>,
}

impl Directory {
    /// Decodes a value. It is empty until the first change.
    pub fn decode(value: &[u8]) -> Result<Self, ValueError> {
        if value.is_empty() {
            return Ok(Self::default());
        }
        let (directory, rest) = postcard::take_from_bytes(value).map_err(|_| ValueError::Damaged)?;
        if let [MARK, found, ..] = *rest {
            format::check(found.into(), FORMAT.into())?;
        }
        if matches!(rest, [] | [MARK, FORMAT]) { Ok(directory) } else { Err(ValueError::Damaged) }
    }

    /// Decodes the part that all formats share, to find the members. It is empty if even that is damaged.
    pub(super) fn decode_addresses(value: &[u8]) -> Self {
        postcard::from_bytes(value).unwrap_or_default()
    }

    /// Encodes the value; none if it is too long. The mark is left out if only that does not fit.
    pub fn encode(&self) -> Option<Vec<u8>> {
        let mut value = postcard::to_slice(self, &mut [0; VALUE_MAX]).ok()?.to_vec();
        let mark = [MARK, FORMAT];
        if value.len() + mark.len() <= VALUE_MAX {
            value.extend(mark);
        }
        Some(value)
    }

    pub(super) fn names(&self) -> Names {
        self.addresses.iter().map(|(id, address)| (NodeId(*id), address.udp.clone())).collect()
    }
}

impl Address {
    /// Returns the address with another UDP socket. An HTTP interface on the same host moves with it.
    pub(super) fn moved_to(&self, udp: &str) -> Self {
        Self { udp: udp.to_owned(), http: self.http.clone() }
    }

    /// Returns the base URL of the member.
    pub(super) fn url(&self) -> String {
        let host = self.udp.rsplit_once(':').map_or(self.udp.as_str(), |(host, _)| host);
        match &self.http {
            Http::SameHost { tls: true, port } => format!("https://{host}:{port}"),
            Http::SameHost { tls: false, port } => format!("http://{host}:{port}"),
            Http::Url(url) => url.clone(),
        }
    }
}

impl AddressBook {
    /// Returns the book of a node that serves HTTP with this scheme and port, and is known by `url` if there is one.
    pub fn new(node: &config::Node, scheme: &str, port: u16, url: Option<&str>) -> Self {
        Self { node: node.clone(), usual: Http::SameHost { tls: scheme == "https", port }, url: url.map(str::to_owned) }
    }

    /// Returns the address of a member in its shortest form.
    pub(super) fn address(&self, udp: &str, url: Option<&str>) -> Address {
        let with = |http| Address { udp: udp.to_owned(), http };
        let Some(url) = url.map(|url| url.trim_end_matches('/')) else { return with(self.usual.clone()) };
        let port = url.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
        let short = port.map(|port| with(Http::SameHost { tls: url.starts_with("https:"), port }));
        short.filter(|short| short.url() == url).unwrap_or_else(|| with(Http::Url(url.to_owned())))
    }

    /// Returns the base URL of the HTTP interface at `host:port`, with the scheme of this node.
    fn url_at(&self, address: &str) -> String {
        let scheme = if matches!(self.usual, Http::SameHost { tls: true, .. }) { "https" } else { "http" };
        format!("{scheme}://{address}")
    }

    /// Returns the address of this node, if `node.address` or `node.listen` tells it.
    pub(super) fn own_address(&self) -> Option<Address> {
        let config::Node { address, listen, .. } = &self.node;
        let udp = address.clone().or_else(|| (!listen.ip().is_unspecified()).then(|| listen.to_string()))?;
        Some(self.address(&udp, self.url.as_deref()))
    }

    /// Returns the other entries of `node.members`, each with its base URL.
    pub(super) fn listed_others(&self) -> impl Iterator<Item = (&config::Member, String)> {
        let others = self.node.members.iter().filter(|member| Some(*member) != self.node.listed_self());
        others.map(|member| (member, self.address(&member.address, member.url.as_deref()).url()))
    }

    /// Returns the address under which this node can add itself to a running cluster.
    pub(super) fn joining_address(&self) -> Option<Address> {
        let listed = self.node.listed_self();
        let udp = self.node.address.as_ref().or(listed.map(|own| &own.address))?;
        Some(self.address(udp, self.url.as_deref().or_else(|| listed?.url.as_deref())))
    }

    /// Returns the base URLs of `node.join`, of the others in `node.members`, and of the members in a shared value.
    pub fn contacts(&self, value: &[u8]) -> Vec<String> {
        let join =
            self.node.join.iter().map(|join| if join.contains("://") { join.clone() } else { self.url_at(join) });
        let shared = Directory::decode_addresses(value).addresses.into_values().map(|address| address.url());
        join.chain(self.listed_others().map(|(_, url)| url)).chain(shared).collect()
    }

    /// Decodes the value of node `own`. Addresses that it lacks come from the configuration.
    pub(super) fn directory(&self, own: NodeId, members: impl Iterator<Item = Member>, value: &[u8]) -> Directory {
        let mut directory = Directory::decode_addresses(value);
        let mut shared = std::mem::take(&mut directory.addresses);
        for Member { id, .. } in members {
            let configured = || match self.node.members.iter().find(|member| member.id == id.0) {
                Some(member) => Some(self.address(&member.address, member.url.as_deref())),
                None => self.own_address().filter(|_| id == own),
            };
            directory.addresses.extend(shared.remove(&id.0).or_else(configured).map(|address| (id.0, address)));
            directory.highest_id = directory.highest_id.max(id.0);
        }
        directory
    }
}
