//! Finds the services that use a path, for the report of a copy.

use super::this_host::read_host;
use crate::app::App;
use rhapsody_cib::Cib;
use rhapsody_inspect::files::{is_below, parent};
use rhapsody_inspect::spares::collect;
use rhapsody_inspect::spares::usage::PathUse;
use std::collections::BTreeSet;

/// The services that use one of the paths here, or did so in their last run. Call it on a blocking thread.
pub fn users_of(app: &App, cib: &Cib, paths: &[String]) -> BTreeSet<String> {
    let host = read_host(app, cib);
    let covers = |used: &PathUse, path: &str| {
        [&used.path, &used.target].into_iter().filter(|name| !name.is_empty()).any(|name| {
            let is_listed = used.entries.is_some() && name == parent(path);
            name == path || is_listed || (!used.contents.is_empty() && is_below(path, &[name]))
        })
    };
    let mut running = collect::describe_services(&host);
    running.retain(|_, usage| usage.paths.iter().any(|used| paths.iter().any(|path| covers(used, path))));
    let has_used = |id: &String| {
        host.records.get(id).is_some_and(|record| paths.iter().any(|path| record.has_input(path)))
    };
    let earlier = host.candidates.iter().map(|candidate| candidate.id.clone()).filter(has_used);
    running.into_keys().chain(earlier).collect()
}
