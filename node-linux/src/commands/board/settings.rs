//! The settings of a board, in the form that `Setup::parse` of `node-mcu` describes.

use std::{
    fmt::Write as _,
    fs, io,
    net::{Ipv4Addr, SocketAddr, SocketAddrV4, ToSocketAddrs},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use symphony_adapters::text::decode;
use symphony_cluster::{
    election::cluster_id,
    keys::{KeyFile, KeyFileError},
};
use symphony_config::Node;
use symphony_model::api::{MemberInfo, Members};
use thiserror::Error;
use zeroize::Zeroizing;

use crate::output::{one_line, warn};

/// The members that a board's firmware has room for.
const BOARD_MEMBERS_MAX: usize = 8;

/// The shortest election timeout that is longer than any board needs to save its vote.
const TIMEOUT_FOR_FLASH: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(super) struct Network {
    /// Fixed IPv4 address of the board, and the length of its network's prefix, such as 10.0.0.3/24
    #[arg(long, value_name = "IP/PREFIX", value_parser = parse_address)]
    address: InterfaceAddress,
    /// Its UDP port
    #[arg(long, value_name = "NUMBER", default_value_t = 7400)]
    udp_port: u16,
    /// Its gateway, if a member is in another network
    #[arg(long, value_name = "IP")]
    gateway: Option<Ipv4Addr>,
    /// Name of the Wi-Fi network, for a board that has no Ethernet
    #[arg(long, value_name = "SSID", requires = "wifi_password_file")]
    wifi_name: Option<String>,
    /// File with the password of that network
    #[arg(long, value_name = "FILE", requires = "wifi_name")]
    wifi_password_file: Option<PathBuf>,
}

/// An IP address with the length of its network's prefix, such as `10.0.0.3/24`.
#[derive(Clone, Copy, Debug)]
struct InterfaceAddress {
    ip: Ipv4Addr,
    prefix_length: u8,
}

impl Network {
    pub(super) const fn socket(&self) -> SocketAddrV4 {
        SocketAddrV4::new(self.address.ip, self.udp_port)
    }
}

#[derive(Debug, Error)]
pub(super) enum SettingsError {
    #[error("the cluster is named {0:?}, but node.cluster differs: use the configuration of a member")]
    Name(String),
    #[error(
        "the cluster's node.election_timeout_min is {0}ms, but this one differs: use the configuration of a member"
    )]
    Timing(u64),
    #[error(transparent)]
    Keys(#[from] KeyFileError),
    #[error("a board has room for {BOARD_MEMBERS_MAX} members, including itself")]
    TooManyMembers,
    #[error("no member has an IPv4 address that a board can reach")]
    NoAddress,
    #[error("this board has Wi-Fi: add --wifi-name and --wifi-password-file")]
    NeedsWifi,
    #[error("this board has no Wi-Fi: leave out --wifi-name and --wifi-password-file")]
    HasNoWifi,
    #[error("--wifi-name needs 1 to 32 bytes without control characters")]
    WifiName,
    #[error("{}: {error}", path.display())]
    PasswordFile { path: PathBuf, error: io::Error },
    #[error("{}: expected one line of UTF-8 with a password of 8 to 64 bytes", .0.display())]
    Password(PathBuf),
}

/// Checks that the configuration is that of the cluster. The board gets its name, its timing and its keys.
pub(super) fn check_cluster(node: &Node, members: &Members) -> Result<(), SettingsError> {
    if node.cluster != members.cluster {
        return Err(SettingsError::Name(members.cluster.clone()));
    }
    if node.election_timeout_min.as_millis() != u128::from(members.election_timeout_ms) {
        return Err(SettingsError::Timing(members.election_timeout_ms));
    }
    if node.election_timeout_min < TIMEOUT_FOR_FLASH {
        warn("node.election_timeout_min is below 1s: an election is repeated if the board erases flash during it");
    }
    Ok(())
}

