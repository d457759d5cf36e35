//! Turns the driver's calls of agents into runs of the executor, and their ends into results.

mod descriptions;
mod vetting;

use crate::agent::{self, AgentLocations, ExitConvention, Plan, described, fence, secrets};
use crate::executor::protocol::{KnownOperation, OperationResult, Run};
pub use descriptions::Descriptions;
use descriptions::Program;
use rhapsody_agents_run::exec::{Command, End, Finished};
use rhapsody_node::driver::Purpose;
use rhapsody_node::{Agent, Executed, FenceRequest, FenceResult, OpStatus, Operation, agent_name};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Runs of fence agents and metadata calls are numbered from here, so that they never collide with operations.
const FIRST_FENCE_RUN: u64 = 1 << 63;
/// The run numbers of a node process begin at its incarnation, shifted by this many bits. So they differ from those of
/// earlier node processes, whose runs may still be in progress.
const INCARNATION_SHIFT: u32 = 12;

/// The runs of resource and fence agents that this node process has requested.
pub struct Agents {
    locations: AgentLocations,
    /// The runs without a result, by run number. That of an operation is its id.
    running: BTreeMap<u64, Running>,
    /// The number of the latest run that was not an operation.
    last_number: u64,
    pub descriptions: Descriptions,
    /// Programs that have shown by their metadata that they are fence agents.
    fence_agents: BTreeSet<String>,
}

/// The purpose of a run, with the data that is needed to interpret its result.
enum Running {
    Operation(Tag),
    Fence {
        /// The number of the request.
        id: u64,
        agent: String,
        /// The device, if it has `lrm://` parameters.
        secrets_of: Option<String>,
    },
    /// The metadata of a program, which is then run as a fence agent.
    Vetting {
        agent: String,
        /// The run that starts if the check passes.
        pending: Box<Run>,
    },
    /// The metadata of a resource agent.
    Description {
        resource: Box<ActionResource>,
        /// The state of the agent's file before the call.
        program: Option<Program>,
    },
}

/// The executor stores this with a run, so that a later node process can interpret its result.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Tag {
    #[serde(rename = "reading")]
    convention: ExitConvention,
    #[serde(flatten)]
    purpose: Purpose,
    /// The resource, if it has `lrm://` parameters.
    #[serde(default)]
    secrets_of: Option<String>,
}

/// The next step of a call: a run for the executor, or a result for the driver.
#[derive(Debug)]
pub enum Step {
    Run(Box<Run>),
    /// The result of an operation. `never_started` is set if the system could not start the agent.
    Executed {
        executed: Executed,
        never_started: bool,
    },
    /// The result of the fence request `id`.
    Fenced {
        id: u64,
        result: FenceResult,
    },
    /// The description of a resource agent. Without `has_metadata`, it has only the name.
    Described {
        agent: Agent,
        has_metadata: bool,
    },
}

impl Agents {
    pub fn new(locations: AgentLocations, incarnation: u64) -> Agents {
        Agents {
            locations,
            running: BTreeMap::new(),
            last_number: FIRST_FENCE_RUN | ((incarnation << INCARNATION_SHIFT) & (FIRST_FENCE_RUN - 1)),
            descriptions: Descriptions::default(),
            fence_agents: BTreeSet::new(),
        }
    }

    pub fn locations(&self) -> &AgentLocations {
        &self.locations
    }

    /// Takes over the operations of an earlier node process. Returns the id and the purpose of each.
    /// A run without a valid [`Tag`], such as that of an alert, is not an operation and is skipped.
    pub fn adopt(&mut self, runs: &[KnownOperation]) -> Vec<(u64, Purpose)> {
        let mut operations = Vec::new();
        for run in runs.iter().filter(|run| run.id < FIRST_FENCE_RUN) {
            if let Ok(tag) = serde_json::from_str::<Tag>(&run.tag) {
                operations.push((run.id, tag.purpose.clone()));
                self.running.insert(run.id, Running::Operation(tag));
            }
        }
        operations
    }

    /// Fence agents of an earlier node process. They must be ended, because their target may have rejoined.
    pub fn orphans(runs: &[KnownOperation]) -> impl Iterator<Item = u64> {
        runs.iter().filter(|run| run.id >= FIRST_FENCE_RUN && run.result.is_none()).map(|run| run.id)
    }

    /// Begins an operation on a resource. The executor refuses to start it after `start_before_mono_ms`.
    pub fn execute(
        &mut self,
        operation: &Operation,
        purpose: Purpose,
        start_before_mono_ms: Option<u64>,
    ) -> Step {
        let (id, resource) = (operation.id, &operation.resource);
        let (plan, convention) = self.plan(operation);
        let command = match plan {
            Plan::Run(command) => *command,
            Plan::Immediate { status, rc, reason: exit_reason } => {
                let stderr = String::new();
                let executed = Executed { id, status, rc, exit_reason, stderr, exec_ms: 0, queue_ms: 0 };
                return Step::Executed { executed, never_started: false };
            }
        };
        let secrets_of = secrets::has_placeholder(&operation.params).then(|| resource.id.clone());
        let tag = Tag { convention, purpose, secrets_of };
        let run = Run {
            id,
            tag: serde_json::to_string(&tag).unwrap_or_default(),
            label: format!("{} of {} (operation {id})", operation.task, resource.id),
            command,
            start_before_mono_ms,
        };
        self.running.insert(id, Running::Operation(tag));
        Step::Run(Box::new(if resource.class == "stonith" { self.vet(&resource.agent, run) } else { run }))
    }

