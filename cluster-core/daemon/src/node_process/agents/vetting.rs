//! Runs a program as a fence agent only after it has described itself as one.

use super::{Agents, FIRST_FENCE_RUN, Running, Step};
use crate::agent::fence;
use crate::executor::protocol::{OperationResult, Run};
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::installed::is_own;

impl Agents {
    /// Returns `run`, or a metadata call that must precede it. A program that has failed the check is checked again
    /// each time, because it may have been fixed.
    pub(super) fn vet(&mut self, agent: &str, mut run: Run) -> Run {
        if is_own(agent) || self.fence_agents.contains(agent) {
            return run;
        }
        let Ok(command) = fence::metadata_command(&self.locations, agent, run.command.timeout_ms) else {
            return run;
        };
        // The check delays the run. An operation on a device is harmless when late, so only fencing keeps its
        // deadline.
        if run.id < FIRST_FENCE_RUN {
            run.start_before_mono_ms = None;
        }
        let vetting = Running::Vetting { agent: agent.to_owned(), pending: Box::new(run) };
        self.register_run(vetting, format!("metadata of {agent}"), command)
    }

    /// Handles the end of the metadata call: starts the pending run, or fails it.
    pub(super) fn handle_vetting_result(
        &mut self,
        agent: String,
        pending: Box<Run>,
        result: &OperationResult,
    ) -> Option<Step> {
        if fence::is_metadata(&result.finished) {
            self.fence_agents.insert(agent);
            return Some(Step::Run(pending));
        }
        let mut result = result.clone();
        if matches!(result.finished.end, End::Exited(_)) {
            result.finished.end =
                End::Missing(format!("{agent} is not a fence agent: it returns no metadata"));
        }
        self.finished(pending.id, &result)
    }
}
