//! Reports a systemd unit that fails, or starts where it should be stopped.

use super::source::{Report, Source, is_readable};
use crate::systemd::subscription::{Change, Subscription};
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

/// systemd closes the connection when it executes itself again.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Default)]
pub struct Units {
    /// The unit of each resource, and the change to report.
    watches: BTreeMap<String, (String, Change)>,
    subscription: Option<Subscription>,
}

impl Source for Units {
    const THREAD: &'static str = "watch-units";
    type Target = (String, Change);

    fn watch(&mut self, resource: String, (unit, change): Self::Target) {
        self.subscription.take_if(|subscription| subscription.add(&unit).is_err());
        self.watches.insert(resource, (unit, change));
    }

    fn forget(&mut self, resource: &str) {
        if let Some(((unit, _), subscription)) = self.watches.remove(resource).zip(self.subscription.as_mut())
            && self.watches.values().all(|(other, _)| *other != unit)
        {
            subscription.remove(&unit);
        }
    }

    fn check(&mut self, report: &Report) -> Option<Instant> {
        let subscription = self.subscription.take();
        if self.watches.is_empty() {
            return None;
        }
        self.subscription = self.receive(subscription, report).ok();
        self.subscription.is_none().then(|| Instant::now() + RECONNECT_INTERVAL)
    }

    fn descriptors(&self) -> Vec<BorrowedFd<'_>> {
        self.subscription.iter().map(AsFd::as_fd).collect()
    }
}

impl Units {
    fn receive(&self, subscription: Option<Subscription>, report: &Report) -> anyhow::Result<Subscription> {
        let mut subscription = subscription
            .map_or_else(|| Subscription::open(self.watches.values().map(|(unit, _)| unit)), Ok)?;
        if is_readable(&subscription)
            && let Some((unit, change)) = subscription.receive()?
        {
            let state = if change == Change::Failed { "failed" } else { "active" };
            for (resource, _) in
                self.watches.iter().filter(|(_, watched)| watched.0 == unit && watched.1 == change)
            {
                report(resource, format!("{unit} changed to '{state}'"));
            }
        }
        Ok(subscription)
    }
}
