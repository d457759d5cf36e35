//! Keeps resources stopped while a command deletes or restarts them. The CIB is not changed, so an interrupted command
//! leaves nothing behind.

use super::{Context, Controller, Reads};
use crate::Cib;
use crate::coverage::cover;
use rhapsody_cib::nvpair;
use std::collections::BTreeMap;

/// The end of each lease on the monotonic clock, by resource and holder.
#[derive(Default)]
pub(crate) struct Removals(BTreeMap<(String, u64), u64>);

impl Removals {
    pub fn deadline(&self) -> Option<u64> {
        self.0.values().min().copied()
    }

    fn contains(&self, id: &str) -> bool {
        self.0.range((id.to_owned(), 0)..=(id.to_owned(), u64::MAX)).next().is_some()
    }
}

impl Controller {
    /// Creates or renews the leases. The command repeats the request for as long as it runs.
    pub(super) fn keep_stopped(
        &mut self,
        cx: &mut Context,
        resources: Vec<String>,
        for_ms: u64,
        holder: u64,
    ) {
        let until = cx.now.mono_ms + for_ms;
        let mut new = false;
        for resource in resources {
            new |= self.removals.0.insert((resource, holder), until).is_none();
        }
        if new {
            self.abort_transition(cx, "resources are to be stopped for a command");
        }
    }

    pub(super) fn tick_removals(&mut self, cx: &mut Context) {
        let now = cx.now.mono_ms;
        let before = self.removals.0.len();
        self.removals.0.retain(|_, until| now < *until);
        if self.removals.0.len() < before {
            self.abort_transition(cx, "nothing keeps resources stopped any longer");
        }
    }

    /// Drops the leases of deleted resources, so that they can be created again at once.
    pub fn forget_removed(&mut self, cx: &Reads) {
        let cib = cx.cib();
        if !self.removals.0.is_empty() {
            let ids: Vec<&str> = cib
                .resources()
                .into_iter()
                .flat_map(|all| cib.descendants(all))
                .filter_map(|e| cib.attr(e, "id"))
                .collect();
            self.removals.0.retain(|(id, _), _| ids.contains(&id.as_str()));
        }
    }

    /// Gives the leased resources a `target-role=Stopped` that overrides all others, in the scheduler's copy of the
    /// CIB.
    pub(super) fn stop_removals(&self, cib: &mut Cib) {
        if self.removals.0.is_empty() {
            return;
        }
        let all: Vec<_> = cib.resources().into_iter().flat_map(|all| cib.descendants(all)).collect();
        for resource in all {
            let Some(id) = cib.attr(resource, "id").filter(|id| self.removals.contains(id)) else {
                continue;
            };
            cover!(StoppedBeforeRemoval);
            let id = format!("{id}-removal");
            let set = cib.append(resource, "meta_attributes");
            cib.set_attr(set, "id", &id);
            cib.set_attr(set, "score", "INFINITY");
            nvpair::set(cib, set, "target-role", "Stopped");
        }
    }
}