    /// Plans an operation. A reload uses the name that the agent's metadata has for that action.
    fn plan(&self, operation: &Operation) -> (Plan, ExitConvention) {
        if operation.task == described::RELOAD_AGENT
            && let Some(description) = self.descriptions.get(&operation.resource)
        {
            let reload = Operation { task: description.reload.clone(), ..operation.clone() };
            return agent::plan(&self.locations, &reload);
        }
        agent::plan(&self.locations, operation)
    }

    /// Begins the call of a fence agent.
    pub fn fence(&mut self, request: &FenceRequest) -> Step {
        let id = request.id;
        let command = match fence::request_command(&self.locations, request) {
            Ok(command) => command,
            Err(reason) => return Step::Fenced { id, result: FenceResult::NotRun { reason } },
        };
        let target = request.target.as_deref().unwrap_or("itself");
        let label = format!("{} of {} for {target}", request.action, request.device);
        let secrets_of = secrets::has_placeholder(&request.params).then(|| request.device.clone());
        let running = Running::Fence { id, agent: request.agent.clone(), secrets_of };
        let mut run = self.register_run(running, label, command);
        // 0 means that the request has no deadline.
        run.start_before_mono_ms = Some(request.exec_before_ms).filter(|at| *at > 0);
        Step::Run(Box::new(if request.action == "metadata" { run } else { self.vet(&request.agent, run) }))
    }

    /// Begins to read the metadata of a resource's agent.
    pub fn describe(&mut self, resource: ActionResource) -> Step {
        let name = agent_name(&resource);
        let Some(command) = described::metadata_command(&self.locations, &resource) else {
            return Step::Described { agent: Agent { name, ..Agent::default() }, has_metadata: false };
        };
        let program = Program::stat(&self.locations, &resource);
        let running = Running::Description { resource: Box::new(resource), program };
        Step::Run(Box::new(self.register_run(running, format!("meta-data of {name}"), command)))
    }

    /// Numbers a run that is not an operation, and records what it is for.
    fn register_run(&mut self, running: Running, label: String, command: Command) -> Run {
        self.last_number += 1;
        self.running.insert(self.last_number, running);
        Run { id: self.last_number, tag: String::new(), label, command, start_before_mono_ms: None }
    }

    /// The executor's run number for the driver's id of a call. A fence request has a separate one, whereas an
    /// operation runs under its own id.
    pub fn run_of(&self, call: u64) -> u64 {
        let is_call = |running: &Running| matches!(running, Running::Fence { id, .. } if *id == call);
        self.running.iter().find(|(_, running)| is_call(running)).map_or(call, |(run, _)| *run)
    }

    /// Interprets the result of a run. `None` for an unknown run, such as a fence agent of an earlier node process.
    pub fn finished(&mut self, id: u64, result: &OperationResult) -> Option<Step> {
        Some(match self.running.remove(&id)? {
            Running::Operation(tag) => self.operation_result(id, &tag, result),
            Running::Vetting { agent, pending } => return self.handle_vetting_result(agent, pending, result),
            Running::Fence { id, agent, secrets_of } => {
                if fence::is_metadata(&result.finished) {
                    self.fence_agents.insert(agent);
                }
                Step::Fenced { id, result: fence::to_result(&self.scrubbed(secrets_of.as_deref(), result)) }
            }
            Running::Description { resource, program } => {
                let described = described::read(&resource, &result.finished);
                let (agent, has_metadata) = (described.agent.clone(), result.finished.end == End::Exited(0));
                if has_metadata {
                    self.descriptions.add(*resource, program, described);
                }
                Step::Described { agent, has_metadata }
            }
        })
    }

    fn operation_result(&self, id: u64, tag: &Tag, result: &OperationResult) -> Step {
        let queue_ms = result.started_mono_ms.saturating_sub(tag.purpose.ordered_ms());
        let mut executed =
            agent::to_result(id, tag.convention, &self.scrubbed(tag.secrets_of.as_deref(), result), queue_ms);
        if result.lost {
            executed.status = OpStatus::Lost;
        } else if result.refused {
            executed.status = OpStatus::NotExecuted;
        }
        let never_started =
            executed.status == OpStatus::Done && matches!(result.finished.end, End::NotStarted(_));
        Step::Executed { executed, never_started }
    }

    /// The output of a run, without the local secrets of the resource `secrets_of`.
    fn scrubbed(&self, secrets_of: Option<&str>, result: &OperationResult) -> Finished {
        let mut finished = result.finished.clone();
        if let Some(resource) = secrets_of {
            secrets::scrub(&self.locations, resource, &mut finished);
        }
        finished
    }
}

#[cfg(test)]
mod tests;
