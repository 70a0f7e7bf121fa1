//! A small disk of a test's own, in a mount namespace that only the programs started there see.

use std::{
    fs::{self, File},
    io::{self, Read as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use libtest_mimic::Trial;
use symphony_test_support::wait_until;

use super::{impossible, process::Process, programs};

/// Programs that a disk needs.
pub const PROGRAMS: &[&str] = &["unshare", "nsenter", "mount"];

/// Works like [`super::trial`], for a test that also needs the right to mount a disk.
#[must_use]
#[track_caller]
pub fn trial(name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    let needed = [PROGRAMS, programs].concat();
    if super::missing(&needed).is_empty() && !Disk::can_be_had() {
        return impossible(name, "the right to mount a disk: unshare --mount --map-root-user");
    }
    super::trial(name, &needed, test)
}

/// A disk in memory, which is gone when this is dropped.
#[derive(Debug)]
pub struct Disk {
    /// Keeps the mount namespace.
    _keeper: Process,
    pid: u32,
    mount: PathBuf,
}

impl Disk {
    /// Returns whether this process may mount a disk.
    #[must_use]
    pub fn can_be_had() -> bool {
        let attempt = || programs::command("unshare").args(["--mount", "--map-root-user", "true"]).output();
        super::missing(PROGRAMS).is_empty() && attempt().is_ok_and(|output| output.status.success())
    }

    /// Creates the folder `mount`, and mounts a disk of this many bytes on it.
    #[must_use]
    pub fn mount(mount: &Path, bytes: usize) -> Self {
        fs::create_dir_all(mount).expect("a folder to mount on");
        let script =
            format!("mount -t tmpfs -o size={bytes} tmpfs \"$0\" && touch \"$0/mounted\" && exec sleep infinity");
        let mut keeper = programs::command("unshare");
        keeper.args(["--mount", "--map-root-user", "sh", "-c", &script]).arg(mount);
        let keeper = Process::start(&mut keeper, mount.with_extension("log"));
        let disk = Self { pid: keeper.id(), _keeper: keeper, mount: mount.to_owned() };
        let mounted = wait_until(|| disk.path().join("mounted").exists());
        assert!(mounted, "cannot mount a disk: {}", disk._keeper.log());
        disk
    }

    /// Returns the path of the disk within its namespace.
    #[must_use]
    pub fn mount_point(&self) -> &Path {
        &self.mount
    }

    /// Returns the path of the disk from outside its namespace.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        let inner = self.mount.strip_prefix("/").unwrap_or(&self.mount);
        PathBuf::from(format!("/proc/{}/root", self.pid)).join(inner)
    }

    /// Writes a script to `path` that runs `program` with the same arguments in the disk's namespace.
    pub fn write_program(&self, path: &Path, program: &str) {
        // Enter the working directory again: the inherited one belongs to the old namespace, which lacks the disk.
        let script = format!(
            "#!/bin/sh\nexec nsenter --preserve-credentials --user --mount --target {} -- \\\n\
             sh -c 'cd \"$0\" && exec \"$@\"' \"$PWD\" {program} \"$@\"\n",
            self.pid
        );
        fs::write(path, script).expect("a script");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a program");
    }

    /// Fills it to the last byte.
    ///
    /// # Panics
    /// If that fails for another reason than a full disk.
    pub fn fill(&self) {
        let mut file = File::create(self.filler()).expect("a file on the disk");
        for size in [4096, 1] {
            loop {
                match file.write(&vec![0; size]) {
                    Ok(1..) => {}
                    Ok(0) => break,
                    Err(error) if error.kind() == io::ErrorKind::StorageFull => break,
                    Err(error) => panic!("the disk cannot be filled: {error}"),
                }
            }
        }
    }

    /// Fills it until this many bytes are free.
    pub fn fill_until(&self, free: u64) {
        let counts = rustix::fs::statvfs(self.path()).expect("the size of the disk");
        let excess = (counts.f_bavail * counts.f_frsize).saturating_sub(free);
        let mut file = File::options().create(true).append(true).open(self.filler()).expect("a file on the disk");
        io::copy(&mut io::repeat(0).take(excess), &mut file).expect("room on the disk");
    }

    /// Gives the space back.
    ///
    /// # Panics
    /// If it was not full.
    pub fn free(&self) {
        fs::remove_file(self.filler()).expect("the filler file exists");
    }

    fn filler(&self) -> PathBuf {
        self.path().join("filler")
    }
}
