//! Resources that somebody is about to remove, or restarts: they are kept stopped while their configuration
//! still says how they stop. That is no change of the configuration: if he does not come to its end, nothing
//! is left of it.

use crate::{Bug, Cib, Node};
use rhapsody_cib::nvpair;
use std::collections::BTreeMap;

/// Until when each of them is kept stopped by each holder, by the monotonic clock.
#[derive(Default)]
pub(crate) struct Removals(BTreeMap<(String, u64), u64>);

impl Removals {
    pub fn deadline(&self) -> Option<u64> {
        self.0.values().min().copied()
    }

    fn have(&self, id: &str) -> bool {
        self.0.range((id.to_owned(), 0)..=(id.to_owned(), u64::MAX)).next().is_some()
    }
}

impl Node {
    /// Whoever removes them says so again and again, for as long as it takes.
    pub(crate) fn keep_stopped(&mut self, resources: Vec<String>, for_ms: u64, holder: u64) {
        let until = self.now.mono_ms + if self.has_bug(Bug::DeletesWhatRuns) { 0 } else { for_ms };
        let Some(dc) = &mut self.dc else { return };
        let mut new = false;
        for resource in resources {
            new |= dc.removals.0.insert((resource, holder), until).is_none();
        }
        if new {
            self.abort_transition("resources are to be stopped for a command");
        }
    }

    pub(crate) fn tick_removals(&mut self) {
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return };
        let before = dc.removals.0.len();
        dc.removals.0.retain(|_, until| now < *until);
        if dc.removals.0.len() < before {
            self.abort_transition("nothing keeps resources stopped any longer");
        }
    }

    /// What is removed by now may be made again at once.
    pub(crate) fn forget_removed(&mut self) {
        let cib = &self.replica.held.cib;
        if let Some(dc) = self.dc.as_mut().filter(|dc| !dc.removals.0.is_empty()) {
            let ids: Vec<&str> = cib
                .resources()
                .into_iter()
                .flat_map(|all| cib.descendants(all))
                .filter_map(|e| cib.attr(e, "id"))
                .collect();
            dc.removals.0.retain(|(id, _), _| ids.contains(&id.as_str()));
        }
    }

    /// For the scheduler: a role that overrules all others.
    pub(crate) fn stop_removals(&self, cib: &mut Cib) {
        let Some(dc) = self.dc.as_ref().filter(|dc| !dc.removals.0.is_empty()) else { return };
        let all: Vec<_> = cib.resources().into_iter().flat_map(|all| cib.descendants(all)).collect();
        for resource in all {
            let Some(id) = cib.attr(resource, "id").filter(|id| dc.removals.have(id)) else {
                continue;
            };
            let id = format!("{id}-removal");
            let set = cib.append(resource, "meta_attributes");
            cib.set_attr(set, "id", &id);
            cib.set_attr(set, "score", "INFINITY");
            nvpair::set(cib, set, "target-role", "Stopped");
        }
    }
}
