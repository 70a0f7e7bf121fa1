//! Draws the story of a seed.
//!
//! A story has a start and three chapters. A chapter brings troubles that overlap, waits for the cluster, and repairs
//! them in any order. One chapter lasts until the alarms are due, and one may replace a member.
//!
//! The ending is a test of silence: its faults stay, and either an alarm shows or the cluster survives a death.

use symphony_raft::{Member, MemberKind};

use super::{
    Dice,
    duty::SILENCE,
    story::{Link, Role, SLOW_FAILURE_MAX, Step, Story, Work},
};

const CHAPTERS: u64 = 3;

pub(super) fn draw(seed: u64) -> Story {
    // Neighbouring seeds would begin with similar numbers.
    let mut dice = Dice(Dice(seed).next());
    let founders = draw_founders(seed, &mut dice);
    let voters = founders.iter().filter(|member| member.kind == MemberKind::Voter).count();
    let mut author = Author { dice, voters, seats: founders.len(), steps: Vec::new(), repairs: Vec::new() };

    author.start();
    let lasting = author.dice.within(1..=CHAPTERS);
    // In one story of four, no chapter has this number.
    let replacing = author.dice.within(0..=CHAPTERS);
    for chapter in 1..=CHAPTERS {
        author.steps.push(Step::TakeSeats);
        if chapter == replacing {
            author.replacement(chapter == lasting);
        } else {
            author.troubles(chapter == lasting);
        }
    }
    author.ending();
    Story { founders, steps: author.steps }
}

/// Any three seeds in a row have three voters, two voters with a witness, and five members.
pub(super) fn draw_founders(seed: u64, dice: &mut Dice) -> Vec<Member> {
    let size = if seed % 3 == 2 { 5 } else { 3 };
    let witnesses = if size == 5 { dice.within(0..=2) } else { seed % 3 };
    let priority_max = if dice.chance(500) { 2 } else { 0 };

    let member = |id: u64| {
        if id + witnesses > size {
            Member::witness(id as u16)
        } else {
            Member::voter(id as u16).with_priority(dice.within(0..=priority_max) as u8)
        }
    };
    (1..=size).map(member).collect()
}

struct Author {
    dice: Dice,
    /// The voters have the first seats.
    voters: usize,
    seats: usize,
    steps: Vec<Step>,
    /// The steps that undo each trouble of this chapter.
    repairs: Vec<Vec<Step>>,
}

/// The chapters.
impl Author {
    fn start(&mut self) {
        self.steps.push(Step::TakeSeats);
        for seat in 0..self.voters {
            if self.dice.chance(300) {
                self.break_work(Role::Seat(seat), Work::NoCall);
            }
        }

        self.steps.push(Step::RestorePowerOfAll);
        self.await_cluster(false);
        self.repair_all();
    }

    fn troubles(&mut self, is_lasting: bool) {
        for _ in 0..self.dice.within(1..=4) {
            self.maybe_write_set_point();
            self.trouble();
            self.pause();
        }
        if is_lasting && self.dice.chance(500) {
            self.silence_member();
        }

        self.maybe_write_set_point();
        self.await_cluster(is_lasting);
        self.repair_all();
    }

    fn replacement(&mut self, is_lasting: bool) {
        let old = Role::Seat(self.below(self.seats));
        self.steps.push(Step::ChooseSpareFor(old));
        if self.dice.chance(600) {
            self.steps.push(Step::CutPower(old));
            self.pause();
        }

        let is_spare_late = is_lasting || self.dice.chance(500);
        if !is_spare_late {
            self.steps.push(Step::RestorePower(Role::Spare));
            self.pause();
        }

        self.maybe_write_set_point();
        self.steps.push(Step::CallReplace);
        self.maybe_interrupt();
        if is_spare_late {
            self.await_cluster(is_lasting);
            self.steps.push(Step::RestorePower(Role::Spare));
            self.maybe_interrupt();
        }

        self.await_cluster(false);
        self.repair_all();
        self.steps.extend([Step::FinishReplacement, Step::CutPower(old), Step::Settle]);
    }

    /// Has no work that fails without a warning, because no node could know of that before it leads.
    fn ending(&mut self) {
        self.steps.push(Step::TakeSeats);
        // The alarm about one fault would excuse the other, so most endings have only one.
        let faults = if self.dice.chance(250) { 2 } else { 1 };
        for _ in 0..faults {
            let voter = Role::Seat(self.below(self.voters));
            match self.dice.within(0..=9) {
                0..=2 => self.cut_one_way(),
                3 | 4 => self.break_storage(),
                5 => self.restart_loop(),
                6 => self.break_work(voter, Work::FailsSelfTest),
                _ => self.rolling_update(),
            }
            self.pause();
        }

        // Storage shows its fault only when it has something to save.
        self.steps.extend([Step::Settle, Step::WriteSetPoint]);
        let victim = if self.dice.chance(500) { Role::Worker } else { Role::Seat(self.below(self.seats)) };
        self.steps.push(Step::TestSilence(victim));
    }
}

