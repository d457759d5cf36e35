//! Simulates a cluster until it has settled. Each round decides quorum, applies watchdog resets, and executes one
//! transition with its fencing.

use crate::baseline::Baseline;
use crate::fencing::Attempt;
use crate::services::{self, Names, Service};
use rhapsody_api::readiness::{LossCause, Recovery};
use rhapsody_cib::Cib;
use rhapsody_scheduler::config::INFINITY;
use rhapsody_scheduler::observe::without_instance;
use rhapsody_scheduler::simulate::{OpSpec, Recorder};
use rhapsody_scheduler::{Cluster, Options, schedule_document};
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeMap;

/// The number of rounds is limited to this plus two for each node, because a start may fail on every node.
const EXTRA_ROUNDS: usize = 8;
/// The OCF exit code for a generic error.
pub const GENERIC_ERROR: i32 = 1;

/// The components that have failed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Broken {
    pub nodes: Names,
    /// The nodes on which the cluster is stopped cleanly.
    pub stopping: Names,
    /// Primitives, each with the node where it does not work.
    pub resources: Vec<(String, String)>,
    pub devices: Names,
    pub disks: Names,
    pub witness: bool,
}

impl Broken {
    pub fn has_resource(&self, resource: &str, node: &str) -> bool {
        self.resources.iter().any(|(id, at)| id == resource && at == node)
    }
}

/// The final state of a simulation, and the events that led to it.
pub struct State {
    pub cluster: Cluster,
    /// The machines that are off, whether or not the other nodes know it.
    pub down: Names,
    pub is_quorate: bool,
    /// The causes that concern quorum, watchdogs and fencing.
    pub causes: Vec<LossCause>,
    pub recoveries: Vec<Recovery>,
    /// Pairs of a primitive and the node on which its start failed.
    pub failed_starts: Vec<(String, String)>,
    /// The instances, with their nodes, for which the simulation assumed that the agent sets a promotion score.
    pub assumed_scores: Vec<(String, String)>,
}

impl State {
    pub fn new(cluster: Cluster) -> State {
        let (down, causes, recoveries, failed_starts, assumed_scores) = Default::default();
        State {
            is_quorate: cluster.observed.quorate,
            cluster,
            down,
            causes,
            recoveries,
            failed_starts,
            assumed_scores,
        }
    }

    /// The cluster nodes that run.
    pub fn members(&self) -> Names {
        let mut names = members(&self.cluster);
        names.retain(|name| !self.down.contains(name));
        names
    }

    pub fn services(&self, broken: &Broken) -> BTreeMap<String, Service> {
        services::running(&self.cluster, |id, node| {
            !self.down.contains(node) && !broken.has_resource(id, node)
        })
    }
}

fn members(cluster: &Cluster) -> Names {
    let nodes = cluster.config.nodes.iter().zip(&cluster.observed.nodes);
    // A node that has just been stopped is pending for a moment, and its vote is about to go.
    nodes
        .filter(|(node, state)| !node.is_remote() && state.online && !state.pending)
        .map(|(node, _)| node.name.to_string())
        .collect()
}

/// Simulates the reaction to `broken`, and leaves the final status in `cib`. `noticed_ms` is when the cluster begins
/// to react.
pub fn run(base: &Baseline, cib: &mut Cib, broken: &Broken, noticed_ms: u64) -> State {
    let mut run = Run {
        base,
        broken,
        members: &base.state.members() - &broken.nodes,
        down: broken.nodes.clone(),
        is_quorate: base.state.is_quorate,
        clock_ms: noticed_ms,
        causes: Vec::new(),
        recoveries: Vec::new(),
        failed_starts: Vec::new(),
        assumed_scores: Vec::new(),
    };
    let options = Options { now: base.site.now, ..Options::default() };
    // The members for which quorum was last decided. A failed witness or disk forces a new count.
    let mut counted_members = (!broken.witness && broken.disks.is_empty()).then(|| base.state.members());
    let mut rounds_left = 2 * base.state.cluster.config.nodes.len() + EXTRA_ROUNDS;
    loop {
        if counted_members.as_ref() != Some(&run.members) {
            run.count_votes(cib);
            counted_members = Some(run.members.clone());
        }
        let outcome = schedule_document(cib, &options);
        rounds_left -= 1;
        if rounds_left == 0
            || run.members.is_empty()
            || !run.execute(cib, &outcome.model, &outcome.transition)
        {
            let Run { down, is_quorate, causes, recoveries, failed_starts, assumed_scores, .. } = run;
            return State {
                cluster: outcome.model,
                down,
                is_quorate,
                causes,
                recoveries,
                failed_starts,
                assumed_scores,
            };
        }
    }
}

