//! Location constraints (Pacemaker Explained, "Deciding Which Nodes a Resource Can Run On", "Using Rules to
//! Determine Resource Location").

use super::references::{self, ignored, unknown};
use super::{Effect, NodeScores, Preference, Source};
use crate::config::{Config, INFINITY, Kind, NodeIdx, ResourceIdx, Role};
use crate::{Cluster, Input, Issue};
use rhapsody_cib::constraints::{self, Discovery};
use rhapsody_cib::{Pattern, RuleContext, rules};
use rhapsody_xml::{Document, Element};
use smol_str::SmolStr;

/// Only `%0` to `%9` refer to the capture groups of `rsc-pattern`.
const MAX_CAPTURES: usize = 10;

/// The scores that one constraint, or one of its rules, gives to one resource.
pub struct Location {
    pub resource: ResourceIdx,
    pub scores: NodeScores,
    /// The scores are for the promoted role.
    pub for_promotion: bool,
    pub discovery: DiscoveryMode,
    pub source: Source,
}

/// The values of `resource-discovery`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DiscoveryMode {
    Always,
    Never,
    Exclusive,
}

/// The attributes of an `<rsc_location>` that all its locations share.
struct Constraint<'a> {
    doc: &'a Document,
    id: SmolStr,
    role: Option<&'a str>,
    discovery: DiscoveryMode,
}

/// A resource that a constraint is about.
struct Subject<'a> {
    resource: ResourceIdx,
    /// The role of the resource's set.
    role: Option<&'a str>,
    /// The capture groups of `rsc-pattern`.
    captures: Vec<String>,
}

/// Reads all `rsc_location` constraints. An invalid one is reported and ignored.
pub fn read(input: &Input, cluster: &Cluster, issues: &mut Vec<Issue>) -> Vec<Location> {
    let mut locations = Vec::new();
    for written in constraints::locations(input.doc) {
        match read_constraint(input, cluster, written) {
            Ok(parsed) => locations.extend(parsed),
            Err(reason) => issues.push(ignored(written.id(), &reason)),
        }
    }
    locations
}

fn read_constraint(
    input: &Input,
    cluster: &Cluster,
    written: constraints::Location,
) -> Result<Vec<Location>, String> {
    let (doc, config) = (input.doc, &cluster.config);
    let constraint = Constraint::read(doc, written);
    let subjects = subjects(input, cluster, written)?;
    if let (Some(name), Some(score)) = (written.node(), written.score()) {
        let node = config.node(name).ok_or_else(|| format!("no node '{name}'"))?;
        let scores = NodeScores::from([(node, references::score(config, score)?)]);
        return Ok(subjects
            .iter()
            .map(|subject| constraint.location(None, subject, scores.clone()))
            .collect());
    }
    let mut locations = Vec::new();
    for rule in written.rules() {
        let rule = rules::referenced(doc, rule)
            .ok_or_else(|| format!("no rule '{}'", doc.attr(rule, "id-ref").unwrap_or_default()))?;
        let reads_resource = may_read_resource(doc, rule);
        // A rule that does not depend on the resource is evaluated only once.
        let mut previous: Option<NodeScores> = None;
        for subject in &subjects {
            let scores = match previous.take() {
                Some(scores) if !reads_resource && subject.captures.is_empty() => scores,
                _ => rule_scores(input, cluster, rule, subject, reads_resource)?,
            };
            locations.push(constraint.location(Some(rule), subject, scores.clone()));
            previous = Some(scores);
        }
    }
    Ok(locations)
}

impl<'a> Constraint<'a> {
    fn read(doc: &'a Document, written: constraints::Location<'a>) -> Constraint<'a> {
        let discovery = match written.discovery().value() {
            Some(Discovery::Never) => DiscoveryMode::Never,
            Some(Discovery::Exclusive) => DiscoveryMode::Exclusive,
            _ => DiscoveryMode::Always,
        };
        Constraint { doc, id: SmolStr::new(written.id()), role: written.role().text(), discovery }
    }

    /// The role of the rule takes precedence over that of the set, and that over the role of the constraint.
    fn location(&self, rule: Option<Element>, subject: &Subject, scores: NodeScores) -> Location {
        let rule_attr = |name: &str| self.doc.attr(rule?, name);
        let role = rule_attr("role").or(subject.role).or(self.role);
        Location {
            resource: subject.resource,
            scores,
            for_promotion: references::role(role) == Some(Role::Promoted),
            discovery: self.discovery,
            source: Source::Location { id: self.id.clone(), rule: rule_attr("id").map(SmolStr::new) },
        }
    }
}

/// Whether the rule compares with parameters or meta-attributes, or refers to another rule that might.
fn may_read_resource(doc: &Document, rule: Element) -> bool {
    doc.descendants(rule).any(|e| {
        doc.attr(e, "value-source").is_some_and(|source| source != "literal") || doc.has_attr(e, "id-ref")
    })
}

