//! Chooses the one node whose fencing would test the rest. A fencing is a crash, so any doubt withholds the advice.
//!
//! Acknowledgements do not count here: to accept a risk in a failure is no consent to it in a test.

use super::{ServiceFacts, Tested, lacks_fencing, lacks_takeover};
use crate::baseline::Baseline;
use crate::findings::code;
use crate::marks::{CHANGED_SINCE_START, FAILED_TESTS, LOCAL_DATA};
use crate::text::{list_with_and, quote};
use crate::unknowns;
use rhapsody_api::readiness::{FailureKind, Finding, Readiness};

/// Older probes do not show that the replicas have caught up, or that no file has changed.
const EVIDENCE_AGE_MAX_S: i64 = 120;
/// With one of these findings, a fenced node might not come back, or the others might not carry on.
const UNSAFE: [&str; 11] = [
    "outside-leader",
    "replica-behind",
    "replica-gap",
    "replica-unknown",
    "needs-replica",
    "unfenceable",
    "authkey",
    "key-differs",
    "corosync-conf",
    "enabled-at-boot",
    "no-fencing-wait",
];

/// A node, with the services that have an instance on it.
struct Target<'a> {
    node: &'a str,
    services: Vec<(&'a String, &'a ServiceFacts)>,
    /// The services that another node would take over.
    moved: Vec<&'a String>,
    primaries: Vec<&'a String>,
    replicas: Vec<&'a String>,
}

/// Returns the node, if one is advised, and the sentences.
pub fn next_test(base: &Baseline, readiness: &Readiness, tested: &Tested) -> (Option<String>, Vec<String>) {
    let is_failed_test = |text: &&String| {
        readiness.findings.iter().any(|it| it.text == **text && FAILED_TESTS.contains(&code(it)))
    };
    let doubts = unknowns(readiness);
    if tested.not_tested.is_empty() || !readiness.ready || !doubts.iter().all(is_failed_test) {
        return (None, Vec::new());
    }
    let opening = match tested.not_tested.len() {
        _ if !doubts.is_empty() => "After the repair",
        1 => "To test it",
        _ => "To test them",
    };
    match cluster_obstacle(base, readiness, tested).map_or_else(|| choose(base, readiness, tested), Err) {
        Ok(target) => (Some(target.node.to_owned()), target.sentences(base, opening)),
        Err(reason) => (None, vec![format!("No test is advised now, because {reason}.")]),
    }
}

/// With Pacemaker, `stonith test` would need --force, which also overrides its guards.
pub fn test_command(base: &Baseline, node: &str) -> String {
    match base.is_embedded {
        true => format!("rhapsody stonith test {} --really", quote(node)),
        false => format!("rhapsody stonith fence {}", quote(node)),
    }
}

fn cluster_obstacle(base: &Baseline, readiness: &Readiness, tested: &Tested) -> Option<String> {
    let (cluster, online) = (&base.state.cluster, base.state.fencing_targets());
    let (config, observed) = (&cluster.config, &cluster.observed);
    let has_failed_replica = |&it: &_| {
        config.is_promotable(it) && observed[it].fail_counts.iter().any(|count| count.effective > 0)
    };
    let probed_at = readiness.probed_at.unwrap_or_default();
    if !config.can_fence() {
        Some("fencing is off".to_owned())
    } else if let Some(node) = tested.nodes.keys().find(|node| !online.contains(*node)) {
        Some(format!("{node} is offline"))
    } else if let Some(finding) = readiness.findings.iter().find(|it| it.error || UNSAFE.contains(&code(it)))
    {
        Some(format!("of the finding [{}]", finding.id))
    } else if let Some(replica) = config.units().find(has_failed_replica) {
        Some(format!("{} has a failure that is not cleaned up", config[replica].name))
    } else if observed.nodes.iter().any(|node| node.maintenance) {
        Some("a node is in maintenance".to_owned())
    } else if !base.state.events.recoveries.is_empty() {
        Some("services are starting".to_owned())
    } else if base.site.now.saturating_sub(probed_at) > EVIDENCE_AGE_MAX_S {
        Some("that needs new probes; run 'rhapsody cluster check'".to_owned())
    } else {
        None
    }
}