/// Returns the settings of a board that joins the members.
pub(super) fn text(
    node: &Node,
    members: &Members,
    board: &MemberInfo,
    network: &Network,
    has_wifi: bool,
) -> Result<Zeroizing<String>, SettingsError> {
    let others = || members.members.iter().filter(|member| member.id != board.id);
    if others().count() >= BOARD_MEMBERS_MAX {
        return Err(SettingsError::TooManyMembers);
    }
    let peers: Vec<_> = others().filter_map(|member| Some((member, reachable_address(member)?))).collect();
    if peers.is_empty() {
        return Err(SettingsError::NoAddress);
    }
    // Allocate once: a reallocation would leave copies of the secrets in memory. Writing to a string does not fail.
    let mut text = Zeroizing::new(String::with_capacity(2048));
    let _ = writeln!(text, "cluster = {}\nid = {}\njoin = yes", hex::encode(cluster_id(&node.cluster).0), board.id);
    for (word, id, secret) in KeyFile::read(&node.keys)?.secrets() {
        let _ = writeln!(text, "{word} = {id} {}", *Zeroizing::new(hex::encode(secret)));
    }
    for (MemberInfo { id, kind, priority, .. }, address) in peers.into_iter().chain([(board, network.socket())]) {
        let _ = writeln!(text, "member = {id} {} {priority} {address}", one_line(kind));
    }
    let [heartbeat, min, max] =
        [node.heartbeat, node.election_timeout_min, node.election_timeout_max].map(|time| time.as_millis());
    let _ = writeln!(text, "heartbeat_ms = {heartbeat}\nelection_timeout_ms = {min} {max}");
    let _ = writeln!(text, "prefix_length = {}", network.address.prefix_length);
    if let Some(gateway) = network.gateway {
        let _ = writeln!(text, "gateway = {gateway}");
    }
    match (network.wifi_name.as_ref().zip(network.wifi_password_file.as_ref()), has_wifi) {
        (Some((name, _)), true) if !is_line(name, 1..=32) => return Err(SettingsError::WifiName),
        (Some((name, path)), true) => {
            let _ = writeln!(text, "wifi_name = \"{name}\"\nwifi_password = \"{}\"", *read_password(path)?);
        }
        (None, true) => return Err(SettingsError::NeedsWifi),
        (Some(_), false) => return Err(SettingsError::HasNoWifi),
        (None, false) => {}
    }
    Ok(text)
}

/// Resolves a member's address, because a board cannot. Many machines resolve their own name to the loopback.
fn reachable_address(member: &MemberInfo) -> Option<SocketAddrV4> {
    let addresses = member.address.iter().flat_map(ToSocketAddrs::to_socket_addrs).flatten();
    let mut usable = addresses.filter_map(|address| match address {
        SocketAddr::V4(address) if !address.ip().is_loopback() => Some(address),
        _ => None,
    });
    let address = usable.next();
    if address.is_none() {
        warn(format_args!("node {} has no IPv4 address for the board, which will wait for its datagrams", member.id));
    }
    address
}

/// Reads a password. Spaces are part of it, and line ends after it are not.
fn read_password(path: &Path) -> Result<Zeroizing<String>, SettingsError> {
    let unreadable = |error| SettingsError::PasswordFile { path: path.to_owned(), error };
    let bytes = Zeroizing::new(fs::read(path).map_err(unreadable)?);
    let text = Zeroizing::new(decode(&bytes).map_err(io::Error::other).map_err(unreadable)?.into_owned());
    let password = text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']);
    if is_line(password, 8..=64) {
        Ok(Zeroizing::new(password.to_owned()))
    } else {
        Err(SettingsError::Password(path.to_owned()))
    }
}

fn is_line(text: &str, sizes: std::ops::RangeInclusive<usize>) -> bool {
    sizes.contains(&text.len()) && !text.contains(char::is_control)
}

fn parse_address(text: &str) -> Result<InterfaceAddress, &'static str> {
    let parse = || {
        let (ip, length) = text.split_once('/')?;
        let prefix_length = length.parse().ok().filter(|length| *length <= 32)?;
        Some(InterfaceAddress { ip: ip.parse().ok()?, prefix_length })
    };
    parse().ok_or("expected an IPv4 address and a prefix length, such as 10.0.0.3/24")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_keeps_its_spaces_and_loses_its_line_end() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |bytes: &[u8]| {
            fs::write(file.path(), bytes).unwrap();
            read_password(file.path()).ok().map(|password| password.to_string())
        };
        let utf16: Vec<u8> = "\u{feff} sésame #1\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [" sésame #1".as_bytes(), "\u{feff} sésame #1\r\n\r\n".as_bytes(), &utf16] {
            assert_eq!(read(bytes).as_deref(), Some(" sésame #1"));
        }
        for bytes in [&b"short\n"[..], b"two lines\nid = 9\n", b"s\xe9same in Latin-1"] {
            assert_eq!(read(bytes), None);
        }
    }
}
