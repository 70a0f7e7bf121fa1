//! Carries out the steps of a story on a rig, and lets the oracle check the cluster all the time.

use std::{cell::RefCell, collections::BTreeMap, fmt::Write, rc::Rc, time::Duration};

use symphony_raft::{Alarm, Member, MemberKind, NodeId};

use super::{
    Node, Program, Rig, Start, View,
    draw::draw,
    duty::{Duty, alarm_time},
    machine::Machine,
    oracle::{Oracle, Scene},
    situation::{Host, Replacement, RestartLoop, Situation},
    story::{Link, Role, Step, Work},
};

const CHECKS_PER_TIMEOUT: u32 = 4;

/// Plays the story of a seed. An error is a report for people, with all that has happened.
pub(crate) async fn play<R: Rig>(seed: u64, rig: R) -> Result<(), String> {
    let story = draw(seed);
    let mut player = Player {
        rig,
        situation: Situation::new(&story.founders),
        machine: Rc::default(),
        oracle: Oracle::new(R::Node::TIMEOUT, R::PATIENCE),
        seats: Vec::new(),
        spare: story.founders.len() as u16 + 1,
        began_at: R::Node::now(),
    };

    for step in story.steps {
        if let Err(failure) = player.take(step).await {
            return Err(format!("seed {seed}: {failure}\n{:?}\n{}", story.founders, player.report()));
        }
    }
    Ok(())
}

struct Player<R> {
    rig: R,
    situation: Situation,
    machine: Rc<RefCell<Machine>>,
    oracle: Oracle,
    seats: Vec<u16>,
    /// The id of the spare. A story has one replacement at most.
    spare: u16,
    began_at: Duration,
}

impl<R: Rig> Player<R> {
    async fn take(&mut self, step: Step) -> Result<(), String> {
        self.note(format!("{step:?}"));
        match step {
            Step::Wait(timeouts) => self.wait(R::Node::TIMEOUT.mul_f64(timeouts)).await?,
            Step::Settle => self.settle().await?,
            Step::AwaitAlarms => self.wait_for_duties(|_| true).await?,
            Step::TakeSeats => self.take_seats(),
            Step::TestSilence(victim) => self.test_silence(victim).await?,

            Step::SetWork(role, work) => self.set_work(self.id(role), work),
            Step::CutLink(link) => self.set_cut(link, true),
            Step::HealLink(link) => self.set_cut(link, false),
            Step::CutPower(role) => self.switch_off(self.id(role)).await,
            Step::RestorePower(role) => self.switch_on(self.id(role)).await,
            Step::RestorePowerOfAll => self.switch_all_on().await,
            Step::GiveWrongKey(role) => self.set_key(self.id(role), true).await,
            Step::GiveRightKey(role) => self.set_key(self.id(role), false).await,
            Step::BreakStorage(role) => self.break_storage(self.id(role)),
            Step::Restart(role) => self.restart(self.id(role)).await,
            Step::BeginRestartLoop(role, timeouts) => self.set_restart_loop(self.id(role), Some(timeouts)),
            Step::EndRestartLoop(role) => self.set_restart_loop(self.id(role), None),

            Step::WriteSetPoint => self.machine.borrow_mut().wants_write = true,
            Step::WriteSetPointAtNextStart => self.machine.borrow_mut().wants_write_at_next_start = true,

            Step::ChooseSpareFor(role) => self.choose_spare(self.id(role)),
            Step::CallReplace => self.call_replace(),
            Step::FinishReplacement => self.finish_replacement().await?,
        }
        Ok(())
    }

    fn id(&self, role: Role) -> u16 {
        match role {
            Role::Seat(seat) => self.seats[seat],
            Role::Worker => self.machine.borrow().output.map_or(1, |output| output.node),
            Role::Spare => self.spare,
        }
    }

    fn take_seats(&mut self) {
        let worker = self.id(Role::Worker);
        let mut members = self.situation.members.clone();
        members.sort_by_key(|member| (member.kind != MemberKind::Voter, member.id.0 != worker));
        self.seats = members.iter().map(|member| member.id.0).collect();
        self.note(format!("  the seats have the nodes {:?}", self.seats));
    }
}

