//! Finds a disk with little free space, long before RabbitMQ blocks publishers or PostgreSQL refuses writes.
//!
//! Neither server tells a client how much space it has. So the manager measures the disks of its own machine. Under
//! Compose, its volume is on the same disk as those of the servers.
//!
//! The fault begins when the free space falls below the *limit*, and ends when it is a quarter above that. The limit is
//! `manager.disk_free_min`. By default it is a fifth of the disk, between 400 MB and 4 GB, but at most half of the
//! disk. So on a disk of 10 GB, the fault begins below 2 GB, and ends at 2.5 GB.
//!
//! Disks that were copied from one image count as one, so a second full one gets no notice of its own.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use bytesize::ByteSize;
use symphony_adapters::unix_time::now_ms;
use symphony_config::Config;
use symphony_faults::{Fault, Subject, observe_every};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};
use tokio_util::sync::CancellationToken;

const MB: u64 = 1_000_000;

/// Where the packages of the servers keep their data, often on a partition of their own.
const SERVER_FOLDERS: [&str; 2] = ["/var/lib/rabbitmq", "/var/lib/postgresql"];

/// Bounds of the default limit. That is at least twice the reserve at which the RabbitMQ of Compose blocks publishers
/// (deploy/compose/rabbitmq-start.sh).
const DEFAULT_LIMIT_BYTES_MIN: u64 = 400 * MB;
const DEFAULT_LIMIT_BYTES_MAX: u64 = 4000 * MB;

const REMEDY: &str = "Free some space, or enlarge the disk. A disk without free inodes (`df -i`) counts as full. \
                      `docker system df` shows what Docker takes, and `[retention]` \
                      limits what Symphony keeps. A disk that fills up stops the pipeline, and can destroy the messages \
                      in RabbitMQ's queue. If this much free space is normal here, lower `manager.disk_free_min`.";

/// Measures the disks at regular times.
pub(super) struct DiskWatch {
    folders: Vec<PathBuf>,
    /// `manager.disk_free_min`.
    free_min: Option<u64>,
    every: Duration,
    fault: watch::Sender<Option<Fault>>,
}

/// A measurement of one disk, in bytes.
#[derive(Clone, Copy, Debug)]
struct Space {
    /// The id of its file system.
    disk: u64,
    size: u64,
    /// What an ordinary account may still use.
    free: u64,
}

impl DiskWatch {
    pub(super) fn new(state_file: &Path, config: &Config, fault: watch::Sender<Option<Fault>>) -> Self {
        let state_file = std::path::absolute(state_file).unwrap_or_else(|_| state_file.to_owned());
        // The manager creates the folder of its state file only when it first writes that.
        let own = state_file.ancestors().find(|folder| folder.is_dir()).map(Path::to_owned);
        let folders = own.into_iter().chain(SERVER_FOLDERS.map(PathBuf::from)).collect();
        Self { folders, free_min: config.manager.disk_free_min, every: observe_every(config.mail.fault_after), fault }
    }

    /// Runs until `shutdown`. It is a task of its own, because a stuck disk must not delay the other observations.
    pub(super) async fn run(self, shutdown: CancellationToken) {
        let work = async {
            loop {
                let fault = self.find_fault().await;
                self.fault.send_replace(fault);
                sleep(self.every).await;
            }
        };
        shutdown.run_until_cancelled(work).await;
    }

    async fn find_fault(&self) -> Option<Fault> {
        let was_low = self.fault.borrow().is_some();
        for folder in &self.folders {
            // Most machines lack the folders of the servers.
            let Some(space) = measure(folder.clone()).await else { continue };
            if space.is_low(self.free_min, was_low) {
                let Space { disk, size, free } = space;
                let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
                let [free, size] = [free, size].map(|bytes| ByteSize(bytes).display().si());
                let cause = format!("The disk of {} on {host} has {free} free, of {size}.", folder.display());
                // Managers that share a disk, as under Compose, share its notice. Each other disk gets its own.
                let id = format!("disk-{disk:x}");
                return Some(Fault::new(&id, Subject::Disk, "Disk space", &cause, REMEDY, now_ms()));
            }
        }
        None
    }
}

impl Space {
    fn is_low(self, free_min: Option<u64>, was_low: bool) -> bool {
        let limit = free_min.unwrap_or_else(|| self.default_limit());
        // Free space rises and falls with each log and temporary file. The margin keeps that from repeating the notice.
        let margin = if was_low { limit / 4 } else { 0 };
        self.free < limit.saturating_add(margin)
    }

    fn default_limit(self) -> u64 {
        // A small tmpfs never has `DEFAULT_LIMIT_BYTES_MIN` free, even if it is empty.
        (self.size / 5).clamp(DEFAULT_LIMIT_BYTES_MIN, DEFAULT_LIMIT_BYTES_MAX).min(self.size / 2)
    }
}

async fn measure(folder: PathBuf) -> Option<Space> {
    let counts = spawn_blocking(move || rustix::fs::statvfs(&folder)).await.ok()?.ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(counts.f_frsize);
    // Without a free inode, no file can be created. Some file systems, such as Btrfs, count no inodes.
    let lacks_inodes = counts.f_files > 0 && counts.f_favail == 0;
    let free = if lacks_inodes { 0 } else { bytes(counts.f_bavail) };
    Some(Space { disk: counts.f_fsid, size: bytes(counts.f_blocks), free })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn space(size_mb: u64, free_mb: u64) -> Space {
        Space { disk: 0, size: size_mb * MB, free: free_mb * MB }
    }

    #[test]
    fn the_default_limit_follows_the_size_of_the_disk() {
        for (size_mb, limit_mb) in [(64, 32), (700, 350), (1500, 400), (16_000, 3200), (2_000_000, 4000)] {
            assert!(!space(size_mb, limit_mb).is_low(None, false), "{size_mb}");
            assert!(space(size_mb, limit_mb - 1).is_low(None, false), "{size_mb}");
        }
    }

    #[test]
    fn the_setting_replaces_the_default_and_zero_turns_the_fault_off() {
        assert!(space(100_000, 40_000).is_low(Some(50_000 * MB), false));
        assert!(!space(100_000, 0).is_low(Some(0), true));
    }

    #[test]
    fn space_that_wobbles_around_the_limit_stays_low() {
        assert!(space(100_000, 4100).is_low(None, true));
        assert!(!space(100_000, 5000).is_low(None, true));
    }
}
