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
        let clone = config.clone_of(primitive).filter(|_| !config[primitive].unique);
        let instances = config.primitives_of(clone.map_or(primitive, |(clone, _)| clone));
        let instances = instances.filter(|&other| config[other].name == config[primitive].name);
        instances.flat_map(|primitive| self.failed_operations(primitive, node, |_| true)).collect()
    }

    /// The failure for which `source` bans `banned` from the node. It may have happened on another node.
    pub(super) fn failure_behind(
        &self,
        source: &Source,
        banned: ResourceIdx,
        node: NodeIdx,
    ) -> Option<FailedOperation> {
        let config = &self.cluster.config;
        let (is_relevant, is_global): (fn(&Record) -> bool, bool) = match source {
            Source::Threshold { .. } => (|record| record.result == Verdict::Failed, false),
            Source::Failure(BanCause::HardError) => (|_| true, false),
            Source::Failure(BanCause::FailedStop) => {
                (|record| matches!(record.task, Task::Stop | Task::Demote), false)
            }
            Source::Failure(BanCause::FatalError) => (|record| record.rc == rc::NOT_CONFIGURED, true),
            Source::Failure(BanCause::OnFail(_)) => (|record| record.result == Verdict::Failed, true),
            _ => return None,
        };
        let latest = |node| {
            config
                .primitives_of(banned)
                .flat_map(|primitive| self.failed_operations(primitive, node, is_relevant))
                .last()
        };
        latest(node).or_else(|| config.node_indices().filter(|_| is_global).find_map(latest))
    }

    fn failed_operations(
        &self,
        primitive: ResourceIdx,
        node: NodeIdx,
        is_relevant: fn(&Record) -> bool,
    ) -> Vec<FailedOperation> {
        let (observed, doc) = (&self.cluster.observed, self.doc);
        let records =
            observed[primitive].history(node).into_iter().flat_map(|history| observed.records(history));
        let has_failed = |record: &&Record| {
            matches!(record.result, Verdict::Failed | Verdict::Unavailable) && record.task != Task::Notify
        };
        let read = |record: &Record| {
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
        };
        records.filter(has_failed).filter(|record| is_relevant(record)).map(read).collect()
    }
}
