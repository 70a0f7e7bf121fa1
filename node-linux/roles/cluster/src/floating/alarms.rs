//! Draws conclusions from the members' reports and from the probes, and raises the alarms.

use std::{net::IpAddr, time::Duration};

use symphony_adapters::http::Health;
use tokio::time::Instant;

use super::{AddressError, peers::Peer, prober::Rival};
use crate::job::FloatingReport;

/// How long voters may seem to disagree. One that has just started or got its vote reports no addresses yet.
const DISAGREEMENT_PATIENCE: Duration = Duration::from_millis(1500);
/// An older report that a neighbour answers may be from before the neighbour fell silent for all nodes.
const REACHED_AGE_MAX: Duration = Duration::from_secs(1);

/// The alarms, each a side task in `/readyz`, `symphony status` and `symphony_dependency_up`.
pub(super) struct Alarms {
    health: Health,
    disagreed_at: Option<Instant>,
}

impl Alarms {
    pub(super) fn new(health: Health) -> Self {
        Self { health, disagreed_at: None }
    }

    /// Updates the alarms of a voter.
    pub(super) fn update(&mut self, own: &FloatingReport, peers: &[Peer], rivals: &[Rival]) {
        let mut voters = peers.iter().filter(|peer| peer.is_voter);
        let disagreement = voters.find_map(|peer| own.disagreement(peer.id, peer.report.floating.as_ref()));
        self.disagreed_at = disagreement.is_some().then(|| self.disagreed_at.unwrap_or_else(Instant::now));
        let is_lasting = self.disagreed_at.is_some_and(|at| at.elapsed() > DISAGREEMENT_PATIENCE);

        self.set("floating", own.problem.clone());
        self.set("floating_settings", disagreement.filter(|_| is_lasting));
        self.set("floating_duplicate", stray_alarm(own, peers).or_else(|| rivals.first().map(rival_alarm)));
        self.set("floating_neighbour", own.silence());
    }

    /// Updates the alarms of a member that never leads.
    pub(super) fn update_as_bystander(&mut self, strays: &[IpAddr]) {
        let problem = strays.first().map(|ip| AddressError::Foreign(*ip).to_string());
        self.update(&FloatingReport { problem, ..FloatingReport::default() }, &[], &[]);
    }

    fn set(&self, name: &str, alarm: Option<String>) {
        let side_task = self.health.side_task(name);
        match alarm {
            Some(alarm) => side_task.down(alarm),
            None => side_task.up(),
        }
    }
}

/// Returns the neighbours that are silent for this node, although a better connected voter reaches them.
///
/// A voter is better connected if it can have the same addresses, and every neighbour that is silent there is silent here
/// too.
///
/// `before` is the previous result. A neighbour stays in the result for as long as it is silent here, even if it falls
/// silent for all nodes. Otherwise the addresses could return to this node's dead network.
pub(super) fn reached_only_by_others(own: &FloatingReport, peers: &[Peer], before: &[IpAddr]) -> Vec<IpAddr> {
    let voters = peers.iter().filter(|it| it.is_voter && !it.report.paused && it.asked_at.elapsed() < REACHED_AGE_MAX);
    let better = voters.filter_map(|peer| peer.report.floating.as_ref()).filter(|theirs| {
        theirs.problem.is_none()
            && own.missing_in(Some(theirs)).is_none()
            && theirs.silent_neighbours.iter().all(|ip| own.silent_neighbours.contains(ip))
    });
    let reached: Vec<_> = better.flat_map(|theirs| &theirs.reached_neighbours).chain(before).collect();
    own.silent_neighbours.iter().filter(|ip| reached.contains(ip)).copied().collect()
}

fn stray_alarm(own: &FloatingReport, peers: &[Peer]) -> Option<String> {
    own.ips().find_map(|ip| {
        let id = peers.iter().find(|peer| peer.report.has_stray(ip))?.id;
        Some(format!("node {id} has {ip} from another tool, so the leader does not add it; remove it there"))
    })
}

fn rival_alarm(Rival { ip, hardware }: &Rival) -> String {
    let hardware = hardware.map(|byte| format!("{byte:02x}")).join(":");
    format!("another machine ({hardware}) answers for {ip} too; remove the address there, or choose another one")
}

#[cfg(test)]
mod tests {
    use super::{super::peers::PeerReport, *};

    fn ips(hosts: &[u8]) -> Vec<IpAddr> {
        hosts.iter().map(|host| IpAddr::from([10, 0, 0, *host])).collect()
    }

    fn report(reached: &[u8], silent: &[u8]) -> FloatingReport {
        FloatingReport {
            addresses: vec!["10.0.0.9/24".to_owned()],
            reached_neighbours: ips(reached),
            silent_neighbours: ips(silent),
            ..FloatingReport::default()
        }
    }

    fn voter(floating: FloatingReport) -> Peer {
        let report = PeerReport { floating: Some(floating), ..PeerReport::default() };
        Peer { id: 2, is_voter: true, asked_at: Instant::now(), report }
    }

    #[test]
    fn a_node_is_cut_off_only_if_another_one_is_better_off() {
        let is_cut_off = |peer| !reached_only_by_others(&report(&[2], &[1]), &[peer], &[]).is_empty();
        let better = || report(&[1, 2], &[]);
        assert!(is_cut_off(voter(better())));
        assert!(!is_cut_off(voter(report(&[2], &[1]))));
        assert!(!is_cut_off(voter(report(&[1], &[2]))));
        assert!(!is_cut_off(voter(report(&[], &[]))));
        assert!(!is_cut_off(voter(FloatingReport { addresses: Vec::new(), ..better() })));
        assert!(!is_cut_off(voter(FloatingReport { problem: Some("down".to_owned()), ..better() })));
        assert!(!is_cut_off(Peer { asked_at: Instant::now() - REACHED_AGE_MAX, ..voter(better()) }));
    }

    #[test]
    fn a_node_stays_cut_off_until_its_neighbour_answers() {
        let peers = [voter(report(&[], &[1]))];
        assert_eq!(reached_only_by_others(&report(&[], &[1]), &peers, &ips(&[1])), ips(&[1]));
        assert_eq!(reached_only_by_others(&report(&[], &[]), &peers, &ips(&[1])), ips(&[]));
    }

    #[test]
    fn voters_agree_on_the_same_addresses_in_any_order() {
        let with =
            |list: &str| FloatingReport { addresses: list.split(' ').map(Into::into).collect(), ..report(&[], &[]) };
        let own = with("10.0.0.9/24 fd00::9/64");
        assert_eq!(own.disagreement(2, Some(&with("fd00::9/64 10.0.0.9/32"))), None);
        for theirs in [None, Some(with("10.0.0.9/24")), Some(with("10.0.0.9/24 fd00::9/64 10.0.0.8/24"))] {
            assert!(own.disagreement(2, theirs.as_ref()).is_some(), "{theirs:?}");
        }
    }
}
