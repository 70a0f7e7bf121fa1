//! The loop of the election's thread: it waits for datagrams, timers, finished writes and requests.

use std::{
    net::UdpSocket,
    sync::Arc,
    time::{Duration, SystemTime},
};

use symphony_raft::{
    Alarm, Change, ChangeError, Command, CommandError, DATAGRAM_SIZE_MAX, Event, Instant, Output, Reason, Retirement,
    Role, Stats, SupervisedNode, Term, WorkFailure,
};
use tokio::{
    io::{Interest, unix::AsyncFd},
    sync::{mpsc, watch},
};

use super::{
    ClusterView, EndCode, Inspection, PEERS_MAX, PeerContact, Proposal, Recording, Request, Status, VALUE_MAX,
    clock::Clock,
    disk::{Disk, SaveError},
    hold::Holders,
    recording::Parts,
    routes::{Addresses, Routes},
    tally::Tally,
    tenure::{NOT_BEGUN, Tenures, UNHEALTHY, WORK_FAILED},
    timer::Timer,
    work::WorkReport,
    work_deadline::SharedDeadline,
};
use crate::{
    dual_stack,
    lease::{BootTime, Lease},
    store::{State, Store},
};

/// How many datagrams are read before anything else gets its turn.
const DATAGRAMS_PER_TURN: usize = 64;

pub(super) type Supervised = SupervisedNode<PEERS_MAX, VALUE_MAX>;

/// The thread's ends of the channels to the program.
pub(super) struct Links {
    pub(super) requests: mpsc::Receiver<Request>,
    pub(super) reports: mpsc::UnboundedReceiver<WorkReport>,
    pub(super) status: watch::Sender<Status>,
    pub(super) retirement: watch::Sender<Option<Retirement>>,
    pub(super) work_deadline: Arc<SharedDeadline>,
}

pub(super) struct EventLoop {
    supervised: Supervised,
    clock: Clock,
    timer: Timer,
    socket: AsyncFd<UdpSocket>,
    routes: Routes,
    links: Links,
    disk: Disk,
    /// See [`super::Commander::rest_disk`].
    is_disk_at_rest: bool,
    store_error: Option<String>,
    /// The text of the latest error or panic of the work.
    work_error: String,
    /// What the program wants: [`Command::Pause`] or [`Command::Resume`]. The node gets `Pause` instead while an operator
    /// has paused it, or while its state cannot be saved.
    wanted: Command,
    /// The latest reason in the status, and its time.
    reported: (Instant, Reason),
    tally: Tally,
    /// See [`super::Commander::set_paused`].
    is_paused: bool,
    /// The claims on the exclusive lease, while there is one.
    holders: Option<Holders>,
    /// A lease has begun, a document was committed, or work has failed, since the status was published.
    has_news: bool,
    /// The latest term in which the log has said why the lease is late.
    delayed_term: Option<Term>,
    tenures: Tenures,
    parts: Parts,
}

impl EventLoop {
    pub(super) fn new(
        mut supervised: Supervised,
        (clock, timer): (Clock, Timer),
        store: Store,
        socket: AsyncFd<UdpSocket>,
        addresses: Addresses,
        links: Links,
    ) -> Self {
        let node = supervised.node_mut();
        let mut tally = Tally::new(node.id());
        let reported = node.stats().latest;
        let is_dual = socket.get_ref().local_addr().is_ok_and(dual_stack::is_dual);
        tally.update(clock.now(), &links.status.borrow());
        Self {
            parts: Parts::begin(node),
            supervised,
            clock,
            timer,
            socket,
            routes: Routes::new(addresses, is_dual),
            links,
            disk: Disk::new(store),
            is_disk_at_rest: false,
            store_error: None,
            work_error: String::new(),
            wanted: Command::Resume,
            reported,
            tally,
            is_paused: false,
            holders: None,
            has_news: false,
            delayed_term: None,
            tenures: Tenures::default(),
        }
    }

