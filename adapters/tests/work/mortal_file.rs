//! A state file whose writes can be made to fail: a link to a file in memory, which Linux can seal.
//!
//! At its first start and after a failed write, a node writes `STATE.new` and renames it. So the link waits there.

use std::{
    fs,
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::fs::symlink,
    },
    path::{Path, PathBuf},
};

use rustix::fs::{MemfdFlags, SealFlags, fcntl_add_seals, memfd_create};

pub(crate) struct MortalFile {
    next: PathBuf,
    files: Vec<OwnedFd>,
}

impl MortalFile {
    pub(crate) fn new(state: &Path) -> Self {
        let mut file = Self { next: state.with_extension("new"), files: Vec::new() };
        file.offer_next();
        file
    }

    pub(crate) fn die(&self) {
        // The node may have taken the link.
        let _ = fs::remove_file(&self.next);
        fs::create_dir_all(&self.next).unwrap();
        for file in &self.files {
            fcntl_add_seals(file, SealFlags::WRITE).unwrap();
        }
    }

    pub(crate) fn mend(&mut self) {
        fs::remove_dir(&self.next).unwrap();
        self.offer_next();
    }

    fn offer_next(&mut self) {
        let file = memfd_create(c"state", MemfdFlags::ALLOW_SEALING).unwrap();
        symlink(format!("/proc/self/fd/{}", file.as_raw_fd()), &self.next).unwrap();
        self.files.push(file);
    }
}
