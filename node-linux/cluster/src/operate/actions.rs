//! Requests of operators that one member carries out: switchover, pause, resume, and its recording.

use std::time::{Duration, UNIX_EPOCH};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use symphony_adapters::{driver::DriverError, http::Problem};
use symphony_raft::{Command, CommandError, NodeId};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{Cluster, VERSION, conflict, micros, millis, relayed, report::obstacles, unavailable, url_of};

/// Longest wait of an operator for a node, of that node for another one, and of a leader for its successor.
pub const ACTION_TIMEOUT: Duration = Duration::from_secs(45);
const RELAY_TIMEOUT: Duration = Duration::from_secs(40);
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(30);
/// Longest download of a recording from another member.
const RECORDING_TIMEOUT: Duration = Duration::from_secs(15);
/// Time between two attempts to begin a switchover.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Response to `POST /v1/cluster/switchover`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Switchover {
    /// The old leader.
    pub from: u16,
    /// The new leader, which accepts writes. It is the old one if that was asked for.
    pub to: u16,
    /// Its term.
    pub term: u64,
    /// Milliseconds in which no leader accepted writes: at most this many, on the clock of the old leader.
    pub gap_ms: u64,
    /// A member that will get the leadership soon, because it has a higher priority.
    pub preferred: Option<u16>,
}

/// Response to `POST /v1/cluster/nodes/{id}/pause` and `resume`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Pause {
    /// The node.
    pub node: u16,
    /// Whether it is paused now.
    pub paused: bool,
}

/// Response to `GET /v1/cluster/nodes/{id}/recording`.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NodeRecording {
    /// The node.
    pub node: u16,
    /// The version of its program. Another version may decide otherwise in a replay.
    pub version: String,
    /// When the clock of its election was zero, in microseconds since the Unix epoch.
    pub started_us: u64,
    /// The parts in Base64, the oldest first.
    pub parts: Vec<String>,
}

impl Cluster {
    /// Lets the leader hand over, and returns when its successor accepts writes.
    pub(super) async fn switchover(&self, to: Option<u16>) -> Result<Switchover, Problem> {
        if let Some(to) = to {
            self.member(to).await?;
        }
        let report = self.report().await?;
        let Some(leader) = report.leader.map(|leader| leader.id) else {
            return Err(conflict(format!("there is no leader: {}", report.no_leader.unwrap_or_default())));
        };
        let successors = report.members.iter().filter(|member| to.map_or(member.id != leader, |to| member.id == to));
        if let Some(why) = obstacles(successors) {
            return Err(conflict(format!("node {leader} stays leader: {why}")));
        }
        let done = if leader == self.id {
            self.hand_over(to).await?
        } else {
            let to = to.map(|to| format!("&to={to}")).unwrap_or_default();
            self.relay(leader, &format!("/v1/cluster/switchover?node={leader}{to}")).await?
        };
        let able = report.members.iter().filter(|member| member.obstacle().is_none());
        let best = able.max_by_key(|member| (member.priority, member.id == done.to)).map(|member| member.id);
        Ok(Switchover { preferred: best.filter(|best| *best != done.to), ..done })
    }

    /// Carries out a switchover on the leader, where one clock can measure the whole gap.
    pub(super) async fn hand_over(&self, to: Option<u16>) -> Result<Switchover, Problem> {
        let (from, old_term, deadline) = (self.id, self.status.borrow().term, Instant::now() + HANDOVER_TIMEOUT);
        if to == Some(from) {
            self.until_writable(from, old_term, deadline).await?;
            return Ok(Switchover { from, to: from, term: old_term, gap_ms: 0, preferred: None });
        }
        let began_at = self.begin_transfer(to, deadline).await?;
        let mut status = self.status.clone();
        let elected = status.wait_for(|status| status.term > old_term && status.leader.is_some());
        let elected = timeout_at(deadline, elected).await.ok().and_then(Result::ok).map(|new| (new.term, new.leader));
        let Some((term, Some(NodeId(leader)))) = elected else {
            return Err(conflict(format!(
                "node {from} has stepped down, but knows no successor; see `symphony status`"
            )));
        };
        if leader == from || to.is_some_and(|to| to != leader) {
            return Err(conflict(format!("the successor did not take over in time, and node {leader} was elected")));
        }
        self.until_writable(leader, term, deadline).await?;
        Ok(Switchover { from, to: leader, term, gap_ms: millis(began_at.elapsed()) + 1, preferred: None })
    }

