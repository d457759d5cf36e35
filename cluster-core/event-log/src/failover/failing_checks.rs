//! Remembers since when each health check has been failing. Clients lose a service then, and not only when the check has
//! failed often enough to cause a failover.

use crate::notice::{CHECK_FAILING, Notice};
use rhapsody_protocol::EventData;
use std::collections::{BTreeMap, BTreeSet};

/// By node and check.
#[derive(Debug, Default)]
pub(super) struct FailingChecks {
    streaks: BTreeMap<(String, String), Streak>,
    /// Those that have reached their limit. A start that does not pass either leaves the attribute as it is.
    down: BTreeSet<(String, String)>,
}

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
                let Some(Notice { id, reason, is_at_limit, .. }) = Notice::read(node, name, value.as_deref())
                else {
                    return;
                };
                let key = (node.clone(), id);
                self.down.remove(&key);
                self.down.extend(is_at_limit.then(|| key.clone()));
                let earlier = self.streaks.remove(&key);
                let Some(value) = value else { return };
                // The end of an earlier streak is not logged if its node was lost.
                let since_ms =
                    earlier.filter(|_| !value.starts_with("1/")).map_or(now_ms, |streak| streak.since_ms);
                self.streaks.insert(key, Streak { since_ms, reason });
            }
            // A check leaves its attribute behind when it stops.
            EventData::OperationDone { node, resource, operation, .. } if operation == "stop" => {
                self.streaks.remove(&(node.clone(), resource.clone()));
            }
            // A node's attributes go with it.
            EventData::ViewInstalled { members, anew, .. } => {
                self.down.retain(|(node, _)| {
                    members.contains(node) && !anew.iter().flatten().any(|new| new == node)
                });
            }
            _ => {}
        }
    }

    pub fn down(&self) -> impl Iterator<Item = &(String, String)> {
        self.down.iter()
    }

    pub fn get(&self, node: &str, check: &str) -> Option<&Streak> {
        self.streaks.get(&(node.to_owned(), check.to_owned()))
    }
}
