//! Explains why a service stays down and suggests a fix, from the scheduler's explanation of the settled cluster.

use crate::baseline::Baseline;
use crate::services;
use crate::settle::{Broken, State};
use crate::text::quote;
use rhapsody_api::readiness::LossCause;
use rhapsody_cib::{Cib, Role, Score};
use rhapsody_scheduler::config::{INFINITY, NoQuorum, NodeIdx, OnFail, ResourceIdx};
use rhapsody_scheduler::explain::{Cause, NodeReasons, Part, Reasons, explain_units};
use rhapsody_scheduler::lower::{self, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};

/// The maximum number of lost services that are explained for one failure. The rest are only listed; they mostly
/// share the same causes.
const EXPLAINED_MAX: usize = 20;

fn cause(resource: &str, node: Option<&str>, code: &str, text: String, fix: Option<String>) -> LossCause {
    LossCause {
        resource: Some(resource.to_owned()),
        node: node.map(str::to_owned),
        code: code.to_owned(),
        text,
        fix,
    }
}

/// The cause for a service whose failure no monitor would detect.
pub fn unmonitored(id: &str, is_promoted: bool) -> LossCause {
    let (role, options) = if is_promoted {
        (" for the promoted role", "interval=9s role=Promoted")
    } else {
        ("", "interval=10s")
    };
    let text = format!("it has no monitor{role}, so the failure is not noticed");
    cause(id, None, "monitor", text, Some(format!("rhapsody resource op add {id} monitor {options}")))
}

/// Explains the `lost` services. The result is empty if the loss of quorum already explains all of them.
pub fn loss_causes(
    base: &Baseline,
    cib: &Cib,
    state: &State,
    broken: &Broken,
    lost: &[String],
) -> Vec<LossCause> {
    let has_quorum_cause = state.causes.iter().any(|cause| cause.code == "quorum");
    if state.members().is_empty()
        || (has_quorum_cause && base.state.cluster.config.settings.no_quorum != NoQuorum::Ignore)
    {
        return Vec::new();
    }
    let (cluster, input) = (&state.cluster, Input::new(cib, base.site.now));
    let facts = lower::placement_facts(&input, cluster);
    let primitives = lost.iter().take(EXPLAINED_MAX).flat_map(|id| services::primitives(&cluster.config, id));
    let primitives: Vec<ResourceIdx> = primitives.collect();
    let explanations = explain_units(&input, cluster, &facts, &primitives);
    let mut causes = Vec::new();
    for id in lost.iter().take(EXPLAINED_MAX) {
        let loss = Loss { base, cib, input: &input, cluster, facts: &facts, state, broken, id };
        let instances = primitives
            .iter()
            .zip(&explanations)
            .filter(|(primitive, _)| services::name(&cluster.config, **primitive) == Some(id.as_str()));
        let mut service_causes =
            loss.causes(&instances.map(|(primitive, reasons)| (*primitive, reasons)).collect::<Vec<_>>());
        if service_causes.is_empty() && state.causes.is_empty() {
            let fix = format!("rhapsody resource why {id}");
            service_causes.push(cause(
                id,
                None,
                "placement",
                "no other node can take it".to_owned(),
                Some(fix),
            ));
        }
        for cause in service_causes {
            if !causes.contains(&cause) {
                causes.push(cause);
            }
        }
    }
    causes
}

/// One lost service, with the settled cluster in which it is down.
struct Loss<'a> {
    base: &'a Baseline<'a>,
    cib: &'a Cib,
    input: &'a Input<'a>,
    cluster: &'a Cluster,
    facts: &'a Facts,
    state: &'a State,
    broken: &'a Broken,
    id: &'a str,
}

