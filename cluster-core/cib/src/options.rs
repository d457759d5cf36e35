//! Cluster properties as they apply at a given time. Every decision reads them here.
//!
//! Sets count in this order: `cib-bootstrap-options`, then by score; a set whose rule fails is skipped. A missing
//! or invalid value gives the default from the table in `rhapsody-options`.

use crate::cib::BOOTSTRAP_SET_ID;
use crate::rules::{self, RuleContext};
use crate::{Cib, Score, boolean, duration, nvpair};
use rhapsody_xml::{Document, Element};
use std::cell::Cell;

/// The values of the property `no-quorum-policy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoQuorumPolicy {
    Stop,
    Freeze,
    Ignore,
    Demote,
    /// Also spelled `suicide`.
    Fence,
}

/// The pair that gives a property its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Origin<'a> {
    /// The id of its set.
    pub set: &'a str,
    /// The name under which the property is written.
    pub name: &'a str,
    pub value: &'a str,
}

/// A cheap view of the cluster properties. A property with two names can be looked up by either.
pub struct ClusterOptions<'a> {
    cib: &'a Document,
    /// The sets in effect, by precedence.
    sets: Vec<Element>,
    next_change: Option<i64>,
}

impl<'a> ClusterOptions<'a> {
    /// The properties in effect at `now`, in seconds since 1970.
    pub fn at(cib: &'a Cib, now: i64) -> ClusterOptions<'a> {
        let mut sets = sets_by_precedence(cib);
        let next_change = Cell::new(None);
        // Most clusters have no rules here, and need not look up the time zone.
        if nvpair::have_rules(cib, &sets) {
            let context = RuleContext { next_change: Some(&next_change), ..RuleContext::at(now) };
            sets.retain(|set| rules::any_passes(cib, *set, &context));
        }
        ClusterOptions { cib, sets, next_change: next_change.get() }
    }

    /// Evaluates the given sets in the caller's rule context, whose `next_change` is updated too.
    pub fn of_sets(cib: &'a Document, sets: &[Element], context: &RuleContext) -> ClusterOptions<'a> {
        let mut sets = nvpair::by_precedence(cib, sets, Some(BOOTSTRAP_SET_ID));
        sets.retain(|set| rules::any_passes(cib, *set, context));
        ClusterOptions { cib, sets, next_change: context.next_change.and_then(Cell::get) }
    }

    /// Every value that the property with exactly this name can have at some time, by precedence.
    pub fn possible_values(cib: &'a Cib, name: &str) -> Vec<&'a str> {
        let mut values = Vec::new();
        for set in sets_by_precedence(cib) {
            let Some((_, value)) = pair_in(cib, set, name) else { continue };
            values.push(value);
            // A set without a rule always applies, and so hides the remaining ones.
            if cib.child(set, "rule").is_none() {
                break;
            }
        }
        values
    }

    /// The earliest time at which a date rule may change a property, in seconds since 1970.
    pub fn next_change(&self) -> Option<i64> {
        self.next_change
    }

    /// The configured text, without a default. A property's current name in any set overrides its former name.
    pub fn configured(&self, name: &str) -> Option<&'a str> {
        self.origin(name).map(|origin| origin.value)
    }

    /// The pair that [`ClusterOptions::configured`] reads.
    pub fn origin(&self, name: &str) -> Option<Origin<'a>> {
        let find = |name: &str| {
            self.sets.iter().find_map(|set| {
                let (name, value) = pair_in(self.cib, *set, name)?;
                Some(Origin { set: self.cib.attr(*set, "id").unwrap_or_default(), name, value })
            })
        };
        match rhapsody_options::property(name) {
            Some(setting) => setting.names().find_map(find),
            None => find(name),
        }
    }

    /// The configured value if `parse` accepts it, else the default.
    pub fn parsed<T>(&self, name: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let default = || parse(rhapsody_options::property(name)?.default?);
        self.configured(name).and_then(&parse).or_else(default)
    }

    /// A boolean property; false if it has neither a valid value nor a default.
    pub fn flag(&self, name: &str) -> bool {
        self.parsed(name, boolean::parse).unwrap_or(false)
    }

    /// An interval or timeout; 0 if it has neither a valid value nor a default.
    pub fn duration_ms(&self, name: &str) -> u64 {
        self.parsed(name, duration::parse_ms).unwrap_or(0)
    }

    /// An integer property; 0 if it has neither a valid value nor a default.
    pub fn integer(&self, name: &str) -> i64 {
        self.parsed(name, |text| text.trim().parse().ok()).unwrap_or(0)
    }

    /// A score property; 0 if it has neither a valid value nor a default.
    pub fn score(&self, name: &str) -> Score {
        self.parsed(name, Score::read).unwrap_or_default()
    }

    /// One of the values that the table lists for the property, in the table's spelling. Empty if the table lists
    /// none.
    pub fn choice(&self, name: &str) -> &'static str {
        let choices =
            rhapsody_options::property(name).and_then(|setting| setting.kind.strip_prefix("select:"));
        self.parsed(name, |text| choices?.split(',').find(|choice| choice.eq_ignore_ascii_case(text)))
            .unwrap_or_default()
    }

