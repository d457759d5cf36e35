//! Reads the durations of operations from the history, and warns about those that are close to their timeout.

use crate::probes::Obstacle;
use crate::settle::GENERIC_ERROR;
use rhapsody_api::readiness::Finding;
use rhapsody_cib::Cib;
use rhapsody_scheduler::observe::{Verdict, without_instance};
use rhapsody_scheduler::{Cluster, Input};
use std::collections::BTreeMap;

/// An operation that has used this share of its timeout gets a warning.
const CLOSE_PERCENT: u64 = 80;
/// Shorter operations are not compared with their timeout.
const NOTABLE_MS: u64 = 500;

/// The longest duration on any node, by primitive and operation.
#[derive(Default)]
pub struct Durations {
    longest_ms: BTreeMap<String, BTreeMap<String, u64>>,
    pub findings: Vec<Finding>,
    /// Primitives whose start took longer than their current timeout.
    pub too_slow: BTreeMap<String, Obstacle>,
}

impl Durations {
    pub fn read(cib: &Cib, cluster: &Cluster) -> Durations {
        let Cluster { config, observed, now } = cluster;
        let input = Input::new(cib, *now);
        let mut durations = Durations::default();
        for primitive in config.units() {
            let records = observed[primitive].histories.iter().flat_map(|history| observed.records(history));
            for record in records.filter(|record| record.result == Verdict::Done && !record.is_probe()) {
                let Some(ms) = cib.attr(record.element, "exec-time").and_then(|ms| ms.parse::<u32>().ok())
                else {
                    continue;
                };
                let (id, task, ms) = (&config[primitive].name, record.name(cib), u64::from(ms));
                let longest = durations.longest_ms.entry(id.to_string()).or_default().entry(task.to_owned());
                longest.and_modify(|longest| *longest = ms.max(*longest)).or_insert(ms);
                if ms >= NOTABLE_MS {
                    let meta =
                        config.operation_meta(&input, primitive, task, record.interval_ms.into(), None);
                    let timeout_ms = meta.get("timeout").and_then(|ms| ms.parse::<u64>().ok()).unwrap_or(0);
                    if timeout_ms > 0 && ms * 100 >= timeout_ms.saturating_mul(CLOSE_PERCENT) {
                        let finding = timeout_finding(id, task, record.interval_ms, ms, timeout_ms);
                        if task == "start" && ms > timeout_ms {
                            let fix = finding.fix.clone().unwrap_or_default();
                            let obstacle = Obstacle {
                                rc: GENERIC_ERROR,
                                text: finding.text.replacen("The", "the", 1),
                                fix,
                                fails_to_stop: false,
                            };
                            durations.too_slow.insert(id.to_string(), obstacle);
                        }
                        durations.findings.push(finding);
                    }
                }
            }
        }
        durations
    }

    /// The longest recorded duration of the operation, or 0 if there is none.
    pub fn longest_ms(&self, resource: &str, task: &str) -> u64 {
        self.longest_ms
            .get(without_instance(resource))
            .and_then(|tasks| tasks.get(task))
            .copied()
            .unwrap_or(0)
    }
}

/// The warning about an operation that took `ms`. Its fix suggests twice that time as the timeout.
fn timeout_finding(id: &str, task: &str, interval_ms: u32, ms: u64, timeout_ms: u64) -> Finding {
    let (took, timeout) = (ms as f64 / 1000.0, timeout_ms as f64 / 1000.0);
    let interval = if interval_ms > 0 { format!(" interval={}s", interval_ms / 1000) } else { String::new() };
    crate::findings::warning(
        format!("{task}-timeout@{id}"),
        format!("The {task} of {id} took {took:.1} s, and its timeout is {timeout} s"),
        format!("rhapsody resource update {id} op {task}{interval} timeout={}s", (2 * ms).div_ceil(1000)),
    )
}
