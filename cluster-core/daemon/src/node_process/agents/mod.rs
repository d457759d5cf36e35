//! Which programs run for the machine, and what their ends mean to it.

mod descriptions;
mod vetting;

use crate::agent::{self, Places, Plan, Reading, described, fence, secrets};
use crate::clock;
use crate::executor::protocol::{Known, OperationResult, Run};
use crate::store::log_file;
pub use descriptions::Descriptions;
use descriptions::Program;
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_node::{
    Executed, FenceRequest, FenceResult, Input, OpStatus, Operation, agent_name, needs_agent,
};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Runs of fence agents are numbered from here, so that they never meet an operation's number.
const FENCE_NUMBERS: u64 = 1 << 63;
/// Between two tries of a fence device's monitor: some take one connection at a time.
const AGAIN_MS: u64 = 1_000;
/// Between two tries to start an agent, while the system lacks descriptors or memory.
const SPAWN_RETRY_MS: u64 = 200;
/// At this size agents.log is rotated; one older file is kept.
const LOG_BYTES_MAX: u64 = 8 << 20;

pub struct Agents {
    places: Places,
    running: BTreeMap<u64, Running>,
    next_fence: u64,
    pub descriptions: Descriptions,
    /// Results that the machine gets when it knows what their agent says: by the agent's name.
    held: Vec<(String, Executed)>,
    released: Vec<Input>,
    /// Stonith resources that were started on this node in this boot.
    devices: BTreeSet<String>,
    devices_changed: bool,
    /// Programs that have shown by their metadata that they are fence agents.
    fence_agents: BTreeSet<String>,
}

enum Running {
    Operation {
        tag: Tag,
        cancelled: bool,
        again: Option<Box<Again>>,
    },
    Fence {
        /// The machine's number for it.
        id: u64,
        agent: String,
        secrets_of: Option<String>,
    },
    /// What a program says about itself that is to be run as a fence agent then.
    Vetting {
        agent: String,
        then: Box<Run>,
    },
    /// What a resource agent says about itself.
    Description(Box<ActionResource>, Option<Program>),
}

/// An agent that could not be started is retried until its timeout. A fence device is also asked again when it fails, as
/// Pacemaker does.
struct Again {
    run: Run,
    tries: u32,
    /// On the monotonic clock: not when most of the time is used up.
    before: u64,
    /// The last time at which a failed attempt to start the agent is repeated.
    spawn_before: u64,
    /// Waits until then.
    due: Option<u64>,
}

/// What a later node process must know to understand the end of an operation.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Tag {
    reading: Reading,
    asked_mono_ms: u64,
    /// A stonith resource, and the task: whether it counts as started.
    #[serde(default)]
    device: Option<(String, String)>,
    /// The machine must know what the agent of this resource says before it gets the result.
    #[serde(default)]
    described: Option<ActionResource>,
    /// The resource, if it has `lrm://` parameters.
    #[serde(default)]
    secrets_of: Option<String>,
}

/// What to do now.
pub enum Begun {
    Run(Box<Run>),
    Answered(Box<Input>),
}

impl Agents {
    pub fn new(places: Places, incarnation: u64, devices: &str) -> Agents {
        Agents {
            places,
            running: BTreeMap::new(),
            // Not used by an earlier node process, whose runs may still be on their way.
            next_fence: FENCE_NUMBERS | (incarnation << 12 & (FENCE_NUMBERS - 1)),
            descriptions: Descriptions::default(),
            held: Vec::new(),
            released: Vec::new(),
            devices: devices.split(',').filter(|name| !name.is_empty()).map(str::to_owned).collect(),
            devices_changed: false,
            fence_agents: BTreeSet::new(),
        }
    }

    pub fn places(&self) -> &Places {
        &self.places
    }

    /// Operations of an earlier node process; their numbers.
    pub fn adopt(&mut self, known: &[Known]) -> Vec<u64> {
        let mut operations = Vec::new();
        for known in known.iter().filter(|known| known.id < FENCE_NUMBERS) {
            if let Ok(tag) = serde_json::from_str(&known.tag) {
                self.running.insert(known.id, Running::Operation { tag, cancelled: false, again: None });
                operations.push(known.id);
            }
        }
        operations
    }