    /// Runs until the [`super::Driver`] is dropped.
    pub(super) async fn run(mut self, is_paused: bool) {
        if is_paused {
            self.set_paused(true).ok();
        }
        loop {
            let wait = self.poll();
            self.disk.write_if_due(self.clock.now(), self.tests_disk());
            self.tenures.observe(self.clock.now(), self.supervised.node());
            self.update_holders();
            self.publish_status();
            self.publish_retirement();
            self.parts.rotate(self.supervised.node_mut());
            let wait = Duration::from(wait.min(self.disk.next_write(self.tests_disk()) - self.clock.now()));
            tokio::select! {
                biased;
                result = self.disk.written(|| self.clock.now()) => self.finish_write(result),
                () = Holders::released(self.holders.as_ref()) => {
                    // Only a retired node refuses, and it hands nothing over.
                    let _ = self.release_lease();
                }
                Some(report) = self.links.reports.recv() => self.handle_report(report),
                // This branch comes before the socket, because a flood keeps the socket readable.
                request = self.links.requests.recv() => match request {
                    Some(request) => self.answer(request),
                    None => return,
                },
                is_ready = async { self.socket.readable().await.is_ok() } => {
                    if is_ready {
                        self.receive();
                    }
                }
                () = self.timer.wait(wait) => {}
            }
        }
    }

    /// Handles the node's outputs until it asks to wait, and returns for how long.
    fn poll(&mut self) -> symphony_raft::Duration {
        let mut buffer = [0; DATAGRAM_SIZE_MAX];
        loop {
            let was_expired = self.supervised.supervisor().is_watchdog_expired();
            let output = self.supervised.poll(self.clock.now(), &mut buffer);
            self.note_motives(was_expired);
            match output {
                Output::Save(state) => self.disk.save(state),
                Output::Send { to, datagram } => {
                    self.routes.send(self.clock.now(), self.socket.get_ref(), to, datagram);
                }
                Output::Event(Event::Alarm(alarm)) => self.tally.alarm(alarm),
                Output::Event(Event::Committed { .. }) => self.has_news = true,
                Output::Event(event) => {
                    tracing::debug!(?event, "election");
                    self.tell_holders(event);
                }
                Output::Wait(wait) => return wait,
            }
        }
    }

    fn tell_holders(&mut self, event: Event) {
        match event {
            Event::LeaseAcquired => {
                self.holders = self.held_lease().map(|lease| Holders::new(self.supervised.node().term().0, lease));
                self.has_news = true;
                self.tenures.lease_acquired();
            }
            Event::ReleaseRequested => {
                self.holders.iter().for_each(Holders::request_release);
                self.tenures.release_requested(self.supervised.node());
            }
            Event::LeaseLost => self.holders = None,
            _ => {}
        }
    }

    fn update_holders(&mut self) {
        if let Some((holders, lease)) = self.holders.as_ref().zip(self.held_lease()) {
            holders.renew(lease);
        }
        let term = Some(self.supervised.node().term());
        if let Some(delay) = self.supervised.node().lease_delay(self.clock.now()).filter(|_| self.delayed_term != term)
        {
            self.delayed_term = term;
            tracing::info!(
                "the lease begins in {} ms, because a voter without exclusive leases may still use an earlier one",
                delay.as_millis()
            );
        }
    }

    fn held_lease(&self) -> Option<Lease> {
        let now = self.clock.now();
        self.supervised.visible_held_lease(now).map(|left| self.clock.lease(now, left))
    }

    fn release_lease(&mut self) -> Result<(), CommandError> {
        // The holds end first, so that `remaining` returns no later time than the one that is read below.
        self.holders = None;
        self.supervised.release_after(self.clock.now(), self.links.work_deadline.get())
    }

    fn tests_disk(&self) -> bool {
        self.supervised.node().role() == Role::Leader && !self.is_disk_at_rest
    }

    fn receive(&mut self) {
        // One byte more than any datagram has, so that a longer one is noticed.
        let mut buffer = [0; DATAGRAM_SIZE_MAX + 1];
        for _ in 0..DATAGRAMS_PER_TURN {
            let received = self.socket.try_io(Interest::READABLE, |socket| socket.recv_from(&mut buffer));
            let Ok((length, from)) = received else { return };
            let now = self.clock.now();
            let from = dual_stack::canonical(from);
            let Some(datagram) = buffer.get_mut(..length) else { return };
            let result = self.supervised.receive_from(now, datagram, |receipt, _| {
                self.routes.heard(now, receipt.sender, from, receipt.is_fresh);
                self.routes.is_elsewhere(receipt.sender, from)
            });
            match result {
                Ok(_) => self.tally.accepted(),
                Err(error) => self.tally.refused(now, error, from),
            }
        }
    }

    fn finish_write(&mut self, result: Result<State, SaveError>) {
        match result {
            Ok(state) => {
                self.supervised.handle_saved(self.clock.now(), &state);
                if self.store_error.take().is_some() {
                    tracing::info!("the state of the election can be saved again");
                    self.pause_or_resume().ok();
                }
            }
            Err(error) => {
                tracing::error!(%error, "the state of the election cannot be saved: this node neither votes nor leads");
                self.supervised.handle_save_failed(self.clock.now());
                self.store_error = Some(error.to_string());
                self.tenures.explain(EndCode::DiskFailed, "could not write to its disk");
                self.pause_or_resume().ok();
            }
        }
    }