/// The parts of a chapter.
impl Author {
    fn trouble(&mut self) {
        match self.dice.within(0..=12) {
            0..=4 => {
                let slowly = Work::FailsAfter(self.dice.within(1..=SLOW_FAILURE_MAX.into()) as u32);
                let work = [Work::FailsAtOnce, slowly, Work::Hangs, Work::NoCall, Work::FailsSelfTest][self.below(5)];
                let voter = Role::Seat(self.victim(self.voters));
                self.break_work(voter, work);
            }
            5..=7 => self.cut_links(),
            8 => self.cut_one_way(),
            9 => self.break_storage(),
            10 => self.restart_loop(),
            _ => self.silence_member(),
        }
    }

    fn break_work(&mut self, voter: Role, work: Work) {
        self.steps.push(Step::SetWork(voter, work));
        self.repairs.push(vec![Step::SetWork(voter, Work::Healthy)]);
    }

    /// Cuts a member off from one other, from the voters, or from all.
    fn cut_links(&mut self) {
        let victim = self.victim(self.seats);
        let neighbour = self.other_than(victim);
        let others = [neighbour..neighbour + 1, 0..self.voters, 0..self.seats][self.below(3)].clone();
        // Half of the cuts are in one direction only.
        let directions = [0..1, 1..2, 0..2, 0..2][self.below(4)].clone();

        let mut links = Vec::new();
        for other in others.filter(|other| *other != victim) {
            let outward = Link { from: Role::Seat(victim), to: Role::Seat(other) };
            let inward = Link { from: outward.to, to: outward.from };
            links.extend_from_slice(&[outward, inward][directions.clone()]);
        }
        self.steps.extend(links.iter().copied().map(Step::CutLink));
        self.repairs.push(links.into_iter().map(Step::HealLink).collect());
    }

    /// Cuts one direction between any two members.
    fn cut_one_way(&mut self) {
        let from = self.below(self.seats);
        let link = Link { from: Role::Seat(from), to: Role::Seat(self.other_than(from)) };
        self.steps.push(Step::CutLink(link));
        self.repairs.push(vec![Step::HealLink(link)]);
    }

    fn break_storage(&mut self) {
        let member = Role::Seat(self.below(self.seats));
        self.steps.push(Step::BreakStorage(member));
        self.repairs.push(vec![Step::Restart(member)]);
    }

    fn restart_loop(&mut self) {
        let member = Role::Seat(self.below(self.seats));
        let period = [0.5, 1.0, 3.0, 6.0][self.below(4)];
        self.steps.push(Step::BeginRestartLoop(member, period));
        self.repairs.push(vec![Step::EndRestartLoop(member)]);
    }

    fn rolling_update(&mut self) {
        for member in (0..self.seats).map(Role::Seat) {
            self.steps.push(Step::CutPower(member));
            self.pause();
            self.steps.extend([Step::RestorePower(member), Step::Settle]);
        }
    }

    fn silence_member(&mut self) {
        let member = Role::Seat(self.victim(self.seats));
        if self.dice.chance(600) {
            self.steps.push(Step::CutPower(member));
            self.repairs.push(vec![Step::RestorePower(member)]);
        } else {
            self.steps.push(Step::GiveWrongKey(member));
            self.repairs.push(vec![Step::GiveRightKey(member)]);
        }
    }

    /// Disturbs a replacement, which takes a few heartbeats.
    fn maybe_interrupt(&mut self) {
        self.wait_up_to(0.3);
        match self.dice.within(0..=2) {
            0 => {
                self.steps.push(Step::CutPower(Role::Worker));
                self.repairs.push(vec![Step::RestorePowerOfAll]);
            }
            1 => self.trouble(),
            _ => {}
        }
    }

    fn maybe_write_set_point(&mut self) {
        match self.dice.within(0..=3) {
            0 => self.steps.push(Step::WriteSetPoint),
            1 => self.steps.push(Step::WriteSetPointAtNextStart),
            _ => return,
        }
        self.wait_up_to(0.3);
    }

    fn await_cluster(&mut self, is_lasting: bool) {
        self.wait_up_to(3.0);
        if is_lasting {
            // An alarm that is wrong needs this time too.
            self.steps.extend([Step::Wait(f64::from(SILENCE + 2)), Step::AwaitAlarms]);
        }
        self.steps.push(Step::Settle);
    }

    fn repair_all(&mut self) {
        while !self.repairs.is_empty() {
            let next = self.below(self.repairs.len());
            self.steps.extend(self.repairs.remove(next));
            self.pause();
            if self.dice.chance(300) {
                self.steps.push(Step::Settle);
            }
        }
        self.steps.push(Step::Settle);
    }

    /// Half of the pauses are shorter than a lease, so that the next step comes while the cluster reacts.
    fn pause(&mut self) {
        let longest = if self.dice.chance(500) { 0.3 } else { 3.0 };
        self.wait_up_to(longest);
    }

    fn wait_up_to(&mut self, timeouts: f64) {
        let hundredths = self.dice.within(1..=(timeouts * 100.0) as u64);
        self.steps.push(Step::Wait(hundredths as f64 / 100.0));
    }

    /// Returns one of the first `seats`. Troubles matter most at the worker's.
    fn victim(&mut self, seats: usize) -> usize {
        if self.dice.chance(300) { 0 } else { self.below(seats) }
    }

    fn other_than(&mut self, seat: usize) -> usize {
        (seat + 1 + self.below(self.seats - 1)) % self.seats
    }

    fn below(&mut self, count: usize) -> usize {
        self.dice.within(0..=count as u64 - 1) as usize
    }
}
