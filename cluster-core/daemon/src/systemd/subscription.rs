//! Follows the `ActiveState` of units. No call waits for its reply, because that would drop the signals before it.

use super::bus::Bus;
use super::message::Object;
use super::state::is_active;
use super::unit::{MANAGER, SOCKET};
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd};

pub struct Subscription {
    bus: Bus,
    units: BTreeMap<String, Unit>,
}

struct Unit {
    /// `None` until systemd has resolved the name, which may be an alias.
    path: Option<String>,
    /// The serial of the latest call about this unit.
    call: u32,
    /// The serial of the latest request for its job, which precedes the request for its state.
    job_call: Option<u32>,
    /// It has a job, or one has ended since its state was last read.
    has_job: bool,
    phase: Phase,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    /// The unit has failed without having been asked to stop.
    Failed,
    Started,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Active,
    /// It is going down without a job.
    Ending,
    Down,
}

impl Phase {
    /// Moves to the phase of a new `ActiveState`, and returns the change to report.
    fn advance(&mut self, state: &str, has_job: bool) -> Option<Change> {
        let (next, change) = match state {
            _ if is_active(state) => (Phase::Active, (*self != Phase::Active).then_some(Change::Started)),
            // Many services end a stop with an exit code that systemd calls a failure.
            _ if has_job || *self == Phase::Down => (Phase::Down, None),
            "deactivating" => (Phase::Ending, None),
            "inactive" => (Phase::Down, None),
            _ => (Phase::Down, Some(Change::Failed)),
        };
        *self = next;
        change
    }
}

impl Subscription {
    pub fn open<'a>(mut units: impl Iterator<Item = &'a String>) -> anyhow::Result<Subscription> {
        let mut bus = Bus::connect(SOCKET.as_ref(), false)?;
        bus.call(MANAGER, "Subscribe", &[])??;
        let mut subscription = Subscription { bus, units: BTreeMap::new() };
        units.try_for_each(|unit| subscription.add(unit))?;
        Ok(subscription)
    }

    pub fn add(&mut self, unit: &str) -> anyhow::Result<()> {
        if !self.units.contains_key(unit) {
            let call = self.bus.send(MANAGER, "LoadUnit", &[unit])?;
            self.units.insert(
                unit.to_owned(),
                Unit { path: None, call, job_call: None, has_job: false, phase: Phase::Active },
            );
        }
        Ok(())
    }

    pub fn remove(&mut self, unit: &str) {
        self.units.remove(unit);
    }

    /// Reads one message. Returns a unit that has changed.
    pub fn receive(&mut self) -> anyhow::Result<Option<(String, Change)>> {
        let message = self.bus.next()?;
        let changed = (message.member == "PropertiesChanged").then_some(&message.path);
        // A quick stop is over before systemd reads the request for its job. The third argument of
        // `JobRemoved` is the unit's name.
        let finished = message.text_at(2).filter(|_| message.member == "JobRemoved").map(object_path);
        for (name, unit) in &mut self.units {
            unit.has_job |= finished.is_some() && finished == unit.path;
            if unit.job_call == Some(message.reply_serial) && message.error.is_none() {
                unit.has_job |= message.number().is_some_and(|job| job != 0);
            }
            let is_reply = unit.call == message.reply_serial && message.error.is_none();
            if is_reply && unit.path.is_some() {
                let state = message.text().unwrap_or_default();
                let has_job = std::mem::take(&mut unit.has_job);
                return Ok(unit.phase.advance(&state, has_job).map(|change| (name.clone(), change)));
            }
            if is_reply {
                unit.path = message.text();
            }
            if let Some(path) = unit.path.as_ref().filter(|path| is_reply || changed == Some(path)) {
                let object = Object { path, interface: "org.freedesktop.DBus.Properties", ..MANAGER };
                let mut get = |name| self.bus.send(object, "Get", &["org.freedesktop.systemd1.Unit", name]);
                (unit.job_call, unit.call) = (Some(get("Job")?), get("ActiveState")?);
            }
        }
        Ok(None)
    }
}

/// The path of a unit's object, escaped as sd_bus_path_encode(3) describes.
fn object_path(unit: &str) -> String {
    let escape = |(position, byte): (usize, u8)| {
        let is_plain = byte.is_ascii_alphabetic() || (position > 0 && byte.is_ascii_digit());
        if is_plain { char::from(byte).to_string() } else { format!("_{byte:02x}") }
    };
    format!("{}/unit/{}", MANAGER.path, unit.bytes().enumerate().map(escape).collect::<String>())
}

impl AsFd for Subscription {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.bus.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_names_its_unit_by_an_escaped_path() {
        assert_eq!(object_path("1a-b2.service"), "/org/freedesktop/systemd1/unit/_31a_2db2_2eservice");
    }

    #[test]
    fn a_requested_or_clean_stop_is_no_failure() {
        for (states, expected) in [
            ("active deactivating failed failed", &[Change::Failed][..]),
            ("deactivating+job failed", &[]),
            ("deactivating inactive", &[]),
            ("reloading+job active", &[]),
            ("inactive activating+job active failed", &[Change::Started, Change::Failed]),
        ] {
            let mut phase = Phase::Active;
            let changes = states
                .split(' ')
                .filter_map(|state| phase.advance(state.trim_end_matches("+job"), state.ends_with("+job")));
            assert_eq!(changes.collect::<Vec<_>>(), expected, "{states}");
        }
    }
}
