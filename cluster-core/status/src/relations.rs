//! Which constraints say where a resource runs, and together with what (`crm_resource --constraints`).

use crate::lines::Line;
use crate::xml::add;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::config::{Config, ResourceIdx, Role};
use rhapsody_scheduler::lower::{self, Affinity, AffinityIdx, Effect, Facts, Source};
use rhapsody_scheduler::{Cluster, Input};
use rhapsody_xml::{Document, Element};

/// What is listed of one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Relations {
    resource: String,
    places: Vec<Place>,
    /// Those that are placed by where it is.
    dependents: Vec<Company>,
    /// Those by which it is placed.
    leaders: Vec<Company>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Place {
    constraint: String,
    node: String,
    score: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Company {
    constraint: String,
    rsc: String,
    with: String,
    roles: [Option<&'static str>; 2],
    attribute: String,
    score: String,
    /// The other resource, with what is said of it; nothing if that has been said further up.
    other: String,
    relations: Option<Relations>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    Both,
    Dependents,
    Leaders,
}

impl Relations {
    /// `None`: there is no such resource. With `all`, of the others everything is listed too, not only
    /// where they run.
    pub fn of(cib: &Cib, now: i64, id: &str, all: bool) -> Option<Relations> {
        Self::from(cib, now, id, all, true)
    }

    /// Of a member of a group: only what was said of it alone.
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
            Way::Both,
            &mut vec![top],
        ))
    }

    pub fn text(&self) -> String {
        // Titles and resources take turns; only titles end with a colon.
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
        let company = |c: &Company, verb: &str| match &c.relations {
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
                self.dependents.iter().map(|c| company(c, "needs")).collect(),
            ),
            (
                format!("Resources {} is colocated with", self.resource),
                self.leaders.iter().map(|c| company(c, "with")).collect(),
            ),
        ];
        let there = sections.into_iter().filter(|(_, lines)| !lines.is_empty());
        there.map(|(title, lines)| Line::heading(title, lines)).collect()
    }

    /// The ids of all that are placed by where this one is, the nearest first.
    pub fn dependents(&self) -> Vec<String> {
        let mut all: Vec<String> = Vec::new();
        for company in &self.dependents {
            let Some(relations) = &company.relations else { continue };
            all.push(company.other.clone());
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

    /// The same as elements below `parent`, one after the other.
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
        for company in self.dependents.iter().chain(&self.leaders) {
            let values = [
                ("id", company.constraint.as_str()),
                ("rsc", &company.rsc),
                ("with-rsc", &company.with),
                ("score", &company.score),
                ("node-attribute", &company.attribute),
            ];
            let at = add(doc, parent, "rsc_colocation", &values);
            for (name, role) in ["rsc-role", "with-rsc-role"].iter().zip(company.roles) {
                if let Some(role) = role {
                    doc.set_attr(at, name, role);
                }
            }
            if let Some(relations) = &company.relations {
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
    fn relations(&self, rsc: ResourceIdx, way: Way, above: &mut Vec<ResourceIdx>) -> Relations {
        let mut company = |of: &[AffinityIdx], next: Way| {
            let wanted = way == Way::Both || (self.all && way == next);
            let affinities = of.iter().map(|&index| self.facts.affinity(index));
            let own = affinities
                .filter(|a| wanted && rsc == if next == Way::Dependents { a.primary } else { a.dependent });
            own.filter_map(|affinity| self.together(affinity, next, above)).collect::<Vec<_>>()
        };
        Relations {
            resource: self.config[rsc].id.to_string(),
            places: self.places(rsc),
            dependents: company(&self.facts.item(rsc).dependents, Way::Dependents),
            leaders: company(&self.facts.item(rsc).primaries, Way::Leaders),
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
                // A score that comes from a rule is known by the rule.
                constraint: rule.as_ref().unwrap_or(id).to_string(),
                node: self.config[node].name.to_string(),
                score: Score(score).to_string(),
            }));
        }
        places
    }

    /// `None` for what no constraint states.
    fn together(&self, affinity: &Affinity, way: Way, above: &mut Vec<ResourceIdx>) -> Option<Company> {
        let Source::Colocation(id) = &affinity.source else { return None };
        let other = if way == Way::Dependents { affinity.dependent } else { affinity.primary };
        let relations = (!above.contains(&other)).then(|| {
            above.push(other);
            let found = self.relations(other, way, above);
            above.pop();
            found
        });
        Some(Company {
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