    /// Fence agents of an earlier node process. Nobody would hear what they do, and to whom by then.
    pub fn orphans(known: &[Known]) -> impl Iterator<Item = u64> {
        known.iter().filter(|known| known.id >= FENCE_NUMBERS && known.result.is_none()).map(|known| known.id)
    }

    pub fn execute(&mut self, operation: &Operation) -> Begun {
        // Agents open the file for each line, so it can be renamed at any time.
        log_file::rotate(&self.places.surroundings.log_file, LOG_BYTES_MAX, 1);
        let resource = &operation.resource;
        let device = (resource.class == "stonith").then(|| (resource.id.clone(), operation.task.clone()));
        let probe = operation.task == "monitor" && operation.interval_ms == 0;
        if device.is_some() && probe && !self.devices.contains(&resource.id) {
            return answered(operation.id, OpStatus::Done, agent::rc::NOT_RUNNING, String::new());
        }
        let reload = self.descriptions.of(resource).filter(|_| operation.task == "reload-agent");
        let (plan, reading) = match reload {
            Some(described) => {
                let operation = Operation { task: described.reload.clone(), ..operation.clone() };
                agent::plan(&self.places, &operation)
            }
            None => agent::plan(&self.places, operation),
        };
        let command = match plan {
            Plan::Run(command) => *command,
            Plan::Answer { status, rc, reason } => {
                if let Some((name, task)) = &device {
                    self.note_device(name, task, rc == agent::rc::OK);
                }
                return answered(operation.id, status, rc, reason);
            }
        };
        let compared = resource.class == "ocf" && needs_agent(&operation.task, operation.interval_ms);
        let described = compared.then(|| resource.clone());
        let secrets_of = secrets::any(&operation.params).then(|| resource.id.clone());
        let tag = Tag { reading, asked_mono_ms: clock::mono_ms(), device, described, secrets_of };
        let active = matches!(operation.task.as_str(), "start" | "promote");
        let run = Run {
            id: operation.id,
            tag: serde_json::to_string(&tag).unwrap_or_default(),
            label: format!("{} of {} (operation {})", operation.task, resource.id, operation.id),
            command,
            start_before_mono_ms: Some(operation.exec_before_ms).filter(|at| active && *at > 0),
        };
        let again = Some(Box::new(Again::of(operation, &run)));
        self.running.insert(operation.id, Running::Operation { tag, cancelled: false, again });
        if resource.class == "stonith" { self.vet(&resource.agent, run) } else { Begun::Run(Box::new(run)) }
    }

    /// The machine wants this operation to end early; an answer if nothing runs just now.
    pub fn cancelled(&mut self, id: u64) -> Option<Input> {
        let Some(Running::Operation { cancelled, again, .. }) = self.running.get_mut(&id) else {
            return None;
        };
        *cancelled = true;
        again.as_ref()?.due?;
        self.running.remove(&id);
        let (status, rc) = (OpStatus::Cancelled, agent::rc::GENERIC);
        let exit_reason = String::new();
        Some(Input::Executed(Executed {
            id,
            status,
            rc,
            exit_reason,
            stderr: String::new(),
            exec_ms: 0,
            queue_ms: 0,
        }))
    }

    pub fn fence(&mut self, request: &FenceRequest) -> Begun {
        let id = request.id;
        let command = match fence::request(&self.places, request) {
            Ok(command) => command,
            Err(reason) => {
                let result = FenceResult::NotRun { reason };
                return Begun::Answered(Box::new(Input::Fenced { id, result }));
            }
        };
        self.next_fence += 1;
        let whom = request.target.as_deref().unwrap_or("itself");
        let label = format!("{} of {} for {whom}", request.action, request.device);
        let start_before_mono_ms = Some(request.exec_before_ms).filter(|at| *at > 0);
        let secrets_of = secrets::any(&request.params).then(|| request.device.clone());
        self.running.insert(self.next_fence, Running::Fence { id, agent: request.agent.clone(), secrets_of });
        let run = Run { id: self.next_fence, tag: String::new(), label, command, start_before_mono_ms };
        if request.action == "metadata" { Begun::Run(Box::new(run)) } else { self.vet(&request.agent, run) }
    }

