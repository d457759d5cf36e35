//! One run in four is born old: its clocks and counters pass the limits of 31 or 32 bits while the faults happen.
//!
//! The age follows from the seed without a draw, so that it does not change the faults of a seed.

use rhapsody_node::driver::OWN_KEYS;

fn is_old(seed: u64) -> bool {
    seed % 4 == 1
}

/// The monotonic clock of a machine at its boot. An old one reaches 2^32 ms, or 49.7 days, within 30 s.
pub(super) fn mono_at_boot_ms(seed: u64) -> u64 {
    if is_old(seed) { ((1 << 32) / 1000 - seed / 4 % 30) * 1000 } else { 1000 }
}

/// The counters that the first node process of machine `m` finds in its executor.
pub(super) fn counters_at_boot(seed: u64, m: usize) -> Vec<(String, Vec<u8>)> {
    if !is_old(seed) {
        return Vec::new();
    }
    let limit: u64 = 1 << (30 + (seed / 4 + m as u64) % 3);
    let value = (limit - 1 - seed / 4 % 20).to_string().into_bytes();
    vec![("call-id".to_owned(), value.clone()), (format!("{OWN_KEYS}next_operation"), value)]
}
