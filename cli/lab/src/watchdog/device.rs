//! The behaviour of a Linux watchdog device with magic close, without I/O.
//!
//! Opening the device arms it, and each write restarts its timer. Closing it disarms it only if the last write
//! contained the character `V`.

use std::time::Duration;

use rustix::io::{Errno, Result};

// The low 16 bits of the `WDIOC_*` requests, which are the same on all architectures.
const GETSUPPORT: u16 = 0x5700;
const GETSTATUS: u16 = 0x5701;
const GETBOOTSTATUS: u16 = 0x5702;
const KEEPALIVE: u16 = 0x5705;
const SETTIMEOUT: u16 = 0x5706;
const GETTIMEOUT: u16 = 0x5707;
const GETTIMELEFT: u16 = 0x570a;
/// `WDIOF_SETTIMEOUT | WDIOF_MAGICCLOSE | WDIOF_KEEPALIVEPING`
const FEATURES: u32 = 0x8180;
/// The size of `struct watchdog_info`.
const INFO_BYTES: usize = 40;
const DEFAULT_TIMEOUT_S: u32 = 60;
const TIMEOUT_S_MAX: u32 = 65_535;

/// The timer of one watchdog. Its methods correspond to the system calls on the device file.
pub struct Device {
    timeout_s: u32,
    /// `None` while it is disarmed.
    remaining: Option<Duration>,
    is_open: bool,
    /// The last write contained `V`.
    may_disarm: bool,
}

impl Default for Device {
    fn default() -> Device {
        Device { timeout_s: DEFAULT_TIMEOUT_S, remaining: None, is_open: false, may_disarm: false }
    }
}

impl Device {
    /// The time until the timer expires, or `None` while it is disarmed.
    pub fn remaining(&self) -> Option<Duration> {
        self.remaining
    }

    /// Advances the timer. Returns true if it expires, which also disarms it.
    pub fn advance(&mut self, elapsed: Duration) -> bool {
        self.remaining = self.remaining.map(|remaining| remaining.saturating_sub(elapsed));
        self.remaining.take_if(|remaining| remaining.is_zero()).is_some()
    }

    /// Arms the timer. The device can be open only once at a time.
    pub fn open(&mut self) -> Result<()> {
        if self.is_open {
            return Err(Errno::BUSY);
        }
        self.is_open = true;
        self.may_disarm = false;
        self.feed();
        Ok(())
    }

    pub fn write(&mut self, bytes: &[u8]) {
        self.may_disarm = bytes.contains(&b'V');
        self.feed();
    }

    pub fn close(&mut self) {
        self.is_open = false;
        if self.may_disarm {
            self.remaining = None;
        } else {
            self.feed();
        }
    }

    /// Handles a `WDIOC_*` request, and returns the data for the caller. `WDIOC_SETOPTIONS` is not supported: it is
    /// declared as a read, so FUSE does not pass its argument.
    pub fn ioctl(&mut self, request: u16, argument: Option<u32>) -> Result<Vec<u8>> {
        let value = match request {
            GETSUPPORT => return Ok(watchdog_info()),
            // No fault is ever flagged.
            GETSTATUS | GETBOOTSTATUS => 0,
            KEEPALIVE => {
                self.feed();
                // Callers pass a null pointer, to which nothing can be copied.
                return Ok(Vec::new());
            }
            SETTIMEOUT => {
                self.timeout_s =
                    argument.filter(|seconds| (1..=TIMEOUT_S_MAX).contains(seconds)).ok_or(Errno::INVAL)?;
                self.feed();
                self.timeout_s
            }
            GETTIMEOUT => self.timeout_s,
            GETTIMELEFT => self.remaining.unwrap_or_default().as_secs() as u32,
            _ => return Err(Errno::NOTTY),
        };
        Ok(value.to_ne_bytes().to_vec())
    }

    fn feed(&mut self) {
        self.remaining = Some(Duration::from_secs(self.timeout_s.into()));
    }
}

/// Encodes `struct watchdog_info`, whose fields are `options`, `firmware_version` and `identity`.
fn watchdog_info() -> Vec<u8> {
    let firmware_version = 0_u32.to_ne_bytes();
    let mut info = [&FEATURES.to_ne_bytes()[..], &firmware_version, b"Rhapsody lab watchdog"].concat();
    info.resize(INFO_BYTES, 0);
    info
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open_device() -> Device {
        let mut device = Device::default();
        device.open().unwrap();
        device
    }

    #[test]
    fn a_second_open_fails() {
        assert_eq!(open_device().open(), Err(Errno::BUSY));
    }

    #[test]
    fn only_a_close_directly_after_v_disarms() {
        for (writes, expires) in [(&["V"][..], false), (&["V", "x"], true), (&[], true)] {
            let mut device = open_device();
            writes.iter().for_each(|text| device.write(text.as_bytes()));
            device.close();
            assert_eq!(device.advance(Duration::from_secs(60)), expires, "{writes:?}");
        }
    }

    #[test]
    fn an_invalid_timeout_leaves_the_previous_one_in_force() {
        let mut device = open_device();
        device.ioctl(SETTIMEOUT, Some(3)).unwrap();
        assert_eq!(device.ioctl(SETTIMEOUT, Some(0)), Err(Errno::INVAL));
        assert_eq!(device.ioctl(GETTIMEOUT, None).unwrap(), 3_u32.to_ne_bytes());
    }

    #[test]
    fn feeding_restarts_the_timeout_that_was_set() {
        let two_seconds = Duration::from_secs(2);
        let mut device = open_device();
        device.ioctl(SETTIMEOUT, Some(3)).unwrap();
        assert!(!device.advance(two_seconds));
        device.ioctl(KEEPALIVE, None).unwrap();
        assert!(!device.advance(two_seconds));
        assert!(device.advance(two_seconds));
        assert!(!device.advance(two_seconds), "an expired timer is disarmed");
    }
}
