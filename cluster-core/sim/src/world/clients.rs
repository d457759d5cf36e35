//! Simulates the clients that change the configuration, and checks the responses that they get.

use super::{Event, World};
use crate::checks::Checks;
use rhapsody_cib::{Cib, nvpair, patch};
use rhapsody_node::Input;
use rhapsody_protocol::{ConfigVersion, CoreError, Request, Response};
use std::sync::Arc;

/// An edit of the configuration.
pub type Edit = Arc<dyn Fn(&mut Cib) + Send + Sync>;

impl World {
    /// Sends a client's request to node `m`, and returns the request's id.
    pub fn request(&mut self, m: usize, request: Request) -> u64 {
        let id = self.next_request;
        self.next_request += 1;
        self.drive(m, Input::Request { id, request });
        id
    }

    /// A client adds a marker property, which must never be lost once it is acknowledged.
    pub(super) fn client(&mut self, m: usize, tries: u32) {
        if self.machines[m].process.is_some() {
            self.change(m, |_| {});
        } else if tries > 0 && !self.faults_have_ended {
            let m = self.rng.below(self.plan.nodes as u64) as usize;
            self.after(700, Event::Client { m, tries: tries - 1 });
        }
    }

    /// Sends a change to node `m`, without retries. A marker property is added to it, so that the checks can see
    /// whether it survives. Returns the marker's name.
    pub fn change(&mut self, m: usize, edit: impl Fn(&mut Cib)) -> Option<String> {
        // Before its first quorum a node accepts changes alone, which is what `change_alone` is for.
        let process =
            self.machines[m].process.as_ref().filter(|process| !process.node().awaits_first_quorum())?;
        let old = process.node().configuration().clone();
        let (admin_epoch, epoch) = process.node().belief().config;
        let marker = format!("change-{}", self.next_request);
        let mut new = old.clone();
        edit(&mut new);
        let config = new.crm_config_mut();
        let set = new.children_named(config, "cluster_property_set").next()?;
        nvpair::set(&mut new, set, &marker, "1");
        let patch = patch::diff(&old, &new)?;
        self.pending_changes.insert((m, self.next_request), marker.clone());
        let base = ConfigVersion { admin_epoch, epoch };
        self.request(m, Request::Apply { patch, base, force: false, user: None, groups: Vec::new() });
        Some(marker)
    }

    /// Adds a resource on a node that knows of no quorum. No quorum has acknowledged it, so it may be lost.
    pub fn change_alone(&mut self, m: usize) {
        let process =
            self.machines[m].process.as_ref().filter(|process| process.node().awaits_first_quorum());
        let Some(node) = process.map(|process| process.node()) else { return };
        let (mut new, (admin_epoch, epoch)) = (node.configuration().clone(), node.belief().config);
        let resources = new.resources_mut();
        let resource = new.append(resources, "primitive");
        let id = format!("alone-{}", self.next_request);
        for (name, value) in [("id", &*id), ("class", "ocf"), ("provider", "heartbeat"), ("type", "Dummy")] {
            new.set_attr(resource, name, value);
        }
        let Some(patch) = patch::diff(node.configuration(), &new) else { return };
        let base = ConfigVersion { admin_epoch, epoch };
        self.request(m, Request::Apply { patch, base, force: false, user: None, groups: Vec::new() });
    }

    /// Retries a change until it is acknowledged. The edit must be idempotent, because a response may be lost.
    pub fn change_until_acknowledged(&mut self, edit: Edit) {
        let quorate = |m: &usize| self.machines[*m].process.as_ref().is_some_and(|p| p.node().is_quorate());
        let submitted = (0..self.plan.nodes).find(quorate).and_then(|m| self.change(m, &*edit));
        self.waiting_clients += 1;
        self.later(2000, move |world| {
            world.waiting_clients -= 1;
            if !submitted.is_some_and(|marker| world.checks.acknowledged.contains(&marker)) {
                world.change_until_acknowledged(edit);
            }
        });
    }

    /// Handles the response of node `m` to the request `id`.
    pub(super) fn reply(&mut self, m: usize, id: u64, response: Response) {
        let Some(marker) = self.pending_changes.remove(&(m, id)) else {
            return self.log_line(m, || format!("response: {response:?}"));
        };
        match response {
            Response::Applied { version } => {
                self.log_line(m, || {
                    format!("ACKNOWLEDGED {marker} as {}.{}", version.admin_epoch, version.epoch)
                });
                Checks::acknowledge(self, m, marker);
                let highest = &mut self.checks.highest_acknowledged;
                *highest = (version.admin_epoch, version.epoch).max(*highest);
            }
            Response::Error(CoreError::NotDurable { text }) => {
                self.log_line(m, || format!("{marker} was refused: {text}"));
                Checks::refused(self, m, &marker);
            }
            Response::Error(CoreError::NotReady { text } | CoreError::Uncertain { text }) => {
                self.log_line(m, || format!("{marker} is uncertain: {text}"));
                Checks::uncertain(self, m, &marker, &text);
            }
            Response::Error(CoreError::Timeout) => {
                self.log_line(m, || format!("{marker} got no reply in time"))
            }
            other => {
                self.log_line(m, || format!("{marker} was refused: {other:?}"));
                Checks::refused(self, m, &marker);
            }
        }
    }

    /// Runs a cleanup after the faults have ended, so that all resources may run again.
    pub(super) fn final_cleanup(&mut self) {
        if self.checks.had_final_crash {
            return;
        }
        self.checks.settled_since = None;
        let request = Request::Cleanup {
            resource: None,
            node: None,
            operation: None,
            interval_ms: None,
            strict: false,
        };
        if let Some(m) = (0..self.plan.nodes).find(|m| self.machines[*m].is_up()) {
            self.request(m, request);
        }
    }
}
