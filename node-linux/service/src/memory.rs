//! The settings of the allocator.

/// Makes the allocator of this process return large blocks and free pages to the system.
///
/// After a large page or price list, glibc otherwise keeps up to 64 MiB for each thread that has read one.
pub fn return_freed_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "the allocator has no safe interface for its settings")]
    for setting in [libc::M_MMAP_THRESHOLD, libc::M_TRIM_THRESHOLD] {
        // SAFETY: the function takes two numbers, and locks the allocator.
        unsafe { libc::mallopt(setting, 1024 * 1024) };
    }
}