/// The node with the least to lose, or the reason against that one if none may be fenced.
fn choose<'a>(base: &Baseline, readiness: &Readiness, tested: &'a Tested) -> Result<Target<'a>, String> {
    let mut targets: Vec<Target> = tested.nodes.keys().map(|node| Target::new(base, tested, node)).collect();
    targets.retain(|target| {
        lacks_fencing(&tested.nodes[target.node])
            || target.moved.iter().any(|name| lacks_takeover(&tested.services[*name]))
    });
    targets.sort_by_key(|target| (target.primaries.len(), target.moved.len(), target.services.len()));
    let mut first_obstacle = None;
    for target in targets {
        let Some(obstacle) = target.obstacle(base, readiness) else { return Ok(target) };
        first_obstacle.get_or_insert(obstacle);
    }
    Err(first_obstacle.unwrap_or_else(|| "those services run on no cluster node".to_owned()))
}

impl<'a> Target<'a> {
    fn new(base: &Baseline, tested: &'a Tested, node: &'a str) -> Target<'a> {
        let mut target = Target {
            node,
            services: Vec::new(),
            moved: Vec::new(),
            primaries: Vec::new(),
            replicas: Vec::new(),
        };
        for (name, facts) in &tested.services {
            let here = || {
                facts
                    .resources
                    .iter()
                    .filter_map(|id| base.services.get(id))
                    .filter(|it| it.nodes.contains(node))
            };
            let is_primary = here().any(|it| it.promoted.contains(node));
            target.services.extend(here().next().map(|_| (name, facts)));
            target.moved.extend((is_primary || here().any(|it| it.nodes.len() == 1)).then_some(name));
            target.primaries.extend(is_primary.then_some(name));
            target.replicas.extend((!is_primary && here().any(|it| !it.promoted.is_empty())).then_some(name));
        }
        target
    }

    fn obstacle(&self, base: &Baseline, readiness: &Readiness) -> Option<String> {
        let node = self.node;
        let failure = readiness.failures.iter().find(|it| it.kind == FailureKind::Node && it.name == node);
        if !failure.is_some_and(|it| it.lost.is_empty() && it.quorate && it.down == [node]) {
            return Some(format!("a service or the quorum needs {node}"));
        }
        self.services.iter().find_map(|(name, facts)| {
            let has = |kind: &str| {
                let is_its = |it: &Finding| facts.resources.iter().any(|id| it.id == format!("{kind}@{id}"));
                readiness.findings.iter().any(is_its)
            };
            // A reload has only shown that the running program takes the change, if it has shown that much.
            let is_untried_on_spare = facts.spares.values().flatten().any(|run| run.files_since > 0);
            if has(LOCAL_DATA) {
                Some(format!("{name} has data on the disk of {node}"))
            } else if has(CHANGED_SINCE_START) || (is_untried_on_spare && self.moved.contains(name)) {
                Some(format!(
                    "files of {name} have changed; run 'rhapsody cluster rehearse' at a quiet time first"
                ))
            } else if facts.resources.iter().any(|id| base.acknowledged.contains_key(id)) {
                Some(format!("the loss of {name} is acknowledged, so its spare is not checked"))
            } else {
                None
            }
        })
    }

    fn sentences(&self, base: &Baseline, opening: &str) -> Vec<String> {
        let node = self.node;
        let mut sentences = Vec::new();
        if !self.primaries.is_empty() {
            sentences.push(format!(
                "{node} is the primary of {}. Its fencing loses the writes that no replica has yet, and it may need its \
                 recipe's steps to rejoin.",
                list_with_and(&self.primaries)
            ));
        }
        if !self.replicas.is_empty() {
            sentences.push(format!(
                "{node} has a replica of {}. Writes that wait for it can stall, and it may need its recipe's steps to rejoin.",
                list_with_and(&self.replicas)
            ));
        }
        let command = test_command(base, node);
        let effect = match self.moved.is_empty() {
            true => String::new(),
            false => format!(", and interrupts {}", list_with_and(&self.moved)),
        };
        sentences.push(format!("{opening}, run '{command}' on another node at a quiet time."));
        let way_back = match base.state.members().contains(node) {
            true => "Unless the cluster starts at boot, start it there from a second shell".to_owned(),
            false => format!("Once it is up, run 'rhapsody resource cleanup {}'", quote(node)),
        };
        sentences.push(format!("That resets {node}{effect}. {way_back}. Then check again."));
        sentences
    }
}
