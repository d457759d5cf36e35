//! Watches monitored resources for signs of a failure: a process crashes, a unit fails, an address or a carrier is
//! lost. A clean stop is no event, because it may be the first half of a restart. Stopped units are watched for a
//! start.
//!
//! An event only makes the node run the resource's monitor early. A wrong event therefore costs one monitor, and a
//! missed one leaves the failure to the interval. Each source has its own thread, so that none delays another.

mod identify;
mod network;
mod processes;
mod source;
mod units;

use crate::systemd::subscription::Change;
use rhapsody_node::Operation;
use rhapsody_transition::ActionResource;
use source::{Report, Watcher};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use units::WatchedUnit;

pub struct ServiceEvents {
    processes: Watcher<processes::Processes>,
    network: Watcher<network::Network>,
    /// `None` without a systemd.
    units: Option<Watcher<units::Units>>,
    /// The stopped resources whose units are watched. Their deletion causes no operation, so it is checked
    /// periodically.
    stopped: BTreeSet<String>,
}

impl ServiceEvents {
    /// `report` is called with the resource and a description of the event.
    pub fn new(systemd_runs: bool, report: impl Fn(&str, String) + Send + Sync + 'static) -> ServiceEvents {
        let report: Report = Arc::new(report);
        ServiceEvents {
            processes: Watcher::new(report.clone()),
            network: Watcher::new(report.clone()),
            units: systemd_runs.then(|| Watcher::new(report)),
            stopped: BTreeSet::new(),
        }
    }

    /// Adjusts the watches to an operation that is about to run. A watch begins with the monitor and not with its
    /// result, so that an event during the run is seen.
    pub fn on_operation(&mut self, operation: &Operation) {
        match operation.task.as_str() {
            "monitor" if operation.interval_ms > 0 => self.watch(&operation.resource, &operation.params),
            // A probe. If the resource runs, its recurring monitor will replace this watch.
            "monitor" => self.watch_stopped(&operation.resource),
            "stop" => {
                self.forget(&operation.resource.id);
                self.watch_stopped(&operation.resource);
            }
            // These may replace the processes. The next monitor watches the resource again.
            "start" | "promote" | "demote" | "migrate_to" => self.forget(&operation.resource.id),
            _ => {}
        }
    }

    /// Watches a running resource for a failure.
    pub fn watch(&mut self, resource: &ActionResource, params: &BTreeMap<String, String>) {
        match (resource.class.as_str(), &mut self.units) {
            ("systemd" | "service", Some(units)) => {
                units.watch(&resource.id, WatchedUnit::new(&resource.agent, Change::Failed))
            }
            // Without systemd, `service` means an LSB script.
            ("ocf" | "lsb" | "service", _) => {
                let service = identify::Service::new(&resource.agent, instance_parameters(params));
                self.processes.watch(&resource.id, service);
                let values = instance_parameters(params).map(|(_, value)| value);
                let subjects: Vec<_> = values.filter_map(network::Subject::parse).collect();
                if !subjects.is_empty() {
                    self.network.watch(&resource.id, subjects);
                }
            }
            _ => {}
        }
    }

    /// Watches a stopped resource for a start, if it is a systemd unit.
    pub fn watch_stopped(&mut self, resource: &ActionResource) {
        if let ("systemd" | "service", Some(units)) = (resource.class.as_str(), &mut self.units) {
            units.watch(&resource.id, WatchedUnit::new(&resource.agent, Change::Started));
            self.stopped.insert(resource.id.clone());
        }
    }

    /// Ends the watches of the stopped resources for which `exists` is false.
    pub fn forget_deleted(&mut self, exists: impl Fn(&str) -> bool) {
        let deleted: Vec<String> = self.stopped.iter().filter(|id| !exists(id)).cloned().collect();
        for id in deleted {
            self.forget(&id);
        }
    }

    pub fn forget(&mut self, resource: &str) {
        self.stopped.remove(resource);
        self.processes.forget(resource);
        self.network.forget(resource);
        if let Some(units) = &self.units {
            units.forget(resource);
        }
    }
}

/// The parameters of an operation, without those that the cluster adds.
fn instance_parameters(params: &BTreeMap<String, String>) -> impl Iterator<Item = (&str, &str)> {
    let pairs = params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    pairs.filter(|(name, _)| !name.starts_with("CRM_meta_") && *name != "crm_feature_set")
}
