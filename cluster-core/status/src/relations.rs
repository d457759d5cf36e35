//! Which constraints say where a resource runs, and together with what (`crm_resource --constraints`).

use crate::lines::Line;
use crate::xml::add;
use rhapsody_cib::Cib;
use rhapsody_scheduler::assign::score_text;
use rhapsody_scheduler::constraints::Colocation;
use rhapsody_scheduler::model::{ResourceIdx, Role};
use rhapsody_scheduler::plan::Plan;
use rhapsody_scheduler::unpack::{Env, unpack};
use rhapsody_scheduler::{Options, model};
use rhapsody_xml::{Document, Element};

/// What is listed of one resource.
use std::collections::BTreeMap;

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
        let env = Env::new(&cib, now);
        let cluster = unpack(&env);
        let rsc = find(&cluster, id)?;
        let mut plan = Plan::new(&env, cluster, &Options { now, ..Options::default() });
        plan.unpack_constraints();
        // A score that comes from a rule is known by the rule.
        let rules = cib.constraints().into_iter().flat_map(|all| cib.children_named(all, "rsc_location"));
        let rules = rules.filter_map(|e| {
            let rule = cib.child(e, "rule")?;
            Some((
                cib.attr(e, "id")?.to_owned(),
                cib.attr(rule, "id").or(cib.attr(rule, "id-ref"))?.to_owned(),
            ))
        });
        let rules: BTreeMap<String, String> = rules.collect();
        let top = if as_whole { plan.c.top_of(rsc) } else { rsc };
        let mut found = relations(&plan, top, Way::Both, all, &mut vec![top]);
        found.name_rules(&rules);
        Some(found)
    }

    fn name_rules(&mut self, rules: &BTreeMap<String, String>) {
        for place in &mut self.places {
            if let Some(rule) = rules.get(&place.constraint) {
                place.constraint.clone_from(rule);
            }
        }
        for company in self.dependents.iter_mut().chain(&mut self.leaders) {
            if let Some(relations) = &mut company.relations {
                relations.name_rules(rules);
            }
        }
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
        let company = |c: &Company| match &c.relations {
            None => Line::new(format!("{} (id={} - loop)", c.other, c.constraint)),
            Some(relations) => {
                let text = format!("{} (score={}, id={})", c.other, c.score, c.constraint);
                let below = Some(relations.lines()).filter(|lines| !lines.is_empty());
                Line { text, below, ..Line::default() }
            }
        };
        let sections = [
            ("Locations".to_owned(), self.places.iter().map(place).collect::<Vec<_>>()),
            (
                format!("Resources colocated with {}", self.resource),
                self.dependents.iter().map(company).collect(),
            ),
            (
                format!("Resources {} is colocated with", self.resource),
                self.leaders.iter().map(company).collect(),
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

/// By its id, or the one that all instances have in the configuration.
fn find(cluster: &model::Cluster, id: &str) -> Option<ResourceIdx> {
    cluster.resource(id).or_else(|| cluster.all_resources().find(|&rsc| cluster[rsc].definition.id == id))
}

fn relations(plan: &Plan, rsc: ResourceIdx, way: Way, all: bool, above: &mut Vec<ResourceIdx>) -> Relations {
    let at = rsc.0 as usize;
    let mut places = Vec::new();
    for location in plan.locations_of[at].iter().rev().map(|&i| &plan.locations[i as usize]) {
        places.extend(location.nodes.iter().map(|(node, score)| Place {
            constraint: location.id.clone(),
            node: plan.c[*node].name.to_string(),
            score: score_text(*score),
        }));
    }
    let mut company = |of: &[rhapsody_scheduler::constraints::ColocationIdx], next: Way| {
        let wanted = way == Way::Both || (all && way == next);
        let known = of.iter().map(|i| &plan.colocations[i.0 as usize]).filter(|c| wanted && c.explicit);
        known.map(|c| together(plan, c, next, all, above)).collect::<Vec<_>>()
    };
    Relations {
        resource: plan.c[rsc].id.to_string(),
        places,
        dependents: company(&plan.with_this[at], Way::Dependents),
        leaders: company(&plan.this_with[at], Way::Leaders),
    }
}

fn together(plan: &Plan, c: &Colocation, way: Way, all: bool, above: &mut Vec<ResourceIdx>) -> Company {
    let other = if way == Way::Dependents { c.dependent } else { c.primary };
    let relations = (!above.contains(&other)).then(|| {
        above.push(other);
        let found = relations(plan, other, way, all, above);
        above.pop();
        found
    });
    let role = |role: Role| (role > Role::Started).then(|| role.as_str());
    Company {
        constraint: c.id.to_string(),
        rsc: plan.c[c.dependent].id.to_string(),
        with: plan.c[c.primary].id.to_string(),
        roles: [role(c.dependent_role), role(c.primary_role)],
        attribute: c.node_attribute.as_deref().unwrap_or("#uname").to_owned(),
        score: score_text(c.score),
        other: plan.c[other].id.to_string(),
        relations,
    }
}
