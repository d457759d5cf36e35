//! Released definitions that cannot change. Our programs do not use them.

use jiff02::tz::TimeZone;
use std::sync::{Mutex, PoisonError};

/// The local time zone as a type of jiff 0.2, from `TZ` or else from `/etc/localtime`. Each call reads the file again.
pub fn zone() -> TimeZone {
    // While the file is missing or half written, the last zone stays.
    static LAST: Mutex<Option<TimeZone>> = Mutex::new(None);
    if let Some(variable) = std::env::var_os("TZ") {
        let without_rule = || TimeZone::posix(&crate::time::with_default_rule(variable.to_str()?)).ok();
        return TimeZone::try_system().ok().or_else(without_rule).unwrap_or_else(TimeZone::system);
    }
    let read = std::fs::read("/etc/localtime").ok().and_then(|bytes| TimeZone::tzif("local", &bytes).ok());
    let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
    *last = read.or(last.take());
    last.clone().unwrap_or_else(TimeZone::system)
}

#[cfg(test)]
mod tests {
    use crate::time;

    #[test]
    fn the_released_zone_keeps_its_type_and_agrees_with_ours() {
        let released: jiff02::tz::TimeZone = time::zone();
        // A day in winter and a day in summer.
        for second in [1_800_000_000, 1_815_000_000] {
            assert_eq!(
                released.to_offset(jiff02::Timestamp::from_second(second).unwrap()).seconds(),
                time::local_zone().to_offset(jiff::Timestamp::from_second(second).unwrap()).seconds()
            );
        }
    }
}
