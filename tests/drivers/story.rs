//! A story: a cluster, and what happens to it.

use std::time::Duration;

use symphony_raft::Member;

/// The timeouts that the slowest work takes to fail.
pub(super) const SLOW_FAILURE_MAX: u32 = 6;

/// All members begin switched off.
pub(super) struct Story {
    pub(super) founders: Vec<Member>,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// Lets this many timeouts pass.
    Wait(f64),
    /// Waits until the cluster has done its duties, except for the alarms that take their time.
    Settle,
    /// Waits for those alarms too.
    AwaitAlarms,
    /// Numbers the members for [`Role::Seat`].
    TakeSeats,
    /// Lets the documented time of the alarms pass. If none shows then, this member dies, and the work must go on.
    TestSilence(Role),

    SetWork(Role, Work),
    /// Loses the datagrams in one direction.
    CutLink(Link),
    HealLink(Link),
    CutPower(Role),
    RestorePower(Role),
    /// Leaves out a member that is being replaced.
    RestorePowerOfAll,
    /// Restarts a member with a key that no other has.
    GiveWrongKey(Role),
    GiveRightKey(Role),
    /// Lets all saves of a running member fail, until its next start.
    BreakStorage(Role),
    /// Restarts a member if it runs.
    Restart(Role),
    /// Restarts a member again and again, each time after this many timeouts.
    BeginRestartLoop(Role, f64),
    EndRestartLoop(Role),

    WriteSetPoint,
    /// Lets the next work write the set-point in the first moment of its lease.
    WriteSetPointAtNextStart,

    /// Prepares a spare of the same kind and priority as this member. It is still switched off.
    ChooseSpareFor(Role),
    /// Calls `replace_member` on every node that runs.
    CallReplace,
    /// Repeats that call if the leader has forgotten it in a restart, as the alarm advises.
    FinishReplacement,
}

/// A member, as a story names it. An id would not do, because the two drivers elect different leaders.
#[derive(Clone, Copy, Debug)]
pub(super) enum Role {
    /// Seat 0 is the member that worked at [`Step::TakeSeats`]. The other voters follow, and then the witnesses.
    Seat(usize),
    /// The member whose output was on last.
    Worker,
    Spare,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Link {
    pub(super) from: Role,
    pub(super) to: Role,
}

/// How the work of a node behaves. That outlasts a restart.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Work {
    #[default]
    Healthy,
    /// It is healthy, and loads its timer after each step of this length.
    Steps(Duration),
    FailsAtOnce,
    /// It fails at once, and the program knows that beforehand.
    FailsSelfTest,
    /// It waits for a device for this many timeouts, and then fails.
    FailsAfter(u32),
    /// It keeps loading its timer, ignores a hand-over, and lets the watchdog expire.
    Hangs,
    /// The program drops its call. After a start, it sets `expects_work` and does not begin the call.
    NoCall,
}
