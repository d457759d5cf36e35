//! Checks the rules that the vocabulary table cannot express, such as mutually exclusive attributes.

use super::vocabulary::ElementRule;
use super::{Checker, truncated};
use rhapsody_xml::Element;

const AGENT_CLASSES: [&str; 8] =
    ["ocf", "lsb", "heartbeat", "stonith", "upstart", "service", "systemd", "nagios"];

impl Checker<'_> {
    pub(super) fn check_combinations(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        let has = |name: &str| cib.has_attr(e, name);
        let count =
            |names: &[&str]| cib.children(e).filter(|child| names.contains(&cib.name(*child))).count();
        match cib.name(e) {
            "primitive" if has("template") && has("class") => {
                self.error(e, "it has both a template and an agent");
            }
            "primitive" | "template" if !has("template") => self.check_agent(e),
            "clone" | "master" if count(&["primitive", "group"]) != 1 => {
                self.error(e, "it must have exactly one primitive or group in it");
            }
            "bundle" if count(&["docker", "podman", "rkt"]) != 1 => {
                self.error(e, "it must have exactly one of docker, podman and rkt in it");
            }
            "port-mapping" if has("port") == has("range") => {
                self.error(e, "it must have either `port` or `range`");
            }
            "storage-mapping" if has("source-dir") == has("source-dir-root") => {
                self.error(e, "it must have either `source-dir` or `source-dir-root`");
            }
            "rsc_location" => self.check_location(e),
            "rsc_colocation" => self.check_pair_or_sets(e, "rsc", "with-rsc"),
            "rsc_order" => self.check_pair_or_sets(e, "first", "then"),
            "rsc_ticket" if has("rsc") == self.has_resource_sets(e) => {
                self.error(e, "it must have either `rsc` or resource sets");
            }
            "resource_set" if !has("id-ref") && count(&["resource_ref"]) == 0 => {
                self.error(e, "there is no resource in it");
            }
            "rule" if !has("id-ref") && cib.children(e).next().is_none() => {
                self.error(e, "there is no condition in it");
            }
            "date_expression" => self.check_date(e),
            "nvpair" if !has("id-ref") && !has("name") => self.missing_attribute(e, "name"),
            "fencing-level" => self.check_fencing_level(e),
            "acl_permission" if !exactly_one(&[has("xpath"), has("reference"), has("object-type")]) => {
                self.error(e, "it must have one of `xpath`, `reference` and `object-type`");
            }
            _ => {}
        }
        if definition.attr("id-ref").is_some() {
            self.check_id_or_reference(e);
        }
    }

    /// An element that may be a reference needs either `id` or `id-ref`. Only `<operations>` may have neither.
    fn check_id_or_reference(&mut self, e: Element) {
        let cib = self.cib;
        match (cib.has_attr(e, "id"), cib.has_attr(e, "id-ref")) {
            (true, true) => self.error(e, "it has both `id` and `id-ref`"),
            (false, false) if cib.name(e) != "operations" => self.missing_attribute(e, "id"),
            _ => {}
        }
    }

    fn check_agent(&mut self, e: Element) {
        let cib = self.cib;
        match cib.attr(e, "class") {
            None => self.error(e, "the attribute `class` is missing (or a `template`)"),
            Some("ocf") if !cib.has_attr(e, "provider") => {
                self.error(e, "an agent of class ocf needs a `provider`");
            }
            Some(class) if !AGENT_CLASSES.contains(&class) => {
                let (class, allowed) = (truncated(class), AGENT_CLASSES.join(", "));
                self.error(e, format!("`class` is `{class}`, it must be one of {allowed}"));
            }
            Some(_) => {}
        }
        if !cib.has_attr(e, "type") {
            self.missing_attribute(e, "type");
        }
    }

    fn check_location(&mut self, e: Element) {
        let cib = self.cib;
        let has = |name: &str| cib.has_attr(e, name);
        if !exactly_one(&[has("rsc"), has("rsc-pattern"), self.has_resource_sets(e)]) {
            self.error(e, "it must have one of `rsc`, `rsc-pattern` and resource sets");
        }
        let has_rules = cib.child(e, "rule").is_some();
        if has_rules == has("node") {
            self.error(e, "it must have either a `node` with a `score`, or rules");
        } else if has("node") && !has("score") {
            self.missing_attribute(e, "score");
        }
    }

    /// A constraint names its resources either in both of these attributes, or in resource sets.
    fn check_pair_or_sets(&mut self, e: Element, first: &str, second: &str) {
        let (has_first, has_second) = (self.cib.has_attr(e, first), self.cib.has_attr(e, second));
        if has_first != has_second || has_first == self.has_resource_sets(e) {
            self.error(e, format!("it must have either `{first}` and `{second}`, or resource sets"));
        }
    }

    fn check_date(&mut self, e: Element) {
        let cib = self.cib;
        let (has_start, has_end) = (cib.has_attr(e, "start"), cib.has_attr(e, "end"));
        let message = match cib.attr(e, "operation").unwrap_or("in_range") {
            "in_range" if !has_start && !has_end => "`in_range` needs `start`, `end` or both",
            "gt" if !has_start => "`gt` needs a `start`",
            "lt" if !has_end => "`lt` needs an `end`",
            "date_spec" if cib.child(e, "date_spec").is_none() => "there is no `date_spec` in it",
            _ => return,
        };
        self.error(e, message);
    }

    fn check_fencing_level(&mut self, e: Element) {
        let cib = self.cib;
        let has = |name: &str| cib.has_attr(e, name);
        let by_attribute = has("target-attribute") && has("target-value");
        if !exactly_one(&[has("target"), has("target-pattern"), by_attribute]) {
            let choices = "`target`, `target-pattern`, or `target-attribute` with `target-value`";
            self.error(e, format!("it must have one of {choices}"));
        }
        let index = cib.attr(e, "index").and_then(|index| index.parse::<i64>().ok());
        if index.is_some_and(|index| index < 1) {
            self.error(e, "`index` counts from 1");
        }
    }

    fn has_resource_sets(&self, constraint: Element) -> bool {
        self.cib.child(constraint, "resource_set").is_some()
    }
}

fn exactly_one(conditions: &[bool]) -> bool {
    conditions.iter().filter(|holds| **holds).count() == 1
}
