//! The programs that tests start.
//!
//! A test declares its programs with [`super::trial`], and is ignored where one is missing. A test that starts an
//! undeclared program fails, even where that program is installed.

use std::{
    cell::RefCell,
    collections::BTreeSet,
    env,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::Command,
    sync::Mutex,
};

use tempfile::TempDir;

/// The programs that need no declaration. The smallest Debian and macOS both have them.
pub const BASIC: &[&str] = &[
    "awk", "basename", "bash", "cat", "chmod", "cp", "cut", "date", "dirname", "env", "false", "grep", "head", "id",
    "ln", "ls", "mkdir", "mv", "readlink", "rm", "sed", "seq", "sh", "sleep", "sort", "tail", "tee", "touch", "tr",
    "true", "wc",
];

/// Where Debian keeps programs that are not on everyone's path.
const FURTHER_FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/local/sbin"];

/// The programs that [`missing`] has looked for. They count as declared outside the thread of a trial.
static DECLARED_FOR_PROCESS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

thread_local! {
    static DECLARED_FOR_THREAD: RefCell<Option<BTreeSet<String>>> = const { RefCell::new(None) };
}

/// Returns the programs that are not installed. A benchmark declares its programs with this call.
#[must_use]
pub fn missing<'a>(programs: &[&'a str]) -> Vec<&'a str> {
    DECLARED_FOR_PROCESS.lock().unwrap().extend(programs.iter().map(ToString::to_string));
    programs.iter().copied().filter(|program| find(program).is_none()).collect()
}

/// Returns a command that starts a declared program.
#[must_use]
pub fn command(name: &str) -> Command {
    Command::new(path(name))
}

/// Returns the path of a declared program.
#[must_use]
pub fn path(name: &str) -> PathBuf {
    assert_declared(name);
    find(name).unwrap_or_else(|| panic!("{name} is not installed"))
}

/// Returns a folder with links to the basic and the declared programs, as the `PATH` of a test's scripts.
///
/// Returns none without `SYMPHONY_REQUIRE_SERVERS`: on a user's machine, a program may be a wrapper that needs others.
pub(crate) fn restricted_path() -> Option<TempDir> {
    super::is_strict().then(link_allowed)
}

pub(super) fn declare_for_thread(programs: BTreeSet<String>) {
    DECLARED_FOR_THREAD.set(Some(programs));
}

pub(super) fn assert_declared(name: &str) {
    assert!(
        allowed().contains(name),
        "{name} is not declared: put the test into tests/system, and name the program in its `trial`"
    );
}

/// Returns the path of a program, if it is installed. It need not be declared, like the further tools of a server.
pub(super) fn find(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let folders = env::split_paths(&path).chain(FURTHER_FOLDERS.iter().map(PathBuf::from));
    // Debian's PostgreSQL programs on the path are slow wrappers.
    postgresql_folders()
        .into_iter()
        .chain(folders)
        .map(|folder| folder.join(name))
        .find(|program| is_executable(program))
}

/// Returns Debian's folders of PostgreSQL programs, one for each version, the latest first.
pub(super) fn postgresql_folders() -> Vec<PathBuf> {
    let versions = Path::new("/usr/lib/postgresql").read_dir().into_iter().flatten().flatten();
    let mut folders: Vec<_> = versions.map(|version| version.path().join("bin")).collect();
    folders.sort();
    folders.reverse();
    folders
}

fn is_executable(program: &Path) -> bool {
    program.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
}

fn allowed() -> BTreeSet<String> {
    let own = DECLARED_FOR_THREAD.with_borrow(Clone::clone);
    let mut programs = own.unwrap_or_else(|| DECLARED_FOR_PROCESS.lock().unwrap().clone());
    programs.extend(BASIC.iter().map(ToString::to_string));
    programs
}

fn link_allowed() -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    for name in allowed().iter().filter(|name| !name.contains('/')) {
        if let Some(program) = find(name) {
            symlink(program, folder.path().join(name)).expect("a link");
        }
    }
    folder
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic = "uname is not declared"]
    fn a_program_that_only_another_test_declares_is_refused() {
        assert!(missing(&["uname"]).is_empty());
        declare_for_thread(BTreeSet::new());
        let _ = command("uname");
    }

    #[test]
    fn a_script_finds_only_basic_and_declared_programs() {
        declare_for_thread(["uname".to_owned()].into());
        let folder = link_allowed();
        for (script, code) in [("ls", 0), ("uname", 0), ("printenv", 127)] {
            let output = Command::new("sh").args(["-c", script]).env("PATH", folder.path()).output().unwrap();
            assert_eq!(output.status.code(), Some(code), "{script}");
        }
    }
}
