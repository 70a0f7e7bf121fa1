//! Metrics and log lines of an election.

use std::{collections::HashMap, net::SocketAddr, sync::Arc};

use metrics::{Counter, SharedString, counter, gauge};
use symphony_raft::{Alarm, DatagramError, Duration, Instant, NodeId};

use super::Status;

/// The interval between two log lines about datagrams that are refused for the same reason. Anybody can send such
/// datagrams.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How long there must be no leader before the log says why.
const LEADERLESS_MIN: Duration = Duration::from_secs(1);
/// The interval between two such lines. The reason may change with every datagram, so not every change is logged.
const LEADERLESS_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The metrics of one node. They carry its id, because a process can have several nodes.
#[derive(Debug)]
pub(super) struct Tally {
    node: SharedString,
    /// The counter of accepted datagrams, from the first one on. To look it up for each would take about a twentieth of
    /// an idle node's processor time.
    accepted: Option<Counter>,
    logged: HashMap<DatagramError, Instant>,
    /// When the log says why there is no leader; none while there is one.
    leaderless_log_at: Option<Instant>,
}

impl Tally {
    pub(super) fn new(node: NodeId) -> Self {
        let node = Arc::<str>::from(node.0.to_string()).into();
        Self { node, accepted: None, logged: HashMap::new(), leaderless_log_at: None }
    }

    pub(super) fn accepted(&mut self) {
        let register = || counter!("symphony_datagrams_accepted_total", "node" => self.node.clone());
        self.accepted.get_or_insert_with(register).increment(1);
    }

    pub(super) fn refused(&mut self, now: Instant, error: DatagramError, from: SocketAddr) {
        counter!("symphony_datagrams_refused_total", "node" => self.node.clone(), "reason" => error.name())
            .increment(1);
        let is_due = self.logged.get(&error).is_none_or(|last| now >= *last + LOG_INTERVAL);
        if is_due && is_lasting(error) {
            self.logged.insert(error, now);
            tracing::warn!(%from, %error, "datagrams are refused");
        } else {
            tracing::debug!(%from, %error, "datagram refused");
        }
    }

    /// Updates the gauges, and logs that there is no leader.
    pub(super) fn update(&mut self, now: Instant, status: &Status) {
        self.leaderless_log_at = match (status.leader, self.leaderless_log_at) {
            (Some(_), _) => None,
            (None, None) => Some(now + LEADERLESS_MIN),
            (None, Some(at)) if at <= now => {
                tracing::warn!(term = status.term, role = %status.role, reason = status.reason, "no leader");
                Some(now + LEADERLESS_LOG_INTERVAL)
            }
            (None, later) => later,
        };
        let set = |gauge: metrics::Gauge, holds: bool| gauge.set(f64::from(u8::from(holds)));
        set(gauge!("symphony_leader", "node" => self.node.clone()), status.is_leader());
        set(gauge!("symphony_state_unsaved", "node" => self.node.clone()), status.store_error.is_some());
        // Exact below 2^53, where a recovery keeps the terms.
        gauge!("symphony_term", "node" => self.node.clone()).set(status.term as f64);
        for kind in ALARM_KINDS {
            let stands = status.alarms.iter().any(|alarm| alarm_kind(*alarm) == kind);
            set(gauge!("symphony_alarm", "node" => self.node.clone(), "kind" => kind), stands);
        }

        // These are no kinds of `symphony_alarm`, because the rules for Prometheus take an unknown kind as critical.
        let is_silent = status
            .alarms
            .iter()
            .any(|alarm| matches!(alarm, Alarm::MemberSilent { .. } | Alarm::FounderMissing { .. }));
        set(gauge!("symphony_member_silent", "node" => self.node.clone()), is_silent);
        let is_unfinished = status.alarms.iter().any(|alarm| matches!(alarm, Alarm::ReplacementUnfinished { .. }));
        set(gauge!("symphony_replacement_unfinished", "node" => self.node.clone()), is_unfinished);
        let is_weakened = status.alarms.iter().copied().any(endangers_failover);
        set(gauge!("symphony_redundancy_lost", "node" => self.node.clone()), is_weakened);
    }

    pub(super) fn alarm(&self, alarm: Alarm) {
        counter!("symphony_alarms_total", "node" => self.node.clone()).increment(1);
        match alarm {
            Alarm::MembersDiffer { .. } => tracing::warn!("{alarm}"),
            Alarm::Retired(_) => tracing::error!(
                "{alarm}; stop it, and start it with a new state file and an id that was never used in this cluster"
            ),
            _ => tracing::error!("{alarm}"),
        }
    }
}

/// A node whose driver has ended leads no longer.
impl Drop for Tally {
    fn drop(&mut self) {
        gauge!("symphony_leader", "node" => self.node.clone()).set(0.0);
    }
}

/// The kinds of alarm, as labels of a metric.
const ALARM_KINDS: [&str; 11] = [
    "retired",
    "clock_went_back",
    "impostor",
    "peer_rolled_back",
    "members_differ",
    "other_cluster",
    "document_too_large",
    "removed",
    "work_failed",
    "address_changed",
    "snapshot_resumed",
];

const fn alarm_kind(alarm: Alarm) -> &'static str {
    match alarm {
        Alarm::Retired(_) => "retired",
        Alarm::ClockWentBack => "clock_went_back",
        Alarm::Impostor { .. } => "impostor",
        Alarm::PeerRolledBack { .. } => "peer_rolled_back",
        Alarm::MembersDiffer { .. } => "members_differ",
        Alarm::OtherCluster { .. } => "other_cluster",
        Alarm::DocumentTooLarge { .. } => "document_too_large",
        Alarm::Removed => "removed",
        Alarm::WorkFailed(_) => "work_failed",
        Alarm::AddressChanged { .. } => "address_changed",
        Alarm::SnapshotResumed => "snapshot_resumed",
        _ => "other",
    }
}

const fn endangers_failover(alarm: Alarm) -> bool {
    matches!(
        alarm,
        Alarm::Unreachable { .. }
            | Alarm::CannotSave { .. }
            | Alarm::KeepsRestarting { .. }
            | Alarm::CannotWork { .. }
            | Alarm::ElectionsFail
            | Alarm::WorkInterrupted
            | Alarm::FlashWears { .. }
            | Alarm::MemberUnreliable { .. }
            | Alarm::ClockDiffers { .. }
    )
}

/// Returns whether such datagrams will be refused until somebody changes a configuration or a key. Other errors come
/// and go with restarts, delays and attacks.
const fn is_lasting(error: DatagramError) -> bool {
    matches!(
        error,
        DatagramError::Version
            | DatagramError::Cluster
            | DatagramError::Receiver
            | DatagramError::Sender
            | DatagramError::Key
            | DatagramError::Forged
    )
}