    /// Notes why the node may hand over, before the events of that hand-over are handled.
    fn note_motives(&mut self, was_expired: bool) {
        if self.supervised.supervisor().is_watchdog_expired() && !was_expired {
            tracing::error!("this node does not serve requests, so it hands the leadership over");
            self.tenures.explain(EndCode::Unresponsive, "no longer served requests");
        }

        let cause = if self.supervised.supervisor().awaits_call() { NOT_BEGUN } else { WORK_FAILED };
        self.tenures.rest = self.supervised.supervisor().is_resting().then_some(cause);
    }

    fn feed_watchdog(&mut self, patience: Duration) {
        if self.supervised.supervisor().is_watchdog_expired() {
            tracing::info!("this node serves requests again");
        }
        self.supervised.feed_watchdog(self.clock.now(), patience.into());
    }

    fn handle_report(&mut self, report: WorkReport) {
        let supervisor = self.supervised.supervisor_mut();
        match report {
            WorkReport::SelfTest { has_passed } => supervisor.set_self_test(has_passed),
            WorkReport::CallExpected => supervisor.expect_call(self.clock.now()),
            WorkReport::PlainCallBegan => supervisor.plain_call_began(),
            WorkReport::CallBegan => supervisor.call_began(),
            WorkReport::CallDropped => supervisor.call_dropped(self.clock.now()),
            WorkReport::Failed { failure, backoff } => {
                self.work_error = failure.text;
                self.has_news = true;
                let _ = backoff.send(supervisor.work_failed(self.clock.now(), failure.kind).into());
            }
        }
    }

    fn command(&mut self, command: Command) -> Result<(), CommandError> {
        self.supervised.handle_command(self.clock.now(), command)
    }

    /// Carries out a request. The program may no longer wait for the answer.
    fn answer(&mut self, request: Request) {
        match request {
            Request::Command { command: command @ (Command::Pause | Command::Resume), answer } => {
                self.wanted = command;
                if command == Command::Pause {
                    self.tenures.explain(EndCode::ProgramRequest, "was told by its program not to lead");
                }
                let _ = answer.send(self.pause_or_resume());
            }
            Request::Command { command: Command::ReleaseLease, answer } => {
                let _ = answer.send(self.release_lease());
            }
            Request::Command { command, answer } => {
                let result = self.command(command);
                match (command, result) {
                    (Command::Transfer(_), Ok(())) => {
                        self.tenures.explain(EndCode::Switchover, "was asked by an operator to hand over");
                    }
                    (Command::Transfer(_), Err(CommandError::HandingOver { .. })) => {}
                    (Command::Transfer(_), Err(_)) => self.tenures.transfer_refused(),
                    (Command::SetReluctant(is_reluctant), _) => {
                        self.tenures.reluctance = is_reluctant.then_some(UNHEALTHY);
                    }
                    _ => {}
                }
                let _ = answer.send(result);
            }
            Request::SetReluctant { why, answer } => {
                self.tenures.reluctance = why;
                // Only a retired node refuses.
                let _ = self.command(Command::SetReluctant(why.is_some()));
                let _ = answer.send(());
            }
            Request::SetPaused { is_paused, answer } => {
                let _ = answer.send(self.set_paused(is_paused));
            }
            Request::Explain { code, motive, answer } => {
                self.tenures.explain(code, motive);
                let _ = answer.send(());
            }
            Request::Inspect { answer } => {
                let _ = answer.send(self.inspect());
            }
            Request::Tenures { answer } => {
                let _ = answer.send(self.tenures.latest());
            }
            Request::Recording { answer } => {
                let started = SystemTime::now() - Duration::from_micros(self.clock.now().as_micros());
                let _ = answer.send(Recording { started, parts: self.parts.with(self.supervised.node().recording()) });
            }
            Request::Keys { keys, answer } => {
                let _ = answer.send(self.supervised.set_keys(keys));
            }
            Request::Watchdog { patience } => self.feed_watchdog(patience),
            Request::Route { id, addresses, answer } => {
                self.routes.add(id, addresses);
                let _ = answer.send(());
            }
            Request::Step(step) => step.take(&mut self.supervised, self.clock.now()),
            Request::RestDisk => self.is_disk_at_rest = true,
            Request::Hold { answer } => {
                let _ = answer.send(self.holders.as_ref().and_then(Holders::add));
            }
            Request::View { answer } => {
                let _ = answer.send(self.view());
            }
            Request::Change { proposal, answer } if proposal.base != self.supervised.node().document().version() => {
                let _ = answer.send(Err(ChangeError::InProgress { waiting_for: None }));
            }
            Request::Change { proposal: Proposal { member, value, .. }, answer } => {
                let change = Change { member, value: value.as_deref() };
                let _ = answer.send(self.supervised.node_mut().change(self.clock.now(), &change));
            }
        }
    }

