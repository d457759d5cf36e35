//! Only what is a fence agent is run as one.

use super::{Agents, Begun, FENCE_NUMBERS, Running};
use crate::agent::fence;
use crate::executor::protocol::{OperationResult, Run};
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::installed::is_own;
use rhapsody_node::Input;

impl Agents {
    /// No program is given an action or a parameter before it has described itself as a fence agent. One that has
    /// not is asked each time: it may have been mended.
    pub(super) fn vet(&mut self, agent: &str, mut run: Run) -> Begun {
        if !is_own(agent)
            && !self.fence_agents.contains(agent)
            && let Ok(command) = fence::metadata(&self.places, agent, run.command.timeout_ms)
        {
            // To ask a device does no harm, however late; to fence does.
            run.start_before_mono_ms.take_if(|_| run.id < FENCE_NUMBERS);
            self.next_fence += 1;
            self.running
                .insert(self.next_fence, Running::Vetting { agent: agent.to_owned(), then: Box::new(run) });
            let label = format!("metadata of {agent}");
            run = Run { id: self.next_fence, tag: String::new(), label, command, start_before_mono_ms: None };
        }
        Begun::Run(Box::new(run))
    }

    pub(super) fn vetted(
        &mut self,
        agent: String,
        then: Run,
        result: &OperationResult,
    ) -> (Option<Input>, Option<Run>) {
        if fence::is_metadata(&result.finished) {
            self.fence_agents.insert(agent);
            return (None, Some(then));
        }
        let mut result = result.clone();
        if matches!(result.finished.end, End::Exited(_)) {
            result.finished.end =
                End::Missing(format!("{agent} is not a fence agent: it returns no metadata"));
        }
        self.finished(then.id, &result)
    }
}
