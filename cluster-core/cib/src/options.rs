//! Cluster properties as they apply at a given time. Every decision reads them here.
//!
//! Sets count in this order: `cib-bootstrap-options`, then by score; a set whose rule fails is skipped. A missing
//! or invalid value gives the default from the table in `rhapsody-options`.

use crate::rules::{self, RuleContext};
use crate::{Cib, Score, boolean, duration, nvpair};
use rhapsody_xml::{Document, Element};
use std::cell::Cell;

const BOOTSTRAP: &str = "cib-bootstrap-options";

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

/// A cheap view of the cluster properties. A property with two names can be looked up by either.
pub struct ClusterOptions<'a> {
    cib: &'a Document,
    /// The sets in effect, by precedence.
    sets: Vec<Element>,
    next_change: Option<i64>,
}

impl<'a> ClusterOptions<'a> {
    /// `now` is in seconds since 1970.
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
        let mut sets = nvpair::by_precedence(cib, sets, Some(BOOTSTRAP));
        sets.retain(|set| rules::any_passes(cib, *set, context));
        ClusterOptions { cib, sets, next_change: context.next_change.and_then(Cell::get) }
    }

    /// Every value that the property with exactly this name can have at some time, by precedence.
    pub fn possible_values(cib: &'a Cib, name: &str) -> Vec<&'a str> {
        let mut values = Vec::new();
        for set in sets_by_precedence(cib) {
            let Some(value) = value_in(cib, set, name) else { continue };
            values.push(value);
            if cib.child(set, "rule").is_none() {
                break;
            }
        }
        values
    }

    /// The earliest time at which a date rule may change a property.
    pub fn next_change(&self) -> Option<i64> {
        self.next_change
    }

    /// The configured text, without a default.
    pub fn configured(&self, name: &str) -> Option<&'a str> {
        let find = |name: &str| self.sets.iter().find_map(|set| value_in(self.cib, *set, name));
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

    pub fn flag(&self, name: &str) -> bool {
        self.parsed(name, boolean::parse).unwrap_or(false)
    }

    pub fn duration_ms(&self, name: &str) -> u64 {
        self.parsed(name, duration::parse_ms).unwrap_or(0)
    }

    pub fn integer(&self, name: &str) -> i64 {
        self.parsed(name, |text| text.trim().parse().ok()).unwrap_or(0)
    }

    pub fn score(&self, name: &str) -> Score {
        self.parsed(name, Score::read).unwrap_or_default()
    }

    /// One of the values that the table lists for the property, in the table's spelling.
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

    /// As configured. `Fence` also needs fencing to be enabled.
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
    let all =
        cib.crm_config().into_iter().flat_map(|config| cib.children_named(config, "cluster_property_set"));
    nvpair::by_precedence(cib, &all.collect::<Vec<_>>(), Some(BOOTSTRAP))
}

fn value_in<'a>(cib: &'a Document, set: Element, wanted: &str) -> Option<&'a str> {
    let mut found = None;
    nvpair::values_of(cib, set, &mut |name, value| {
        if found.is_none() && name == wanted {
            found = Some(value);
        }
    });
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2030-01-01 00:00:00 UTC.
    const NEW_YEAR: i64 = 1_893_456_000;
    const UNTIL_NEW_YEAR: &str =
        "<rule id='r' score='0'><date_expression id='d' operation='lt' end='2030-01-01 00:00:00Z'/></rule>";

    fn cib(sets: &[(&str, &str, &str)]) -> Cib {
        let set = |(attributes, rule, pairs): &(&str, &str, &str)| {
            let pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
            let pairs: String =
                pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
            format!("<cluster_property_set {attributes}>{rule}{pairs}</cluster_property_set>")
        };
        let sets: String = sets.iter().map(set).collect();
        Cib::parse(&format!("<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>"))
            .unwrap()
    }

    #[test]
    fn a_set_counts_while_its_rule_passes() {
        let cib = cib(&[
            ("id='always' score='1'", "", "no-quorum-policy=freeze"),
            ("id='window' score='2'", UNTIL_NEW_YEAR, "stonith-enabled=false no-quorum-policy=Ignore"),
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
            ("id='cib-bootstrap-options'", "", "stonith-timeout=5s batch-limit=3 dc-deadtime=#default"),
            ("id='other' score='9'", "", "fencing-timeout=7s batch-limit=4"),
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
                ClusterOptions::at(&cib(&[("id='o'", "", pairs)]), 0).fencing_enabled(),
                fencing,
                "{pairs}"
            );
        }
        let cib = cib(&[("id='o'", "", "no-quorum-policy=explode")]);
        assert_eq!(ClusterOptions::at(&cib, 0).no_quorum_policy(), NoQuorumPolicy::Stop);
    }

    #[test]
    fn a_rule_cannot_switch_acls_off() {
        let cib = cib(&[
            ("id='b' score='2'", UNTIL_NEW_YEAR, "enable-acl=false"),
            ("id='a'", "", "enable-acl=true"),
        ]);
        assert!(crate::acl::enabled(&cib));
    }
}
