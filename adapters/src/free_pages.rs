//! Memory that this process has freed, and its allocator still holds.

/// Returns those pages to the system. glibc by itself returns only the ones at the end of each of its arenas.
#[cfg_attr(all(target_os = "linux", target_env = "gnu"), expect(unsafe_code, reason = "glibc has no safe interface"))]
pub fn release() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    // SAFETY: the function takes a number, and locks the allocator.
    unsafe {
        libc::malloc_trim(0);
    }
}
