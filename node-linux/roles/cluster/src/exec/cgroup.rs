//! A cgroup (version 2) for the program. One write kills all its processes, even those of other users.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use rustix::process::Pid;

/// A new cgroup below that of this process. It is removed when dropped, if it is empty.
pub(super) struct Cgroup {
    path: PathBuf,
}

impl Cgroup {
    /// Creates a cgroup, and moves `process` into it.
    pub(super) fn around(process: Pid) -> io::Result<Self> {
        let parent = own_folder().ok_or_else(|| io::Error::other("cgroup version 2 is not mounted"))?;
        let path = parent.join(format!("symphony-exec-{:08x}", rand::random::<u32>()));
        fs::create_dir(&path).map_err(|error| io::Error::other(format!("{}: {error}", parent.display())))?;
        let cgroup = Self { path };
        if !cgroup.path.join("cgroup.kill").exists() {
            return Err(io::Error::other("Linux is older than 5.14"));
        }
        fs::write(cgroup.path.join("cgroup.procs"), process.as_raw_nonzero().to_string())?;
        Ok(cgroup)
    }

    /// Returns a cgroup that another process has created.
    pub(super) fn at(path: PathBuf) -> Self {
        Self { path }
    }

    /// Returns whether it has a process that has not ended.
    pub(super) fn is_populated(&self) -> bool {
        fs::read_to_string(self.path.join("cgroup.events")).is_ok_and(|events| events.contains("populated 1"))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn kill(&self) -> io::Result<()> {
        fs::write(self.path.join("cgroup.kill"), "1")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // An empty cgroup that stays does no harm.
        let _ = fs::remove_dir(&self.path);
    }
}

/// Returns the folder of this process's cgroup: see cgroups(7) and proc_pid_mountinfo(5).
fn own_folder() -> Option<PathBuf> {
    let cgroups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = Path::new(cgroups.lines().find_map(|line| line.strip_prefix("0::"))?);
    let mounts = fs::read_to_string("/proc/self/mountinfo").ok()?;
    mounts.lines().rev().filter(|mount| mount.contains(" - cgroup2 ")).find_map(|mount| {
        let mut fields = mount.split(' ').skip(3);
        let root = fields.next()?;
        let mount_point = fields.next()?;
        Some(Path::new(mount_point).join(own.strip_prefix(root).ok()?))
    })
}
