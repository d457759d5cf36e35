//! Builds the `attributes` of an action: the parameters of the agent, and the `CRM_meta_*` values.

use super::{names, notify, routing};
use crate::config::{NodeIdx, Operation, ResourceIdx, Role};
use crate::digest;
use crate::observe::rc;
use crate::plan::{Plan, PlanContext};
use crate::steps::{Mark, Recurring, Step, Task, Verb, When};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

type Params = BTreeMap<String, String>;

pub(super) struct Attributes<'a> {
    ctx: PlanContext<'a>,
    plan: &'a Plan,
    /// Caches the latest result of [`Attributes::configured`] that is valid on every node. The probes of a primitive
    /// are consecutive, and they make up most of a large graph.
    cached_probe: Option<(ResourceIdx, Task, Params)>,
    environments: FxHashMap<ResourceIdx, Vec<(String, String)>>,
}

/// Sets `CRM_meta_NAME`.
fn set_meta(params: &mut Params, name: &str, value: impl ToString) {
    params.insert(["CRM_meta_", name].concat(), value.to_string());
}

impl<'a> Attributes<'a> {
    pub fn new(ctx: PlanContext<'a>, plan: &'a Plan) -> Attributes<'a> {
        Attributes { ctx, plan, cached_probe: None, environments: FxHashMap::default() }
    }

    pub fn for_step(&mut self, step: &Step, is_pseudo: bool) -> Params {
        let mut params = match step.resource {
            Some(rsc) => self.for_resource_step(step, rsc),
            None => self.for_node_step(step),
        };
        if let Some(node) = step.node.filter(|_| !is_pseudo || step.task == Task::Fence) {
            set_meta(&mut params, "on_node", &self.ctx.config[node].name);
            set_meta(&mut params, "on_node_uuid", &self.ctx.config[node].id);
        }
        params
    }

    fn for_node_step(&self, step: &Step) -> Params {
        let (steps, mut params) = (&self.plan.steps, Params::new());
        let Some(node) = step.node else { return params };
        match step.task {
            Task::Shutdown => set_meta(&mut params, "op_no_wait", true),
            Task::Fence | Task::Unfence => {
                set_meta(&mut params, "stonith_action", names::fence_action(steps, step))
            }
            _ => {}
        }
        if let (Task::Fence, Some(fencing)) = (step.task, &steps.fencings[node.index()]) {
            fencing
                .delay_s
                .into_iter()
                .for_each(|delay| set_meta(&mut params, "priority_fencing_delay", delay));
        }
        if let (Task::Unfence, Some(unfencing)) = (step.task, &steps.unfencings[node.index()]) {
            set_meta(&mut params, "digests_all", &unfencing.digests[0]);
            set_meta(&mut params, "digests_secure", &unfencing.digests[1]);
        }
        params
    }

    fn for_resource_step(&mut self, step: &Step, rsc: ResourceIdx) -> Params {
        let (ctx, config) = (self.ctx, self.ctx.config);
        let mut params = match &self.cached_probe {
            Some((cached, task, params)) if (*cached, *task) == (rsc, step.task) => params.clone(),
            _ => {
                let params = self.configured(step, rsc);
                if step.task == Task::Probe
                    && !config.parameters_vary(ctx.input, rsc)
                    && !self.operations_vary(rsc)
                {
                    self.cached_probe = Some((rsc, step.task, params.clone()));
                }
                params
            }
        };
        if let Some(expected) = self.expected_rc(step, rsc) {
            set_meta(&mut params, "op_target_rc", expected);
        }
        match step.task {
            Task::MigrateTo | Task::MigrateFrom => {
                for (name, node) in
                    [("migrate_source", ctx.current(rsc)), ("migrate_target", ctx.target(rsc))]
                {
                    node.into_iter().for_each(|node| set_meta(&mut params, name, &config[node].name));
                }
                // If the DC is lost meanwhile, the next one must know that the migration has begun.
                if step.task == Task::MigrateTo && config[rsc].connects.is_none() {
                    set_meta(&mut params, "record_pending", true);
                }
            }
            Task::Cancel(which) => {
                set_meta(&mut params, "operation", names::recurring(ctx, step).map_or("", |(name, _)| name));
                if let Recurring::Recorded { entry, .. } = which {
                    ctx.input
                        .doc
                        .attr(entry, "call-id")
                        .into_iter()
                        .for_each(|id| set_meta(&mut params, "call_id", id));
                }
            }
            Task::ClearFailures => set_meta(&mut params, "op_no_wait", true),
            Task::ClearHistory => set_meta(&mut params, "on_fail", "ignore"),
            _ => {}
        }
        // Once its node is back, a stop is an ordinary one.
        let is_locked = |node: NodeIdx| {
            let holds = step.task != Task::Change(Verb::Stop) || ctx.observed[node].shutdown;
            step.node == Some(node) && holds && step.task != Task::ClearHistory
        };
        if let Some(lock) = ctx.observed[rsc].lock.filter(|lock| is_locked(lock.node)) {
            set_meta(&mut params, "shutdown_lock", lock.since);
        }
        self.add_host(step, rsc, &mut params);
        self.add_notification(step, rsc, &mut params);
        params
    }

    /// Whether rules or references can make the options of the resource's operations differ between nodes.
    fn operations_vary(&self, rsc: ResourceIdx) -> bool {
        let doc = self.ctx.input.doc;
        let operations = self.ctx.config[rsc].operations.iter().filter_map(|operation| operation.element);
        let mut owners = operations.chain(self.ctx.input.section("op_defaults"));
        owners.any(|owner| doc.descendants(owner).any(|e| doc.name(e) == "rule" || doc.has_attr(e, "id-ref")))
    }

    /// The parameters and meta-attributes that come from the configuration of the resource and the operation.
    fn configured(&self, step: &Step, rsc: ResourceIdx) -> Params {
        let (ctx, config) = (self.ctx, self.ctx.config);
        let resource = &config[rsc];
        let task = names::task_name(ctx, &self.plan.steps, step);
        let (name, interval_ms) = names::recurring(ctx, step).unwrap_or_else(|| match step.task {
            Task::FencingNotice(_) => ("notify", 0),
            _ => (&task, 0),
        });
        let parameters =
            resource.is_primitive().then(|| digest::parameters(ctx, rsc, step.node, name, interval_ms));
        let mut params: Params =
            parameters.into_iter().flatten().map(|(name, value)| (name.into(), value.into())).collect();
        let mut meta = config.operation_meta(ctx.input, rsc, name, interval_ms, ctx.attributes(step.node));
        let is_disabled = |op: &&Operation| !op.enabled && op.name == name && op.interval_ms == interval_ms;
        let cancelled =
            resource.operations.iter().find(is_disabled).filter(|_| matches!(step.task, Task::Cancel(_)));
        for (key, value) in
            cancelled.and_then(|op| op.element).into_iter().flat_map(|op| ctx.input.doc.attrs(op))
        {
            if key != "id" {
                meta.entry(key.into()).or_insert_with(|| value.into());
            }
        }
        let role = meta.get("role").and_then(|role| Role::parse(role));
        for (key, value) in
            meta.iter().filter(|(key, value)| *key != "on-fail" || is_valid_on_fail(name, role, value))
        {
            set_meta(&mut params, &key.replace('-', "_"), value);
        }
        if let Some((clone, limits)) = config.clone_of(rsc) {
            set_meta(&mut params, "globally_unique", config[clone].unique);
            set_meta(&mut params, "notify", config[clone].notify);
            set_meta(&mut params, "clone_max", limits.max);
            set_meta(&mut params, "clone_node_max", limits.node_max);
            for role in ["promoted", "master"].into_iter().filter(|_| limits.promotable) {
                set_meta(&mut params, &format!("{role}_max"), limits.promoted_max);
                set_meta(&mut params, &format!("{role}_node_max"), limits.promoted_node_max);
            }
        }
        if resource.is_primitive() {
            resource.instance.into_iter().for_each(|number| set_meta(&mut params, "clone", number));
            resource
                .meta("remote-node")
                .into_iter()
                .for_each(|guest| set_meta(&mut params, "remote_node", guest));
            let containers = config.lineage(rsc).filter_map(|at| config[at].container);
            containers
                .take(1)
                .for_each(|container| set_meta(&mut params, "container", &config[container].id));
        }
        params
    }

    /// The expected exit code, if it is not 0.
    fn expected_rc(&self, step: &Step, primitive: ResourceIdx) -> Option<i32> {
        let (state, placed) = (&self.ctx.observed[primitive], &self.ctx.placement[primitive]);
        match step.task {
            Task::Probe if !step.node.is_some_and(|node| state.active.contains(&node)) => {
                Some(rc::NOT_RUNNING)
            }
            Task::Probe if state.role == Role::Promoted => Some(rc::PROMOTED),
            Task::Monitor(at)
                if self.ctx.config[primitive].operations[at as usize].role == Some(Role::Stopped) =>
            {
                Some(rc::NOT_RUNNING)
            }
            Task::Monitor(_) if placed.role == Role::Promoted => Some(rc::PROMOTED),
            _ => None,
        }
    }

    /// Passes the guest's host to an agent that runs in the guest (Pacemaker Explained, "Bundle Node Attributes").
    fn add_host(&self, step: &Step, primitive: ResourceIdx, params: &mut Params) {
        let calls_agent =
            matches!(step.task, Task::Change(_) | Task::Probe | Task::Monitor(_) | Task::Notify(..));
        if let Some(host) = routing::host(self.ctx, step).filter(|_| calls_agent) {
            set_meta(params, "physical_host", &self.ctx.config[host].name);
            if let Some(target) = self.ctx.config[primitive].meta("container-attribute-target") {
                set_meta(params, "container_attribute_target", target);
            }
        }
    }

    fn add_notification(&mut self, step: &Step, rsc: ResourceIdx, params: &mut Params) {
        if let Some(notice) = names::notification(step.task) {
            set_meta(params, "notify_type", notice.when);
            set_meta(params, "notify_operation", notice.verb.name());
            set_meta(params, "notify_key_type", notice.key_type);
            set_meta(params, "notify_key_operation", notice.key_operation);
        }
        let (Task::Change(verb) | Task::Notify(verb, _)) = step.task else { return };
        let Some((clone, _)) = self.ctx.config.clone_of(rsc) else { return };
        let mut stops =
            self.ctx.config.primitives_of(clone).flat_map(|primitive| self.plan.steps.stops(primitive));
        if step.task == Task::Notify(Verb::Stop, When::Post)
            && stops.any(|stop| self.plan.steps[stop].implied && self.plan.graph.runs(stop))
        {
            set_meta(params, "notify_key_operation", "stonith");
        }
        if self
            .plan
            .steps
            .milestone(clone, verb, Mark::Notify(When::Pre))
            .is_some_and(|pre| self.plan.graph.runs(pre))
        {
            let environment = self
                .environments
                .entry(clone)
                .or_insert_with(|| notify::environment(self.ctx, self.plan, clone));
            params.extend(environment.iter().cloned());
        }
    }
}

/// Whether this value of `on-fail` is valid for the operation.
fn is_valid_on_fail(operation: &str, role: Option<Role>, response: &str) -> bool {
    match operation {
        "stop" => {
            ["ignore", "block", "fence", "restart"].iter().any(|valid| valid.eq_ignore_ascii_case(response))
        }
        "promote" => true,
        _ => {
            !response.eq_ignore_ascii_case("demote")
                || (operation == "monitor" && role == Some(Role::Promoted))
        }
    }
}
