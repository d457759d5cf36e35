//! A resource that is deleted while it runs keeps its stop timeout.

use super::Replica;
use super::status::NodeState;
use crate::resources::{base, is_configured};
use rhapsody_cib::duration;
use std::collections::BTreeMap;

impl Replica {
    /// Before the configuration changes, at every member. The transition gives a resource that is not configured the default
    /// time, and a stop that needs longer would get its node fenced.
    pub(super) fn note_stop_timeouts(&mut self) {
        let Replica { committed: held, status, stop_timeouts, .. } = self;
        let cib = &held.cib;
        let is_known = |id: &str| {
            let from =
                |state: &NodeState| state.resources.range(id.to_owned()..).any(|(name, _)| base(name) == id);
            status.nodes.values().any(from)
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
    pub fn last_stop_timeout_ms(&self, resource: &str) -> u64 {
        let noted = self.stop_timeouts.get(base(resource)).copied();
        noted.filter(|_| !is_configured(&self.committed.cib, resource)).unwrap_or(0)
    }
}
