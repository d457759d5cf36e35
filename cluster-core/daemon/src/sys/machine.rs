//! Reads the machine's load and identity, and random bytes, from the kernel.

use rhapsody_host::Process;
use std::fs;
use std::os::unix::fs::MetadataExt;

/// The load average of the last minute, in percent of one processor.
pub fn load_percent() -> u32 {
    // The kernel reports a fixed-point number with 16 fractional bits.
    u32::try_from(rustix::system::sysinfo().loads[0].saturating_mul(100) >> 16).unwrap_or(u32::MAX)
}

pub fn random_bytes() -> [u8; 16] {
    let mut bytes = [0; 16];
    // The kernel's generator does not fail once the machine is up.
    getrandom::fill(&mut bytes).expect("the kernel gives random bytes");
    bytes
}

/// An id that differs between machines, and after each boot. A container has its host's boot id, so the start time of
/// its init and its pid namespace are mixed in.
pub fn boot_id() -> Option<[u8; 16]> {
    let uuid = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let kernel_id = u128::from_str_radix(&uuid.trim().replace('-', ""), 16).ok()?;
    let pid_namespace = fs::metadata("/proc/self/ns/pid").ok()?.ino();
    let init_started = Process::of(1)?.started;
    Some((kernel_id ^ (u128::from(init_started) << 64) ^ u128::from(pid_namespace)).to_be_bytes())
}
