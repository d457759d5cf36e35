//! Lists the location and colocation constraints of a resource (`crm_resource --constraints`).

use crate::lines::Line;
use crate::xml::add;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::config::{Config, ResourceIdx, Role};
use rhapsody_scheduler::lower::{self, Affinity, AffinityIdx, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};
use rhapsody_xml::{Document, Element};
use std::collections::BTreeSet;

/// The constraints of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relations {
    resource: String,
    locations: Vec<Location>,
    /// The colocations in which this resource is the primary.
    dependents: Vec<Colocated>,
    /// The colocations in which this resource is the dependent.
    primaries: Vec<Colocated>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Location {
    constraint: String,
    node: String,
    score: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Colocated {
    constraint: String,
    /// The dependent resource.
    rsc: String,
    /// The primary resource.
    with: String,
    /// The roles of `rsc` and of `with`.
    roles: [Option<&'static str>; 2],
    attribute: String,
    score: String,
    /// The other resource. Its `relations` are `None` if it is already listed further up, which means a loop.
    other: String,
    relations: Option<Relations>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Direction {
    Both,
    Dependents,
    Primaries,
}

impl Relations {
    /// Returns `None` if there is no such resource. With `recursive`, colocations are followed recursively; otherwise only
    /// the locations of the colocated resources are listed.
    pub fn of(cib: &Cib, now: i64, id: &str, recursive: bool) -> Option<Relations> {
        Self::build(cib, now, id, recursive, true)
    }

    /// Lists only the constraints on the resource itself, and not those on the group or clone that contains it.
    pub fn of_itself(cib: &Cib, now: i64, id: &str) -> Option<Relations> {
        Self::build(cib, now, id, true, false)
    }

    fn build(cib: &Cib, now: i64, id: &str, recursive: bool, of_outermost: bool) -> Option<Relations> {
        let cib = cib.upgraded();
        let input = Input::new(&cib, now);
        let cluster = Cluster::read(&input);
        let rsc = cluster.config.resource_or_instance(id)?;
        let facts = lower::placement_facts(&input, &cluster);
        let top = if of_outermost { cluster.config.outermost(rsc) } else { rsc };
        Some(Listing { config: &cluster.config, facts: &facts, recursive }.relations(
            top,
            Direction::Both,
            &mut vec![top],
        ))
    }

    /// Formats the constraints as an indented tree.
    pub fn text(&self) -> String {
        // Levels of titles and of resources alternate; only titles end with a colon.
        fn write_lines(text: &mut String, lines: &[Line], depth: usize) {
            for line in lines {
                let (bullet, colon) = match depth {
                    0 => ("", ":"),
                    _ if depth.is_multiple_of(2) => ("* ", ":"),
                    _ => ("* ", ""),
                };
                *text += &format!("{}{bullet}{}{colon}\n", "  ".repeat(depth), line.text);
                write_lines(text, line.below.as_deref().unwrap_or_default(), depth + 1);
            }
        }
        let mut text = String::new();
        write_lines(&mut text, &self.lines(), 0);
        text
    }

    fn lines(&self) -> Vec<Line> {
        let location = |p: &Location| {
            Line::new(format!(
                "Node {} (score={}, id={}, rsc={})",
                p.node, p.score, p.constraint, self.resource
            ))
        };
        let colocated = |c: &Colocated, verb: &str| match &c.relations {
            None => Line::new(format!("{} (id={} - loop)", c.other, c.constraint)),
            Some(relations) => {
                let role = c.roles[1].filter(|role| *role != Role::Started.as_str());
                let role = role.map(|role| format!("{verb} role={role}, ")).unwrap_or_default();
                let text = format!("{} (score={}, {role}id={})", c.other, c.score, c.constraint);
                let below = Some(relations.lines()).filter(|lines| !lines.is_empty());
                Line { text, below, ..Line::default() }
            }
        };
        let sections = [
            ("Locations".to_owned(), self.locations.iter().map(location).collect::<Vec<_>>()),
            (
                format!("Resources colocated with {}", self.resource),
                self.dependents.iter().map(|c| colocated(c, "needs")).collect(),
            ),
            (
                format!("Resources {} is colocated with", self.resource),
                self.primaries.iter().map(|c| colocated(c, "with")).collect(),
            ),
        ];
        let non_empty = sections.into_iter().filter(|(_, lines)| !lines.is_empty());
        non_empty.map(|(title, lines)| Line::heading(title, lines)).collect()
    }

    /// The ids of all direct and indirect dependents, each before its own dependents.
    pub fn dependents(&self) -> Vec<String> {
        let mut ids: Vec<String> = Vec::new();
        for colocated in &self.dependents {
            let Some(relations) = &colocated.relations else { continue };
            ids.push(colocated.other.clone());
            ids.extend(relations.dependents());
        }
        let mut seen = BTreeSet::new();
        ids.retain(|id| seen.insert(id.clone()));
        ids
    }

    /// Appends the constraints to `parent` as a flat list of elements.
    pub fn xml(&self, doc: &mut Document, parent: Element) {
        for location in &self.locations {
            let values = [
                ("node", location.node.as_str()),
                ("rsc", &self.resource),
                ("id", &location.constraint),
                ("score", &location.score),
            ];
            add(doc, parent, "rsc_location", &values);
        }
        for colocated in self.dependents.iter().chain(&self.primaries) {
            let values = [
                ("id", colocated.constraint.as_str()),
                ("rsc", &colocated.rsc),
                ("with-rsc", &colocated.with),
                ("score", &colocated.score),
                ("node-attribute", &colocated.attribute),
            ];
            let element = add(doc, parent, "rsc_colocation", &values);
            for (name, role) in ["rsc-role", "with-rsc-role"].iter().zip(colocated.roles) {
                if let Some(role) = role {
                    doc.set_attr(element, name, role);
                }
            }
            if let Some(relations) = &colocated.relations {
                relations.xml(doc, parent);
            }
        }
    }
}

struct Listing<'a> {
    config: &'a Config,
    facts: &'a Facts,
    recursive: bool,
}

impl Listing<'_> {
    /// Collects the constraints of `rsc`. `ancestors` has the resources on the path from the first one, to detect
    /// loops.
    fn relations(
        &self,
        rsc: ResourceIdx,
        direction: Direction,
        ancestors: &mut Vec<ResourceIdx>,
    ) -> Relations {
        let mut colocated = |indices: &[AffinityIdx], next: Direction| {
            let is_followed = direction == Direction::Both || (self.recursive && direction == next);
            let affinities = indices.iter().map(|&index| self.facts.affinity(index));
            let matching = affinities.filter(|a| {
                is_followed && rsc == if next == Direction::Dependents { a.primary } else { a.dependent }
            });
            matching.filter_map(|affinity| self.colocation(affinity, next, ancestors)).collect::<Vec<_>>()
        };
        Relations {
            resource: self.config[rsc].id.to_string(),
            locations: self.locations(rsc),
            dependents: colocated(&self.facts.item(rsc).dependents, Direction::Dependents),
            primaries: colocated(&self.facts.item(rsc).primaries, Direction::Primaries),
        }
    }

    fn locations(&self, rsc: ResourceIdx) -> Vec<Location> {
        let mut locations = Vec::new();
        for preference in self
            .facts
            .preferences
            .iter()
            .rev()
            .filter(|p| p.stated_for == rsc && (p.resource == rsc || p.effect == Effect::Promote))
        {
            let Source::Location { id, rule } = &preference.source else { continue };
            locations.extend(preference.scores.iter().map(|&(node, score)| Location {
                // A score that comes from a rule is listed under the rule's id.
                constraint: rule.as_ref().unwrap_or(id).to_string(),
                node: self.config[node].name.to_string(),
                score: Score(score).to_string(),
            }));
        }
        locations
    }

    /// Returns `None` for an implicit affinity that no colocation constraint states.
    fn colocation(
        &self,
        affinity: &Affinity,
        direction: Direction,
        ancestors: &mut Vec<ResourceIdx>,
    ) -> Option<Colocated> {
        let Source::Colocation(id) = &affinity.source else { return None };
        let other = if direction == Direction::Dependents { affinity.dependent } else { affinity.primary };
        let relations = (!ancestors.contains(&other)).then(|| {
            ancestors.push(other);
            let relations = self.relations(other, direction, ancestors);
            ancestors.pop();
            relations
        });
        Some(Colocated {
            constraint: id.to_string(),
            rsc: self.config[affinity.dependent].id.to_string(),
            with: self.config[affinity.primary].id.to_string(),
            roles: [affinity.dependent_role, affinity.primary_role].map(|role| role.map(Role::as_str)),
            attribute: affinity.sites.as_ref().map_or("#uname", |sites| &sites.attribute).to_owned(),
            score: Score(affinity.score).to_string(),
            other: self.config[other].id.to_string(),
            relations,
        })
    }
}
