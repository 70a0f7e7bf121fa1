//! Probes the network of the floating addresses: whether the neighbours answer, and whether another machine answers for
//! an address that this node has.
//!
//! Each neighbour is asked once in a *round* of 500 ms. It is *silent* after 6 rounds without an answer (3 s), and
//! *reached* after 4 rounds in a row with one (2 s). Each address that this node has is asked for every 2 s. A machine that
//! answers is a *rival*, until it has not answered for 9 rounds.

use std::{
    io,
    net::{IpAddr, Ipv4Addr},
    thread,
    time::Duration,
};

use symphony_adapters::{
    interface::{Hardware, Interfaces, Link, Probe},
    lease::Lease,
};
use tokio::sync::watch;

use super::place::Place;

/// The length of a round, in which each neighbour is asked once.
const ROUND: Duration = Duration::from_millis(500);
/// Rounds without an answer that make a neighbour silent.
const SILENT_ROUNDS: u32 = 6;
/// Rounds with an answer, in a row, that make it reached. By then, every other node has noticed its return.
const REACHED_ROUNDS: u32 = 4;
/// Rounds from one question for a floating address to the next.
const RIVAL_ASK_ROUNDS: u32 = 4;
/// Rounds for which a rival's answer counts, so that one lost answer ends no alarm.
const RIVAL_ROUNDS: u32 = 2 * RIVAL_ASK_ROUNDS + 1;

/// The thread that probes. It ends when this is dropped.
pub(super) struct Prober {
    targets: watch::Sender<Targets>,
    findings: watch::Receiver<Findings>,
}

/// What to probe.
#[derive(Clone, Default)]
pub(super) struct Targets {
    pub(super) places: Vec<Place>,
    /// The addresses that this node has, in `term` and until the end of `lease`.
    pub(super) held: Vec<Place>,
    pub(super) term: u64,
    pub(super) lease: Option<Lease>,
}

/// The results. A neighbour that has just come or gone is in neither list.
#[derive(Clone, Default)]
pub(super) struct Findings {
    pub(super) reached: Vec<IpAddr>,
    pub(super) silent: Vec<IpAddr>,
    pub(super) rivals: Vec<Rival>,
}

/// Another machine that answers for a floating address.
#[derive(Clone, Copy)]
pub(super) struct Rival {
    pub(super) ip: IpAddr,
    pub(super) hardware: Hardware,
}

struct NeighbourWatch {
    ip: IpAddr,
    /// The probe, and the place that it was opened for.
    probe: Option<(Probe, Place)>,
    /// Rounds in a row with an answer.
    answered: u32,
    /// Rounds in a row without an answer.
    missed: u32,
}

struct RivalWatch {
    place: Place,
    term: u64,
    probe: Probe,
    round: u32,
    rival: Option<Rival>,
    /// Rounds since a rival's answer.
    quiet: u32,
}

impl Prober {
    /// Starts a thread, because closing a probe takes too long for a hand-over.
    pub(super) fn start(neighbours: &[IpAddr]) -> io::Result<Self> {
        let (targets, receiver) = watch::channel(Targets::default());
        let (sender, findings) = watch::channel(Findings::default());
        let neighbours = neighbours.iter().map(|&ip| NeighbourWatch { ip, probe: None, answered: 0, missed: 0 });
        let neighbours = neighbours.collect();
        thread::Builder::new().name("probes".into()).spawn(move || run(neighbours, &receiver, &sender))?;
        Ok(Self { targets, findings })
    }

    pub(super) fn set_targets(&self, targets: Targets) {
        self.targets.send_replace(targets);
    }

    pub(super) fn findings(&self) -> Findings {
        self.findings.borrow().clone()
    }
}