    pub fn fencing_enabled(&self) -> bool {
        self.flag("fencing-enabled")
    }

    pub fn maintenance_mode(&self) -> bool {
        self.flag("maintenance-mode")
    }

    /// The configured policy. It may be `Fence` although fencing is disabled, so callers must check that too.
    pub fn no_quorum_policy(&self) -> NoQuorumPolicy {
        match self.choice("no-quorum-policy") {
            "freeze" => NoQuorumPolicy::Freeze,
            "ignore" => NoQuorumPolicy::Ignore,
            "demote" => NoQuorumPolicy::Demote,
            "fence" | "suicide" => NoQuorumPolicy::Fence,
            _ => NoQuorumPolicy::Stop,
        }
    }
}

fn sets_by_precedence(cib: &Cib) -> Vec<Element> {
    let Some(config) = cib.crm_config() else { return Vec::new() };
    let sets: Vec<Element> = cib.children_named(config, "cluster_property_set").collect();
    nvpair::by_precedence(cib, &sets, Some(BOOTSTRAP_SET_ID))
}

/// The name and the first value of a property in one set, with references followed.
fn pair_in<'a>(cib: &'a Document, set: Element, property: &str) -> Option<(&'a str, &'a str)> {
    let mut first = None;
    nvpair::values_of(cib, set, &mut |name, value| {
        if first.is_none() && name == property {
            first = Some((name, value));
        }
    });
    first
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2030-01-01 00:00:00 UTC.
    const NEW_YEAR: i64 = 1_893_456_000;
    const UNTIL_NEW_YEAR: &str =
        "<rule id='r' score='0'><date_expression id='d' operation='lt' end='2030-01-01 00:00:00Z'/></rule>";

    /// A `cluster_property_set` with these XML attributes, a rule if any, and pairs given as `name=value ...`.
    fn set(attributes: &str, rule: Option<&str>, pairs: &str) -> String {
        let pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!("<cluster_property_set {attributes}>{}{pairs}</cluster_property_set>", rule.unwrap_or(""))
    }

    fn cib(sets: &[String]) -> Cib {
        let sets = sets.concat();
        Cib::parse(&format!("<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>"))
            .unwrap()
    }

    #[test]
    fn a_set_counts_while_its_rule_passes() {
        let cib = cib(&[
            set("id='always' score='1'", None, "no-quorum-policy=freeze"),
            set(
                "id='window' score='2'",
                Some(UNTIL_NEW_YEAR),
                "stonith-enabled=false no-quorum-policy=Ignore",
            ),
        ]);
        let before = ClusterOptions::at(&cib, NEW_YEAR - 60);
        assert_eq!((before.fencing_enabled(), before.no_quorum_policy()), (false, NoQuorumPolicy::Ignore));
        assert_eq!(before.next_change(), Some(NEW_YEAR));
        let after = ClusterOptions::at(&cib, NEW_YEAR + 60);
        assert_eq!((after.fencing_enabled(), after.no_quorum_policy()), (true, NoQuorumPolicy::Freeze));
        assert_eq!(ClusterOptions::possible_values(&cib, "no-quorum-policy"), ["Ignore", "freeze"]);
    }

    #[test]
    fn the_bootstrap_set_and_the_newer_name_take_precedence() {
        let cib = cib(&[
            set("id='cib-bootstrap-options'", None, "stonith-timeout=5s batch-limit=3 dc-deadtime=#default"),
            set("id='other' score='9'", None, "fencing-timeout=7s batch-limit=4"),
        ]);
        let options = ClusterOptions::at(&cib, 0);
        assert_eq!(options.integer("batch-limit"), 3);
        assert_eq!(options.duration_ms("stonith-timeout"), 7000);
        assert_eq!(options.duration_ms("dc-deadtime"), 20_000);
        assert_eq!(ClusterOptions::possible_values(&cib, "batch-limit"), ["3"]);
    }

    #[test]
    fn an_invalid_value_gives_the_default() {
        for (pairs, fencing) in [
            ("stonith-enabled=No", false),
            ("fencing-enabled=0", false),
            ("stonith-enabled=perhaps", true),
            ("", true),
        ] {
            assert_eq!(
                ClusterOptions::at(&cib(&[set("id='o'", None, pairs)]), 0).fencing_enabled(),
                fencing,
                "{pairs}"
            );
        }
        let cib = cib(&[set("id='o'", None, "no-quorum-policy=explode")]);
        assert_eq!(ClusterOptions::at(&cib, 0).no_quorum_policy(), NoQuorumPolicy::Stop);
    }

    #[test]
    fn a_rule_cannot_disable_acls() {
        let cib = cib(&[
            set("id='b' score='2'", Some(UNTIL_NEW_YEAR), "enable-acl=false"),
            set("id='a'", None, "enable-acl=true"),
        ]);
        assert!(crate::acl::enabled(&cib));
    }
}
