//! Prepares glibc's heap for a large CIB.
//!
//! A simulation touches about three times the size of its input, and would spend a quarter of its time in page faults.
#![allow(unsafe_code)]

const HUGE_PAGE_BYTES: usize = 2 << 20;
/// The prepared part of the heap is this many times the size of the input. Only what is touched takes memory.
const HEAP_FACTOR: usize = 4;
const HEAP_BYTES_MAX: usize = 256 << 20;

/// Asks the kernel for huge pages where the input and its tree will be. Nothing fails if it has none.
pub fn prepare(input_bytes: u64) {
    let input_bytes = usize::try_from(input_bytes).unwrap_or(usize::MAX);
    // Clearing a huge page costs more than the faults of a small input.
    if input_bytes >= HUGE_PAGE_BYTES {
        advise_huge_pages(input_bytes.saturating_mul(HEAP_FACTOR).min(HEAP_BYTES_MAX));
    }
}

#[cfg(target_env = "gnu")]
fn advise_huge_pages(bytes: usize) {
    // SAFETY: `mallopt` only sets limits of the allocator. The advice changes no content, and covers only whole huge
    // pages inside the block, which is freed once and never accessed.
    unsafe {
        // The block must come from the heap, and stay there when it is freed.
        libc::mallopt(libc::M_MMAP_MAX, 0);
        libc::mallopt(libc::M_TRIM_THRESHOLD, libc::c_int::MAX);
        let block = libc::malloc(bytes + HUGE_PAGE_BYTES);
        if !block.is_null() {
            let start = block.map_addr(|address| address.next_multiple_of(HUGE_PAGE_BYTES));
            libc::madvise(start, bytes - bytes % HUGE_PAGE_BYTES, libc::MADV_HUGEPAGE);
            libc::free(block);
        }
    }
}

#[cfg(not(target_env = "gnu"))]
fn advise_huge_pages(_bytes: usize) {}
