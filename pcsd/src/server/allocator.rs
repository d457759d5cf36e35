//! Makes glibc return large blocks to the system.
//!
//! By default glibc raises its mmap threshold to the size of the first large block that is freed, and serves later ones
//! from its heaps. The 9 MiB of each password hash would then stay in the process.
#![allow(unsafe_code)]

/// Fixes the mmap and trim thresholds at 1 MiB, and limits the arenas. Call this before the first thread is started.
pub fn limit() {
    #[cfg(target_env = "gnu")]
    // SAFETY: these calls only set limits of the allocator.
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 1 << 20);
        libc::mallopt(libc::M_TRIM_THRESHOLD, 1 << 20);
        // An arena stays at its peak size, and short-lived threads would create up to eight arenas for each core.
        libc::mallopt(libc::M_ARENA_MAX, 3);
    }
}
