//! Says which operation a recovery is waiting for, and when that times out.

use super::{Facts, List};
use rhapsody_scheduler::observe::Verdict;
use rhapsody_scheduler::{Cluster, Input};

/// A younger operation is simply under way.
const NOTABLE_S: i64 = 3;

pub(super) fn add(list: &mut List, facts: Facts) {
    let Cluster { config, observed, now } = facts.cluster;
    for primitive in config.units() {
        let id = config[primitive].name.as_str();
        let Some(pending) = observed[primitive].pending.filter(|it| it.interval_ms == 0) else { continue };
        let histories = observed[primitive].histories.iter().filter(|history| history.node == pending.node);
        let record = histories
            .flat_map(|history| observed.records(history))
            .find(|it| it.result == Verdict::Pending && it.task == pending.task);
        let Some(record) = record.filter(|it| it.time > 0 && now.saturating_sub(it.time) >= NOTABLE_S) else {
            continue;
        };
        let is_affected =
            |it: &&mut super::Condition| it.resources.iter().chain(&it.down).any(|other| other == id);
        let Some(problem) = list.problems.iter_mut().find(is_affected) else { continue };
        let (task, node, age_s) = (record.name(facts.cib), &config[pending.node].name, now - record.time);
        let meta = config.operation_meta(&Input::new(facts.cib, *now), primitive, task, 0, None);
        let timeout_s = meta.get("timeout").and_then(|ms| ms.parse::<u64>().ok()).map(|ms| ms.div_ceil(1000));
        let limit = timeout_s.map(|seconds| format!(", and times out after {seconds} s")).unwrap_or_default();
        problem.consequences.push(format!(
            "the cluster waits for the {task} of {id} on {node}, which has run for {age_s} s{limit}"
        ));
    }
}
