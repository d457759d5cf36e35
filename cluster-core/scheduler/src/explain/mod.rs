//! Explains the placement of a resource: the facts behind its scores, and anything that keeps it from running.

mod cause;
mod failure;
mod related;

pub use cause::Cause;
pub use failure::FailedOperation;

use crate::config::{INFINITY, NodeIdx, ResourceIdx, Role};
use crate::lower::{self, Effect, Facts, Preference, Source};
use crate::observe::BanCause;
use crate::place::{self, Placement};
use crate::summary::{self, Change, ResourceChange};
use crate::{Cluster, Input, Options, plan};
use related::Side;
use rhapsody_cib::Score;
use rhapsody_xml::Document;
use rustc_hash::FxHashMap;
use smol_str::SmolStr;

/// The explanation for one primitive or one instance of it.
#[derive(Debug, Clone)]
pub struct Reasons {
    pub id: SmolStr,
    /// `ocf:heartbeat:Dummy`.
    pub agent: String,
    pub active_on: Vec<SmolStr>,
    pub role: Role,
    pub next_role: Role,
    /// The node that placement has chosen, if any.
    pub assigned: Option<SmolStr>,
    pub promotion_score: Option<i32>,
    /// Conditions of the resource itself, such as being disabled, unmanaged or failed.
    pub conditions: Vec<String>,
    /// The reason for the next role, if a setting or a lack of nodes determined it.
    pub role_reason: Option<String>,
    /// Every node is banned or unavailable.
    pub lacks_node: bool,
    /// The change that the transition makes to it, if any.
    pub change: Option<ResourceChange>,
    pub nodes: Vec<NodeReasons>,
}

/// The explanation of a resource's score on one node.
#[derive(Debug, Clone)]
pub struct NodeReasons {
    pub node: SmolStr,
    /// `None` if the node was never a candidate.
    pub score: Option<i32>,
    pub is_chosen: bool,
    /// The contributions to the score, one for each cause.
    pub parts: Vec<Part>,
    /// The reasons why the node can run no resources at all.
    pub obstacles: Vec<&'static str>,
    /// Its own failures there, and those that the parts refer to.
    pub failures: Vec<FailedOperation>,
}

/// One contribution to a score.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// Plus or minus [`INFINITY`] is "always" or "never".
    pub score: i32,
    pub cause: Cause,
    pub text: String,
    /// For a colocation or a group: the resource on the other side.
    pub other: Option<SmolStr>,
    /// The bans that keep that resource from the node.
    pub origins: Vec<Origin>,
    /// The failed operation behind a ban.
    pub failure: Option<FailedOperation>,
}

/// A ban of another resource that groups and colocations pass on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    pub resource: SmolStr,
    pub part: Part,
}

/// Explains a resource (a primitive, a group, a clone, an instance) in the transition for a CIB.
pub fn explain(cib: &rhapsody_cib::Cib, now: i64, id: &str) -> Result<Vec<Reasons>, String> {
    let cib = cib.upgraded();
    let input = Input::new(&cib, now);
    let cluster = Cluster::read(&input).for_planning();
    let primitives = primitives_named(&cluster, id);
    if primitives.is_empty() {
        return Err(format!("resource '{id}' does not exist"));
    }
    Ok(explain_units(&input, &cluster, &lower::placement_facts(&input, &cluster), &primitives))
}

/// One entry for each primitive, from a single placement. `cluster` is [for planning](Cluster::for_planning).
pub fn explain_units(
    input: &Input,
    cluster: &Cluster,
    facts: &Facts,
    primitives: &[ResourceIdx],
) -> Vec<Reasons> {
    let watched = Side::Primary.reachable(&cluster.config, facts, primitives.to_vec());
    let options = Options { now: input.now, ..Options::default() };
    let placement = place::place_watching(input, cluster, facts, &options, &watched);
    let ctx = plan::PlanContext::new(input, cluster, facts, &placement);
    let changes = summary::changes(ctx, &plan::plan(ctx));
    let terms = terms(facts, &placement);
    let decision = Decision { doc: input.doc, cluster, facts, placement: &placement, terms };
    primitives.iter().map(|&primitive| decision.reasons(primitive, &changes)).collect()
}

/// The id of a cloned resource selects all of its instances.
fn primitives_named(cluster: &Cluster, id: &str) -> Vec<ResourceIdx> {
    let config = &cluster.config;
    let named = match config.resource(id) {
        Some(rsc) => vec![rsc],
        None => config.resource_indices().filter(|&rsc| config[rsc].name == id).collect(),
    };
    named.into_iter().flat_map(|rsc| config.primitives_of(rsc)).collect()
}

