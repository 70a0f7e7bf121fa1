//! The settings of a board as text, which its console reads and its flash holds.

use core::{
    fmt,
    net::{Ipv4Addr, SocketAddrV4},
    str::FromStr,
};

use embassy_net::Ipv4Cidr;
use heapless::{String, Vec};
use symphony_raft::{ClusterId, Duration, KEY_SIZE, Key, KeyRing, Member, MemberKind, NodeId, Timing};

use crate::{capacity::MEMBERS_MAX, start::Settings};

/// The name of each setting, and the form of its value.
pub(crate) const FORMS: [(&str, &str); 12] = [
    ("cluster", "the first 32 hexadecimal digits of the SHA-256 of the cluster's name"),
    ("id", "a number up to 65535"),
    ("send", "the key's number and its 64 hexadecimal digits, as in the key file"),
    ("receive", "a second key, in the same form as `send`"),
    ("member", "id, voter or witness or observer, priority, IPv4 address:port; one line for each of up to 8"),
    ("join", "yes or no: whether the board joins a running cluster"),
    ("heartbeat_ms", "a number"),
    ("election_timeout_ms", "the shortest and the longest, such as 1000 2000"),
    ("prefix_length", "the length of the network's prefix, such as 24"),
    ("gateway", "an IPv4 address"),
    ("wifi_name", "1 to 32 bytes; in double quotes if it begins or ends with a space"),
    ("wifi_password", "8 to 64 bytes; in double quotes if it begins or ends with a space"),
];

/// All that a board must be told.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Setup {
    /// The settings of its node.
    pub settings: Settings,
    /// Its wireless network.
    pub wifi: Option<Wifi>,
}

/// A wireless network with WPA2. `Debug` leaves the password out.
#[derive(Clone)]
#[non_exhaustive]
pub struct Wifi {
    /// Its SSID.
    pub name: String<32>,
    /// Its passphrase.
    pub password: String<64>,
}

impl fmt::Debug for Wifi {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wifi").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The network that a board has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Medium {
    /// A cable.
    Ethernet,
    /// Wi-Fi, which needs a [`Wifi`] in the settings.
    Wifi,
}

/// A mistake in the settings. It never contains a value, because that may be a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(symphony_log), derive(defmt::Format))]
#[non_exhaustive]
pub enum SetupError {
    /// A line does not begin with the name of a setting and `=`.
    Unknown,
    /// The value of this setting has the wrong form.
    Value(&'static str),
    /// This setting is missing.
    Missing(&'static str),
    /// The settings contradict each other, or cannot work, for this reason.
    Unusable(&'static str),
}

impl fmt::Display for SetupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let form = |name| FORMS.iter().find(|(known, _)| *known == name).map_or("", |(_, form)| form);
        match *self {
            Self::Unknown => f.write_str("this is neither a command nor a setting: type `help`"),
            Self::Value(name) => write!(f, "`{name}` needs {}", form(name)),
            Self::Missing(name) => write!(f, "type `{name} = ` and {}", form(name)),
            Self::Unusable(reason) => f.write_str(reason),
        }
    }
}

impl Setup {
    /// Parses lines of the form `name = value`. `#` begins a comment, except in the lines for Wi-Fi.
    ///
    /// ```text
    /// cluster = 0c873ecbd3c57a0116ca9190d67c9d72
    /// id = 3
    /// send = 1 64 hexadecimal digits      # as in the key file of the servers; `receive` is allowed too
    /// member = 1 voter 0 10.0.0.1:7400    # id, kind, priority, address
    /// member = 3 witness 0 10.0.0.3:7400
    /// join = yes                          # join a running cluster through the members above
    /// heartbeat_ms = 250
    /// election_timeout_ms = 1000 2000
    /// prefix_length = 24
    /// gateway = 10.0.0.254
    /// wifi_name = workshop
    /// wifi_password = "a passphrase"
    /// ```
    ///
    /// # Errors
    /// The number of the wrong line, from 1, and its mistake. The number is 0 if no single line is wrong.
    pub fn parse<'a>(lines: impl IntoIterator<Item = &'a str>) -> Result<Self, (usize, SetupError)> {
        let mut draft = Draft::default();
        for (line, number) in lines.into_iter().zip(1..) {
            draft.set(line).map_err(|error| (number, error))?;
        }
        draft.finish().map_err(|error| (0, error))
    }

