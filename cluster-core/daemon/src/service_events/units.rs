//! Reports a systemd unit that fails, or starts where it should be stopped.

use super::source::{Report, Source, is_readable};
use crate::systemd::subscription::{Change, Subscription};
use crate::systemd::unit;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

/// systemd closes the connection when it executes itself again.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(500);

/// A unit, and the change of its state that is to be reported.
#[derive(PartialEq)]
pub struct WatchedUnit {
    name: String,
    change: Change,
}

impl WatchedUnit {
    /// `agent` is the type of the resource, which may lack the `.service`.
    pub fn new(agent: &str, change: Change) -> WatchedUnit {
        WatchedUnit { name: unit::full_name(agent), change }
    }
}

#[derive(Default)]
pub struct Units {
    /// The watches by resource. Several resources may have the same unit.
    watches: BTreeMap<String, WatchedUnit>,
    /// It is dropped after any error, and opened again by the next check.
    subscription: Option<Subscription>,
}

impl Source for Units {
    const THREAD_NAME: &'static str = "watch-units";
    type Target = WatchedUnit;

    fn watch(&mut self, resource: String, unit: WatchedUnit) {
        self.subscription.take_if(|subscription| subscription.add(&unit.name).is_err());
        self.watches.insert(resource, unit);
    }

    fn forget(&mut self, resource: &str) {
        if let Some(unit) = self.watches.remove(resource)
            && let Some(subscription) = &mut self.subscription
            && self.watches.values().all(|other| other.name != unit.name)
        {
            subscription.remove(&unit.name);
        }
    }

    fn check(&mut self, report: &Report) -> Option<Instant> {
        if self.watches.is_empty() {
            self.subscription = None;
            return None;
        }
        self.subscription = self.receive(report).ok();
        self.subscription.is_none().then(|| Instant::now() + RECONNECT_INTERVAL)
    }

    fn descriptors(&self) -> Vec<BorrowedFd<'_>> {
        self.subscription.iter().map(AsFd::as_fd).collect()
    }
}

impl Units {
    /// Takes or opens the subscription, and handles one message if there is one. Returns the subscription.
    fn receive(&mut self, report: &Report) -> anyhow::Result<Subscription> {
        let mut subscription = match self.subscription.take() {
            Some(subscription) => subscription,
            None => Subscription::open(self.watches.values().map(|unit| unit.name.as_str()))?,
        };
        if is_readable(&subscription)
            && let Some((name, change)) = subscription.receive()?
        {
            self.report_change(&WatchedUnit { name, change }, report);
        }
        Ok(subscription)
    }

    fn report_change(&self, changed: &WatchedUnit, report: &Report) {
        let state = match changed.change {
            Change::Failed => "failed",
            Change::Started => "active",
        };
        for (resource, _) in self.watches.iter().filter(|(_, unit)| *unit == changed) {
            report(resource, format!("{} changed to '{state}'", changed.name));
        }
    }
}
