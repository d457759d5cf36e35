//! Follows the runs and failures of this node's services in the CIB.

use super::{Record, Records};
use crate::reader::Reader;
use rhapsody_procedures::{Instance, View, default_watch_s};
use rhapsody_readiness::{Layout, checks};
use rhapsody_reports::core::CRASHED;
use std::collections::{BTreeMap, BTreeSet};

/// A run that is not on record yet.
pub struct Pending {
    pub id: String,
    pub mark: String,
    /// When it started by the CIB, in seconds since 1970.
    pub since_s: i64,
    pub watch_s: i64,
}

impl Pending {
    pub fn of(view: &View, instance: &Instance) -> Pending {
        Pending {
            id: instance.id.to_owned(),
            mark: mark(view, instance),
            since_s: view.running_since(instance),
            watch_s: default_watch_s(view.monitor_interval_ms(instance.primitive)) as i64,
        }
    }
}

/// Distinguishes the runs of a service on a node. It changes with a restart in place too.
fn mark(view: &View, instance: &Instance) -> String {
    format!("{} {}", view.running_since(instance), crash(view, instance).unwrap_or_default())
}

/// The mark of a crash that the regular monitor has yet to count. The service may be down, or still recovering.
fn crash<'a>(view: &'a View, instance: &Instance) -> Option<&'a str> {
    view.attribute(instance.node, &format!("{CRASHED}{}", instance.id))
}

/// Applies the failures, starts and stops on this node to the records.
pub fn follow(records: &mut Records, view: &View, here: &str) {
    let config = &view.cluster.config;
    let configured: BTreeSet<&str> =
        view.services().map(|primitive| config[primitive].name.as_str()).collect();
    records.retain(|id, _| configured.contains(id.as_str()));
    for failure in view.failures().into_iter().filter(|failure| failure.node == here) {
        let record = records.entry(failure.id.clone()).or_default();
        if record.counted_failure.replace(failure.time) == Some(failure.time) {
            continue;
        }
        record.end_proof();
        let has_failed =
            |task| view.attribute(here, &format!("fail-count-{}#{task}_0", failure.id)).is_some();
        if has_failed("start") || has_failed("promote") {
            record.failed_start = Some((failure.time, view.describe_failure(&failure)));
        }
    }
    let crashed =
        view.instances().filter(|instance| instance.node == here && crash(view, instance).is_some());
    for id in failing_checks(view, here).into_iter().chain(crashed.map(|instance| instance.id.to_owned())) {
        records.get_mut(&id).into_iter().for_each(Record::end_proof);
    }
    let running: BTreeMap<&str, i64> = view
        .instances()
        .filter(|instance| instance.node == here)
        .map(|instance| (instance.id, view.running_since(&instance)))
        .collect();
    for run in pending(records, view, here) {
        records.entry(run.id).or_default().was_watched = true;
    }
    let mut reader = None;
    for (id, record) in records {
        if let Some(since_s) = running.get(id.as_str()) {
            record.failed_start.take_if(|(at, _)| *at < *since_s);
        } else if let Some(run) = &mut record.run
            && !view.is_active_on(id, here)
            && run.mark.take().is_some()
        {
            run.stopped_ms = view.stopped_at(id, here).map(|seconds| seconds * 1000);
            let new_reader =
                || Reader::new(&Layout::new(&view.cib, rhapsody_host::unix_seconds() as i64).moving_paths);
            run.inputs.forget_transient(reader.get_or_insert_with(new_reader));
        }
    }
}

/// A check that fails open stays started, although its service does not run well.
fn failing_checks(view: &View, node: &str) -> BTreeSet<String> {
    let failing = checks::failing(&view.cib).into_iter();
    failing.filter(|check| check.is_down && check.node == node).map(|check| check.id).collect()
}

/// The runs on this node that are monitored, and that are not proved yet.
pub fn pending(records: &Records, view: &View, here: &str) -> Vec<Pending> {
    let is_new = |run: &Pending| {
        let recorded = records.get(&run.id).and_then(|record| record.run.as_ref());
        recorded
            .is_none_or(|recorded| recorded.mark.as_ref() != Some(&run.mark) || recorded.proved_ms.is_none())
    };
    let failing = failing_checks(view, here);
    let is_watched = |instance: &Instance| {
        instance.node == here
            && !failing.contains(instance.id)
            && crash(view, instance).is_none()
            && view.cluster.observed[instance.primitive].managed
            && view.is_monitored(instance)
    };
    let describe = |instance: Instance| {
        let mut run = Pending::of(view, &instance);
        // A failure that was ignored has restarted nothing.
        let failure = records.get(instance.id).and_then(|record| record.counted_failure);
        run.since_s = run.since_s.max(failure.unwrap_or(0));
        run
    };
    view.instances().filter(is_watched).map(describe).filter(is_new).collect()
}
