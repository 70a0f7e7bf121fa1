//! The settings of glibc's allocator. By default, it keeps up to 64 MiB for each thread that has read a large page or
//! price list.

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