    /// Refuses addresses at which the board cannot work.
    pub(crate) fn check_addresses(&self) -> Result<(), SetupError> {
        let Settings { members, prefix_length, gateway, .. } = &self.settings;
        let own = self.settings.address().ok_or(SetupError::Unusable("no `member` has the board's id"))?;
        let network = Ipv4Cidr::new(*own.ip(), *prefix_length);
        let is_host = |ip: &Ipv4Addr| {
            let is_special = ip.is_unspecified() || ip.is_loopback() || ip.is_multicast() || ip.is_broadcast();
            !is_special && network.broadcast().is_none_or(|all| *ip != all && *ip != network.network().address())
        };
        let addresses = || members.iter().map(|(_, address)| address);
        let reason = if !addresses().all(|address| is_host(address.ip()) && address.port() != 0) {
            "a member's address is not that of a host in a network, or its port is 0"
        } else if addresses().filter(|address| address.ip() == own.ip()).count() > 1 {
            "another member has the board's IP address"
        } else if gateway.is_some_and(|ip| !is_host(&ip) || !network.contains_addr(&ip) || ip == *own.ip()) {
            "the gateway is not another host in the board's network"
        } else if gateway.is_none() && !addresses().all(|address| network.contains_addr(address.ip())) {
            "a member is outside the board's network, and there is no gateway"
        } else {
            return Ok(());
        };
        Err(SetupError::Unusable(reason))
    }
}

/// The settings that were read so far.
#[derive(Default)]
pub(crate) struct Draft {
    cluster: Option<ClusterId>,
    id: Option<NodeId>,
    send: Option<Key>,
    receive: Option<Key>,
    members: Vec<(Member, SocketAddrV4), MEMBERS_MAX>,
    join: bool,
    heartbeat: Option<Duration>,
    election_timeouts: Option<(Duration, Duration)>,
    prefix_length: Option<u8>,
    gateway: Option<Ipv4Addr>,
    wifi_name: Option<String<32>>,
    wifi_password: Option<String<64>>,
}

