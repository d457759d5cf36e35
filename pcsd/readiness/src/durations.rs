//! Reads the durations of operations from the history, and warns about those that are close to their timeout.

use crate::checks;
use crate::probes::{GENERIC_ERROR, Obstacle};
use rhapsody_cib::Cib;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_scheduler::observe::{Verdict, without_instance};
use rhapsody_scheduler::{Cluster, Input};
use std::collections::{BTreeMap, BTreeSet};

/// An operation that has used this share of its timeout gets a warning.
const CLOSE_PERCENT: u64 = 80;
/// Shorter operations are not compared with their timeout.
const NOTABLE_MS: u64 = 500;

/// The recorded durations of successful operations, apart from probes.
#[derive(Default)]
pub struct Durations {
    /// The longest duration on any node, by primitive and operation.
    longest_ms: BTreeMap<String, BTreeMap<String, u64>>,
    /// A warning for each operation that came close to its timeout.
    pub findings: Vec<Condition>,
    /// Primitives whose start took longer than their current timeout.
    pub too_slow: BTreeMap<String, Obstacle>,
}

impl Durations {
    pub fn read(cib: &Cib, cluster: &Cluster) -> Durations {
        let Cluster { config, observed, now } = cluster;
        let input = Input::new(cib, *now);
        let mut durations = Durations::default();
        let service_checks =
            checks::checks(cib).filter(|(_, check)| checks::service_of(cib, *check).is_some());
        let waiting: BTreeSet<&str> = service_checks.map(|(id, _)| id).collect();
        for primitive in config.units() {
            let records = observed[primitive].histories.iter().flat_map(|history| observed.records(history));
            for record in records.filter(|record| record.result == Verdict::Done && !record.is_probe()) {
                let (id, task) = (config[primitive].name.as_str(), record.name(cib));
                // A check's start lasts for as long as it waits, perhaps for a backend. No start needs that time.
                if task == "start" && waiting.contains(id) {
                    continue;
                }
                let exec_time = cib.attr(record.element, "exec-time").and_then(|ms| ms.parse::<u32>().ok());
                let Some(took_ms) = exec_time.map(u64::from) else { continue };
                let by_task = durations.longest_ms.entry(id.to_owned()).or_default();
                let longest_ms = by_task.entry(task.to_owned()).or_default();
                *longest_ms = took_ms.max(*longest_ms);
                if took_ms >= NOTABLE_MS {
                    let meta =
                        config.operation_meta(&input, primitive, task, record.interval_ms.into(), None);
                    let timeout_ms = meta.get("timeout").and_then(|ms| ms.parse().ok()).unwrap_or(0);
                    durations.compare_with_timeout(id, task, record.interval_ms, took_ms, timeout_ms);
                }
            }
        }
        durations
    }

    /// Adds a warning if the operation came close to its timeout, and an obstacle if a start exceeded it. The fix
    /// suggests twice the measured time.
    fn compare_with_timeout(
        &mut self,
        id: &str,
        task: &str,
        interval_ms: u32,
        took_ms: u64,
        timeout_ms: u64,
    ) {
        if timeout_ms == 0 || took_ms * 100 < timeout_ms.saturating_mul(CLOSE_PERCENT) {
            return;
        }
        let (took_s, timeout_s) = (took_ms as f64 / 1000.0, timeout_ms as f64 / 1000.0);
        let problem = format!("{task} of {id} took {took_s:.1} s, and its timeout is {timeout_s} s");
        let interval =
            if interval_ms > 0 { format!(" interval={}s", interval_ms / 1000) } else { String::new() };
        let suggested_s = (2 * took_ms).div_ceil(1000);
        let fix =
            Advice::bare(format!("rhapsody resource update {id} op {task}{interval} timeout={suggested_s}s"));
        if task == "start" && took_ms > timeout_ms {
            let reason = Kind::StartFails.says(format!("the {problem}")).fix(fix.clone());
            self.too_slow.insert(id.to_owned(), Obstacle { rc: GENERIC_ERROR, reason });
        }
        self.findings.push(Kind::OperationTimeout.says(format!("The {problem}")).item(task).of(id).fix(fix));
    }

    /// The longest recorded duration of the operation, or 0 if there is none.
    pub fn longest_ms(&self, resource: &str, task: &str) -> u64 {
        let by_task = self.longest_ms.get(without_instance(resource));
        by_task.and_then(|by_task| by_task.get(task)).copied().unwrap_or(0)
    }
}
