//! Follows the `ActiveState` of units, and reports those that fail or start.
//!
//! `LoadUnit` first resolves a unit's name to the path of its object. Then, and after each `PropertiesChanged` signal,
//! the unit's `Job` and `ActiveState` are requested. A job shows that a stop was requested, and so is no failure.
//!
//! These requests use [`Bus::send`], and their replies are recognized by serial. [`Bus::call`] would discard the
//! signals that arrive before the reply.

use super::bus::{Bus, MANAGER, UNIT_INTERFACE, unit_properties};
use super::message::Message;
use super::state::is_active;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd};

/// The position of the unit's name among the arguments of `JobRemoved`.
const JOB_REMOVED_UNIT: usize = 2;

pub struct Subscription {
    bus: Bus,
    /// The units by name.
    units: BTreeMap<String, Unit>,
}

struct Unit {
    /// The path of its object. `None` until systemd has resolved the name, which may be an alias.
    path: Option<String>,
    /// The serial of the latest request for its path or, once that is known, for its state.
    request_serial: u32,
    /// The serial of the latest request for its job, which precedes the request for its state.
    job_serial: Option<u32>,
    /// It has a job, or one has ended since its state was last read.
    has_job: bool,
    phase: Phase,
}

impl Unit {
    /// Sets `has_job` if the message shows that this unit has a job, or has just had one. `job_removed_for` is the path
    /// of the unit that the message is about, if it is a `JobRemoved` signal.
    fn record_job(&mut self, message: &Message, job_removed_for: Option<&str>) {
        // A quick stop is over before systemd reads the request for its job, so only `JobRemoved` shows it.
        let has_finished_job = job_removed_for.is_some() && job_removed_for == self.path.as_deref();
        let has_pending_job = self.job_serial.is_some_and(|serial| message.is_success_of(serial))
            && message.number().is_some_and(|job_id| job_id != 0);
        self.has_job |= has_finished_job || has_pending_job;
    }

    /// Requests the unit's `Job`, and then its `ActiveState`.
    fn request_state(&mut self, bus: &mut Bus) -> anyhow::Result<()> {
        let Some(path) = &self.path else { return Ok(()) };
        let job_serial = bus.send(unit_properties(path), "Get", &[UNIT_INTERFACE, "Job"])?;
        self.request_serial = bus.send(unit_properties(path), "Get", &[UNIT_INTERFACE, "ActiveState"])?;
        self.job_serial = Some(job_serial);
        Ok(())
    }

    /// Handles the reply with the unit's `ActiveState`.
    fn on_state(&mut self, reply: &Message) -> Option<Change> {
        let has_job = std::mem::take(&mut self.has_job);
        self.phase.advance(&reply.text().unwrap_or_default(), has_job)
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    /// The unit has failed without having been asked to stop.
    Failed,
    /// The unit has become active.
    Started,
}

/// The last `ActiveState` of a unit, as far as it matters for a [`Change`].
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
            // With a job, the change was requested. That is no failure even if the state is `failed`, because many
            // services exit with an error code when they are stopped. A unit that is already down cannot fail again.
            _ if has_job || *self == Phase::Down => (Phase::Down, None),
            "deactivating" => (Phase::Ending, None),
            "inactive" => (Phase::Down, None),
            // It has failed, or systemd restarts it.
            _ => (Phase::Down, Some(Change::Failed)),
        };
        *self = next;
        change
    }
}

impl Subscription {
    pub fn open<'a>(mut units: impl Iterator<Item = &'a str>) -> anyhow::Result<Subscription> {
        let mut bus = Bus::connect_to_systemd()?;
        bus.call(MANAGER, "Subscribe", &[])??;
        let mut subscription = Subscription { bus, units: BTreeMap::new() };
        units.try_for_each(|unit| subscription.add(unit))?;
        Ok(subscription)
    }

    /// Follows a unit, which counts as active until its state is known.
    pub fn add(&mut self, unit: &str) -> anyhow::Result<()> {
        if !self.units.contains_key(unit) {
            let request_serial = self.bus.send(MANAGER, "LoadUnit", &[unit])?;
            self.units.insert(
                unit.to_owned(),
                Unit { path: None, request_serial, job_serial: None, has_job: false, phase: Phase::Active },
            );
        }
        Ok(())
    }

    pub fn remove(&mut self, unit: &str) {
        self.units.remove(unit);
    }

    /// Reads one message. Returns the name of a unit that has changed, and how. An error reply is ignored, which
    /// leaves a failure of that unit to its recurring monitor.
    pub fn receive(&mut self) -> anyhow::Result<Option<(String, Change)>> {
        let message = self.bus.read_message()?;
        let changed_path = (message.member == "PropertiesChanged").then_some(&message.path);
        let job_removed_for =
            message.text_at(JOB_REMOVED_UNIT).filter(|_| message.member == "JobRemoved").map(object_path);
        for (name, unit) in &mut self.units {
            unit.record_job(&message, job_removed_for.as_deref());
            if message.is_success_of(unit.request_serial) {
                if unit.path.is_some() {
                    return Ok(unit.on_state(&message).map(|change| (name.clone(), change)));
                }
                // This is the reply to `LoadUnit`.
                unit.path = message.text();
                unit.request_state(&mut self.bus)?;
            } else if changed_path.is_some() && changed_path == unit.path.as_ref() {
                unit.request_state(&mut self.bus)?;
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
        // Each row is a sequence of `ActiveState`s of an active unit. `+job` marks those that come with a job.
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