/// The steps that change the situation.
impl<R: Rig> Player<R> {
    /// Returns the situation, and tells the oracle that it changes.
    fn change(&mut self) -> &mut Situation {
        self.oracle.note_change(R::Node::now(), &self.machine.borrow());
        &mut self.situation
    }

    fn set_work(&mut self, id: u16, work: Work) {
        self.change().host(id).work.set(work);
    }

    fn set_cut(&mut self, link: Link, is_cut: bool) {
        let from = self.id(link.from);
        let to = self.id(link.to);
        self.rig.set_cut(from, to, is_cut);
        if is_cut {
            self.change().cuts.insert((from, to));
        } else {
            self.change().cuts.remove(&(from, to));
        }
    }

    fn break_storage(&mut self, id: u16) {
        if self.situation.host(id).is_on {
            self.rig.set_storage_broken(id, true);
            let set_point = self.machine.borrow().latest_set_point;
            self.change().host(id).storage_broken_after = Some(set_point);
        }
    }

    fn set_restart_loop(&mut self, id: u16, timeouts: Option<f64>) {
        let period = timeouts.map(|timeouts| R::Node::TIMEOUT.mul_f64(timeouts));
        self.change().host(id).restart_loop = period.map(|period| RestartLoop { period, next_at: R::Node::now() });
    }

    async fn restart(&mut self, id: u16) {
        if self.situation.host(id).is_on {
            self.switch_off(id).await;
            self.switch_on(id).await;
        }
    }

    async fn switch_off(&mut self, id: u16) {
        if self.situation.host(id).is_on {
            self.stop_node(id).await;
            self.change().host(id).is_on = false;
        }
    }

    async fn stop_node(&mut self, id: u16) {
        self.rig.switch_off(id).await;
        self.situation.host(id).knows_replacement = false;
    }

    async fn switch_on(&mut self, id: u16) {
        let members = self.situation.members_and_spare();
        // A member that was replaced stays off.
        if self.situation.host(id).is_on || members.iter().all(|member| member.id.0 != id) {
            return;
        }

        self.start_node(id).await;
        self.change().host(id).is_on = true;
        if let Some(replacement) = &mut self.situation.replacement {
            replacement.has_spare_run |= id == self.spare;
        }
    }

    async fn start_node(&mut self, id: u16) {
        if self.situation.host(id).storage_broken_after.is_some() {
            self.rig.set_storage_broken(id, false);
            self.change().host(id).storage_broken_after = None;
        }

        let members = self.situation.members_and_spare();
        // The manual gives all members the new list and `join` after a replacement.
        let join = self.situation.hosts.contains_key(&self.spare);
        let host = self.situation.host(id);
        let expects_work = host.work.get() == Work::NoCall;
        let start = Start { id, members, join, expects_work, has_wrong_key: host.has_wrong_key };
        let program = Program::new(id, Rc::clone(&host.work), Rc::clone(&self.machine));
        self.rig.switch_on(start, program).await;
        self.situation.host(id).starts += 1;
    }

    async fn switch_all_on(&mut self) {
        for member in self.situation.future_members() {
            self.switch_on(member.id.0).await;
        }
    }

    async fn set_key(&mut self, id: u16, is_wrong: bool) {
        self.change().host(id).has_wrong_key = is_wrong;
        self.restart(id).await;
    }

    fn choose_spare(&mut self, old: u16) {
        let listed = self.situation.members.iter().find(|member| member.id.0 == old).unwrap();
        let spare = Member { id: NodeId(self.spare), ..*listed };
        self.change().replacement = Some(Replacement { old, spare, has_spare_run: false });
        self.situation.hosts.insert(self.spare, Host::default());
    }

    fn call_replace(&mut self) {
        let Some(replacement) = self.situation.replacement else { return };
        for id in self.situation.running() {
            self.rig.replace_member(id, replacement.old, replacement.spare);
            self.change().host(id).knows_replacement = true;
        }
    }

