//! Why a resource is where it is: the facts that made its scores, and what keeps it from running.

mod cause;

pub use cause::Cause;

use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{self, Effect, Facts, Source};
use crate::place::{self, Placement};
use crate::summary::{self, Change, ResourceChange};
use crate::{Cluster, Input, Options, plan};
use rhapsody_cib::Score;
use smol_str::SmolStr;

/// One primitive, or one instance of one, of what was asked about.
#[derive(Debug, Clone)]
pub struct Reasons {
    pub id: SmolStr,
    /// `ocf:heartbeat:Dummy`.
    pub agent: String,
    pub active_on: Vec<SmolStr>,
    pub role: Role,
    pub next_role: Role,
    pub assigned: Option<SmolStr>,
    pub promotion_score: Option<i32>,
    /// What speaks about the resource itself: disabled, unmanaged, failed, ...
    pub conditions: Vec<String>,
    /// Why it shall have the next role, where something said so.
    pub role_reason: Option<String>,
    /// What the transition does with it, if anything.
    pub change: Option<ResourceChange>,
    pub nodes: Vec<NodeReasons>,
}

#[derive(Debug, Clone)]
pub struct NodeReasons {
    pub node: SmolStr,
    /// `None`: never considered there.
    pub score: Option<i32>,
    pub is_chosen: bool,
    /// One for each cause.
    pub parts: Vec<Part>,
    /// Why nothing can run there at all.
    pub obstacles: Vec<&'static str>,
}

/// Something that was added to a score.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// Plus or minus [`INFINITY`] is "always" or "never".
    pub score: i32,
    pub cause: Cause,
}

/// Explains a resource (a primitive, a group, a clone, an instance) in the transition for a CIB.
pub fn explain(cib: &rhapsody_cib::Cib, now: i64, id: &str) -> Result<Vec<Reasons>, String> {
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input).for_planning();
    let units = units_named(&cluster, id);
    if units.is_empty() {
        return Err(format!("resource '{id}' does not exist"));
    }
    let facts = lower::placement_facts(&input, &cluster);
    let placement =
        place::place_watching(&input, &cluster, &facts, &Options { now, ..Options::default() }, &units);
    let scene = plan::Scene::new(&input, &cluster, &facts, &placement);
    let changes = summary::changes(scene, &plan::plan(scene));
    let decision = Decision { cluster: &cluster, facts: &facts, placement: &placement };
    Ok(units.into_iter().map(|unit| decision.reasons(unit, &changes)).collect())
}

/// The id of something that is cloned means all of its instances.
fn units_named(cluster: &Cluster, id: &str) -> Vec<ResourceIdx> {
    let config = &cluster.config;
    let named = match config.resource(id) {
        Some(rsc) => vec![rsc],
        None => config.resource_indices().filter(|&rsc| config[rsc].name == id).collect(),
    };
    named.into_iter().flat_map(|rsc| config.units_of(rsc)).collect()
}

struct Decision<'a> {
    cluster: &'a Cluster,
    facts: &'a Facts,
    placement: &'a Placement,
}

