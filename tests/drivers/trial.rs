//! Lets a flaw last, and judges only what a person sees: the output, the erasures, and whether an alarm shows.
//!
//! Without an alarm, the output is on and the flash lasts for a year, also after a member has died. With an alarm that
//! shows for most of the time, the flash lasts for ten days.
//!
//! In real time, a busy machine can break each of these bounds. There, short observations repeat until one is good.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeSet,
    rc::Rc,
    time::Duration,
};

use symphony_raft::{Alarm, Member};

use super::{
    Dice, Node, Program, Quality, Rig, Start,
    draw::draw_founders,
    flaw::{Flaw, Flicker, draw_flaw},
    machine::Machine,
    story::Work,
};

const OUTPUT_SHARE_MIN: f64 = 0.98;
const ALARM_SHARE_MIN: f64 = 0.5;
const ERASURES_OF_A_LIFE: f64 = 10_000.0;

/// The erasures of a page that the 60 saves before an alarm may cost, on the smallest flash of any rig.
const BURST_ERASURES: f64 = 3.0;

/// The timeouts for a start or a failover, for a weak flaw to show, and for an observation.
const SETTLING: u32 = 10;
const WARM_UP: u32 = 900;
const OBSERVATION: u32 = 450;

const CHECKS_PER_TIMEOUT: u32 = 4;

/// Plays the flaw of a seed. An error is a report for people.
pub(crate) async fn play_flaw<R: Rig>(seed: u64, rig: R) -> Result<(), String> {
    let mut dice = Dice(Dice(seed).next());
    let mut members = draw_founders(dice.within(0..=2), &mut dice);
    let flaw = draw_flaw(seed, &mut dice, R::Node::TIMEOUT);
    // Any other cluster, link or death mostly hides these two flaws.
    let is_worst_case = matches!(flaw, Flaw::LongValue | Flaw::LateAnswers { .. }) && dice.chance(750);
    if is_worst_case {
        members = vec![Member::voter(1).with_priority(1), Member::voter(2), Member::witness(3)];
    }

    let size = members.len() as u64;
    let victim = dice.within(if is_worst_case { 2 } else { 1 }..=size) as u16;
    // The flaw is in the victim's link to one member, or in all its links.
    let only_to = (!is_worst_case && dice.chance(500)).then_some(victim % size as u16 + 1);
    let dies = (!is_worst_case && dice.chance(500)).then_some(dice.within(1..=size) as u16);

    let mut trial = Trial {
        rig,
        members,
        running: BTreeSet::new(),
        machine: Rc::default(),
        work: Rc::new(Cell::new(Work::Steps(Duration::ZERO))),
        flaw,
        victim,
        only_to,
        next_flicker_at: Duration::MAX,
        is_flickering: false,
        dead: None,
    };
    trial.play(dies).await.map_err(|failure| {
        let Trial { members, dead, .. } = &trial;
        format!("seed {seed}: {failure}; {flaw:?} at {victim}, only to {only_to:?}, dead: {dead:?}\n{members:?}")
    })
}

struct Trial<R> {
    rig: R,
    members: Vec<Member>,
    running: BTreeSet<u16>,
    machine: Rc<RefCell<Machine>>,
    work: Rc<Cell<Work>>,
    flaw: Flaw,
    victim: u16,
    only_to: Option<u16>,
    next_flicker_at: Duration,
    is_flickering: bool,
    dead: Option<u16>,
}

#[derive(Debug)]
struct Observation {
    output_share: f64,
    alarm_share: f64,
    days_of_flash: f64,
}

/// The plot and the verdict.
impl<R: Rig> Trial<R> {
    const IS_REAL_TIME: bool = R::PATIENCE.is_some();

    /// `dies` is the member to switch off if no alarm shows; by default the one that works.
    async fn play(&mut self, dies: Option<u16>) -> Result<(), String> {
        for id in self.ids() {
            self.switch_on(id).await;
        }
        self.machine.borrow_mut().wants_write = true;
        self.observe(SETTLING).await?;

        self.begin_flaw().await?;
        if !Self::IS_REAL_TIME {
            self.observe(WARM_UP).await?;
        }
        if self.judge().await?.alarm_share > ALARM_SHARE_MIN || self.alarm().is_some() {
            return Ok(());
        }

        let dead = dies.or(self.machine.borrow().output.map(|output| output.node)).unwrap();
        self.dead = Some(dead);
        self.switch_off(dead).await;
        self.observe(SETTLING).await?;
        self.judge().await.map(drop)
    }

    async fn judge(&mut self) -> Result<Observation, String> {
        let deadline = R::Node::now() + R::PATIENCE.unwrap_or_default();
        // After the death, an alarm comes too late. In real time, it has had no time to come before.
        let may_warn = self.dead.is_none() || Self::IS_REAL_TIME;
        loop {
            let seen = self.observe(if Self::IS_REAL_TIME { SETTLING } else { OBSERVATION }).await?;
            let works = seen.output_share > OUTPUT_SHARE_MIN && seen.days_of_flash > 365.0;
            let warns = may_warn && seen.alarm_share > ALARM_SHARE_MIN && seen.days_of_flash > 10.0;
            if works || warns {
                return Ok(seen);
            }
            if R::Node::now() > deadline {
                return Err(format!("{seen:?}"));
            }
        }
    }