    async fn finish_replacement(&mut self) -> Result<(), String> {
        while self.situation.replacement.is_some() {
            self.note("  the call is repeated".to_owned());
            self.call_replace();
            self.settle().await?;
        }
        Ok(())
    }
}

/// The steps that let time pass.
impl<R: Rig> Player<R> {
    const CHECK_INTERVAL: Duration = R::Node::TIMEOUT.checked_div(CHECKS_PER_TIMEOUT).unwrap();

    async fn wait(&mut self, mut time: Duration) -> Result<(), String> {
        while !time.is_zero() {
            let part = time.min(Self::CHECK_INTERVAL);
            self.continue_restart_loops().await;
            self.rig.run(part).await;
            self.check()?;
            time -= part;
        }
        Ok(())
    }

    /// These restarts are no change of the situation, so the time of the duties runs on.
    async fn continue_restart_loops(&mut self) {
        let now = R::Node::now();
        for member in self.situation.members_and_spare() {
            let id = member.id.0;
            let host = self.situation.host(id);
            if let Some(due) = host.restart_loop.as_mut().filter(|restarts| host.is_on && restarts.next_at <= now) {
                due.next_at = now + due.period;
                self.stop_node(id).await;
                self.start_node(id).await;
            }
        }
    }

    async fn test_silence(&mut self, victim: Role) -> Result<(), String> {
        self.wait(alarm_time(R::Node::TIMEOUT)).await?;
        if R::PATIENCE.is_some() {
            // A busy machine delays the alarms.
            self.wait_for_duties(|_| true).await?;
        }

        if let Some((id, alarm)) = self.warning() {
            self.note(format!("  node {id} warns with {alarm:?}"));
            return self.wait_for_duties(|_| true).await;
        }
        self.note(format!("  no alarm shows, and node {} dies", self.id(victim)));
        self.switch_off(self.id(victim)).await;
        self.change().must_survive = true;
        self.settle().await
    }

    fn warning(&self) -> Option<(u16, Alarm)> {
        let views = self.views();
        let machine = self.machine.borrow();
        Scene { now: R::Node::now(), situation: &self.situation, machine: &machine, views: &views }.warning()
    }

    async fn settle(&mut self) -> Result<(), String> {
        self.wait_for_duties(|duty| !duty.is_slow_alarm()).await
    }

    /// Needs no limit of its own, because the oracle fails when a duty is overdue.
    async fn wait_for_duties(&mut self, is_awaited: impl Fn(Duty) -> bool) -> Result<(), String> {
        self.check()?;
        while self.oracle.open_duties().any(&is_awaited) {
            self.wait(Self::CHECK_INTERVAL).await?;
        }
        Ok(())
    }

    fn check(&mut self) -> Result<(), String> {
        let views = self.views();
        let machine = self.machine.borrow();
        let scene = Scene { now: R::Node::now(), situation: &self.situation, machine: &machine, views: &views };
        self.oracle.check(&scene)?;

        let future = self.situation.future_members();
        if future.iter().all(|member| scene.lists_future_members(member.id.0)) {
            self.situation.members = future;
            self.situation.replacement = None;
        }
        Ok(())
    }

    fn views(&self) -> BTreeMap<u16, View> {
        self.situation.running().into_iter().map(|id| (id, self.rig.view(id))).collect()
    }
}

/// The report of a failure.
impl<R: Rig> Player<R> {
    fn note(&self, line: String) {
        self.machine.borrow_mut().journal.push((R::Node::now(), line));
    }

    fn report(&self) -> String {
        for (id, view) in self.views() {
            self.note(format!("  node {id} has {view:?}"));
        }

        let mut report = String::new();
        for (time, line) in &self.machine.borrow().journal {
            let timeouts = (*time - self.began_at).div_duration_f64(R::Node::TIMEOUT);
            writeln!(report, "{timeouts:7.2} {line}").unwrap();
        }
        report
    }
}
