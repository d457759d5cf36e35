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
    /// The serial of the latest call about it.
    call: u32,
    is_active: bool,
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
            self.units.insert(unit.to_owned(), Unit { path: None, call, is_active: true });
        }
        Ok(())
    }

    pub fn remove(&mut self, unit: &str) {
        self.units.remove(unit);
    }

    /// Reads one message. Returns a unit that is no longer active, with its state.
    pub fn receive(&mut self) -> anyhow::Result<Option<(String, String)>> {
        let message = self.bus.next()?;
        let changed = (message.member == "PropertiesChanged").then_some(&message.path);
        for (name, unit) in &mut self.units {
            let is_reply = unit.call == message.reply_serial && message.error.is_none();
            if is_reply && unit.path.is_some() {
                let state = message.text().unwrap_or_default();
                let was_active = std::mem::replace(&mut unit.is_active, is_active(&state));
                return Ok((was_active && !unit.is_active).then(|| (name.clone(), state)));
            }
            if is_reply {
                unit.path = message.text();
            }
            if let Some(path) = unit.path.as_ref().filter(|path| is_reply || changed == Some(path)) {
                let object = Object { path, interface: "org.freedesktop.DBus.Properties", ..MANAGER };
                unit.call =
                    self.bus.send(object, "Get", &["org.freedesktop.systemd1.Unit", "ActiveState"])?;
            }
        }
        Ok(None)
    }
}

impl AsFd for Subscription {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.bus.as_fd()
    }
}
