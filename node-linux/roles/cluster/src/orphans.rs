//! Reaps the orphans that a node inherits as the first process of a container.

use std::{
    collections::BTreeSet,
    io,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use rustix::process::{Pid, WaitOptions, getpid, waitpid};
use tokio::{
    process::{Child, Command},
    signal::unix::{SignalKind, signal},
    time::sleep,
};

/// Time for the owner of a child to fetch its exit status. Until then, `first_zombie` keeps returning that child, and no
/// orphan behind it can be reaped.
const OWNER_TIME: Duration = Duration::from_millis(20);

/// The ids of all [`OwnChild`]ren.
static OWN: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());

/// A child whose exit status is left to its owner. Every child of a node must be one.
pub(crate) struct OwnChild {
    pub(crate) child: Child,
    id: u32,
}

impl OwnChild {
    pub(crate) fn spawn(command: &mut Command) -> io::Result<Self> {
        let mut own = own();
        let child = command.spawn()?;
        let id = child.id().unwrap_or_default();
        own.insert(id);
        Ok(Self { child, id })
    }
}

impl Drop for OwnChild {
    fn drop(&mut self) {
        own().remove(&self.id);
    }
}

/// Reaps orphans for ever. Returns at once if this is not the first process.
pub(crate) async fn reap() {
    if !getpid().is_init() {
        return;
    }
    let Ok(mut ends) = signal(SignalKind::child()) else { return };
    loop {
        while let Some(zombie) = first_zombie() {
            if !reap_unless_own(zombie) {
                sleep(OWNER_TIME).await;
            }
        }
        ends.recv().await;
    }
}

fn reap_unless_own(zombie: Pid) -> bool {
    let own = own();
    !own.contains(&zombie.as_raw_nonzero().get().cast_unsigned()) && waitpid(Some(zombie), WaitOptions::NOHANG).is_ok()
}

/// Returns a child that has ended, without reaping it.
#[expect(unsafe_code, reason = "rustix does not tell which child waitid(2) has found")]
fn first_zombie() -> Option<Pid> {
    // SAFETY: zeros are a valid `siginfo_t`, and the call either fills in a child's id or leaves that field zero.
    Pid::from_raw(unsafe {
        let mut info = std::mem::zeroed::<libc::siginfo_t>();
        libc::waitid(libc::P_ALL, 0, &raw mut info, libc::WEXITED | libc::WNOHANG | libc::WNOWAIT);
        info.si_pid()
    })
}

fn own() -> MutexGuard<'static, BTreeSet<u32>> {
    OWN.lock().unwrap_or_else(PoisonError::into_inner)
}
