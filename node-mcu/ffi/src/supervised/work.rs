//! The leader's work on a supervised node.

use core::mem::MaybeUninit;

use symphony_raft::{Duration, Instant, supervised::Work};

use super::{change, running_mut, sy_supervised};
use crate::codes::sy_work_kind::*;

/// A time in which no other node works. Use it in the turn in which you got it.
#[repr(C)]
#[derive(Default)]
pub struct sy_lease {
    /// The time at which the hardware timer must switch the output off. The stop time is subtracted. It holds even if the
    /// work fails or hangs, and may have passed when your step is done.
    pub until_us: u64,
    /// The fencing token. Send it with every command to a device, and let the device refuse lower ones.
    pub token: u64,
    /// Whether the work starts with this step. Another node may have worked since the previous one.
    pub is_first: bool,
}

/// Returns SY_WORK_RUN and fills `lease`, or returns SY_WORK_SKIP or SY_WORK_STOP. Errors give SY_WORK_STOP too.
///
/// Ask in every turn of your loop, also while the node follows. A voter that has not asked yet, or not for two election
/// timeouts, leads only if no other can, and raises an alarm.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_work(
    node: Option<&mut sy_supervised>,
    now_us: u64,
    lease: Option<&mut MaybeUninit<sy_lease>>,
) -> i32 {
    let Some(filled) = lease.map(|lease| lease.write(sy_lease::default())) else { return SY_WORK_STOP as i32 };
    let now = Instant::from_micros(now_us);
    let kind = match running_mut(node).map_or(Work::Stop, |node| node.work(now)) {
        Work::Run(lease) => {
            let until = now + lease.remaining(now);
            *filled = sy_lease { until_us: until.as_micros(), token: lease.token().0, is_first: lease.is_first() };
            SY_WORK_RUN
        }
        Work::Skip => SY_WORK_SKIP,
        Work::Stop => SY_WORK_STOP,
    };
    kind as i32
}

/// Tells the node that you have cleared the output's timer, after SY_WORK_STOP or a failure. A successor then waits only for
/// the stop time, and not for the rest of the lease.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_work_stopped(node: Option<&mut sy_supervised>, now_us: u64) -> i32 {
    change(node, |node| node.work_stopped(Instant::from_micros(now_us)))
}

/// Ends the work, moves it to another member, and raises SY_ALARM_WORK_FAILED. This node tries again after a backoff, which
/// doubles from 1 to 64 of the longest election timeouts. Further calls during the backoff change nothing.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_work_failed(node: Option<&mut sy_supervised>, now_us: u64) -> i32 {
    change(node, |node| node.work_failed(Instant::from_micros(now_us)))
}

/// Tells the node whether it could do the work, for example whether a standby's sensor answers. While it could not, it leads
/// only if no other can, and both it and the leader raise an alarm. On a leader, one failed test moves the work, with the
/// backoff of sy_supervised_work_failed().
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_set_self_test(node: Option<&mut sy_supervised>, has_passed: bool) -> i32 {
    change(node, |node| node.set_self_test(has_passed))
}

/// Confirms that the work is alive for the next `patience_us`. Use it if the work can hang while the loop goes on.
///
/// When that time is over, the node hands over, raises SY_ALARM_WORK_HUNG, and campaigns again only after the next call. So
/// feed it on followers too. Without a first call, there is no such watchdog.
#[unsafe(no_mangle)]
pub extern "C" fn sy_supervised_feed_watchdog(node: Option<&mut sy_supervised>, now_us: u64, patience_us: u64) -> i32 {
    change(node, |node| node.feed_watchdog(Instant::from_micros(now_us), Duration::from_micros(patience_us)))
}
