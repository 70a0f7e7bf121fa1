//! What the console knows about its board, and shows with the command `status`. It holds no secret.

use core::{fmt, net::SocketAddrV4};

use symphony_raft::{Alarm, ClusterId, NodeId, Role, Term};

use crate::{board::Status, setup::Medium};

/// The version of the console's commands and answers. Additions do not raise it.
const CONSOLE_VERSION: u32 = 1;

#[derive(Clone, Copy)]
pub(crate) struct Report {
    pub(crate) medium: Medium,
    pub(crate) state: StateKind,
    /// The node that the state belongs to.
    pub(crate) id: Option<NodeId>,
    /// The origin of the state's cluster; 0 before the node has met it.
    pub(crate) origin: u32,
    /// From the settings.
    pub(crate) cluster: Option<ClusterId>,
    pub(crate) address: Option<SocketAddrV4>,
    /// Why the node does not run.
    pub(crate) problem: Option<&'static str>,
    pub(crate) node: Option<NodeReport>,
}

/// The contents of the state's flash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StateKind {
    Erased,
    Saved,
    Retired,
    Unreadable,
    Later,
}

#[derive(Clone, Copy)]
pub(crate) struct NodeReport {
    role: Role,
    term: Term,
    leader: Option<NodeId>,
    boot: u32,
    datagrams_accepted: u32,
    datagrams_refused: u32,
    failed_saves: u32,
    alarm: Option<Alarm>,
}

impl Report {
    pub(crate) const fn new(medium: Medium) -> Self {
        Self {
            medium,
            state: StateKind::Erased,
            id: None,
            origin: 0,
            cluster: None,
            address: None,
            problem: None,
            node: None,
        }
    }

    pub(crate) fn update(&mut self, status: &Status<'_>) {
        let node = status.node;
        let stats = node.stats();
        self.state = if node.state().is_retired() { StateKind::Retired } else { StateKind::Saved };
        (self.id, self.origin) = (Some(node.id()), node.document().origin());
        self.node = Some(NodeReport {
            role: node.role(),
            term: node.term(),
            leader: node.leader(),
            boot: node.state().boot().0,
            datagrams_accepted: stats.datagrams_accepted,
            datagrams_refused: stats.datagrams_refused,
            failed_saves: status.failed_saves,
            alarm: status.alarms().next(),
        });
    }
}

/// Writes lines of the form `name = value`.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = match self.state {
            StateKind::Erased => "erased",
            StateKind::Saved => "saved",
            StateKind::Retired => "retired",
            StateKind::Unreadable => "unreadable",
            StateKind::Later => "later",
        };
        let network = match self.medium {
            Medium::Ethernet => "ethernet",
            Medium::Wifi => "wifi",
        };
        write!(f, "console = {CONSOLE_VERSION}\r\nnetwork = {network}\r\nstate = {state}")?;
        field(f, "id", self.id.map(|id| id.0))?;
        field(f, "origin", Some(self.origin).filter(|origin| *origin != 0))?;
        if let Some(cluster) = self.cluster {
            f.write_str("\r\ncluster = ")?;
            cluster.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))?;
        }
        field(f, "address", self.address)?;
        field(f, "problem", self.problem)?;
        let Some(node) = self.node else { return Ok(()) };
        field(f, "role", Some(node.role))?;
        field(f, "term", Some(node.term.0))?;
        field(f, "leader", node.leader.map(|id| id.0))?;
        field(f, "boot", Some(node.boot))?;
        field(f, "datagrams_accepted", Some(node.datagrams_accepted))?;
        field(f, "datagrams_refused", Some(node.datagrams_refused))?;
        field(f, "failed_saves", Some(node.failed_saves))?;
        field(f, "alarm", node.alarm)
    }
}

fn field(f: &mut fmt::Formatter<'_>, name: &str, value: Option<impl fmt::Display>) -> fmt::Result {
    value.map_or(Ok(()), |value| write!(f, "\r\n{name} = {value}"))
}