    async fn observe(&mut self, timeouts: u32) -> Result<Observation, String> {
        let began_at = R::Node::now();
        let output_before = self.machine.borrow().output_time(began_at);
        let erasures_before = self.erasures_of_healthy();

        let checks = timeouts * CHECKS_PER_TIMEOUT;
        let mut with_alarm = 0;
        for _ in 0..checks {
            self.flicker().await;
            self.rig.run(R::Node::TIMEOUT / CHECKS_PER_TIMEOUT).await;
            with_alarm += u32::from(self.check()?.is_some());
        }

        let now = R::Node::now();
        let time = now - began_at;
        let erasures =
            self.erasures_of_healthy().into_iter().zip(erasures_before).map(|(after, before)| after - before);
        let lasting_erasures = erasures.fold(BURST_ERASURES, f64::max) - BURST_ERASURES;
        Ok(Observation {
            output_share: (self.machine.borrow().output_time(now) - output_before).div_duration_f64(time),
            alarm_share: f64::from(with_alarm) / f64::from(checks),
            days_of_flash: ERASURES_OF_A_LIFE / lasting_erasures * time.as_secs_f64() / 86_400.0,
        })
    }

    /// Fails at what must never happen, and returns an alarm that shows.
    fn check(&self) -> Result<Option<Alarm>, String> {
        if let Some(failure) = &self.machine.borrow().failure {
            return Err(failure.clone());
        }
        let must_be_silent = matches!(self.flaw, Flaw::Harmless(_)) && self.dead.is_none() && !Self::IS_REAL_TIME;
        match self.alarm() {
            Some(alarm) if must_be_silent => Err(format!("{alarm:?} has no cause")),
            alarm => Ok(alarm),
        }
    }

    /// Returns any alarm but that about the dead member.
    fn alarm(&self) -> Option<Alarm> {
        let mut alarms = self.running.iter().flat_map(|id| self.rig.view(*id).alarms);
        alarms.find(|alarm| !matches!(alarm, Alarm::MemberSilent { node } if Some(node.0) == self.dead))
    }

    fn erasures_of_healthy(&self) -> Vec<f64> {
        self.ids().filter(|id| *id != self.victim).map(|id| self.rig.erasures_per_page(id)).collect()
    }
}

/// The flaws.
impl<R: Rig> Trial<R> {
    async fn begin_flaw(&mut self) -> Result<(), String> {
        match self.flaw {
            Flaw::BadLinks(quality) => self.set_links(self.victim, self.only_to, quality),
            Flaw::LongValue => {
                self.set_links(self.victim, self.only_to, Quality { loses_long: true, ..Quality::default() });
                let mut machine = self.machine.borrow_mut();
                machine.has_long_value = true;
                machine.wants_write = true;
            }
            Flaw::LateAnswers { delay, step } => {
                self.set_links(self.victim, None, Quality { delay, ..Quality::default() });
                self.slow_down_steps(step);
            }
            Flaw::SlowSteps(time) => self.slow_down_steps(time),
            Flaw::Flickers { .. } => self.next_flicker_at = R::Node::now(),
            Flaw::Harmless(quality) => {
                self.ids().for_each(|id| self.set_links(id, None, quality));
                for id in self.ids() {
                    self.switch_off(id).await;
                    self.observe(SETTLING).await?;
                    self.switch_on(id).await;
                    self.observe(SETTLING).await?;
                }
            }
        }
        Ok(())
    }

    fn slow_down_steps(&self, time: Duration) {
        // The driver for tokio does not watch when its work loads a timer.
        if !Self::IS_REAL_TIME {
            self.work.set(Work::Steps(time));
        }
    }

    async fn flicker(&mut self) {
        let Flaw::Flickers { what, period, share } = self.flaw else { return };
        if R::Node::now() < self.next_flicker_at || self.dead == Some(self.victim) {
            return;
        }
        self.is_flickering = !self.is_flickering;
        let is_wrong = self.is_flickering;
        self.next_flicker_at = R::Node::now() + period.mul_f64(if is_wrong { share } else { 1.0 - share });

        match what {
            Flicker::Links => {
                let quality = Quality { loss_per_mille: 1000 * u64::from(is_wrong), ..Quality::default() };
                self.set_links(self.victim, self.only_to, quality);
            }
            Flicker::Power if is_wrong => self.switch_off(self.victim).await,
            Flicker::Power => self.switch_on(self.victim).await,
            Flicker::SelfTest => self.machine.borrow_mut().glitching = is_wrong.then_some(self.victim),
            Flicker::SetPoint => self.machine.borrow_mut().wants_write |= is_wrong,
        }
    }

    fn set_links(&mut self, id: u16, only_to: Option<u16>, quality: Quality) {
        for other in self.ids().filter(|other| *other != id && only_to.is_none_or(|only| only == *other)) {
            self.rig.set_quality(id, other, quality);
            self.rig.set_quality(other, id, quality);
        }
    }

    async fn switch_on(&mut self, id: u16) {
        let start = Start { id, members: self.members.clone(), join: false, expects_work: true, has_wrong_key: false };
        self.rig.switch_on(start, Program::new(id, Rc::clone(&self.work), Rc::clone(&self.machine))).await;
        self.running.insert(id);
    }

    async fn switch_off(&mut self, id: u16) {
        if self.running.remove(&id) {
            self.rig.switch_off(id).await;
        }
    }

    fn ids(&self) -> impl Iterator<Item = u16> + use<R> {
        1..=self.members.len() as u16
    }
}
