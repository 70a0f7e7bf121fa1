//! A wall clock that a test can step, for the processes that it starts. It uses libfaketime.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
};

use tempfile::TempDir;

use super::programs;

/// One hour, in seconds.
pub const HOUR: i64 = 3600;
/// One year, in seconds.
pub const YEAR: i64 = 365 * 24 * HOUR;

/// A clock that begins with the right time. The monotonic clock stays right.
#[derive(Debug)]
pub struct FakeClock {
    folder: TempDir,
    library: String,
}

impl FakeClock {
    /// The program that it needs.
    pub const PROGRAM: &str = "faketime";

    /// Starts a clock.
    #[must_use]
    pub fn start() -> Self {
        let output = programs::command(Self::PROGRAM).args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]).output();
        let library = String::from_utf8(output.expect("faketime runs").stdout).expect("a path").trim().to_owned();

        // PostgreSQL runs under another account.
        let folder = tempfile::tempdir().expect("a folder");
        fs::set_permissions(&folder, Permissions::from_mode(0o755)).expect("our own folder");

        let clock = Self { folder, library };
        clock.set_error(0);
        clock
    }

    /// Makes the clock wrong by this many seconds, at once.
    pub fn set_error(&self, seconds: i64) {
        let next = self.folder.path().join("next");
        fs::write(&next, format!("{seconds:+}\n")).expect("a file");
        fs::rename(next, self.folder.path().join("error")).expect("a file");
    }

    /// Returns the environment of a process that has this clock.
    #[must_use]
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        vec![
            ("LD_PRELOAD", self.library.clone()),
            ("FAKETIME_TIMESTAMP_FILE", self.folder.path().join("error").display().to_string()),
            ("FAKETIME_NO_CACHE", "1".to_owned()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
            ("NO_FAKE_STAT", "1".to_owned()),
        ]
    }
}