    pub(super) async fn check_that_another_can_lead(&self, id: u16) -> Result<(), Problem> {
        let (own, others): (Vec<_>, Vec<_>) =
            self.report().await?.members.into_iter().partition(|member| member.id == id);
        match (obstacles(own.iter()), obstacles(others.iter())) {
            (None, Some(why)) => {
                Err(conflict(format!("no other node can lead: {why}. --force pauses node {id} anyway")))
            }
            _ => Ok(()),
        }
    }

    /// Pauses or resumes a node. A pause returns when the node no longer leads.
    pub(super) async fn set_paused(&self, id: u16, paused: bool) -> Result<Pause, Problem> {
        if id != self.id {
            let action = if paused { "pause" } else { "resume" };
            return self.relay(id, &format!("/v1/cluster/nodes/{id}/{action}?node={id}")).await;
        }
        self.commander.set_paused(paused).await.map_err(conflict)?;
        let mut status = self.status.clone();
        if paused && timeout(HANDOVER_TIMEOUT, status.wait_for(|status| !status.is_leader())).await.is_err() {
            return Err(conflict(format!("node {id} is paused, but still hands over; see `symphony status`")));
        }
        Ok(Pause { node: id, paused })
    }

    pub(super) async fn recording(&self, id: u16) -> Result<NodeRecording, Problem> {
        if id != self.id {
            let (member, path) = (self.member(id).await?, format!("/v1/cluster/nodes/{id}/recording?node={id}"));
            let answer = self.client.get_json(url_of(&member)?, &path, RECORDING_TIMEOUT).await;
            return answer.map_err(|error| relayed(&member, error));
        }
        let recording = self.commander.recording().await.map_err(unavailable)?;
        Ok(NodeRecording {
            node: id,
            version: VERSION.to_owned(),
            started_us: micros(recording.started.duration_since(UNIX_EPOCH).unwrap_or_default()),
            parts: recording.parts.iter().map(|part| BASE64_STANDARD.encode(part)).collect(),
        })
    }

    /// Returns a time just before this node gave up its lease. A successor that has just started gets time to become
    /// ready.
    async fn begin_transfer(&self, to: Option<u16>, deadline: Instant) -> Result<Instant, Problem> {
        let deadline = deadline.min(Instant::now() + 4 * self.election_timeout_max);
        loop {
            let now = Instant::now();
            match self.commander.command(Command::Transfer(to.map(NodeId))).await {
                Ok(()) => return Ok(now),
                Err(DriverError::Command(CommandError::NoSuccessor)) if now < deadline => sleep(RETRY_INTERVAL).await,
                Err(error) => {
                    return Err(conflict(format!("node {} cannot hand over: {error}; see `symphony status`", self.id)));
                }
            }
        }
    }

    async fn until_writable(&self, leader: u16, term: u64, deadline: Instant) -> Result<(), Problem> {
        let (member, start) = (self.member(leader).await?, Instant::now());
        loop {
            let why = match self.report_of(&member).await {
                Ok(node) if node.accepts_writes && node.term >= term => return Ok(()),
                Ok(node) if node.alarms.is_empty() => "see `symphony status` and its log".to_owned(),
                Ok(node) => node.alarms.join("; "),
                Err(problem) => problem.detail.unwrap_or_default(),
            };
            if Instant::now() >= deadline {
                return Err(conflict(format!(
                    "node {leader} was elected, but does not confirm that it accepts writes: {why}"
                )));
            }
            // Waiting adds about 5 per cent to the measured gap.
            sleep(start.elapsed() / 20).await;
        }
    }

    async fn relay<T: DeserializeOwned>(&self, id: u16, path: &str) -> Result<T, Problem> {
        let member = self.member(id).await?;
        self.client.post_json(url_of(&member)?, path, &(), RELAY_TIMEOUT).await.map_err(|error| relayed(&member, error))
    }
}
