//! Machines that resume from snapshots of their memory.

use symphony_raft::Alarm;

use crate::{
    changes::{
        cluster::{Checked, Cluster},
        device::{Device, Stored},
    },
    clock::{Clock, RATE_TRUE_PPM},
};

/// A machine at an earlier time.
pub(super) struct Snapshot {
    pub(super) node: usize,
    pub(super) device: Box<dyn Device>,
    pub(super) disk: Stored,
    clock_us: u64,
}

impl Cluster {
    pub(super) fn snapshot(&self, node: usize) -> Snapshot {
        let host = &self.hosts[node];
        let device = self.node(node).expect("it runs").duplicate();
        Snapshot { node, device, disk: host.disk.clone(), clock_us: host.clock.local(self.now_us).as_micros() }
    }

    /// Lets one machine go back, which may have missed starts, votes and documents.
    pub(super) fn resume_snapshot(&mut self, snapshot: Snapshot) -> Checked {
        let node = snapshot.node;
        if self.rng.percent(30) {
            self.restart_and_meet(node)?;
        }
        let latest = self.node(node).expect("it runs");
        let is_of_earlier_run = latest.boot() != snapshot.device.boot();
        let may_have_voted = latest.term() != snapshot.device.term();

        self.take_away(node)?;
        self.go_back(snapshot)?;
        self.stay_isolated()?;
        if is_of_earlier_run {
            return self.expect_retirement(node);
        }

        self.expect_alarm("a resumed snapshot starts over", node, |alarm| match alarm {
            Alarm::Retired(_) => may_have_voted,
            other => *other == Alarm::SnapshotResumed,
        })?;
        if may_have_voted { Ok(()) } else { self.outlast_old_leases(&[node]) }
    }

    /// Lets a majority go back. Nothing is saved after the first snapshot, so each node keeps its latest state.
    pub(super) fn resume_several_snapshots(&mut self, mut members: [usize; 3]) -> Checked {
        members.rotate_left(self.rng.pick(&[0, 1, 2]));
        let mut snapshots = Vec::new();
        for &node in &members[..self.rng.pick(&[2, 3, 3])] {
            snapshots.push(self.snapshot(node));
            let timeouts = self.rng.pick(&[0, 1, 5, 20]);
            self.run_for(self.timeout_us() * timeouts)?;
        }

        for snapshot in &snapshots {
            self.crash(snapshot.node);
        }
        self.run_for(self.timeout_us() * 2)?;
        for snapshot in snapshots {
            self.hosts[snapshot.node].is_outdated = true;
            self.go_back(snapshot)?;
        }
        self.outlast_old_leases(&members)?;

        self.run_for(self.recovery_us())?;
        self.expect_failover()?;
        self.run_for(self.recovery_us())
    }

    /// Waits until no program uses a lease from a snapshot. From then on, all invariants hold for these nodes.
    fn outlast_old_leases(&mut self, nodes: &[usize]) -> Checked {
        self.run_for(self.timeout_us())?;
        for &node in nodes {
            self.hosts[node].is_outdated = false;
            let alarms = self.node(node).expect("it runs").alarms();
            if alarms.iter().any(|alarm| matches!(alarm, Alarm::Retired(_))) {
                return self.fail("a healthy node never retires");
            }
        }
        Ok(())
    }

    fn go_back(&mut self, snapshot: Snapshot) -> Checked {
        let Snapshot { node, device, disk, clock_us } = snapshot;
        // Other hypervisors set the clock forward.
        if self.rng.percent(50) {
            self.hosts[node].clock = Clock::new(RATE_TRUE_PPM, self.now_us, clock_us);
        }
        self.hosts[node].disk = disk;
        self.hosts[node].has_resumed = true;
        self.resume(node, device)
    }
}
