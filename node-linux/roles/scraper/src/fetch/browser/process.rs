//! A Chromium for one page, with a profile that is deleted afterwards.

use std::{
    env,
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::Stdio,
    sync::Once,
    time::Duration,
};

use rustix::process::{Pid, Signal, geteuid, kill_process_group};
use symphony_adapters::task;
use tokio::{
    process::{Child, Command},
    time::sleep,
};

use super::{NO_BYPASS, NO_PROXY, RenderError, devtools::DevTools};

/// Most memory of a browser's processes, in bytes, without the files that they map.
const BROWSER_MEMORY_MAX: u64 = 1024 * 1024 * 1024;

/// Time between two measurements of a browser's memory.
const MEASURE_EVERY: Duration = Duration::from_millis(200);

/// Attempts to delete a profile. A process that is being killed may still add a file.
const DELETE_ATTEMPTS: usize = 10;

const PROGRAMS: [&str; 4] = ["chromium", "chromium-browser", "google-chrome", "chrome-headless-shell"];

const DEFAULT_PATH: &str = "/usr/local/bin:/usr/bin:/bin";

/// Chromium reads commands from descriptor 3, writes to 4, and exits when they are closed.
const WITH_PIPES: &str = r#"exec "$0" "$@" 3<&0 4>&1 </dev/null >/dev/null"#;

/// deploy/compose/browser.Dockerfile repeats these.
const FLAGS: [&str; 11] = [
    "--headless",
    "--no-startup-window",
    "--no-first-run",
    "--disable-gpu",
    "--disable-extensions",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-crash-reporter",
    "--host-resolver-rules=MAP * ~NOTFOUND",
    "--webrtc-ip-handling-policy=disable_non_proxied_udp",
    "--force-webrtc-ip-handling-policy=disable_non_proxied_udp",
];

/// A browser. Dropping it kills its processes.
pub(super) struct Process {
    child: Child,
    profile: Profile,
}

struct Profile(PathBuf);

impl Process {
    /// Starts `program`, or else the installed Chromium.
    pub(super) fn start(program: Option<&str>) -> Result<(Self, DevTools), RenderError> {
        let path = env::var_os("PATH").unwrap_or_else(|| DEFAULT_PATH.into());
        let find = |name: &str| match name.contains('/') {
            true => Some(PathBuf::from(name)).filter(|file| file.is_file()),
            false => env::split_paths(&path).map(|folder| folder.join(name)).find(|file| file.is_file()),
        };
        let program = match program {
            Some(name) => find(name).ok_or_else(|| format!("there is no program {name:?}")),
            None => PROGRAMS.into_iter().find_map(find).ok_or_else(|| "no browser is installed".to_owned()),
        };
        let mut command = Command::new("/bin/sh");
        // The environment has the scraper's secrets.
        command.env_clear().env("PATH", &path).args(["-c", WITH_PIPES]).arg(program.map_err(RenderError::Missing)?);
        Self::spawn(command).map_err(|error| RenderError::Failed(format!("it cannot be started: {error}")))
    }

    /// Returns when the browser takes too much memory.
    pub(super) async fn memory_exceeded(&self) -> RenderError {
        let group = self.child.id();
        while task::blocking(move || memory_of(group?)).await.ok().flatten().unwrap_or_default() <= BROWSER_MEMORY_MAX {
            sleep(MEASURE_EVERY).await;
        }
        RenderError::Limit(BROWSER_MEMORY_MAX >> 20, "MiB of memory")
    }

    /// Adds to a failure the line of the browser's log that most likely tells why the browser has ended.
    pub(super) fn explain(&self, error: RenderError) -> RenderError {
        let RenderError::Failed(reason) = &error else { return error };
        let log = File::open(self.profile.log()).and_then(|log| io::read_to_string(io::Read::take(log, 64 * 1024)));
        let log = log.unwrap_or_default();
        match log.lines().find(|line| line.contains("FATAL") || line.contains("sandbox")).or(log.lines().last()) {
            Some(line) => {
                RenderError::Failed(format!("{reason}; it says: {:.300}", line.rsplit("] ").next().unwrap_or(line)))
            }
            None => error,
        }
    }

    fn spawn(mut command: Command) -> io::Result<(Self, DevTools)> {
        let folder = env::temp_dir().join(format!("symphony-browser-{:016x}", rand::random::<u64>()));
        DirBuilder::new().mode(0o700).create(&folder)?;
        let profile = Profile(folder.clone());
        command.env("HOME", &folder).env("TMPDIR", &folder).args(FLAGS).arg("--remote-debugging-pipe");
        // This home has no keychain, so Chrome would wait in a dialog: the first flag is for macOS, the second for Linux.
        command.args(["--use-mock-keychain", "--password-store=basic"]);
        command.arg(format!("--user-data-dir={}", folder.display()));
        command.arg(format!("--proxy-server={NO_PROXY}")).arg(format!("--proxy-bypass-list={NO_BYPASS}"));
        if geteuid().is_root() {
            static WARNING: Once = Once::new();
            WARNING.call_once(|| tracing::warn!("Chromium has no sandbox under root: run the scraper as another user"));
            command.arg("--no-sandbox");
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(profile.log())?);
        let mut process = Self { child: command.process_group(0).spawn()?, profile };
        let (input, output) =
            process.child.stdin.take().zip(process.child.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
        Ok((process, DevTools::from_pipes(input, output)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Nothing has waited for the child, so its id is still its own.
        if let Some(group) = self.child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process_group(group, Signal::KILL);
        }
    }
}

impl Profile {
    fn log(&self) -> PathBuf {
        self.0.join("stderr.log")
    }
}

impl Drop for Profile {
    fn drop(&mut self) {
        if !(0..DELETE_ATTEMPTS).any(|_| fs::remove_dir_all(&self.0).is_ok()) {
            tracing::warn!(folder = %self.0.display(), "the profile of a browser cannot be deleted");
        }
    }
}

/// Returns the memory of a process group in bytes. Blocks.
fn memory_of(group: u32) -> Option<u64> {
    let member_memory = |folder: &Path| {
        // proc_pid_stat(5): the name in brackets, the state, the parent and the group.
        let stat = fs::read_to_string(folder.join("stat")).ok()?;
        stat.rsplit_once(") ")?.1.split(' ').nth(2).filter(|id| id.parse() == Ok(group))?;
        let status = fs::read_to_string(folder.join("status")).ok()?;
        let lines = status.lines().filter_map(|line| line.split_once(':'));
        let sizes = lines.filter(|(name, _)| matches!(*name, "RssAnon" | "RssShmem" | "VmSwap"));
        Some(sizes.filter_map(|(_, size)| size.trim_end_matches("kB").trim().parse::<u64>().ok()).sum::<u64>() * 1024)
    };
    Some(fs::read_dir("/proc").ok()?.flatten().filter_map(|entry| member_memory(&entry.path())).sum())
}