    /// The executor's number for a running fence request.
    pub fn fence_run(&self, request: u64) -> Option<u64> {
        let is_it = |running: &Running| matches!(running, Running::Fence { id, .. } if *id == request);
        self.running.iter().find(|(_, running)| is_it(running)).map(|(run, _)| *run)
    }

    /// When a device is to be asked again.
    pub fn deadline(&self) -> Option<u64> {
        self.waiting().map(|(_, due)| due).min()
    }

    fn waiting(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.running.iter().filter_map(|(id, running)| match running {
            Running::Operation { again: Some(again), .. } => Some((*id, again.due?)),
            _ => None,
        })
    }

    /// A device whose turn it is again.
    pub fn due(&mut self) -> Option<Run> {
        let now = clock::mono_ms();
        let id = self.waiting().find(|(_, due)| now >= *due)?.0;
        let Some(Running::Operation { again, .. }) = self.running.get_mut(&id) else { return None };
        let again = again.as_mut()?;
        again.due = None;
        Some(again.run.clone())
    }

    /// The call that makes a resource agent describe itself, unless it has or is about to.
    fn describe(&mut self, resource: &ActionResource) -> Option<Run> {
        let name = agent_name(resource);
        let asked =
            |running: &Running| matches!(running, Running::Description(of, _) if agent_name(of) == name);
        if self.descriptions.of(resource).is_some() || self.running.values().any(asked) {
            return None;
        }
        let command = described::ask(&self.places, resource)?;
        self.next_fence += 1;
        let program = Program::of(&self.places, resource);
        self.running.insert(self.next_fence, Running::Description(Box::new(resource.clone()), program));
        let label = format!("meta-data of {name}");
        Some(Run { id: self.next_fence, tag: String::new(), label, command, start_before_mono_ms: None })
    }

    /// A result of an operation, or what lets results go that had to wait.
    fn hold(&mut self, resource: &ActionResource, executed: Executed) -> (Option<Input>, Option<Run>) {
        let name = agent_name(resource);
        let ask = self.describe(resource);
        let is_coming =
            |running: &Running| matches!(running, Running::Description(of, _) if agent_name(of) == name);
        if !self.running.values().any(is_coming) {
            return (Some(Input::Executed(executed)), ask);
        }
        self.held.push((name, executed));
        (None, ask)
    }

    fn described(
        &mut self,
        resource: ActionResource,
        program: Option<Program>,
        result: &OperationResult,
    ) -> Input {
        let described = described::read(&resource, &result.finished);
        let agent = described.agent.clone();
        // Who did not answer is asked again the next time.
        if result.finished.end == End::Exited(0) {
            self.descriptions.add(resource, program, described);
        }
        let (free, held) =
            std::mem::take(&mut self.held).into_iter().partition(|(name, _)| *name == agent.name);
        self.held = held;
        self.released
            .extend::<Vec<_>>(free.into_iter().map(|(_, executed)| Input::Executed(executed)).collect());
        Input::Agent(agent)
    }

    /// Results that had to wait, to be told after what [`finished`](Self::finished) gives.
    pub fn released(&mut self) -> Vec<Input> {
        std::mem::take(&mut self.released)
    }

    /// What should be known of an agent before it is needed.
    pub fn ask_beforehand(&mut self, operation: &Operation) -> Option<Run> {
        let matters =
            needs_agent(&operation.task, operation.interval_ms) && operation.resource.class == "ocf";
        if matters { self.describe(&operation.resource) } else { None }
    }

    /// The end of a run: what the machine is told, and what is to be run next.
    pub fn finished(&mut self, id: u64, result: &OperationResult) -> (Option<Input>, Option<Run>) {
        match self.running.remove(&id) {
            Some(Running::Operation { tag, cancelled, mut again }) => {
                let mut executed = self.read(id, &tag, result);
                if cancelled && executed.status != OpStatus::NotExecuted {
                    executed.status = OpStatus::Cancelled;
                } else if again.as_mut().is_some_and(|again| again.respawns(result) || again.wants(&executed))
                {
                    self.running.insert(id, Running::Operation { tag, cancelled, again });
                    return (None, None);
                }
                if let Some(resource) = &tag.described
                    && executed.status == OpStatus::Done
                    && self.descriptions.of(resource).is_none()
                {
                    return self.hold(resource, executed);
                }
                (Some(Input::Executed(executed)), None)
            }
            Some(Running::Vetting { agent, then }) => self.vetted(agent, *then, result),
            Some(Running::Fence { id, agent, secrets_of }) => {
                if fence::is_metadata(&result.finished) {
                    self.fence_agents.insert(agent);
                }
                (
                    Some(Input::Fenced {
                        id,
                        result: fence::read(&self.scrubbed(secrets_of.as_deref(), result)),
                    }),
                    None,
                )
            }
            Some(Running::Description(resource, program)) => {
                (Some(self.described(*resource, program, result)), None)
            }
            // Of an earlier life that asked for a fencing: the machine asks again if it still must.
            None => (None, None),
        }
    }

