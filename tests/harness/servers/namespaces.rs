//! Namespaces of a test's own for processes and networks.

use libtest_mimic::Trial;

use super::{impossible, missing, programs};

/// The arguments with which `unshare` runs a program as the first process of a container.
pub const FIRST_PROCESS: [&str; 5] = ["--map-root-user", "--pid", "--fork", "--kill-child", "--mount-proc"];

/// Works like [`super::trial`], for a test that also needs the right to make such namespaces.
#[must_use]
#[track_caller]
pub fn trial(name: &str, programs: &[&str], test: impl FnOnce() + Send + 'static) -> Trial {
    let needed = [&["unshare", "nsenter", "mount"], programs].concat();
    let attempt = || programs::command("unshare").args(FIRST_PROCESS).args(["--net", "true"]).output();
    if missing(&needed).is_empty() && !attempt().is_ok_and(|output| output.status.success()) {
        return impossible(name, "the right to make namespaces: unshare --map-root-user --pid --fork --net");
    }
    super::trial(name, &needed, test)
}
