//! Finds the failed operations that caused a ban.

use super::Decision;
use crate::config::{NodeIdx, ResourceIdx, Task};
use crate::lower::Source;
use crate::observe::{BanCause, Record, Verdict, rc};
use smol_str::SmolStr;

/// A failed operation, as the history records it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailedOperation {
    pub resource: SmolStr,
    pub node: SmolStr,
    /// `probe`, `start`, `monitor`, ...
    pub operation: SmolStr,
    /// The agent's exit code.
    pub rc: i32,
    /// The `op-status`: 0 if the agent ran to its end.
    pub execution: i32,
    pub exit_reason: String,
    /// The lines of the agent's standard error that the history has kept.
    pub stderr: Vec<String>,
}

impl Decision<'_> {
    /// The failures of a primitive on a node that have not expired, oldest first.
    pub(super) fn failures(&self, primitive: ResourceIdx, node: NodeIdx) -> Vec<FailedOperation> {
        let config = &self.cluster.config;
        // The history of an anonymous instance may have been assigned to any other instance.
        let candidates = config.primitives_of(config.anonymous_clone_or_self(primitive));
        let instances = candidates.filter(|&instance| config[instance].name == config[primitive].name);
        let failures = self.failed_records(instances, node);
        failures.into_iter().map(|(instance, record)| self.failed_operation(instance, node, record)).collect()
    }

    /// The failure for which `source` bans `banned` from the node. It may have happened on another node.
    pub(super) fn failure_behind(
        &self,
        source: &Source,
        banned: ResourceIdx,
        node: NodeIdx,
    ) -> Option<FailedOperation> {
        let config = &self.cluster.config;
        if !matches!(source, Source::Threshold { .. } | Source::Failure(_)) {
            return None;
        }
        let latest_on = |node: NodeIdx| {
            let failures = self.failed_records(config.primitives_of(banned), node);
            let (primitive, record) = failures.into_iter().rfind(|(_, record)| can_cause(record, source))?;
            Some(self.failed_operation(primitive, node, record))
        };
        let bans_everywhere = matches!(source, Source::Failure(BanCause::FatalError | BanCause::OnFail(_)));
        match latest_on(node) {
            None if bans_everywhere => config.node_indices().find_map(latest_on),
            failure => failure,
        }
    }

    /// The failures in the histories of the primitives on a node, each with its primitive.
    fn failed_records(
        &self,
        primitives: impl Iterator<Item = ResourceIdx>,
        node: NodeIdx,
    ) -> Vec<(ResourceIdx, &Record)> {
        let observed = &self.cluster.observed;
        let mut failures = Vec::new();
        for primitive in primitives {
            let Some(history) = observed[primitive].history(node) else { continue };
            for record in observed.records(history) {
                if record.counts_as_failure() && record.task != Task::Notify {
                    failures.push((primitive, record));
                }
            }
        }
        failures
    }

    fn failed_operation(&self, primitive: ResourceIdx, node: NodeIdx, record: &Record) -> FailedOperation {
        let doc = self.doc;
        let text = |name| doc.attr(record.element, name).unwrap_or_default();
        FailedOperation {
            resource: self.name(primitive),
            node: self.cluster.config[node].name.clone(),
            operation: if record.is_probe() { "probe" } else { record.name(doc) }.into(),
            rc: record.rc,
            execution: record.execution(doc),
            exit_reason: text("exit-reason").to_owned(),
            stderr: text("rhapsody-stderr").lines().map(str::to_owned).collect(),
        }
    }
}

/// Whether a failure is of the kind that leads to a ban with this source.
fn can_cause(failure: &Record, source: &Source) -> bool {
    match source {
        Source::Threshold { .. } | Source::Failure(BanCause::OnFail(_)) => failure.result == Verdict::Failed,
        Source::Failure(BanCause::HardError) => true,
        Source::Failure(BanCause::FailedStop) => matches!(failure.task, Task::Stop | Task::Demote),
        Source::Failure(BanCause::FatalError) => failure.rc == rc::NOT_CONFIGURED,
        _ => false,
    }
}
