//! Checks a program before it is needed, so that a mistake does not wait for the first failover.

use std::{
    env,
    ffi::OsStr,
    fs::File,
    io::Read as _,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use rustix::fs::{Access, access};
use thiserror::Error;

/// The part of a script in which Linux looks for its interpreter, in bytes: see execve(2).
const HEAD_SIZE: u64 = 256;

/// Why a program cannot be started.
#[derive(Debug, Error)]
pub enum NotExecutable {
    /// The file is missing, or may not be executed.
    #[error("{} is not an executable file; check the name, PATH and the file's mode", .0.display())]
    File(PathBuf),
    /// The interpreter of a script is missing.
    #[error(
        "{} needs the interpreter {interpreter:?}, which is not an executable file; check its first line",
        script.display()
    )]
    Interpreter {
        /// The script.
        script: PathBuf,
        /// What follows `#!`.
        interpreter: PathBuf,
    },
}

/// Refuses a name that is neither an executable file nor the name of one in `PATH`.
pub fn check(name: &OsStr) -> Result<(), NotExecutable> {
    let found = if name.as_bytes().contains(&b'/') {
        Some(PathBuf::from(name)).filter(|path| is_executable(path))
    } else {
        let folders = env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
        env::split_paths(&folders).map(|folder| folder.join(name)).find(|path| is_executable(path))
    };
    let script = found.ok_or_else(|| NotExecutable::File(name.into()))?;
    match interpreter_of(&script) {
        Some(interpreter) if !is_executable(&interpreter) => Err(NotExecutable::Interpreter { script, interpreter }),
        _ => Ok(()),
    }
}

fn is_executable(path: &Path) -> bool {
    path.is_file() && access(path, Access::EXEC_OK).is_ok()
}

fn interpreter_of(script: &Path) -> Option<PathBuf> {
    let mut head = Vec::new();
    File::open(script).ok()?.take(HEAD_SIZE).read_to_end(&mut head).ok()?;
    let line = head.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let word = line.split(|byte| b" \t".contains(byte)).find(|word| !word.is_empty())?;
    Some(OsStr::from_bytes(word).into())
}
