//! Finds the resources whose actions a node attribute can change. Agents and scripts write many that nothing reads.

use super::base;
use crate::Cib;
use rhapsody_cib::Element;
use std::collections::{BTreeMap, BTreeSet};

/// The attributes that the scheduler reads in any configuration, besides those that begin with `#`.
const SETTINGS: [&str; 6] =
    ["maintenance", "resource-discovery-enabled", "shutdown", "site-name", "standby", "terminate"];

/// The decisions that some changes may have overturned.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Concern {
    pub is_general: bool,
    /// The resources whose state or failures have changed.
    pub states: BTreeSet<String>,
    /// The resources, tags and templates whose scores have changed.
    pub scores: BTreeSet<String>,
}

impl Concern {
    pub const GENERAL: Concern =
        Concern { is_general: true, states: BTreeSet::new(), scores: BTreeSet::new() };

    pub fn of_state(resource: &str) -> Concern {
        Concern { states: [base(resource).to_owned()].into(), ..Concern::default() }
    }

    fn of_score(resource: &str) -> Concern {
        Concern { scores: [base(resource).to_owned()].into(), ..Concern::default() }
    }

    pub fn add(&mut self, other: &Concern) {
        self.is_general |= other.is_general;
        self.states.extend(other.states.iter().cloned());
        self.scores.extend(other.scores.iter().cloned());
    }

    pub fn is_empty(&self) -> bool {
        *self == Concern::default()
    }
}

/// The attributes that one configuration names.
#[derive(Default)]
pub(crate) struct AttributeReaders {
    by_name: BTreeMap<String, Concern>,
    /// A name has a part of a resource's id (`%1`), so it may be any.
    has_patterns: bool,
}

impl AttributeReaders {
    pub fn new(cib: &Cib) -> AttributeReaders {
        let mut readers = AttributeReaders::default();
        let elements = || cib.configuration().into_iter().flat_map(|section| cib.descendants(section));
        let shares_rules = elements().any(|e| cib.name(e) == "rule" && cib.attr(e, "id-ref").is_some());
        for (element, name) in elements().filter_map(|e| Some((e, named_attribute(cib, e)?))) {
            let mut ancestors = std::iter::successors(Some(element), |e| cib.parent(*e));
            let location = ancestors.find(|e| cib.name(*e) == "rsc_location").filter(|_| !shares_rules);
            let concern =
                location.and_then(|it| cib.attr(it, "rsc")).map_or(Concern::GENERAL, Concern::of_score);
            readers.by_name.entry(name.to_owned()).or_default().add(&concern);
            readers.has_patterns |= name.contains('%');
        }
        readers
    }

    /// What a change of this attribute concerns. It is empty if the scheduler does not read the attribute.
    pub fn concern_of(&self, name: &str) -> Concern {
        let failure = name.strip_prefix("fail-count-").or(name.strip_prefix("last-failure-"));
        let mut concern = if self.has_patterns || name.starts_with('#') || SETTINGS.contains(&name) {
            Concern::GENERAL
        } else if let Some(suffix) = failure {
            Concern::of_state(suffix.split_once('#').map_or(suffix, |(id, _)| id))
        } else {
            name.strip_prefix("master-").map(Concern::of_score).unwrap_or_default()
        };
        self.by_name.get(name).into_iter().for_each(|readers| concern.add(readers));
        concern
    }
}

fn named_attribute(cib: &Cib, element: Element) -> Option<&str> {
    let name = match cib.name(element) {
        "expression" => "attribute",
        "rule" => "score-attribute",
        "rsc_colocation" => "node-attribute",
        "fencing-level" => "target-attribute",
        _ => return None,
    };
    cib.attr(element, name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attribute_concerns_only_its_readers() {
        let concern = |constraints: &str, name: &str| {
            let xml =
                format!("<cib><configuration><constraints>{constraints}</constraints></configuration></cib>");
            AttributeReaders::new(&Cib::parse(&xml).unwrap()).concern_of(name)
        };
        let tests = |subject: &str, name: &str| {
            format!("<rsc_location {subject}><rule><expression attribute='{name}'/></rule></rsc_location>")
        };
        let shared = tests("rsc='a'", "ping") + "<rsc_location rsc='b'><rule id-ref='r'/></rsc_location>";
        for (constraints, name, expected) in [
            (tests("rsc='a'", "ping"), "load", Concern::default()),
            (tests("rsc='a'", "ping"), "ping", Concern::of_score("a")),
            (tests("rsc-pattern='a'", "ping"), "ping", Concern::GENERAL),
            (tests("rsc-pattern='(.)'", "%1-ping"), "a-ping", Concern::GENERAL),
            (shared, "ping", Concern::GENERAL),
            (
                "<rsc_location rsc='a'><rule score-attribute='x'/></rsc_location>".into(),
                "x",
                Concern::of_score("a"),
            ),
            ("<rsc_colocation node-attribute='rack'/>".into(), "rack", Concern::GENERAL),
            (String::new(), "master-db:1", Concern::of_score("db")),
            (String::new(), "fail-count-db:1#start_0", Concern::of_state("db")),
            (String::new(), "#health-disk", Concern::GENERAL),
            (String::new(), "standby", Concern::GENERAL),
        ] {
            assert_eq!(concern(&constraints, name), expected, "{name} in {constraints}");
        }
    }
}