impl Draft {
    /// Reads a line, and returns it without its comment. A setting replaces an earlier one, and a member one with the
    /// same id.
    pub(crate) fn set<'a>(&mut self, line: &'a str) -> Result<&'a str, SetupError> {
        let line = line.trim_start_matches('\u{feff}').trim();
        let line = if line.starts_with("wifi_") { line } else { line.split('#').next().unwrap_or_default().trim() };
        if !line.is_empty() {
            let (name, value) = line.split_once('=').ok_or(SetupError::Unknown)?;
            let (name, _) = FORMS.iter().find(|(known, _)| *known == name.trim()).ok_or(SetupError::Unknown)?;
            self.set_value(name, value.trim()).ok_or(SetupError::Value(name))?;
        }
        Ok(line)
    }

    /// Returns the next setting that the console asks for.
    pub(crate) fn missing(&self, medium: Medium) -> Option<&'static str> {
        let is_wired = medium == Medium::Ethernet;
        let given = [
            ("cluster", self.cluster.is_some()),
            ("id", self.id.is_some()),
            ("send", self.send.is_some()),
            (
                "member",
                // The board itself must be listed. A board that joins needs one more member.
                self.members.iter().any(|(member, _)| Some(member.id) == self.id)
                    && self.members.len() > self.join.into(),
            ),
            ("heartbeat_ms", self.heartbeat.is_some()),
            ("election_timeout_ms", self.election_timeouts.is_some()),
            ("prefix_length", self.prefix_length.is_some()),
            ("wifi_name", is_wired || self.wifi_name.is_some()),
            ("wifi_password", is_wired || self.wifi_password.is_some()),
        ];
        given.into_iter().find(|(_, is_given)| !is_given).map(|(name, _)| name)
    }

    /// Returns the settings. Timing and prefix have defaults.
    pub(crate) fn finish(&self) -> Result<Setup, SetupError> {
        let send = self.send.clone().ok_or(SetupError::Missing("send"))?;
        let keys = match self.receive.clone() {
            Some(key) if key.id() == send.id() => return Err(SetupError::Unusable("both keys have the same number")),
            Some(key) => KeyRing::new(send).also_accepting(key),
            None => KeyRing::new(send),
        };
        let mut timing = Timing::LOCAL;
        timing.heartbeat_interval = self.heartbeat.unwrap_or(timing.heartbeat_interval);
        if let Some(timeouts) = self.election_timeouts {
            (timing.election_timeout_min, timing.election_timeout_max) = timeouts;
        }
        let settings = Settings {
            cluster: self.cluster.ok_or(SetupError::Missing("cluster"))?,
            id: self.id.ok_or(SetupError::Missing("id"))?,
            members: self.members.clone(),
            join: self.join,
            timing,
            keys,
            prefix_length: self.prefix_length.unwrap_or(24),
            gateway: self.gateway,
        };
        let wifi = self.wifi_name.clone().zip(self.wifi_password.clone());
        Ok(Setup { settings, wifi: wifi.map(|(name, password)| Wifi { name, password }) })
    }

    fn set_value(&mut self, name: &str, value: &str) -> Option<()> {
        match name {
            "cluster" => self.cluster = Some(ClusterId(hex(value)?)),
            "id" => self.id = Some(NodeId(value.parse().ok()?)),
            "send" => self.send = Some(key(value)?),
            "receive" => self.receive = Some(key(value)?),
            "member" => {
                let new = member(value)?;
                self.members.retain(|(member, _)| member.id != new.0.id);
                self.members.push(new).ok()?;
            }
            "join" => self.join = ["no", "yes"].iter().position(|word| value.eq_ignore_ascii_case(word))? == 1,
            "heartbeat_ms" => self.heartbeat = Some(milliseconds(value)?),
            "election_timeout_ms" => {
                let [min, max] = words(value)?;
                self.election_timeouts = Some((milliseconds(min)?, milliseconds(max)?));
            }
            "prefix_length" => self.prefix_length = Some(value.parse().ok().filter(|length| *length <= 32)?),
            "gateway" => self.gateway = Some(value.parse().ok()?),
            "wifi_name" => self.wifi_name = Some(quoted(value, 1)?),
            "wifi_password" => self.wifi_password = Some(quoted(value, 8)?),
            _ => return None,
        }
        Some(())
    }
}

fn member(value: &str) -> Option<(Member, SocketAddrV4)> {
    let [id, kind, priority, address] = words(value)?;
    let kind = match kind {
        "voter" => MemberKind::Voter,
        "witness" => MemberKind::Witness,
        "observer" => MemberKind::Observer,
        _ => return None,
    };
    Some((Member { id: NodeId(id.parse().ok()?), kind, priority: priority.parse().ok()? }, address.parse().ok()?))
}

/// Refuses a secret of equal bytes, as the servers do.
fn key(value: &str) -> Option<Key> {
    let [number, digits] = words(value)?;
    let secret = hex::<KEY_SIZE>(digits).filter(|secret| secret.iter().any(|byte| Some(byte) != secret.first()))?;
    Some(Key::new(number.parse().ok()?, secret))
}

fn milliseconds(value: &str) -> Option<Duration> {
    Some(Duration::from_millis(u32::from_str(value).ok()?.into()))
}

/// Returns a text without the double quotes around it.
fn quoted<const SIZE_MAX: usize>(value: &str, size_min: usize) -> Option<String<SIZE_MAX>> {
    let text = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(value);
    text.try_into().ok().filter(|_| text.len() >= size_min)
}

/// Splits a value into exactly `COUNT` words.
fn words<const COUNT: usize>(value: &str) -> Option<[&str; COUNT]> {
    let mut words = value.split_whitespace();
    let first = [(); COUNT].map(|()| words.next().unwrap_or_default());
    (words.next().is_none() && !first.contains(&"")).then_some(first)
}

/// Parses exactly `2 * SIZE` hexadecimal digits.
pub(crate) fn hex<const SIZE: usize>(text: &str) -> Option<[u8; SIZE]> {
    let mut digits = text.chars().map(|digit| digit.to_digit(16));
    let mut bytes = [0; SIZE];
    for byte in &mut bytes {
        *byte = u8::try_from(digits.next()?? << 4 | digits.next()??).ok()?;
    }
    digits.next().is_none().then_some(bytes)
}
