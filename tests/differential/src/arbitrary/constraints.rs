//! The constraints of a generated CIB: simple ones with their options, and sets. `number` makes the ids unique.

use super::Builder;
use std::fmt::Write;

const SCORES: [&str; 5] = ["INFINITY", "-INFINITY", "100", "-50", "10"];

impl Builder {
    /// Adds up to five constraints on top-level resources.
    pub(super) fn add_constraints(&mut self) {
        for number in 0..self.dice.roll(6) {
            let (first, second) = (self.dice.pick(&self.top_level), self.dice.pick(&self.top_level));
            match self.dice.roll(4) {
                0 => self.add_location(number, &first),
                1 if first != second => self.add_colocation(number, &first, &second),
                2 if first != second => self.add_order(number, &first, &second),
                3 if self.dice.one_in(2) => self.add_sets(number),
                _ => {}
            }
        }
    }

    fn is_promotable(&self, resource: &str) -> bool {
        self.promotables.iter().any(|promotable| promotable == resource)
    }

    fn add_location(&mut self, number: u64, resource: &str) {
        self.add_feature("location");
        let node = self.dice.pick(&self.node_names);
        let score = self.dice.pick(&SCORES);
        let xml = if self.is_promotable(resource) && self.dice.one_in(2) {
            self.add_feature("location-role");
            format!(
                "<rsc_location id=\"l{number}\" rsc=\"{resource}\">\
                 <rule id=\"l{number}-r\" role=\"Promoted\" score=\"{score}\">\
                 <expression id=\"l{number}-e\" attribute=\"#uname\" operation=\"eq\" value=\"{node}\"/>\
                 </rule></rsc_location>"
            )
        } else {
            format!(r#"<rsc_location id="l{number}" rsc="{resource}" node="{node}" score="{score}"/>"#)
        };
        self.xml.constraints.push_str(&xml);
    }

    fn add_colocation(&mut self, number: u64, dependent: &str, primary: &str) {
        self.add_feature("colocation");
        let score = self.dice.pick(&SCORES);
        let mut options = self.role_attribute(dependent, "rsc-role");
        options.push_str(&self.role_attribute(primary, "with-rsc-role"));
        if self.dice.one_in(6) {
            self.add_feature("node-attribute");
            options.push_str(r#" node-attribute="site""#);
        }
        if self.dice.one_in(6) {
            self.add_feature("influence");
            let influence = self.dice.one_in(2);
            let _ = write!(options, r#" influence="{influence}""#);
        }
        let _ = write!(
            self.xml.constraints,
            "<rsc_colocation id=\"k{number}\" rsc=\"{dependent}\" with-rsc=\"{primary}\" \
             score=\"{score}\"{options}/>"
        );
    }

    /// Returns ` NAME="ROLE"` for half of the promotable clones, and otherwise an empty string.
    fn role_attribute(&mut self, resource: &str, name: &str) -> String {
        if !self.is_promotable(resource) || self.dice.one_in(2) {
            return String::new();
        }
        self.add_feature("colocation-role");
        let role = self.dice.pick(&["Promoted", "Promoted", "Unpromoted"]);
        format!(r#" {name}="{role}""#)
    }

    fn add_order(&mut self, number: u64, first: &str, then: &str) {
        self.add_feature("order");
        let kind = self.dice.pick(&["Mandatory", "Mandatory", "Optional", "Serialize"]);
        let mut options = String::new();
        if self.is_promotable(first) && self.dice.one_in(2) {
            self.add_feature("order-promote");
            options.push_str(r#" first-action="promote" then-action="start""#);
        } else if self.is_promotable(then) && self.dice.one_in(2) {
            self.add_feature("order-then-promote");
            options.push_str(r#" first-action="start" then-action="promote""#);
        }
        if self.dice.one_in(6) {
            self.add_feature("asymmetrical");
            options.push_str(r#" symmetrical="false""#);
        } else if self.dice.one_in(6) {
            self.add_feature("require-all");
            options.push_str(r#" require-all="false""#);
        }
        let _ = write!(
            self.xml.constraints,
            r#"<rsc_order id="o{number}" first="{first}" then="{then}" kind="{kind}"{options}/>"#
        );
    }

    /// Adds an order or a colocation of two sets.
    fn add_sets(&mut self, number: u64) {
        let Some(members) = self.pick_three_resources() else { return };
        let id = format!("s{number}");
        let sequential = format!(r#"sequential="{}""#, self.dice.one_in(2));
        let require_all = self.dice.one_in(2);
        let xml = if self.dice.one_in(2) {
            self.add_feature("colocation set");
            let sets = two_sets(&id, &sequential, &members);
            format!(r#"<rsc_colocation id="{id}" score="INFINITY">{sets}</rsc_colocation>"#)
        } else {
            self.add_feature("order set");
            let sets = two_sets(&id, &format!(r#"{sequential} require-all="{require_all}""#), &members);
            format!(r#"<rsc_order id="{id}">{sets}</rsc_order>"#)
        };
        self.xml.constraints.push_str(&xml);
    }

    /// Picks three different top-level resources, if there are that many.
    fn pick_three_resources(&mut self) -> Option<[String; 3]> {
        if self.top_level.len() < 3 {
            return None;
        }
        let mut remaining = self.top_level.clone();
        Some(std::array::from_fn(|_| {
            let index = self.dice.index(remaining.len());
            remaining.remove(index)
        }))
    }
}

/// Returns a set of two resources that has the attributes `options`, and a set of the third.
fn two_sets(id: &str, options: &str, [first, second, third]: &[String; 3]) -> String {
    format!(
        "<resource_set id=\"{id}-1\" {options}>\
         <resource_ref id=\"{first}\"/><resource_ref id=\"{second}\"/></resource_set>\
         <resource_set id=\"{id}-2\" sequential=\"true\"><resource_ref id=\"{third}\"/></resource_set>"
    )
}
