//! Makes glibc return large blocks to the system.
//!
//! By default it raises its threshold for mappings to the size of the first large block that is freed, and takes later
//! ones from its heaps. The 9 MiB of each password hash then stayed in the process.
#![allow(unsafe_code)]

/// Call it before the first thread is started.
pub fn limit() {
    #[cfg(target_env = "gnu")]
    // SAFETY: these calls only set limits of the allocator.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 1 << 20);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 1 << 20);
        // Each arena keeps the most that it has ever held, and short-lived threads would open up to eight for each core.
        libc::mallopt(libc::M_ARENA_MAX, 3);
    }
}
