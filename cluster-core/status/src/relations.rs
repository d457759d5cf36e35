//! Lists the location and colocation constraints of a resource (`crm_resource --constraints`).

use crate::lines::Line;
use crate::xml::add;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::config::{Config, ResourceIdx, Role};
use rhapsody_scheduler::lower::{self, Affinity, AffinityIdx, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};
use rhapsody_xml::{Document, Element};

/// The constraints of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relations {
    resource: String,
    places: Vec<Place>,
    /// The colocations in which this resource is the primary.
    dependents: Vec<Colocated>,
    /// The colocations in which this resource is the dependent.
    primaries: Vec<Colocated>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Place {
    constraint: String,
    node: String,
    score: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Colocated {
    constraint: String,
    rsc: String,
    with: String,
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
    /// Returns `None` if there is no such resource. With `all`, colocations are followed recursively; otherwise only
    /// the locations of the colocated resources are listed.
    pub fn of(cib: &Cib, now: i64, id: &str, all: bool) -> Option<Relations> {
        Self::from(cib, now, id, all, true)
    }

    /// Lists only the constraints on the resource itself, and not those on the group or clone that contains it.
    pub fn of_itself(cib: &Cib, now: i64, id: &str) -> Option<Relations> {
        Self::from(cib, now, id, true, false)
    }

    fn from(cib: &Cib, now: i64, id: &str, all: bool, as_whole: bool) -> Option<Relations> {
        let cib = cib.upgraded();
        let input = Input::new(&cib, now);
        let cluster = Cluster::read(&input);
        let rsc = cluster.config.resource_or_instance(id)?;
        let facts = lower::placement_facts(&input, &cluster);
        let top = if as_whole { cluster.config.outermost(rsc) } else { rsc };
        Some(Listing { config: &cluster.config, facts: &facts, all }.relations(
            top,
            Direction::Both,
            &mut vec![top],
        ))
    }

    pub fn text(&self) -> String {
        // Levels of titles and of resources alternate; only titles end with a colon.
        fn put(text: &mut String, lines: &[Line], depth: usize) {
            for line in lines {
                let (sign, colon) = match depth {
                    0 => ("", ":"),
                    _ if depth.is_multiple_of(2) => ("* ", ":"),
                    _ => ("* ", ""),
                };
                *text += &format!("{}{sign}{}{colon}\n", "  ".repeat(depth), line.text);
                put(text, line.below.as_deref().unwrap_or_default(), depth + 1);
            }
        }
        let mut text = String::new();
        put(&mut text, &self.lines(), 0);
        text
    }

    fn lines(&self) -> Vec<Line> {
        let place = |p: &Place| {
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
            ("Locations".to_owned(), self.places.iter().map(place).collect::<Vec<_>>()),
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
        let mut all: Vec<String> = Vec::new();
        for colocated in &self.dependents {
            let Some(relations) = &colocated.relations else { continue };
            all.push(colocated.other.clone());
            all.extend(relations.dependents());
        }
        let mut seen = Vec::new();
        all.retain(|id| {
            !seen.contains(id) && {
                seen.push(id.clone());
                true
            }
        });
        all
    }

    /// Appends the constraints to `parent` as a flat list of elements.
    pub fn xml(&self, doc: &mut Document, parent: Element) {
        for place in &self.places {
            let values = [
                ("node", place.node.as_str()),
                ("rsc", &self.resource),
                ("id", &place.constraint),
                ("score", &place.score),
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
            let at = add(doc, parent, "rsc_colocation", &values);
            for (name, role) in ["rsc-role", "with-rsc-role"].iter().zip(colocated.roles) {
                if let Some(role) = role {
                    doc.set_attr(at, name, role);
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
    all: bool,
}

impl Listing<'_> {
    fn relations(&self, rsc: ResourceIdx, direction: Direction, above: &mut Vec<ResourceIdx>) -> Relations {
        let mut colocated = |of: &[AffinityIdx], next: Direction| {
            let wanted = direction == Direction::Both || (self.all && direction == next);
            let affinities = of.iter().map(|&index| self.facts.affinity(index));
            let own = affinities.filter(|a| {
                wanted && rsc == if next == Direction::Dependents { a.primary } else { a.dependent }
            });
            own.filter_map(|affinity| self.colocation(affinity, next, above)).collect::<Vec<_>>()
        };
        Relations {
            resource: self.config[rsc].id.to_string(),
            places: self.places(rsc),
            dependents: colocated(&self.facts.item(rsc).dependents, Direction::Dependents),
            primaries: colocated(&self.facts.item(rsc).primaries, Direction::Primaries),
        }
    }

    fn places(&self, rsc: ResourceIdx) -> Vec<Place> {
        let mut places = Vec::new();
        for preference in self
            .facts
            .preferences
            .iter()
            .rev()
            .filter(|p| p.stated_for == rsc && (p.resource == rsc || p.effect == Effect::Promote))
        {
            let Source::Location { id, rule } = &preference.source else { continue };
            places.extend(preference.scores.iter().map(|&(node, score)| Place {
                // A score that comes from a rule is listed under the rule's id.
                constraint: rule.as_ref().unwrap_or(id).to_string(),
                node: self.config[node].name.to_string(),
                score: Score(score).to_string(),
            }));
        }
        places
    }

    /// Returns `None` for an implicit affinity that no colocation constraint states.
    fn colocation(
        &self,
        affinity: &Affinity,
        direction: Direction,
        above: &mut Vec<ResourceIdx>,
    ) -> Option<Colocated> {
        let Source::Colocation(id) = &affinity.source else { return None };
        let other = if direction == Direction::Dependents { affinity.dependent } else { affinity.primary };
        let relations = (!above.contains(&other)).then(|| {
            above.push(other);
            let found = self.relations(other, direction, above);
            above.pop();
            found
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
