//! The two clocks: monotonic time for timers and durations, and wall time for logs and date rules.
//!
//! The monotonic clock keeps running while the machine is suspended, so that the node notices the gap when it
//! resumes.

pub use rhapsody_host::now_ms as wall_ms;

/// Microseconds on the machine's monotonic clock (the same for all processes).
pub fn mono_us() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
    now.tv_sec as u64 * 1_000_000 + now.tv_nsec as u64 / 1_000
}

pub fn mono_ms() -> u64 {
    mono_us() / 1_000
}

/// Formats a time like `2026-11-20T21:16:00.123Z`.
pub fn utc(wall_ms: u64) -> String {
    let time = i64::try_from(wall_ms).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
    format!("{:.3}", time.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    #[test]
    fn utc_has_milliseconds() {
        assert_eq!(super::utc(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(super::utc(951_782_400_000), "2000-02-29T00:00:00.000Z");
        assert_eq!(super::utc(1_795_209_360_123), "2026-11-20T21:16:00.123Z");
    }
}