impl Loss<'_> {
    fn cause(
        &self,
        node: Option<&str>,
        code: &str,
        text: impl Into<String>,
        fix: Option<String>,
    ) -> LossCause {
        cause(self.id, node, code, text.into(), fix)
    }

    fn causes(&self, instances: &[(ResourceIdx, &Reasons)]) -> Vec<LossCause> {
        let Cluster { config, observed, .. } = self.cluster;
        let is_up = |node: &NodeIdx| !self.state.down.contains(config[*node].name.as_str());
        let was_hit = |primitive: ResourceIdx| {
            observed[primitive].active.iter().any(|node| !is_up(node)) || observed[primitive].failed
        };
        // Explain the instance that the failure has hit, or else the first one.
        let Some(&(primitive, reasons)) =
            instances.iter().find(|(primitive, _)| was_hit(*primitive)).or(instances.first())
        else {
            return Vec::new();
        };
        if let Some(cause) = self.not_recovered(primitive) {
            return vec![cause];
        }
        let is_healthy_replica = |primitive: ResourceIdx, node: &NodeIdx| {
            is_up(node) && !observed[primitive].failed && observed[primitive].role != Role::Promoted
        };
        // The surviving unpromoted instances, each with its node.
        let replicas: Vec<(ResourceIdx, NodeIdx, &Reasons)> = instances
            .iter()
            .filter(|(primitive, _)| config.is_promotable(*primitive))
            .filter_map(|&(primitive, reasons)| {
                Some((
                    primitive,
                    *observed[primitive].active.iter().find(|node| is_healthy_replica(primitive, node))?,
                    reasons,
                ))
            })
            .collect();
        let mut causes: Vec<LossCause> = replicas
            .iter()
            .flat_map(|&(primitive, node, reasons)| self.not_promoted(primitive, node, reasons))
            .collect();
        if replicas.is_empty() && reasons.assigned.is_some() {
            causes.extend(self.blocked(reasons));
        } else {
            let others = config.node_indices().zip(&reasons.nodes);
            let others = others.filter(|(node, _)| is_up(node) && config[*node].reserved_for.is_none());
            for (node, node_reasons) in
                others.filter(|(node, _)| replicas.iter().all(|(_, at, _)| at != node))
            {
                causes.extend(self.excluded(primitive, node, node_reasons));
            }
        }
        causes
    }

    /// The cause if the cluster does not try to recover the resource at all.
    fn not_recovered(&self, primitive: ResourceIdx) -> Option<LossCause> {
        let Cluster { config, observed, .. } = self.cluster;
        let (id, resource, state) = (self.id, &config[primitive], &observed[primitive]);
        let top = &config[config.outermost(primitive)].name;
        let in_maintenance = state.active.iter().find(|&&node| observed[node].maintenance);
        let on_fail_cause = |policy: &str| {
            let fix = format!("change on-fail of its monitor, which 'rhapsody resource config {id}' shows");
            ("on-fail", format!("on-fail={policy} keeps it from being recovered"), fix)
        };
        let (code, text, fix) = if config.settings.maintenance {
            let fix = "rhapsody property set maintenance-mode=false";
            ("maintenance", "the cluster is in maintenance mode".to_owned(), fix.to_owned())
        } else if resource.maintenance {
            (
                "maintenance",
                "it is in maintenance".to_owned(),
                format!("rhapsody resource meta {top} maintenance="),
            )
        } else if !resource.managed {
            ("unmanaged", "it is unmanaged".to_owned(), format!("rhapsody resource manage {top}"))
        } else if let Some(&node) = in_maintenance {
            let node = &config[node].name;
            (
                "maintenance",
                format!("{node} is in maintenance"),
                format!("rhapsody node unmaintenance {}", quote(node)),
            )
        } else if config.settings.fencing && !config.can_fence() {
            let text = "fencing is enabled and there is no fence device, so nothing is recovered";
            ("fencing", text.to_owned(), "rhapsody stonith create ID AGENT".to_owned())
        } else if state.failure_ignored && self.broken.resources.iter().any(|(broken, _)| broken == id) {
            on_fail_cause("ignore")
        } else if state.on_fail == Some(OnFail::Block) {
            on_fail_cause("block")
        } else if state.role_limit == Some(Role::Stopped) {
            on_fail_cause("stop")
        } else if state.frozen {
            let text = "it is frozen, because a ticket that it needs is not granted";
            ("ticket", text.to_owned(), "rhapsody booth ticket grant TICKET".to_owned())
        } else if state.blocked {
            ("blocked", "it is blocked".to_owned(), format!("rhapsody resource why {id}"))
        } else {
            return None;
        };
        Some(self.cause(None, code, text, Some(fix)))
    }

    /// The cause if the resource is assigned to a node but does not start there.
    fn blocked(&self, reasons: &Reasons) -> Option<LossCause> {
        let node = reasons.assigned.as_deref()?;
        if self.has_failed_to_start(self.id, node) && !self.cluster.config.settings.start_failure_is_fatal {
            let text = "its start is tried there for ever: start-failure-is-fatal is false, without a migration-threshold";
            let fix = format!("rhapsody resource meta {} migration-threshold=3", self.id);
            return Some(self.cause(Some(node), "failures", text, Some(fix)));
        }
        let reason = reasons
            .change
            .as_ref()
            .filter(|change| change.is_blocked || change.to.is_none())?
            .reason
            .as_ref()?;
        let (text, other) = match reason.split(' ').collect::<Vec<_>>()[..] {
            ["unrunnable" | "required", other, _] => {
                (format!("it is ordered after {other}, which cannot run"), other)
            }
            ["colocation", "with", other] => {
                (format!("it is colocated with {other}, which cannot start"), other)
            }
            _ => (format!("its start is blocked: {reason}"), self.id),
        };
        let other = rhapsody_scheduler::observe::without_instance(other);
        Some(self.cause(None, "order", text, Some(format!("rhapsody constraint ref {other}"))))
    }

    fn has_failed_to_start(&self, id: &str, node: &str) -> bool {
        self.state.failed_starts.iter().any(|(failed, at)| failed == id && at == node)
    }

    /// The causes that keep the replica on `node` from being promoted.
    fn not_promoted(&self, primitive: ResourceIdx, node: NodeIdx, reasons: &Reasons) -> Vec<LossCause> {
        let Cluster { config, observed, .. } = self.cluster;
        let (id, name) = (self.id, config[node].name.as_str());
        if reasons.next_role == Role::Promoted {
            return self.blocked(reasons).into_iter().collect();
        }
        if observed[node].maintenance {
            let fix = format!("rhapsody node unmaintenance {}", quote(name));
            return vec![self.cause(Some(name), "maintenance", "it is in maintenance", Some(fix))];
        }
        let mut causes = Vec::new();
        let score = observed[node]
            .attr(&format!("master-{id}"))
            .or(observed[node].attr(&format!("master-{}", config[primitive].id)));
        if score.and_then(Score::read).is_none_or(|score| score.0 < 0) {
            let text = format!(
                "it cannot be promoted: its promotion score (master-{id}) is {}",
                score.unwrap_or("not set")
            );
            let fix = format!("the agent sets that score; check the replication to {name}");
            causes.push(self.cause(Some(name), "promotion-score", text, Some(fix)));
        }
        let lineage: Vec<ResourceIdx> = config.lineage(primitive).collect();
        for preference in
            self.facts.preferences.iter().filter(|preference| preference.effect == Effect::Promote)
        {
            let is_against = preference.scores.iter().any(|&(at, score)| at == node && score < 0);
            if let Source::Location { id, .. } = &preference.source
                && is_against
                && lineage.contains(&preference.resource)
            {
                let (text, fix) = self.location(id, &config[preference.stated_for].name, node);
                causes.push(self.cause(
                    Some(name),
                    "location",
                    format!("its promotion is {text}"),
                    Some(fix),
                ));
            }
        }
        if causes.is_empty() {
            let text =
                "it cannot be promoted there, because of a colocation or a ticket of the promoted role";
            let fix = format!("rhapsody constraint ref {}", config[config.outermost(primitive)].name);
            causes.push(self.cause(Some(name), "promotion", text, Some(fix)));
        }
        causes
    }

    /// The causes that keep the resource off a node.
    fn excluded(&self, primitive: ResourceIdx, node: NodeIdx, reasons: &NodeReasons) -> Vec<LossCause> {
        let (state, name) = (&self.cluster.observed[node], reasons.node.as_str());
        // Each entry has a condition, and the code, text and fixing command that apply if it holds.
        let unavailable = [
            (!state.online, "offline", "it is offline", "cluster start"),
            (self.base.held_back.contains(name), "watchdog", "its watchdog is not armed", "cluster start"),
            (state.standby_on_fail, "standby", "it is in standby after a failure", "resource cleanup --node"),
            (state.standby && !state.pending, "standby", "it is in standby", "node unstandby"),
            (state.maintenance, "maintenance", "it is in maintenance", "node unmaintenance"),
        ];
        let unavailable = unavailable.into_iter().find(|(holds, ..)| *holds);
        let mut causes: Vec<LossCause> = unavailable
            .iter()
            .map(|(_, code, text, fix)| {
                self.cause(Some(name), code, *text, Some(format!("rhapsody {fix} {}", quote(name))))
            })
            .collect();
        if reasons.score.is_none() {
            let top = &self.cluster.config[self.cluster.config.outermost(primitive)].name;
            let text = "no location constraint allows it there (symmetric-cluster=false)";
            let fix = format!("rhapsody constraint location {top} prefers {}=0", quote(name));
            causes.push(self.cause(Some(name), "location", text, Some(fix)));
        }
        let is_banned = reasons.parts.iter().any(|part| part.score <= -INFINITY);
        let is_negative = reasons.score.is_some_and(|score| score < 0);
        for part in reasons
            .parts
            .iter()
            .filter(|part| part.score <= -INFINITY || (part.score < 0 && is_negative && !is_banned))
        {
            for origin in &part.origins {
                let (code, text, fix) = self.describe(&origin.resource, node, &origin.part);
                let text = format!("{}; {} cannot run there: {text}", part.text, origin.resource);
                causes.push(self.cause(Some(name), code, text, fix));
            }
            let is_implied = part.other.is_some() && unavailable.is_some();
            if part.origins.is_empty() && !is_implied && part.cause != Cause::InstanceLimit {
                let (code, text, fix) = self.describe(self.id, node, part);
                causes.push(self.cause(Some(name), code, text, fix));
            }
        }
        // The scores of a clone's instances do not show why the whole clone is banned from a node.
        if causes.is_empty() && self.has_failed_to_start(self.id, name) {
            let (code, text, fix) = self.failed_start(self.id, name);
            causes.push(self.cause(Some(name), code, text, fix));
        }
        causes
    }

    /// The code, text and fix for a start that has failed on the node.
    fn failed_start(&self, id: &str, node: &str) -> (&'static str, String, Option<String>) {
        match self.base.obstacle(id, node) {
            Some(obstacle) => ("probe", obstacle.text.clone(), Some(obstacle.fix.clone())),
            None => ("failures", "it has failed there".to_owned(), None),
        }
    }

    /// The code, text and fix for one negative contribution to the score of `id` on the node.
    fn describe(&self, id: &str, node: NodeIdx, part: &Part) -> (&'static str, String, Option<String>) {
        let name = self.cluster.config[node].name.as_str();
        let code = part.cause.kind();
        let (text, fix) = match &part.cause {
            Cause::Location(constraint) => self.location(constraint, id, node),
            Cause::History | Cause::Failures { .. } => {
                let failed = part.failure.as_ref();
                let (id, at) =
                    failed.map_or((id, name), |failure| (failure.resource.as_str(), failure.node.as_str()));
                if self.has_failed_to_start(id, at) || self.broken.has_resource(id, at) {
                    let (code, text, fix) = self.failed_start(id, at);
                    return (code, if at == name { text } else { format!("{}: {text}", part.text) }, fix);
                }
                let detail = match failed {
                    Some(failure) if failure.rc == rhapsody_scheduler::observe::rc::NOT_INSTALLED => {
                        ": its agent or a program that it needs is not installed".to_owned()
                    }
                    Some(failure) if !failure.exit_reason.is_empty() => format!(": {}", failure.exit_reason),
                    _ => String::new(),
                };
                let count = if matches!(part.cause, Cause::Failures { count: INFINITY.., .. }) {
                    " (fail count INFINITY)"
                } else {
                    ""
                };
                (
                    format!("{}{detail}{count}", part.text),
                    format!("rhapsody resource cleanup {id} node={}", quote(at)),
                )
            }
            Cause::Utilization => {
                (self.capacity_shortage(id, node), format!("rhapsody node utilization {}", quote(name)))
            }
            Cause::Health => {
                let attributes = self.cluster.observed[node].attributes.iter();
                let health = attributes.filter(|(name, _)| name.starts_with("#health"));
                let health: Vec<String> = health.map(|(name, value)| format!("{name}={value}")).collect();
                (format!("its health is bad: {}", health.join(", ")), format!("repair {name}"))
            }
            Cause::Ticket(ticket) => {
                (part.text.clone(), format!("rhapsody booth ticket grant {}", quote(ticket)))
            }
            // The fix does not suggest removing the colocation, because the service could then run apart from its
            // data.
            Cause::Colocation(_) => (part.text.clone(), format!("rhapsody resource why {id}")),
            _ => return (code, part.text.clone(), None),
        };
        (code, text, Some(fix))
    }

    /// The text and the fix for a ban. The text includes the node's values of the attributes in the constraint's
    /// rules.
    fn location(&self, constraint: &str, resource: &str, node: NodeIdx) -> (String, String) {
        let (cib, name) = (self.cib, &self.cluster.config[node].name);
        let mut constraints = cib.constraints().into_iter().flat_map(|section| cib.children(section));
        let element = constraints.find(|e| cib.attr(*e, "id") == Some(constraint));
        let attributes =
            element.into_iter().flat_map(|e| cib.descendants(e)).filter_map(|e| cib.attr(e, "attribute"));
        let value = |attribute: &str| match self.cluster.observed[node].attr(attribute) {
            Some(value) => format!("{attribute} is {value}"),
            None => format!("{attribute} is not set"),
        };
        let mut values: Vec<String> =
            attributes.filter(|attribute| *attribute != "#uname").map(value).collect();
        values.dedup();
        let resource = element.and_then(|e| cib.attr(e, "rsc")).unwrap_or(resource);
        if !values.is_empty() {
            let fix = format!("correct the attribute on {name}");
            (format!("banned by the rule of {constraint}, because {}", values.join(" and ")), fix)
        } else if constraint.starts_with("cli-ban-") {
            (format!("banned by {constraint}"), format!("rhapsody resource clear {resource} {}", quote(name)))
        } else {
            // A ban may keep a service from a node that lacks its data.
            let fix =
                format!("make sure that {name} has the data and programs, and only then delete {constraint}");
            (format!("banned by {constraint}"), fix)
        }
    }

    /// Describes the capacity that the resource and its group need, and how much the node has free.
    fn capacity_shortage(&self, id: &str, node: NodeIdx) -> String {
        let Cluster { config, observed, .. } = self.cluster;
        let total_utilization = |primitives: &[ResourceIdx], name: &str| -> i64 {
            let amounts = primitives.iter().flat_map(|&primitive| config.utilization(self.input, primitive));
            amounts.filter(|(key, _)| key == name).fold(0, |sum, (_, amount)| sum.saturating_add(amount))
        };
        let Some(primitive) = config.resource_or_instance(id) else { return Cause::Utilization.to_string() };
        let group = config[primitive].parent.filter(|&parent| config[parent].as_group().is_some());
        let primitives: Vec<ResourceIdx> = config.units_of(group.unwrap_or(primitive)).collect();
        let capacity = config.capacity(self.input, node, Some(&observed[node].attributes));
        let names: services::Names = primitives
            .iter()
            .flat_map(|&primitive| config.utilization(self.input, primitive))
            .map(|(name, _)| name.to_string())
            .collect();
        let shortage = |name: &String| {
            let offered = capacity.iter().find(|(key, _)| key == name).map_or(0, |(_, amount)| *amount);
            let (needed, free) = (
                total_utilization(&primitives, name),
                offered.saturating_sub(total_utilization(&observed[node].active, name)),
            );
            (needed > free).then(|| format!("{name}={needed} is needed, and {free} is free"))
        };
        let shortages: Vec<String> = names.iter().filter_map(shortage).collect();
        match shortages.is_empty() {
            true => Cause::Utilization.to_string(),
            false => format!("not enough capacity (utilization): {}", shortages.join("; ")),
        }
    }
}
