//! The settings of glibc's allocator for a process that scrapes.

/// Makes threads share their freed memory, and returns large blocks to the system. Call it before threads are started.
///
/// By default, glibc keeps up to 64 MiB for each thread that has read a large page. Ten sites at different limits took
/// a scraper to 277 MiB with an arena for each thread, and to 165 MiB with two.
pub fn limit_allocator() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "the allocator has no safe interface for its settings")]
    for (setting, value) in
        [(libc::M_ARENA_MAX, 2), (libc::M_MMAP_THRESHOLD, 2 << 20), (libc::M_TRIM_THRESHOLD, 8 << 20)]
    {
        // SAFETY: the function takes two numbers, and locks the allocator.
        unsafe { libc::mallopt(setting, value) };
    }
}
