//! What a node does for each of its resources, for checkers: the crash of its process must not change it.

use crate::Node;
use crate::replica::shared::Shared;
use crate::replica::status::History;
use std::collections::BTreeMap;

/// One resource on one node. The default is one of which nothing is known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Tended {
    /// An operation runs or waits, so that the rest is about to change.
    pub is_busy: bool,
    history: Option<Shared<History>>,
    /// The keys of those that are run.
    monitors: Vec<String>,
    started_with: Option<BTreeMap<String, String>>,
}

impl Node {
    /// By resource.
    pub fn tended(&self) -> BTreeMap<String, Tended> {
        let local = &self.local;
        let mut all = BTreeMap::<String, Tended>::new();
        for (id, history) in &local.part.resources {
            all.entry(id.clone()).or_default().history = Some(history.clone());
        }
        for (id, key) in local.recurring.keys() {
            all.entry(id.clone()).or_default().monitors.push(key.clone());
        }
        for (id, started) in &local.started {
            all.entry(id.clone()).or_default().started_with = Some(started.params.clone());
        }
        for job in local.running.values().chain(local.queues.values().flatten()) {
            all.entry(job.intent.resource.id.clone()).or_default().is_busy = true;
        }
        all
    }
}