fn run(mut neighbours: Vec<NeighbourWatch>, targets: &watch::Receiver<Targets>, findings: &watch::Sender<Findings>) {
    let mut watches = Vec::<RivalWatch>::new();
    while !findings.is_closed() {
        thread::sleep(ROUND);
        // Read the answers first, and the targets afterwards. An answer counts only if this node still has the address
        // then. Otherwise it may come from the next leader, which is no rival.
        watches.iter_mut().for_each(RivalWatch::advance);
        let Targets { places, mut held, term, lease } = targets.borrow().clone();
        if lease.and_then(Lease::remaining).is_none() {
            held.clear();
        }
        watches.retain(|watch| watch.term == term && held.contains(&watch.place));
        held.retain(|place| watches.iter().all(|watch| watch.place != *place));
        watches.extend(held.into_iter().filter_map(|place| RivalWatch::open(place, term)));

        neighbours.iter_mut().for_each(|neighbour| neighbour.advance(&places));
        findings.send_replace(Findings {
            reached: neighbours.iter().filter(|it| it.answered >= REACHED_ROUNDS).map(|it| it.ip).collect(),
            silent: neighbours.iter().filter(|it| it.missed >= SILENT_ROUNDS).map(|it| it.ip).collect(),
            rivals: watches.iter().filter_map(|watch| watch.rival).collect(),
        });
    }
}

impl NeighbourWatch {
    /// Counts the last round, and asks again: in the neighbour's subnet, or else at the first address of its family.
    fn advance(&mut self, places: &[Place]) {
        let mut places = places.iter().filter(|place| place.net.addr().is_ipv4() == self.ip.is_ipv4());
        let in_subnet = places.clone().find(|place| place.own.unwrap_or(place.net).contains(&self.ip));
        let Some(place) = in_subnet.or_else(|| places.next()) else {
            self.answered = 0;
            return;
        };

        let has_answer = self.probe.as_ref().is_some_and(|(probe, _)| probe.has_reply());
        self.answered = if has_answer { self.answered.saturating_add(1) } else { 0 };
        self.missed = if has_answer { 0 } else { self.missed.saturating_add(1) };

        if self.probe.as_ref().is_none_or(|(_, opened_for)| opened_for != place) {
            let sender = match place.own.map(|own| own.addr()) {
                Some(IpAddr::V4(own)) => Some(own),
                _ => None,
            };
            self.probe = open(&place.link, self.ip, sender).map(|probe| (probe, place.clone()));
        }
        if let Some((probe, _)) = &self.probe {
            ask(probe);
        }
    }
}

impl RivalWatch {
    fn open(place: Place, term: u64) -> Option<Self> {
        let probe = open(&place.link, place.net.addr(), None)?;
        ask(&probe);
        Some(Self { place, term, probe, round: 0, rival: None, quiet: 0 })
    }

    fn advance(&mut self) {
        let mut answers = self.probe.claimants();
        answers.retain(|answer| Some(*answer) != self.place.link.hardware);
        if !answers.is_empty() {
            // A second interface of this machine on the same network answers too.
            let own = Interfaces::open().and_then(|mut interfaces| interfaces.hardware()).unwrap_or_default();
            answers.retain(|answer| !own.contains(answer));
        }

        self.quiet = self.quiet.saturating_add(1);
        if let Some(hardware) = answers.pop() {
            self.rival = Some(Rival { ip: self.place.net.addr(), hardware });
            self.quiet = 0;
        } else if self.quiet >= RIVAL_ROUNDS {
            self.rival = None;
        }

        self.round = (self.round + 1) % RIVAL_ASK_ROUNDS;
        if self.round == 0 {
            ask(&self.probe);
        }
    }
}

fn open(link: &Link, target: IpAddr, sender: Option<Ipv4Addr>) -> Option<Probe> {
    Probe::open(link, target, sender).inspect_err(|error| tracing::debug!(%target, %error, "cannot open a probe")).ok()
}

fn ask(probe: &Probe) {
    if let Err(error) = probe.ask() {
        tracing::debug!(%error, "cannot send a probe");
    }
}
