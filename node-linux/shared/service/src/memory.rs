//! The memory of this process: its peak, and the settings of glibc's allocator. By default, that allocator keeps up to
//! 64 MiB for each thread that has read a large page or price list.

/// Returns the largest resident set of this process so far. Linux's getrusage(2) would include the parent's.
#[cfg(not(target_os = "macos"))]
#[must_use]
pub fn peak_resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kilobytes: u64 = line.trim().trim_end_matches("kB").trim().parse().ok()?;
    Some(kilobytes * 1024)
}

/// Returns the largest resident set of this process so far.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "rustix lacks getrusage(2)")]
#[must_use]
pub fn peak_resident_bytes() -> Option<u64> {
    // SAFETY: zeros are a valid `rusage`, and the pointer is valid during the call.
    let usage = unsafe {
        let mut usage = std::mem::zeroed::<libc::rusage>();
        (libc::getrusage(libc::RUSAGE_SELF, &raw mut usage) == 0).then_some(usage)
    };
    usage?.ru_maxrss.try_into().ok()
}

/// Makes the allocator of this process return large blocks and free pages to the system.
pub fn return_freed_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    set(&[(libc::M_MMAP_THRESHOLD, 1 << 20), (libc::M_TRIM_THRESHOLD, 1 << 20)]);
}

/// Makes all threads share two arenas, which keep enough for the next page. Call it before threads are started.
///
/// Ten sites at different limits took a scraper to 277 MiB with an arena for each thread, and to 165 MiB with two.
pub fn share_freed_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    set(&[(libc::M_ARENA_MAX, 2), (libc::M_MMAP_THRESHOLD, 2 << 20), (libc::M_TRIM_THRESHOLD, 8 << 20)]);
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[expect(unsafe_code, reason = "the allocator has no safe interface for its settings")]
fn set(settings: &[(libc::c_int, libc::c_int)]) {
    for (setting, value) in settings {
        // SAFETY: the function takes two numbers, and locks the allocator.
        unsafe { libc::mallopt(*setting, *value) };
    }
}
