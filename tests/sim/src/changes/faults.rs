//! The two kinds of bad time: faults and changes at random, and bursts of operations around a working leader.

use symphony_raft::{Command, Member, MemberChange, MemberKind, Term};

use super::cluster::{Checked, Cluster, NODES, id};

/// How long either lasts, microseconds.
const FAULTS_US: u64 = 4_000_000;

/// The state of random faults.
struct Storm {
    /// How many of the chances for a fault are taken.
    fault_percent: u64,
    /// No link is repaired before this time.
    split_until_us: u64,
    /// A node that is down for as long as the faults last, and so misses all changes.
    absent: Option<usize>,
}

impl Cluster {
    /// Injects random faults, repairs, commands and changes.
    pub(super) fn run_faults(&mut self) -> Checked {
        let absent = (self.hosts[0].configured.len() > 2 && self.rng.percent(30)).then_some(0);
        let mut storm = Storm { fault_percent: self.rng.pick(&[10, 30, 100]), split_until_us: 0, absent };
        absent.into_iter().for_each(|node| self.crash(node));
        let save_max_us = self.rng.pick(&[200, 5_000, 40_000]);
        self.hosts.iter_mut().for_each(|host| host.save_us.1 = save_max_us);
        (self.loss_percent, self.late_percent) = (self.rng.pick(&[0, 5, 30]), 5);
        let (pause_max_us, writes) = (self.rng.pick(&[15_000, 60_000]), self.rng.percent(30));
        while self.now_us < FAULTS_US {
            self.write_gap_us = if writes { self.draw_write_gap() } else { None };
            let pause_us = self.rng.range(1_000, pause_max_us);
            self.run_for(pause_us)?;
            self.disturb(&mut storm)?;
        }
        Ok(())
    }

    /// Waits for a program that works, and then does several things within one lease. Random faults rarely do that.
    pub(super) fn run_bursts(&mut self) -> Checked {
        while self.now_us < 2 * FAULTS_US {
            self.run_until(self.timeout_us() * 4, |cluster| cluster.holder().is_some())?;
            let pause_us = self.rng.range(150_000, 300_000);
            self.run_for(pause_us)?;
            let first = self.leader().unwrap_or(0);
            for _ in 0..self.rng.range(1, 7) {
                let node = if self.rng.percent(50) { first } else { self.leader().unwrap_or(first) };
                self.operate(node)?;
                let pause_us = self.rng.pick(&[0, 5_000, 10_000, 10_000, 30_000]);
                self.run_for(pause_us)?;
            }
            self.run_for(self.timeout_us())?;
            self.repair_links();
            self.resume_all()?;
        }
        Ok(())
    }

    /// Starts the nodes that are down, and lets all campaign.
    pub(super) fn resume_all(&mut self) -> Checked {
        for node in 0..NODES {
            if self.node(node).is_none() {
                self.start(node)?;
            }
            self.command(node, Command::Resume)?;
            self.command(node, Command::SetReluctant(false))?;
        }
        Ok(())
    }

    pub(super) fn draw_write_gap(&mut self) -> Option<u64> {
        self.rng.pick(&[None, Some(100_000), Some(10_000), Some(0)])
    }

    fn disturb(&mut self, storm: &mut Storm) -> Checked {
        let (node, other) = (self.rng.index(NODES), self.rng.index(NODES));
        match self.rng.below(100) {
            0..=14 | 30..=44 if !self.rng.percent(storm.fault_percent) => {}
            0..=9 => self.crash(node),
            10..=29 if storm.absent == Some(node) => {}
            10..=29 if self.node(node).is_none() => self.start_with_any_timing(node)?,
            10..=14 => self.start_with_any_timing(node)?,
            30..=39 => (self.cut[node][other], self.cut[other][node]) = (true, true),
            40..=44 => self.cut[node] = [true; NODES],
            45..=54 if self.now_us < storm.split_until_us => {}
            45..=52 => self.repair_links(),
            53..=54 => {
                // The split lasts long enough that the side without the leader can elect its own.
                let sides = [(); NODES].map(|()| self.rng.percent(50));
                self.cut = sides.map(|from| sides.map(|to| from != to));
                storm.split_until_us = self.now_us + self.rng.range(200_000, 700_000);
            }
            55..=61 => self.command_at_random(node)?,
            _ if storm.absent == Some(other) => {}
            _ => {
                let change = self.draw_change(other);
                let value = self.rng.bits().to_le_bytes();
                let value = &value[..self.rng.pick(&[1, 1, 2, 4])];
                let (member, value) = (self.rng.percent(80).then_some(change), self.rng.percent(40).then_some(value));
                self.change(member, value)?;
            }
        }
        Ok(())
    }

    /// Does one thing to a node that leads, or has led a moment ago.
    fn operate(&mut self, node: usize) -> Checked {
        let other = self.rng.index(NODES);
        match self.rng.below(14) {
            0..=3 => self.command_at_random(node)?,
            4 => self.command_at_random(other)?,
            5..=6 => drop(self.change(Some(MemberChange::Set(Member::voter(id(other).0))), None)?),
            7..=9 => {
                let member = self.rng.pick(&[node, other]);
                let change = self.draw_change(member);
                self.change(Some(change), None)?;
            }
            10 => self.isolate(node),
            11 => {
                // The other node stops protecting the leader, and looks for a new one.
                self.cut[node][other] = true;
                self.run_for(self.timeout_us())?;
                self.cut[node][other] = false;
            }
            12 => self.start_with_any_timing(node)?,
            _ if !self.timings.is_empty() && self.rng.percent(50) => {
                (0..NODES).try_for_each(|node| self.start_with_any_timing(node))?;
            }
            _ => self.start_with_any_timing(other)?,
        }
        Ok(())
    }

    fn start_with_any_timing(&mut self, node: usize) -> Checked {
        if !self.timings.is_empty() {
            self.hosts[node].timing = self.rng.pick(&self.timings);
        }
        self.start(node)
    }

    fn draw_change(&mut self, node: usize) -> MemberChange {
        let kind = self.rng.pick(&[MemberKind::Voter, MemberKind::Voter, MemberKind::Witness, MemberKind::Observer]);
        self.rng
            .pick(&[MemberChange::Set(Member { kind, ..Member::voter(id(node).0) }), MemberChange::Remove(id(node))])
    }

    fn command_at_random(&mut self, node: usize) -> Checked {
        let term = self.node(node).map_or(0, |device| device.term().0);
        let commands = [
            Command::Transfer(None),
            Command::Transfer(Some(id(self.rng.index(NODES)))),
            Command::Pause,
            Command::Resume,
            Command::RaiseTerm(Term(term + 1)),
            Command::SetReluctant(self.rng.percent(70)),
        ];
        let command = self.rng.pick(&commands);
        self.command(node, command).map(drop)
    }
}
