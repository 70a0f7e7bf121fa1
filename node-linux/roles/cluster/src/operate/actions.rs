//! Requests of operators that one member carries out: pause, resume, and its recording.

use std::time::{Duration, UNIX_EPOCH};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use symphony_adapters::http::Problem;
use tokio::time::timeout;

use super::{Cluster, MemberReport, VERSION, conflict, relayed, report::obstacles, unavailable, url_of};
use crate::{duration::micros, job::ProgramState};

/// The field of an error response with the path of an unfinished action. A `POST` to it goes on waiting.
pub const RESUME: &str = "resume";

/// Longest wait of an operator for a node.
pub const ACTION_TIMEOUT: Duration = Duration::from_secs(45);
/// Longest wait of that node for the member to which it passes the request on.
const RELAY_TIMEOUT: Duration = Duration::from_secs(40);
/// Longest wait of a leader for its successor. It allows for the default of `node.stop_timeout`.
pub(super) const HANDOVER_TIMEOUT: Duration = Duration::from_secs(35);
/// Longest download of a recording from another member.
const RECORDING_TIMEOUT: Duration = Duration::from_secs(15);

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
    pub(super) async fn check_that_another_can_lead(&self, id: u16) -> Result<(), Problem> {
        let (own, others): (Vec<_>, Vec<_>) =
            self.report().await?.members.into_iter().partition(|member| member.id == id);
        match (obstacles(own.iter(), MemberReport::obstacle), obstacles(others.iter(), MemberReport::obstacle)) {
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
        if paused {
            self.prepare_successor().await;
        }
        self.commander.set_paused(paused).await.map_err(conflict)?;

        let mut status = self.status.clone();
        if paused && timeout(HANDOVER_TIMEOUT, status.wait_for(|status| !status.is_leader())).await.is_err() {
            // A paused leader steps down at the latest when its successor has failed to take over.
            let resume = format!("/v1/cluster/nodes/{id}/pause?force=true");
            let hands_over = || unfinished(format!("node {id} is paused, but still hands over"), &resume);
            return Err(self.still_stopping(&resume).unwrap_or_else(hands_over));
        }
        Ok(Pause { node: id, paused })
    }

    pub(super) async fn recording(&self, id: u16) -> Result<NodeRecording, Problem> {
        if id != self.id {
            let member = self.member(id).await?;
            let path = format!("/v1/cluster/nodes/{id}/recording?node={id}");
            let response = self.client.get_json(url_of(&member)?, &path, RECORDING_TIMEOUT).await;
            return response.map_err(|error| relayed(&member, error));
        }
        let recording = self.commander.recording().await.map_err(unavailable)?;
        Ok(NodeRecording {
            node: id,
            version: VERSION.to_owned(),
            started_us: micros(recording.started.duration_since(UNIX_EPOCH).unwrap_or_default()),
            parts: recording.parts.iter().map(|part| BASE64_STANDARD.encode(part)).collect(),
        })
    }

    /// Returns the response to a request that has run out of time, if this node's program or hook is the cause.
    pub(super) fn still_stopping(&self, resume: &str) -> Option<Problem> {
        self.status.borrow().lease?;
        let what = match self.monitor.program() {
            Some(program) if program.state == ProgramState::Stopping => "program is still stopping",
            _ => self.book.node.hook.as_ref().map(|_| "hook still runs")?,
        };
        Some(unfinished(format!("node {} hands over, but its {what}", self.id), resume))
    }

    pub(super) async fn relay<T: DeserializeOwned>(&self, id: u16, path: &str) -> Result<T, Problem> {
        let member = self.member(id).await?;
        self.client.post_json(url_of(&member)?, path, &(), RELAY_TIMEOUT).await.map_err(|error| relayed(&member, error))
    }
}

/// Returns the response to a request whose action goes on: see [`RESUME`].
pub(super) fn unfinished(why: String, resume: &str) -> Problem {
    conflict(why).with(RESUME, resume)
}