/// A simulation in progress. Most fields become those of the final [`State`].
struct Run<'a> {
    base: &'a Baseline<'a>,
    broken: &'a Broken,
    members: Names,
    down: Names,
    is_quorate: bool,
    clock_ms: u64,
    causes: Vec<LossCause>,
    recoveries: Vec<Recovery>,
    failed_starts: Vec<(String, String)>,
    assumed_scores: Vec<(String, String)>,
}

/// An action that is executed, with its end time.
struct TimedAction<'a> {
    action: &'a Action,
    end_ms: u64,
    /// The exit code, if it fails.
    failure: Option<i32>,
}

impl Run<'_> {
    fn add_causes(&mut self, causes: Vec<LossCause>) {
        for cause in causes {
            if !self.causes.contains(&cause) {
                self.causes.push(cause);
            }
        }
    }

    /// Decides quorum, and removes the nodes that their watchdog resets as a result.
    fn count_votes(&mut self, cib: &mut Cib) {
        let (base, has_witness) = (self.base, !self.broken.witness);
        loop {
            let was_quorate = self.is_quorate;
            self.is_quorate = base.votes.count(&self.members, has_witness).quorate;
            if was_quorate && !self.is_quorate {
                let gone = &self.down | &self.broken.stopping;
                self.add_causes(base.votes.causes(&self.members, &gone, has_witness));
            }
            // A clean stop that ends quorum stops all resources first, and disarms the watchdogs.
            let keeps_feeding =
                self.is_quorate || (base.is_embedded && self.down.is_subset(&self.broken.stopping));
            let keeps_feeding = keeps_feeding && (self.is_quorate || !self.broken.witness);
            let is_confirmed =
                self.is_quorate && !(base.votes.options().is_two_node() && self.members.len() < 2);
            let reset = |node: &String| {
                Some((
                    node.clone(),
                    base.watchdogs.reset_reason(node, keeps_feeding, is_confirmed, &self.broken.disks)?,
                ))
            };
            let resets: Vec<_> = self.members.iter().filter_map(reset).collect();
            if resets.is_empty() {
                break;
            }
            for (node, text) in resets {
                self.members.remove(&node);
                self.down.insert(node.clone());
                let (code, text) = ("watchdog".to_owned(), text.to_owned());
                self.causes.push(LossCause { resource: None, node: Some(node), code, text, fix: None });
            }
        }
        let root = cib.root();
        cib.set_attr(root, "have-quorum", if self.is_quorate { "1" } else { "0" });
        if !self.is_quorate && !self.down.is_subset(&self.broken.stopping) {
            cib.set_attr(root, "no-quorum-panic", "1");
        }
        for node in &self.down {
            if let Some(state) =
                cib.node_state(node).filter(|state| cib.attr(*state, "join") == Some("member"))
            {
                for (name, value) in [("in_ccm", "false"), ("crmd", "offline"), ("join", "down")] {
                    cib.set_attr(state, name, value);
                }
            }
        }
    }

    /// Executes a transition as far as possible. Returns false if nothing has changed.
    fn execute(&mut self, cib: &mut Cib, cluster: &Cluster, transition: &Transition) -> bool {
        let timed = self.timetable(transition);
        if !timed.iter().any(|timed| changes_state(timed.action)) {
            return false;
        }
        let to_fail: Vec<OpSpec> = timed.iter().filter_map(failure_spec).collect();
        let mut recorder = Recorder::new(cib, cluster, &to_fail);
        for timed in &timed {
            recorder.perform(timed.action);
            self.apply(&mut recorder, cluster, timed, transition.start_failure_is_fatal);
        }
        recorder.finish();
        self.clock_ms = timed.iter().map(|timed| timed.end_ms).fold(self.clock_ms, u64::max);
        true
    }

    /// The actions that are executed, in dependency order. Actions that depend on a failed one are omitted.
    fn timetable<'t>(&mut self, transition: &'t Transition) -> Vec<TimedAction<'t>> {
        let actions = &transition.actions;
        let index: BTreeMap<_, usize> =
            actions.iter().enumerate().map(|(at, action)| (action.id, at)).collect();
        let mut followers = vec![Vec::new(); actions.len()];
        let mut open_inputs: Vec<usize> = actions.iter().map(|action| action.inputs.len()).collect();
        for (at, action) in actions.iter().enumerate() {
            action
                .inputs
                .iter()
                .filter_map(|input| index.get(input))
                .for_each(|&input| followers[input].push(at));
        }
        let mut begin_ms = vec![self.clock_ms; actions.len()];
        let mut ready: Vec<usize> = (0..actions.len()).filter(|&at| open_inputs[at] == 0).collect();
        let (mut timed, mut next) = (Vec::new(), 0);
        while let Some(&at) = ready.get(next) {
            next += 1;
            let action = &actions[at];
            let Some(duration_ms) = self.duration_ms(action) else { continue };
            let (end_ms, failure) = (begin_ms[at].saturating_add(duration_ms), self.failure(action));
            timed.push(TimedAction { action, end_ms, failure });
            for &follower in followers[at].iter().filter(|_| failure.is_none()) {
                begin_ms[follower] = begin_ms[follower].max(end_ms);
                open_inputs[follower] -= 1;
                if open_inputs[follower] == 0 {
                    ready.push(follower);
                }
            }
        }
        timed
    }

    /// Returns `None` if the action never completes.
    fn duration_ms(&mut self, action: &Action) -> Option<u64> {
        let node = action.node.as_deref().unwrap_or_default();
        if is_fencing(action) {
            let attempt =
                Attempt { base: self.base, target: node, members: &self.members, broken: self.broken };
            let delay_s =
                action.meta("priority_fencing_delay").and_then(|s| s.parse::<u32>().ok()).unwrap_or(0);
            return match attempt.run() {
                Ok(ms) => Some(ms.saturating_add(u64::from(delay_s) * 1000)),
                Err(causes) => {
                    self.add_causes(causes);
                    None
                }
            };
        }
        match &action.resource {
            Some(_) if action.kind == ActionKind::Resource && self.down.contains(node) => None,
            Some(resource) if action.kind == ActionKind::Resource && action.interval_ms() == 0 => {
                Some(self.base.durations.longest_ms(&resource.id, &action.task))
            }
            _ => Some(0),
        }
    }

    /// The exit code with which the action fails, if it does.
    fn failure(&self, action: &Action) -> Option<i32> {
        if action.kind == ActionKind::Resource && action.task == "stop" {
            let id = without_instance(&action.resource.as_ref()?.id);
            return self.base.obstacle(id, action.node.as_deref()?)?.fails_to_stop.then_some(GENERIC_ERROR);
        }
        let is_start = action.kind == ActionKind::Resource
            && matches!(&*action.task, "start" | "migrate_from" | "promote");
        let id = without_instance(&action.resource.as_ref().filter(|_| is_start)?.id);
        let node = action.node.as_deref()?;
        let probed =
            self.base.obstacle(id, node).filter(|_| action.task != "promote").map(|obstacle| obstacle.rc);
        self.broken.has_resource(id, node).then_some(GENERIC_ERROR).or(probed)
    }

    /// Applies an action's side effects beyond its history entry: node states, fail counts and attributes.
    fn apply(
        &mut self,
        recorder: &mut Recorder,
        cluster: &Cluster,
        timed: &TimedAction,
        start_failure_is_fatal: bool,
    ) {
        let (action, config) = (timed.action, &cluster.config);
        let Some(at) = action.node.as_deref().and_then(|node| config.node(node)) else { return };
        let (node, node_id) = (config[at].name.as_str(), config[at].id.as_str());
        if is_fencing(action) || action.task == "do_shutdown" {
            recorder.node_down(node, node_id);
            self.members.remove(node);
            self.down.insert(node.to_owned());
        } else if action.task == "stonith" {
            recorder.set_attribute(node, node_id, "#node-unfenced", &cluster.now.to_string());
        }
        let Some(resource) = action.resource.as_ref().filter(|_| action.kind == ActionKind::Resource) else {
            return;
        };
        let Some(primitive) = config.resource_or_instance(resource.long_id.as_ref().unwrap_or(&resource.id))
        else {
            return;
        };
        let id = config[primitive].name.to_string();
        if timed.failure.is_some() && action.task == "stop" {
            let Some(obstacle) = self.base.obstacle(&id, node) else { return };
            let outcome = if config.settings.fencing { "the node is fenced" } else { "it is blocked" };
            return self.add_causes(vec![LossCause {
                resource: None,
                node: Some(node.to_owned()),
                code: "failed-stop".to_owned(),
                text: format!("the stop of {id} fails, so {outcome}: {}", obstacle.text),
                fix: Some(obstacle.fix.clone()),
            }]);
        }
        if timed.failure.is_some() {
            // Every further attempt would fail in the same way, so the fail count goes straight to the threshold.
            let threshold =
                Some(config[primitive].migration_threshold).filter(|count| (1..INFINITY).contains(count));
            if let Some(count) =
                if start_failure_is_fatal && action.task == "start" { Some(INFINITY) } else { threshold }
            {
                let name = format!("fail-count-{}#{}_0", resource.id, action.task);
                recorder.set_attribute(node, node_id, &name, &count.to_string());
            }
            self.failed_starts.push((id, node.to_owned()));
            return;
        }
        // `ocf:pacemaker:attribute` sets a node attribute that rules may depend on. The defaults are the agent's.
        if (resource.provider.as_deref(), resource.agent.as_str()) == (Some("pacemaker"), "attribute") {
            let parameter = |name: &str, default: String| action.params.get(name).cloned().unwrap_or(default);
            let name = parameter("name", format!("opa-{}", resource.id));
            match action.task.as_str() {
                "start" => {
                    recorder.set_attribute(node, node_id, &name, &parameter("active_value", "1".to_owned()))
                }
                "stop" => {
                    recorder.set_attribute(node, node_id, &name, &parameter("inactive_value", "0".to_owned()))
                }
                _ => {}
            }
        }
        // A real agent sets its promotion score after the start. Assume a score that allows promotion.
        let score = format!("master-{}", resource.id);
        if action.task == "start"
            && config.is_promotable(primitive)
            && cluster.observed[at].attr(&score).is_none()
        {
            recorder.set_attribute(node, node_id, &score, "1");
            self.assumed_scores.push((id.clone(), node.to_owned()));
        }
        let verb = match action.task.as_str() {
            "start" | "migrate_from" => "start",
            "promote" => "promote",
            _ => return,
        };
        if let Some(service) = services::name(config, primitive) {
            let (resource, node) = (service.to_owned(), node.to_owned());
            self.recoveries.retain(|earlier| (&earlier.resource, &earlier.node) != (&resource, &node));
            self.recoveries.push(Recovery {
                resource,
                node,
                action: verb.to_owned(),
                after_ms: timed.end_ms,
            });
        }
    }
}

fn is_fencing(action: &Action) -> bool {
    action.kind == ActionKind::Cluster
        && action.task == "stonith"
        && action.meta("stonith_action") != Some("on")
}

fn changes_state(action: &Action) -> bool {
    let is_change = matches!(
        action.task.as_str(),
        "start" | "stop" | "promote" | "demote" | "migrate_to" | "migrate_from" | "do_shutdown"
    );
    action.kind != ActionKind::Pseudo && (is_change || is_fencing(action))
}

fn failure_spec(timed: &TimedAction) -> Option<OpSpec> {
    let (action, rc) = (timed.action, timed.failure?);
    Some(OpSpec {
        text: String::new(),
        resource: action.resource.as_ref()?.id.clone(),
        task: action.task.clone(),
        interval_ms: 0,
        node: action.node.clone()?,
        rc,
    })
}
