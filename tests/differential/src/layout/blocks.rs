//! The resources and constraints from which layouts are built. A resource's id is its `name` and a number.

use super::{ANY_ROLE, Builder, PROMOTED, Resource, UNPROMOTED};
use rhapsody_xml::Element;

/// A rule's test of a node attribute. `value` is empty if the operation takes none.
pub(super) struct Expression {
    pub(super) attribute: &'static str,
    pub(super) operation: &'static str,
    pub(super) value: &'static str,
}

impl Builder<'_> {
    pub(super) fn add_primitive(&mut self, name: &str) -> Resource {
        Resource::new(self.add_primitive_to(self.cib.section("resources"), name, "Dummy"))
    }

    fn add_primitive_to(&mut self, parent: Element, name: &str, agent: &str) -> Element {
        let attributes = [("class", "ocf"), ("provider", "pacemaker"), ("type", agent)];
        let primitive = self.cib.add(parent, "primitive", name, &attributes);
        let operations = self.cib.ensure_child(primitive, "operations", "");
        let monitors: &[(&str, &str)] = if agent == "Stateful" {
            &[("10s", PROMOTED), ("11s", UNPROMOTED)]
        } else {
            &[("10s", ANY_ROLE)]
        };
        for &(interval, role) in monitors {
            self.cib.add(
                operations,
                "op",
                "op",
                &[("name", "monitor"), ("interval", interval), ("role", role)],
            );
        }
        primitive
    }

    /// Adds a group of two or three primitives, which counts as a service.
    pub(super) fn add_group(&mut self) -> Resource {
        let group = Resource::new(self.cib.add(self.cib.section("resources"), "group", "group", &[]));
        for name in &["fs", "ip", "app"][..2 + self.dice.below(2)] {
            self.add_primitive_to(group.element, name, "Dummy");
        }
        self.services.push(group);
        group
    }

    /// Adds a clone of a primitive, or of a group if there are several names.
    pub(super) fn add_clone(&mut self, names: &[&str], agent: &str) -> Resource {
        let clone = self.cib.add(self.cib.section("resources"), "clone", &format!("{}-clone", names[0]), &[]);
        let parent = if names.len() > 1 { self.cib.add(clone, "group", "base", &[]) } else { clone };
        for name in names {
            self.add_primitive_to(parent, name, agent);
        }
        if !self.dice.one_in(3) {
            self.cib.set_meta(clone, "interleave", "true");
        }
        Resource::new(clone)
    }

    /// Adds a promotable clone, and returns it in the promoted role, which counts as a service.
    pub(super) fn add_promotable(&mut self) -> Resource {
        let promoted = self.add_clone(&["data"], "Stateful").in_role(PROMOTED);
        self.cib.set_meta(promoted.element, "promotable", "true");
        for (name, value) in [("notify", "true"), ("clone-max", "2")] {
            if self.dice.one_in(2) {
                self.cib.set_meta(promoted.element, name, value);
            }
        }
        self.services.push(promoted);
        promoted
    }

    /// Adds a location, to which the caller adds a node and a score, or a rule.
    pub(super) fn add_location(&mut self, resource: Resource) -> Element {
        let id = self.cib.id(resource.element);
        self.cib.add_constraint("location", &[("rsc", &id), ("role", resource.role)])
    }

    /// Adds a location with a rule that has the attributes `options`.
    pub(super) fn add_rule(
        &mut self,
        resource: Resource,
        options: &[(&str, &str)],
        expressions: &[Expression],
    ) {
        // The role is an attribute of the rule, and not of the location.
        let location = self.add_location(resource.in_role(ANY_ROLE));
        let rule = self.cib.add(location, "rule", "rule", options);
        self.cib.set_attrs(rule, &[("role", resource.role)]);
        for &Expression { attribute, operation, value } in expressions {
            let attributes = [("attribute", attribute), ("operation", operation), ("value", value)];
            self.cib.add(rule, "expression", "test", &attributes);
        }
    }

    pub(super) fn add_colocation(&mut self, dependent: Resource, primary: Resource, score: &str) {
        let (dependent_id, primary_id) = (self.cib.id(dependent.element), self.cib.id(primary.element));
        let attributes = [
            ("rsc", dependent_id.as_str()),
            ("rsc-role", dependent.role),
            ("with-rsc", primary_id.as_str()),
            ("with-rsc-role", primary.role),
            ("score", score),
        ];
        self.cib.add_constraint("colocation", &attributes);
    }

    pub(super) fn add_order(&mut self, first: Resource, then: Resource) -> Element {
        let (first_id, then_id) = (self.cib.id(first.element), self.cib.id(then.element));
        let attributes = [
            ("first", first_id.as_str()),
            ("first-action", first.action()),
            ("then", then_id.as_str()),
            ("then-action", then.action()),
        ];
        self.cib.add_constraint("order", &attributes)
    }

    /// Makes `upper` run with `lower` and start after it.
    pub(super) fn stack(&mut self, lower: Resource, upper: Resource) {
        self.add_colocation(upper, lower, "INFINITY");
        self.add_order(lower, upper);
    }

    /// Appends a set to an order or a colocation.
    pub(super) fn add_set(&mut self, constraint: Element, options: &[(&str, &str)], members: &[Resource]) {
        let set = self.cib.add(constraint, "resource_set", "set", options);
        for member in members {
            let id = self.cib.id(member.element);
            self.cib.ensure_child(set, "resource_ref", &id);
        }
    }
}