/// The resources that a constraint names with `rsc`, `rsc-pattern` or sets.
fn subjects<'a>(
    input: &Input<'a>,
    cluster: &Cluster,
    written: constraints::Location,
) -> Result<Vec<Subject<'a>>, String> {
    let plain = |resource, role| Subject { resource, role, captures: Vec::new() };
    let mut subjects = Vec::new();
    if let Some(id) = written.resource() {
        let named = references::resources(cluster, id).map_err(unknown)?;
        subjects.extend(named.into_iter().map(|resource| plain(resource, None)));
    }
    if let Some(pattern) = written.pattern() {
        subjects.extend(subjects_matching(&cluster.config, pattern)?);
    }
    for set in references::sets(input, cluster, written.element())? {
        let role = set.view(input).role().text();
        subjects.extend(set.members.iter().map(|&resource| plain(resource, role)));
    }
    Ok(subjects)
}

/// The top-level resources that `rsc-pattern` matches. A leading `!` inverts the pattern.
fn subjects_matching(config: &Config, pattern: Pattern) -> Result<Vec<Subject<'static>>, String> {
    let inverted = pattern.is_inverted();
    let regex = pattern.compile().ok_or_else(|| format!("invalid pattern '{}'", pattern.text()))?;
    let subject = |&resource: &ResourceIdx| {
        let captures = match regex.captures(&config[resource].id) {
            Some(groups) if !inverted => {
                groups.iter().map(|group| group.map_or("", |group| group.as_str()).to_owned()).collect()
            }
            None if inverted => Vec::new(),
            _ => return None,
        };
        Some(Subject { resource, role: None, captures })
    };
    Ok(config.top.iter().filter_map(subject).collect())
}

/// The scores of the nodes on which the rule holds. The subject's parameters are evaluated only if `reads_resource`.
fn rule_scores(
    input: &Input,
    cluster: &Cluster,
    rule: Element,
    subject: &Subject,
    reads_resource: bool,
) -> Result<NodeScores, String> {
    let (doc, config) = (input.doc, &cluster.config);
    let fixed_score = doc.attr(rule, "score").map(|text| references::score(config, text)).transpose()?;
    let attribute = doc.attr(rule, "score-attribute").map(|name| with_captures(name, &subject.captures));
    let on_node = |node: NodeIdx| {
        let state = &cluster.observed[node];
        let params =
            reads_resource.then(|| config.parameters(input, subject.resource, Some(&state.attributes)));
        let context = RuleContext {
            node: Some(&state.attributes),
            params: params.as_ref(),
            meta: Some(&config[subject.resource].meta),
            matched: &subject.captures,
            ..input.rule_context()
        };
        if !rules::evaluate(doc, rule, &context) {
            return None;
        }
        // A node without the attribute that holds the score is ruled out.
        let by_attribute = || match state.attr(attribute.as_deref()?) {
            Some(value) => config.settings.score(value).or(Some(0)),
            None => Some(-INFINITY),
        };
        Some((node, fixed_score.or_else(by_attribute)?))
    };
    Ok(config.node_indices().filter_map(on_node).collect())
}

/// Replaces `%0`, `%1` and so on in an attribute name by the captured texts.
fn with_captures(name: &str, captures: &[String]) -> String {
    let numbered = captures.iter().enumerate().take(MAX_CAPTURES);
    numbered.fold(name.to_owned(), |name, (number, text)| name.replace(&format!("%{number}"), text))
}

/// Converts a location into preferences for its resource and that resource's descendants.
pub fn lower(config: &Config, location: &Location) -> Vec<Preference> {
    let Location { resource, scores, source, .. } = location;
    if !location.for_promotion {
        return distribute(config, Preference::new(*resource, scores.clone(), Effect::Admit, source.clone()));
    }
    // In a bundle, the instances of the inner clone are promoted.
    let promoted = config[*resource].as_bundle().and_then(|bundle| bundle.inner).unwrap_or(*resource);
    let preference = Preference::new(*resource, scores.clone(), Effect::Promote, source.clone());
    vec![Preference { resource: promoted, ..preference }]
}

/// Passes the preference of a collection on to its descendants.
pub fn distribute(config: &Config, preference: Preference) -> Vec<Preference> {
    let mut pending = vec![preference];
    let mut preferences = Vec::new();
    while let Some(current) = pending.pop() {
        let resource = &config[current.resource];
        let copy_for = |resource| Preference { resource, ..current.clone() };
        match &resource.kind {
            Kind::Primitive(_) => {}
            // The score counts once, for the first member; the others are admitted to follow it.
            Kind::Group(_) => {
                let admitted: NodeScores = current.scores.iter().map(|&(node, _)| (node, 0)).collect();
                pending.extend(resource.children.first().map(|&first| copy_for(first)));
                let later = resource.children.iter().skip(1);
                pending
                    .extend(later.map(|&member| Preference { scores: admitted.clone(), ..copy_for(member) }));
            }
            Kind::Clone(_) => pending.extend(resource.children.iter().map(|&instance| copy_for(instance))),
            Kind::Bundle(bundle) => {
                let on_hosts =
                    bundle.replicas.iter().flat_map(|replica| [Some(replica.container), replica.ip]);
                pending.extend(on_hosts.flatten().map(copy_for));
            }
        }
        preferences.push(current);
    }
    preferences
}