impl Decision<'_> {
    fn reasons(&self, unit: ResourceIdx, changes: &[Change]) -> Reasons {
        let Cluster { config, observed, .. } = self.cluster;
        let placed = self.placement[unit];
        let name = |node: NodeIdx| config[node].name.clone();
        let of_unit = |change: &Change| match change {
            Change::Resource(change) if change.id == config[unit].id => Some(change.clone()),
            _ => None,
        };
        Reasons {
            id: config[unit].id.clone(),
            agent: config[unit].agent().map(ToString::to_string).unwrap_or_default(),
            active_on: observed[unit].active.iter().copied().map(name).collect(),
            role: observed[unit].role,
            next_role: placed.role,
            assigned: placed.node.map(name),
            promotion_score: placed.promotion_score,
            conditions: self.conditions(unit),
            role_reason: self.role_reason(unit).map(str::to_owned),
            change: changes.iter().find_map(of_unit),
            nodes: config.node_indices().map(|node| self.on_node(unit, node)).collect(),
        }
    }

    fn role_reason(&self, unit: ResourceIdx) -> Option<&'static str> {
        let role = self.placement[unit].role;
        match self.facts.item(unit).ceiling.as_ref().filter(|(limit, _)| *limit == role) {
            Some((_, Source::TargetRole)) => Some("target-role"),
            Some((_, Source::OnFail)) => Some("on-fail"),
            Some((_, Source::StopAll)) => Some("stop-all-resources"),
            Some((_, Source::NoQuorum)) => Some("no-quorum-policy"),
            _ => (role == Role::Stopped).then_some("unable to assign"),
        }
    }

    fn conditions(&self, unit: ResourceIdx) -> Vec<String> {
        let Cluster { config, observed, .. } = self.cluster;
        let (resource, state) = (&config[unit], &observed[unit]);
        let cannot_fence = config.settings.fencing && !config.can_fence();
        let group = resource.parent.map(|parent| config[parent].children.as_slice()).unwrap_or_default();
        let why_blocked = if state.failed {
            "it is blocked after a failure"
        } else if group.iter().chain([&unit]).any(|&member| observed[member].active.len() > 1) {
            "it is blocked because it, or another member of its group, is active in several places"
        } else {
            "it stays as it is: a ticket that it needs was lost (loss-policy=freeze)"
        };
        let conditions = [
            (resource.target_role == Some(Role::Stopped), "it is disabled (target-role is Stopped)"),
            (resource.is_removed(), "it is no longer configured"),
            (state.blocked, why_blocked),
            (state.failed && !state.blocked, "it failed"),
            (state.maintenance, "it is in maintenance mode"),
            (!(state.managed || state.maintenance || state.blocked || cannot_fence), "it is unmanaged"),
            (cannot_fence, "fencing is enabled and there is no fence device: nothing is started"),
            (!observed.quorate, "the partition has no quorum"),
            (config.settings.stop_all, "stop-all-resources is set"),
        ];
        let parent = resource.parent.map(|parent| format!("it is part of '{}'", config[parent].id));
        parent.into_iter().chain(that_hold(conditions).map(str::to_owned)).collect()
    }

    fn on_node(&self, unit: ResourceIdx, node: NodeIdx) -> NodeReasons {
        let state = &self.cluster.observed[node];
        let obstacles = [
            (!state.online && !state.is_unclean(), "the node is offline"),
            (state.is_unclean(), "the node is unclean and has to be fenced"),
            (state.pending, "the node is joining"),
            (state.standby || state.standby_on_fail, "the node is in standby"),
            (state.maintenance, "the node is in maintenance"),
            (state.shutdown && state.online, "the node is shutting down"),
        ];
        NodeReasons {
            node: self.cluster.config[node].name.clone(),
            score: self.placement.score(unit, node).map(|score| score.clamp(-INFINITY, INFINITY)),
            is_chosen: self.placement[unit].node == Some(node),
            parts: self.parts(unit, node),
            obstacles: that_hold(obstacles).collect(),
        }
    }

    /// Of two bans both are named, although one would do: who lifts one must know of the other.
    fn parts(&self, unit: ResourceIdx, node: NodeIdx) -> Vec<Part> {
        if self.placement.score(unit, node).is_none() {
            return Vec::new();
        }
        let preferences =
            self.facts.preferences.iter().filter(|p| p.resource == unit && p.effect != Effect::Promote);
        let stated = preferences.flat_map(|preference| {
            let there = preference.scores.iter().filter(|&&(at, _)| at == node);
            there.map(|&(_, score)| (score, &preference.source))
        });
        let adjustments = self.placement.adjustments.iter().filter(|a| (a.unit, a.node) == (unit, node));
        let mut parts: Vec<Part> = Vec::new();
        for (score, source) in stated.chain(adjustments.map(|a| (a.score, &a.source))) {
            let cause = Cause::of(&self.cluster.config, source);
            match parts.iter_mut().find(|part| part.cause == cause) {
                Some(part) => part.score = (Score(part.score) + Score(score)).0,
                None => parts.push(Part { score, cause }),
            }
        }
        parts.retain(|part| part.score != 0);
        parts
    }
}

fn that_hold(
    statements: impl IntoIterator<Item = (bool, &'static str)>,
) -> impl Iterator<Item = &'static str> {
    statements.into_iter().filter_map(|(holds, text)| holds.then_some(text))
}
