//! What is deleted while it runs gets at least the time for its stop that it had.

use crate::Node;
use crate::cleanup::{base, is_configured};
use crate::replica::Replica;
use crate::replica::status::Part;
use rhapsody_cib::duration;
use std::collections::BTreeMap;

impl Node {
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
}