    fn read(&mut self, id: u64, tag: &Tag, result: &OperationResult) -> Executed {
        let queue_ms = result.started_mono_ms.saturating_sub(tag.asked_mono_ms);
        let queue_ms = if result.started_mono_ms == 0 { 0 } else { queue_ms };
        let mut executed =
            agent::read(id, tag.reading, &self.scrubbed(tag.secrets_of.as_deref(), result), queue_ms);
        if result.lost {
            executed.status = OpStatus::Lost;
        } else if result.refused {
            executed.status = OpStatus::NotExecuted;
        }
        if let Some((name, task)) = &tag.device {
            self.note_device(name, task, executed.status == OpStatus::Done && executed.rc == agent::rc::OK);
        }
        executed
    }

    fn scrubbed(&self, secrets_of: Option<&str>, result: &OperationResult) -> Finished {
        let mut finished = result.finished.clone();
        if let Some(resource) = secrets_of {
            secrets::scrub(&self.places, resource, &mut finished);
        }
        finished
    }

    fn note_device(&mut self, name: &str, task: &str, ok: bool) {
        self.devices_changed |= match task {
            "start" if ok => self.devices.insert(name.to_owned()),
            "stop" if ok => self.devices.remove(name),
            _ => false,
        };
    }

    /// The devices that are started, if that changed.
    pub fn devices_to_remember(&mut self) -> Option<String> {
        let changed = std::mem::take(&mut self.devices_changed);
        changed.then(|| self.devices.iter().map(String::as_str).collect::<Vec<_>>().join(","))
    }
}

impl Again {
    fn of(operation: &Operation, run: &Run) -> Again {
        let tries = operation.params.get("pcmk_monitor_retries").and_then(|n| n.trim().parse().ok());
        let before = clock::mono_ms() + operation.timeout_ms * 7 / 10;
        let tries = if operation.resource.class == "stonith" { tries.unwrap_or(2) } else { 1 };
        // The executor refuses a later activation, which would never count as a failure.
        let limit = run.start_before_mono_ms.map_or(u64::MAX, |at| at.saturating_sub(2 * SPAWN_RETRY_MS));
        let spawn_before = clock::mono_ms().saturating_add(operation.timeout_ms).min(limit);
        Again { run: run.clone(), tries, before, spawn_before, due: None }
    }

    fn respawns(&mut self, result: &OperationResult) -> bool {
        let now = clock::mono_ms();
        let never_ran = matches!(result.finished.end, End::NotStarted(_)) && !result.lost && !result.refused;
        self.due = (never_ran && now < self.spawn_before).then_some(now + SPAWN_RETRY_MS);
        self.due.is_some()
    }

    fn wants(&mut self, executed: &Executed) -> bool {
        let now = clock::mono_ms();
        let failed = executed.status == OpStatus::Done && executed.rc != agent::rc::OK;
        if !failed || self.tries < 2 || now >= self.before {
            return false;
        }
        self.tries -= 1;
        let left = self.run.command.timeout_ms.saturating_sub(executed.exec_ms + AGAIN_MS);
        self.run.command.timeout_ms = left.max(1);
        // To ask a device does no harm, however late.
        self.run.start_before_mono_ms = None;
        self.due = Some(now + AGAIN_MS);
        true
    }
}

fn answered(id: u64, status: OpStatus, rc: i32, exit_reason: String) -> Begun {
    let executed = Executed { id, status, rc, exit_reason, stderr: String::new(), exec_ms: 0, queue_ms: 0 };
    Begun::Answered(Box::new(Input::Executed(executed)))
}

#[cfg(test)]
mod tests;