/// One addition to the score of a resource on a node.
#[derive(Clone, Copy)]
struct Term<'a> {
    score: i32,
    source: &'a Source,
    /// The resource that the source names. `None` for a term that was added during placement.
    stated_for: Option<ResourceIdx>,
}

type Terms<'a> = FxHashMap<(ResourceIdx, NodeIdx), Vec<Term<'a>>>;

fn terms<'a>(facts: &'a Facts, placement: &'a Placement) -> Terms<'a> {
    let mut terms = Terms::default();
    let preferences = facts.preferences.iter().filter(|preference| preference.effect != Effect::Promote);
    for Preference { resource, stated_for, scores, source, .. } in preferences {
        for &(node, score) in scores.iter().filter(|(_, score)| *score != 0) {
            let term = Term { score, source, stated_for: Some(*stated_for) };
            terms.entry((*resource, node)).or_default().push(term);
        }
    }
    for adjustment in &placement.adjustments {
        let term = Term { score: adjustment.score, source: &adjustment.source, stated_for: None };
        terms.entry((adjustment.unit, adjustment.node)).or_default().push(term);
    }
    terms
}

/// A finished placement, with everything that is needed to explain it.
struct Decision<'a> {
    doc: &'a Document,
    cluster: &'a Cluster,
    facts: &'a Facts,
    placement: &'a Placement,
    terms: Terms<'a>,
}

impl<'a> Decision<'a> {
    /// The id that commands take: anonymous instances have no number.
    fn name(&self, rsc: ResourceIdx) -> SmolStr {
        let resource = &self.cluster.config[rsc];
        if resource.unique { resource.id.clone() } else { resource.name.clone() }
    }

