//! Resources that somebody is about to remove, or restarts: they are kept stopped while their configuration
//! still says how they stop. That is no change of the configuration: if he does not come to its end, nothing
//! is left of it. What is removed without that gets at least the time for its stop that it had.

use crate::cleanup::{base, is_configured};
use crate::replica::Replica;
use crate::replica::status::Part;
use crate::{Bug, Cib, Node};
use rhapsody_cib::{duration, nvpair};
use std::collections::BTreeMap;

/// Until when each of them is kept stopped, by the monotonic clock.
#[derive(Default)]
pub(crate) struct Removals(BTreeMap<String, u64>);

impl Removals {
    pub fn deadline(&self) -> Option<u64> {
        self.0.values().min().copied()
    }
}

impl Node {
    /// Whoever removes them says so again and again, for as long as it takes.
    pub(crate) fn keep_stopped(&mut self, resources: Vec<String>, for_ms: u64) {
        let until = self.now.mono_ms + if self.has_bug(Bug::DeletesWhatRuns) { 0 } else { for_ms };
        let Some(dc) = &mut self.dc else { return };
        let mut new = false;
        for resource in resources {
            new |= dc.removals.0.insert(resource, until).is_none();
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
            dc.removals.0.retain(|id, _| ids.contains(&id.as_str()));
        }
    }

    /// Before the configuration changes, at every member. The plan gives a resource that is not configured the default
    /// time, and a stop that needs longer would get its node fenced.
    pub(crate) fn note_stop_timeouts(&mut self) {
        let Replica { held, status, stop_timeouts, .. } = &mut self.replica;
        let cib = &held.cib;
        let is_known = |id: &str| {
            let from = |part: &Part| part.resources.range(id.to_owned()..).any(|(name, _)| base(name) == id);
            status.parts.values().any(from)
        };
        let ops = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
        let stops = ops.filter(|e| cib.name(*e) == "op" && cib.attr(*e, "name") == Some("stop"));
        let configured = stops.filter_map(|op| {
            let id = cib.attr(cib.parent(cib.parent(op)?)?, "id")?;
            Some((id.to_owned(), duration::parse_ms(cib.attr(op, "timeout")?)?))
        });
        let mut noted: BTreeMap<String, u64> = configured.collect();
        stop_timeouts.retain(|id, _| !noted.contains_key(id) && is_known(id));
        stop_timeouts.append(&mut noted);
    }

    /// What was configured for the stop of a resource that is not configured any more; else 0.
    pub(super) fn last_stop_timeout_ms(&self, resource: &str) -> u64 {
        let noted = self.replica.stop_timeouts.get(base(resource)).copied();
        noted.filter(|_| !is_configured(&self.replica.held.cib, resource)).unwrap_or(0)
    }

    /// For the scheduler: a role that overrules all others.
    pub(crate) fn stop_removals(&self, cib: &mut Cib) {
        let Some(dc) = self.dc.as_ref().filter(|dc| !dc.removals.0.is_empty()) else { return };
        let all: Vec<_> = cib.resources().into_iter().flat_map(|all| cib.descendants(all)).collect();
        for resource in all {
            let Some(id) = cib.attr(resource, "id").filter(|id| dc.removals.0.contains_key(*id)) else {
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
