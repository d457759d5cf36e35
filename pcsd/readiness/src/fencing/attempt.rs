//! Predicts whether the remaining nodes can fence a node, and how long that takes.

use super::{has_board_agent, has_fixed_port};
use crate::baseline::Baseline;
use crate::services::Names;
use crate::state::Broken;
use rhapsody_cib::duration;
use rhapsody_cib::sbd::WATCHDOG_AGENT;
use rhapsody_fencing::assignment::{Assigned, Assignment};
use rhapsody_fencing::devices::Device;
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_reports::readiness::DeviceEvidence;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::Task;
use rhapsody_scheduler::observe::Verdict;

/// The parameters with which fence agents are configured to sleep.
const AGENT_DELAY_PARAMETERS: [&str; 2] = ["delay", "power_wait"];

/// The reason why a device cannot fence, with a command that needs no precondition.
pub(super) fn problem(text: impl Into<String>, line: impl Into<String>) -> Condition {
    Kind::CannotFence.says(text).fix(Advice::bare(line))
}

/// One attempt to fence a node.
pub struct Attempt<'a> {
    pub base: &'a Baseline<'a>,
    pub target: &'a str,
    /// The nodes that may run an agent.
    pub members: &'a Names,
    pub broken: &'a Broken,
}

impl Attempt<'_> {
    /// The milliseconds until the first working fencing level has succeeded, or the causes if none works.
    pub fn run(&self) -> Result<u64, Vec<Condition>> {
        let target = self.target;
        let mut problems = Vec::new();
        for level in self.base.devices.levels(&self.base.cib, target).iter().filter(|level| !level.is_empty())
        {
            match level.iter().map(|id| self.device_ms(id)).sum::<Result<u64, Condition>>() {
                Ok(ms) => return Ok(ms),
                Err(problem) => problems.push(problem),
            }
        }
        if problems.is_empty() {
            problems = self.problems_without_level();
        }
        problems.dedup();
        problems.iter_mut().for_each(|it| it.text = format!("{target} cannot be fenced: {}", it.text));
        Err(problems)
    }

    /// Why the target has no fencing level at all.
    fn problems_without_level(&self) -> Vec<Condition> {
        let configured = self.base.devices.configured.iter();
        let mut problems: Vec<Condition> = configured.filter_map(|id| self.device_ms(id).err()).collect();
        if problems.is_empty() && self.base.watchdogs.is_diskless(self.target) {
            problems.extend(self.watchdog_wait_ms().err());
        }
        if problems.is_empty() {
            let fix = format!("rhapsody stonith create ID AGENT pcmk_host_list={}", quote(self.target));
            problems.push(problem("there is no fence device and no watchdog", fix));
        }
        problems
    }

    /// The time that the device `id` needs to fence the target, or the reason why it cannot.
    pub(crate) fn device_ms(&self, id: &str) -> Result<u64, Condition> {
        let device = self.usable_device(id)?;
        if device.agent == WATCHDOG_AGENT {
            return self.watchdog_wait_ms();
        }
        let delegates = self.delegates(id)?;
        let pill_ms = self.pill_wait_ms(device)?;
        let probed_ms = self.probed_ms(id, &delegates)?;
        let delays_ms =
            AGENT_DELAY_PARAMETERS.iter().filter_map(|name| duration::parse_ms(device.param(name)?));
        let agent_ms = delays_ms.fold(probed_ms, u64::saturating_add);
        self.check_timeout(device, agent_ms)?;
        Ok(device.longest_delay_ms(self.target).saturating_add(agent_ms.max(pill_ms)))
    }

    /// The device, provided that it works, is enabled, and covers the target.
    fn usable_device(&self, id: &str) -> Result<&Device, Condition> {
        let devices = &self.base.devices;
        if self.broken.devices.contains(id) {
            return Err(problem(format!("the fence device {id} has failed"), "rhapsody stonith level add"));
        }
        if let Some(device) = devices.device(id) {
            let is_covered = !device.excludes(self.target)
                || self.members.iter().any(|node| self.covers_target_on(node, id));
            match &device.assignment {
                _ if is_covered => Ok(device),
                Some(assignment) => Err(other_machine(device, assignment, self.target)),
                None => Err(unlisted_target(device, self.target)),
            }
        } else if devices.configured.iter().any(|configured| configured == id) {
            let text = format!("the fence device {id} is disabled");
            Err(problem(text, format!("rhapsody stonith enable {id}")))
        } else {
            let text = format!("its fencing level names {id}, which does not exist");
            Err(problem(text, "rhapsody stonith level verify"))
        }
    }

    /// Whether the device covers the target with the parameters that it has on `node`.
    fn covers_target_on(&self, node: &str, id: &str) -> bool {
        self.base.devices.device_on(node, id).is_some_and(|device| !device.excludes(self.target))
    }

    /// The members that may run the device's agent against the target, of which there must be one.
    fn delegates(&self, id: &str) -> Result<Vec<&String>, Condition> {
        let may_run =
            |node: &&String| self.covers_target_on(node, id) && !self.base.devices.is_banned(id, node);
        let delegates: Vec<&String> = self.members.iter().filter(may_run).collect();
        if delegates.is_empty() {
            let fix =
                Advice::after("remove a ban that", format!("rhapsody constraint ref {id}")).end(" lists");
            return Err(Kind::CannotFence
                .says(format!("the fence device {id} is banned from all remaining nodes"))
                .fix(fix));
        }
        Ok(delegates)
    }

    /// The time that a device needs according to the probes. The device counts as failing if a delegate found a
    /// problem, no delegate found it working, and all delegates responded. Without a result, the duration of the
    /// device's start serves as an estimate. A device that starts nowhere fails, unless a later probe found it working.
    fn probed_ms(&self, id: &str, delegates: &[&String]) -> Result<u64, Condition> {
        let base = self.base;
        let is_relevant = |result: &&DeviceEvidence| {
            result.device == id && result.target == self.target && delegates.contains(&&result.from)
        };
        let results: Vec<&DeviceEvidence> = match &base.site.evidence {
            Some(evidence) if base.probes.current.contains(id) => {
                evidence.devices.iter().filter(is_relevant).collect()
            }
            _ => Vec::new(),
        };
        let failed_at = self.last_failed_start(id);
        let is_later = base.site.evidence.as_ref().map(|evidence| evidence.taken_at) > failed_at;
        if let Some(result) = results.iter().find(|result| result.problem.is_none() && is_later) {
            return Ok(result.fencing_ms);
        }
        match results.first().and_then(|result| result.problem.as_ref()) {
            Some(reason) if !delegates.iter().any(|node| base.site.is_silent(node)) => Err(problem(
                format!("the fence device {id} fails: {reason}"),
                format!("rhapsody stonith test {}", quote(self.target)),
            )),
            _ if failed_at.is_some() => Err(problem(
                format!("the fence device {id} fails to start"),
                format!("rhapsody stonith test {}", quote(self.target)),
            )),
            _ => Ok(base.durations.longest_ms(id, "start")),
        }
    }

    /// When the start of the device has last failed, if no node is left on which it would start.
    fn last_failed_start(&self, id: &str) -> Option<i64> {
        let Cluster { config, observed, .. } = &self.base.state.cluster;
        let device = config.resource_or_instance(id)?;
        let whole = config.clone_of(device).map_or(device, |(clone, _)| clone);
        let instances = || config.units_of(whole).filter(|&it| config[it].name == id).map(|it| &observed[it]);
        if instances().any(|it| !it.active.is_empty() && !it.failed) {
            return None;
        }
        let records = instances().flat_map(|it| &it.histories).flat_map(|history| observed.records(history));
        records.filter(|it| it.task == Task::Start && it.result == Verdict::Failed).map(|it| it.time).max()
    }

    /// Checks that an agent which takes `agent_ms` does not time out. The fix suggests twice that time.
    fn check_timeout(&self, device: &Device, agent_ms: u64) -> Result<(), Condition> {
        let (id, action) = (&device.id, self.base.devices.action.as_str());
        let timeout_ms =
            device.timeout_ms(action, self.base.state.cluster.config.settings.fencing_timeout_ms);
        if timeout_ms == 0 || agent_ms <= timeout_ms {
            return Ok(());
        }
        let (needed_s, timeout_s) = (agent_ms.div_ceil(1000), timeout_ms / 1000);
        Err(problem(
            format!("the fence device {id} needs {needed_s} s, and its timeout is {timeout_s} s"),
            format!("rhapsody stonith update {id} pcmk_{action}_timeout={}s", needed_s.saturating_mul(2)),
        ))
    }
}

