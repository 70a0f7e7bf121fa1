//! How punctually Linux removes an address whose lifetime has ended.

use std::time::Duration;

/// Longest time from the end of an address's lifetime to its removal.
///
/// Linux looks for expired addresses at most once a second, and a change of any address moves that look
/// (`check_lifetime` in `net/ipv4/devinet.c`, `addrconf_verify_rtnl` in `net/ipv6/addrconf.c`). Its timer adds up to
/// 80 ms (`kernel/time/timer.c`, with HZ = 100). The rest is for the request and for the kernel's worker.
pub const REMOVAL_DELAY_MAX: Duration = Duration::from_millis(1250);

/// Longest lifetime for which that bound holds, in seconds. A timer is late by up to an eighth of its time, and the
/// kernel rounds it up by 0.25 s.
pub const LIFETIME_MAX: u32 = 6;

/// Longest time by which the kernel removes an address early: `ADDRCONF_TIMER_FUZZ_MINUS`, and a tick.
pub const REMOVAL_LEAD_MAX: Duration = Duration::from_millis(30);

/// Returns the longest lifetime, in seconds, with which an address is gone within `time`. Zero if there is none.
#[must_use]
pub fn lifetime_within(time: Duration) -> u32 {
    u32::try_from(time.saturating_sub(REMOVAL_DELAY_MAX).as_secs()).map_or(LIFETIME_MAX, |it| it.min(LIFETIME_MAX))
}