    fn terms(&self, primitive: ResourceIdx, node: NodeIdx) -> impl Iterator<Item = Term<'a>> {
        self.terms.get(&(primitive, node)).into_iter().flatten().copied()
    }

    fn reasons(&self, primitive: ResourceIdx, changes: &[Change]) -> Reasons {
        let Cluster { config, observed, .. } = self.cluster;
        let placed = self.placement[primitive];
        let name = |node: NodeIdx| config[node].name.clone();
        let own_change = |change: &Change| match change {
            Change::Resource(change) if change.id == config[primitive].id => Some(change.clone()),
            _ => None,
        };
        let is_allowed = |node| {
            self.placement.is_usable(node)
                && self.placement.score(primitive, node).is_some_and(|score| score >= 0)
        };
        Reasons {
            id: config[primitive].id.clone(),
            agent: config[primitive].agent().map(ToString::to_string).unwrap_or_default(),
            active_on: observed[primitive].active.iter().copied().map(name).collect(),
            role: observed[primitive].role,
            next_role: placed.role,
            assigned: placed.node.map(name),
            promotion_score: placed.promotion_score,
            conditions: self.conditions(primitive),
            role_reason: self.role_reason(primitive).map(str::to_owned),
            lacks_node: placed.node.is_none() && !config.node_indices().any(is_allowed),
            change: changes.iter().find_map(own_change),
            nodes: config.node_indices().map(|node| self.on_node(primitive, node)).collect(),
        }
    }

    fn role_reason(&self, primitive: ResourceIdx) -> Option<&'static str> {
        let role = self.placement[primitive].role;
        match self.facts.item(primitive).ceiling.as_ref().filter(|(limit, _)| *limit == role) {
            Some((_, Source::TargetRole)) => Some("target-role"),
            Some((_, Source::OnFail)) => Some("on-fail"),
            Some((_, Source::StopAll)) => Some("stop-all-resources"),
            Some((_, Source::NoQuorum)) => Some("no-quorum-policy"),
            _ => (role == Role::Stopped).then_some("unable to assign"),
        }
    }

    fn conditions(&self, primitive: ResourceIdx) -> Vec<String> {
        let Cluster { config, observed, .. } = self.cluster;
        let (resource, state) = (&config[primitive], &observed[primitive]);
        let cannot_fence = config.settings.fencing && !config.can_fence();
        let group = resource.parent.map(|parent| config[parent].children.as_slice()).unwrap_or_default();
        let why_blocked = if state.failed {
            "it is blocked after a failure"
        } else if group.iter().chain([&primitive]).any(|&member| observed[member].active.len() > 1) {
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
        parent.into_iter().chain(applicable_texts(conditions).map(str::to_owned)).collect()
    }

    fn on_node(&self, primitive: ResourceIdx, node: NodeIdx) -> NodeReasons {
        let state = &self.cluster.observed[node];
        let obstacles = [
            (!state.online && !state.is_unclean(), "the node is offline"),
            (state.is_unclean(), "the node is unclean and has to be fenced"),
            (state.pending, "the node is joining"),
            (state.standby || state.standby_on_fail, "the node is in standby"),
            (state.maintenance, "the node is in maintenance"),
            (state.shutdown && state.online, "the node is shutting down"),
        ];
        let parts = self.parts(primitive, node);
        let with_origins =
            parts.iter().chain(parts.iter().flat_map(|part| &part.origins).map(|origin| &origin.part));
        let mut failures = Vec::new();
        for failure in
            self.failures(primitive, node).iter().chain(with_origins.flat_map(|part| &part.failure))
        {
            if !failures.contains(failure) {
                failures.push(failure.clone());
            }
        }
        NodeReasons {
            node: self.cluster.config[node].name.clone(),
            score: self.placement.score(primitive, node).map(|score| score.clamp(-INFINITY, INFINITY)),
            is_chosen: self.placement[primitive].node == Some(node),
            parts,
            failures,
            obstacles: applicable_texts(obstacles).collect(),
        }
    }

    /// Lists every ban although one suffices, because a user who lifts one needs to know about the others.
    fn parts(&self, primitive: ResourceIdx, node: NodeIdx) -> Vec<Part> {
        if self.placement.score(primitive, node).is_none() {
            return Vec::new();
        }
        let mut sums: Vec<(Cause, Term)> = Vec::new();
        for term in self.terms(primitive, node) {
            let cause = Cause::of(&self.cluster.config, term.source);
            match sums.iter_mut().find(|(summed, _)| *summed == cause) {
                Some((_, sum)) => sum.score = (Score(sum.score) + Score(term.score)).0,
                None => sums.push((cause, term)),
            }
        }
        let traced = |term: &Term| {
            let relation = self.relation(primitive, node, term.source).filter(|_| term.score <= -INFINITY);
            let origins = relation.map(|relation| self.origins(relation, node)).unwrap_or_default();
            Part { origins, ..self.part(primitive, node, term) }
        };
        sums.iter().map(|(_, term)| term).filter(|term| term.score != 0).map(traced).collect()
    }

    fn part(&self, rsc: ResourceIdx, node: NodeIdx, term: &Term) -> Part {
        let cause = Cause::of(&self.cluster.config, term.source);
        let stated_for = term.stated_for.unwrap_or(rsc);
        let relation = self.relation(rsc, node, term.source);
        let failure = self.failure_behind(term.source, stated_for, node);
        let text = match (term.source, relation, &failure) {
            (_, Some(relation), _) => self.describe_relation(relation, term.score),
            (Source::Failure(_) | Source::Threshold { count: INFINITY.., .. }, _, Some(failure)) => {
                self.describe_failure(rsc, node, term.source, failure)
            }
            (Source::Location { .. }, ..) if stated_for != rsc => {
                format!("{cause} of '{}'", self.name(stated_for))
            }
            (Source::TargetRole, ..) => "it is disabled".to_owned(),
            (Source::OnFail, ..) => "it stays stopped after a failure (on-fail)".to_owned(),
            _ => cause.to_string(),
        };
        let other = relation.map(|relation| self.name(relation.other()));
        Part { score: term.score, cause, text, other, origins: Vec::new(), failure }
    }

    fn describe_failure(
        &self,
        rsc: ResourceIdx,
        node: NodeIdx,
        source: &Source,
        failure: &FailedOperation,
    ) -> String {
        let FailedOperation { resource, operation, node: at, .. } = failure;
        let subject = if *resource == self.name(rsc) {
            format!("its {operation}")
        } else {
            format!("the {operation} of '{resource}'")
        };
        let location =
            if *at == self.cluster.config[node].name { "here".to_owned() } else { format!("on {at}") };
        let scope = match source {
            Source::Failure(BanCause::FatalError) => " with a configuration error, which rules out all nodes",
            Source::Failure(BanCause::OnFail(_)) => ", and on-fail forbids a restart on this node",
            _ => "",
        };
        format!("{subject} failed {location}{scope}")
    }
}

fn applicable_texts(
    statements: impl IntoIterator<Item = (bool, &'static str)>,
) -> impl Iterator<Item = &'static str> {
    statements.into_iter().filter_map(|(holds, text)| holds.then_some(text))
}