/// The problem of a device that switches one machine, which is not known to be the target.
fn other_machine(device: &Device, assignment: &Assignment, target: &str) -> Condition {
    let assigned = Assigned::new(device, assignment.clone());
    let create = format!("rhapsody stonith create ID AGENT pcmk_host_list={}", quote(target));
    let (words, line) =
        if assigned.is_in_doubt() { assigned.repair() } else { ("add a device for it with", create) };
    let found = match device.is_withheld_from(target) {
        true => Kind::CannotFence.says(format!("the fence device {assigned}")),
        false => unlisted_target(device, target),
    };
    found.fix(Advice::after(words, line))
}

/// The problem of a device whose host list or map lacks the target. The fix appends an entry.
fn unlisted_target(device: &Device, target: &str) -> Condition {
    let (name, value) = match device.param("pcmk_host_list") {
        Some(hosts) => ("pcmk_host_list", format!("{hosts} {target}")),
        None => {
            let map = device.param("pcmk_host_map").unwrap_or_default();
            ("pcmk_host_map", format!("{map};{target}:PORT"))
        }
    };
    let id = &device.id;
    let mut fix = Advice::bare(format!("rhapsody stonith update {id} {name}={}", quote(&value)));
    // Only a port from the map selects another machine. Otherwise a device may switch its own node, and report the target
    // as fenced.
    let ignores_map =
        has_fixed_port(device) || has_board_agent(device) || device.param("pcmk_host_argument").is_some();
    if name == "pcmk_host_list" || ignores_map {
        fix = fix.when(format!("add a device for {target}, or only if {id} can switch {target} too:"));
    }
    Kind::CannotFence.says(format!("it is not in the {name} of the fence device {id}")).fix(fix)
}
