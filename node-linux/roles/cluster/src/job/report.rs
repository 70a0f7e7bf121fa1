//! A node's report on its job: the state of the program and of its health check.

use std::{fmt, net::IpAddr};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// The program of `symphony exec` on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ProgramReport {
    /// Its state.
    pub state: ProgramState,
    /// Milliseconds since it started, began to stop, or ended.
    pub for_ms: u64,
    /// Why it is stopping.
    pub detail: Option<String>,
    /// Its failures since the node started.
    pub failures: u64,
    /// How it failed last. None after a switchover to this node.
    pub last_failure: Option<String>,
    /// Milliseconds since that failure.
    pub failed_ms_ago: Option<u64>,
}

/// The state of a program. Later versions may add states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = symphony_model::schema::open_enum)]
pub enum ProgramState {
    /// It waits for a lease.
    Standby,
    /// It is being started, or has not passed the check since its start.
    Starting,
    /// It runs.
    Running,
    /// Some of its processes have not ended yet.
    Stopping,
    /// It has exited with 0, and starts again with the next leadership.
    Finished,
    /// Its last run has failed.
    Failed,
    /// A state of a later version.
    #[serde(other)]
    Other,
}

/// `node.check` on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CheckReport {
    /// Its state.
    pub state: CheckState,
    /// Why it failed last, unless it has passed since often enough.
    pub detail: Option<String>,
    /// Whether it has failed without the program and passed with it, so that it seems to test the program.
    pub needs_program: bool,
}

/// The state of a check. Later versions may add states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = symphony_model::schema::open_enum)]
pub enum CheckState {
    /// It tests the program, which does not run on this node.
    Idle,
    /// No result has counted yet.
    Pending,
    /// The node is healthy.
    Passing,
    /// The node is unhealthy.
    Failing,
    /// A state of a later version.
    #[serde(other)]
    Other,
}

/// Something that happened to the program or the check of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct JobEvent {
    /// When, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The node.
    pub node: u16,
    /// What happened.
    pub kind: JobEventKind,
    /// Why, in words.
    pub detail: Option<String>,
}

/// The kind of a [`JobEvent`]. Later versions may add kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(transform = symphony_model::schema::open_enum)]
pub enum JobEventKind {
    /// The program started.
    ProgramStarted,
    /// The node stopped the program.
    ProgramStopped,
    /// The program exited with 0.
    ProgramFinished,
    /// The program failed, did not start, or failed its check.
    ProgramFailed,
    /// The node became unhealthy.
    CheckFailed,
    /// The node became healthy again.
    CheckPassed,
    /// A kind of a later version.
    #[serde(other)]
    Other,
}

impl fmt::Display for ProgramState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Standby => "standby",
            Self::Starting => "starting",
            Self::Running => "running",
            Self::Stopping => "stopping",
            Self::Finished => "finished",
            Self::Failed => "failed",
            Self::Other => "unknown",
        })
    }
}

impl fmt::Display for CheckState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Idle => "idle",
            Self::Pending => "pending",
            Self::Passing => "passing",
            Self::Failing => "failing",
            Self::Other => "unknown",
        })
    }
}

impl fmt::Display for JobEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.kind {
            JobEventKind::ProgramStarted => "the program started",
            JobEventKind::ProgramStopped => "the program stopped",
            JobEventKind::ProgramFinished => "the program finished",
            JobEventKind::ProgramFailed => "the program failed",
            JobEventKind::CheckFailed => "the check failed",
            JobEventKind::CheckPassed => "the check passed again",
            JobEventKind::Other => "an event of a later version",
        })?;
        self.detail.iter().try_for_each(|detail| write!(f, ": {detail}"))
    }
}

/// `node.floating` on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FloatingReport {
    /// The addresses.
    pub addresses: Vec<String>,
    /// Whether the node has them now.
    pub active: bool,
    /// Why it cannot have them.
    pub problem: Option<String>,
    /// Those of `node.floating_neighbours` that keep answering it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reached_neighbours: Vec<IpAddr>,
    /// Those that have not answered for three seconds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_neighbours: Vec<IpAddr>,
    /// Whether it leads only if no other can, because a silent neighbour has answered another voter.
    #[serde(default)]
    pub cut_off: bool,
}

impl FloatingReport {
    pub(crate) fn ips(&self) -> impl Iterator<Item = IpAddr> {
        self.addresses.iter().filter_map(|net| Some(net.parse::<IpNet>().ok()?.addr()))
    }

    /// Returns why the node should not lead.
    pub(crate) fn obstacle(&self) -> Option<String> {
        self.problem.clone().or_else(|| self.silence().filter(|_| self.cut_off))
    }

    /// Returns a sentence about the neighbours that do not answer.
    pub(crate) fn silence(&self) -> Option<String> {
        let silent: Vec<_> = self.silent_neighbours.iter().map(ToString::to_string).collect();
        let advice = if self.cut_off {
            "another node is better connected, so check this machine's network"
        } else {
            "no other node is known to be better connected, so the address stays where it is"
        };
        (!silent.is_empty()).then(|| format!("no answer from {}; {advice}", silent.join(", ")))
    }

    /// Returns an address that the settings of another voter lack.
    pub(crate) fn missing_in(&self, theirs: Option<&Self>) -> Option<IpAddr> {
        self.ips().find(|ip| theirs.is_none_or(|theirs| theirs.ips().all(|other| other != *ip)))
    }

    /// Returns a sentence about how the settings of voter `id` differ.
    pub(crate) fn disagreement(&self, id: u16, theirs: Option<&Self>) -> Option<String> {
        let difference = match self.missing_in(theirs) {
            Some(ip) => format!("lacks {ip}, which is nowhere while that node leads"),
            None => format!("has {}, which not all voters have", theirs?.missing_in(Some(self))?),
        };
        Some(format!("node.floating of node {id} {difference}; give all voters the same addresses"))
    }
}

impl fmt::Display for FloatingReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.addresses.join(", "))
    }
}
