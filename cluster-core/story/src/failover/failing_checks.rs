//! Remembers since when each health check has been failing. Clients lose a service then, and not only when the check has
//! failed often enough to cause a failover.

use crate::notice::{CHECK_FAILING, Notice};
use rhapsody_protocol::EventData;
use std::collections::BTreeMap;

/// By node and check.
#[derive(Debug, Default)]
pub(super) struct FailingChecks(BTreeMap<(String, String), Streak>);

#[derive(Debug)]
pub(super) struct Streak {
    pub since_ms: u64,
    /// The latest reason.
    pub reason: String,
}

impl FailingChecks {
    pub fn observe(&mut self, data: &EventData, now_ms: u64) {
        match data {
            EventData::Attribute { node, name, value, .. } if name.starts_with(CHECK_FAILING) => {
                let Some(Notice { id, reason, .. }) = Notice::read(node, name, value.as_deref()) else {
                    return;
                };
                let key = (node.clone(), id);
                let earlier = self.0.remove(&key);
                let Some(value) = value else { return };
                // The end of an earlier streak is not logged if its node was lost.
                let since_ms =
                    earlier.filter(|_| !value.starts_with("1/")).map_or(now_ms, |streak| streak.since_ms);
                self.0.insert(key, Streak { since_ms, reason });
            }
            // A check leaves its attribute behind when it stops.
            EventData::OperationDone { node, resource, operation, .. } if operation == "stop" => {
                self.0.remove(&(node.clone(), resource.clone()));
            }
            _ => {}
        }
    }

    pub fn get(&self, node: &str, check: &str) -> Option<&Streak> {
        self.0.get(&(node.to_owned(), check.to_owned()))
    }
}
