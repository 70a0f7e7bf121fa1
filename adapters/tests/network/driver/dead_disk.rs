//! Drivers whose disk fails. These tests need the sealed files of Linux.

use std::{
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::fs::symlink,
    },
    path::Path,
    time::Duration,
};

use rustix::fs::{self, MemfdFlags, SealFlags};
use symphony_adapters::driver::{EndCode, Status};
use symphony_raft::{Command, NodeId, Role};
use symphony_test_support::until;
use tokio::time::timeout;

use super::{DriverCluster, TIMING};

/// A state file whose writes can be made to fail: a link to a sealable in-memory file, in a folder that can be deleted.
struct MortalDisk {
    folder: std::path::PathBuf,
    file: OwnedFd,
}

impl MortalDisk {
    /// Replaces the state file of a stopped node.
    fn replace(record: &Path) -> Self {
        let file = fs::memfd_create(c"record", MemfdFlags::ALLOW_SEALING).unwrap();
        let behind = format!("/proc/self/fd/{}", file.as_raw_fd());
        std::fs::copy(record, &behind).unwrap();
        std::fs::remove_file(record).unwrap();
        symlink(&behind, record).unwrap();
        Self { folder: record.parent().unwrap().to_owned(), file }
    }

    /// Makes both overwriting and recreating the state file fail.
    fn die(&self) {
        // Delete the folder first. Otherwise the store would replace the sealed file with a new one.
        std::fs::remove_dir_all(&self.folder).unwrap();
        fs::fcntl_add_seals(&self.file, SealFlags::WRITE).unwrap();
    }

    /// Allows the store to create a new state file.
    fn mend(&self) {
        std::fs::create_dir(&self.folder).unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_disk_dies_hands_over_and_follows_again_when_it_is_mended() {
    let mut cluster = DriverCluster::start(3).await;
    let (first, _) = cluster.leader().await;
    let mortal = if first == 1 { 2 } else { 1 };
    cluster.stop(mortal).await;
    let disk = MortalDisk::replace(&cluster.state(mortal));
    cluster.restart(mortal).await;
    until("the transfer of the leadership", async || {
        let leader = cluster.leader().await.0;
        if leader != mortal {
            let _ = cluster.drivers[&leader].command(Command::Transfer(Some(NodeId(mortal)))).await;
        }
        (leader == mortal).then_some(())
    })
    .await;
    disk.die();
    let broken = cluster.see(mortal, |status| status.store_error.is_some() && !status.is_leader()).await;
    let third = 6 - first - mortal;
    cluster.see(third, |status| status.term >= broken.term && status.leader.is_some_and(|id| id.0 != mortal)).await;
    disk.mend();
    cluster.see(mortal, |status| status.store_error.is_none() && status.leader.is_some()).await;
    assert_ne!(cluster.leader().await.0, mortal);
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_dead_disk_no_command_makes_a_node_campaign_before_it_is_mended() {
    let mut cluster = DriverCluster::start_from(61, 1).await;
    cluster.leader().await;
    cluster.stop(61).await;
    let disk = MortalDisk::replace(&cluster.state(61));
    cluster.restart(61).await;
    let led = cluster.see(61, |status| status.lease.is_some()).await;
    disk.die();
    cluster.see(61, |status| status.store_error.is_some() && !status.is_leader()).await;
    assert_eq!(cluster.end_code(61).await, Some(EndCode::DiskFailed));
    cluster.drivers[&61].command(Command::Resume).await.unwrap();
    let quiet = TIMING.election_timeout_max * 2;
    let campaign = timeout(
        Duration::from_micros(quiet.as_micros()),
        cluster.see(61, |status| status.role != Role::Follower || status.term != led.term),
    );
    assert!(campaign.await.is_err(), "the node campaigned with a dead disk");
    disk.mend();
    let again = cluster.see(61, Status::is_leader).await;
    assert_eq!((again.term, again.store_error), (led.term + 1, None));
}