    fn view(&self) -> ClusterView {
        ClusterView {
            // The status is current, because `run` publishes it before it takes each request.
            status: self.links.status.borrow().clone(),
            origin: self.supervised.node().document().origin(),
            committed: self.supervised.committed(),
            has_lease: self.supervised.node().lease(self.clock.now()).is_some(),
            met: super::met_peers(self.supervised.node().state()).map(|peer| peer.id).collect(),
            peers: self.supervised.node().peers(self.clock.now()).collect(),
        }
    }

    fn inspect(&self) -> Inspection {
        let now = self.clock.now();
        let contacts = self.supervised.node().peers(now).filter_map(|peer| {
            let contact = self.supervised.node().contact(peer.id)?;
            Some(PeerContact {
                id: peer.id,
                ago: (now - contact.at).into(),
                round_trip: contact.round_trip.map(Into::into),
            })
        });
        Inspection { is_paused: self.is_paused, contacts: contacts.collect() }
    }

    fn set_paused(&mut self, is_paused: bool) -> Result<(), CommandError> {
        self.is_paused = is_paused;
        if is_paused {
            tracing::info!("this node is paused: it votes, but does not lead until it is resumed");
            self.tenures.explain(EndCode::Paused, "was paused by an operator");
        } else {
            tracing::info!("this node is resumed");
        }
        self.pause_or_resume()
    }

    /// Lets the node campaign if program and operator want it, the disk works, and the watchdog is fed.
    fn pause_or_resume(&mut self) -> Result<(), CommandError> {
        let can_lead = !self.is_paused && self.store_error.is_none();
        self.command(if can_lead { self.wanted } else { Command::Pause })
    }

    fn publish_retirement(&self) {
        if let Some(reason) = self.supervised.retirement() {
            self.links.retirement.send_if_modified(|known| known.replace(reason).is_none());
        }
    }

    fn publish_status(&mut self) {
        let now = self.clock.now();
        let node = self.supervised.node();
        let lease = self.supervised.visible_lease(now).map(|left| self.clock.lease(now, left));
        let stats = node.stats();
        let has_new_reason = std::mem::replace(&mut self.reported, stats.latest) != stats.latest;
        // A lease may end and the next begin within one poll.
        let has_news = std::mem::take(&mut self.has_news);
        self.links.status.send_if_modified(|status| {
            let changed = has_new_reason
                || has_news
                || (status.term, status.role, status.leader) != (node.term().0, node.role(), node.leader())
                || status.lease.is_some() != lease.is_some()
                || status.document != node.document().version()
                || status.store_error != self.store_error
                || !status.alarms.iter().copied().eq(self.supervised.alarms());
            // A longer lease or a further peer alone wakes nobody up.
            status.lease = lease;
            status.peer_salts.clear();
            status.peer_salts.extend(super::peer_salts(node.state()));
            if (status.term, status.role) != (node.term().0, node.role()) {
                status.elected_at = (node.role() == Role::Leader).then(BootTime::now);
            }
            if changed {
                status.term = node.term().0;
                status.role = node.role();
                status.leader = node.leader();
                status.reason = reason(&stats);
                status.store_error.clone_from(&self.store_error);
                status.alarms = self.supervised.alarms().collect();
                if status
                    .alarms
                    .iter()
                    .any(|alarm| matches!(alarm, Alarm::WorkFailed(WorkFailure::Error | WorkFailure::Panic)))
                {
                    status.reason = format!("{}; the work has failed: {}", status.reason, self.work_error);
                }
                status.members = node.document().members().collect();
                status.value = node.document().value().to_vec();
                status.document = node.document().version();
                self.tally.update(now, status);
            }
            changed
        });
    }
}

/// Returns why the node has its role, and what hinders it.
pub(super) fn reason(stats: &Stats) -> String {
    let (_, change) = stats.change;
    let (_, latest) = stats.latest;
    if change == latest { change.to_string() } else { format!("{change}; {latest}") }
}
