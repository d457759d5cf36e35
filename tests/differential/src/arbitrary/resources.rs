//! The resources of a generated CIB: a few primitives, and sometimes a group, a clone and a promotable clone.

use super::{Agent, Builder, cpu_utilization, nvpair};
use std::fmt::Write;

/// The beginning of the ids of the group's members.
pub(super) const GROUP_MEMBER_PREFIX: &str = "g-";

impl Builder {
    pub(super) fn add_resources(&mut self) {
        for n in 0..1 + self.dice.roll(4) {
            self.add_primitive(format!("p{n}"));
        }
        if self.dice.one_in(2) {
            self.add_group();
        }
        if self.dice.one_in(2) {
            self.add_clone();
        }
        if self.dice.one_in(3) {
            self.add_promotable();
        }
    }

    fn add_primitive(&mut self, id: String) {
        let xml = self.primitive(&id, Agent::Dummy);
        self.xml.resources.push_str(&xml);
        self.top_level.push(id.clone());
        self.uncloned.push(id);
    }

    fn add_group(&mut self) {
        self.add_feature("group");
        let mut members = String::new();
        for n in 0..2 + self.dice.roll(2) {
            let id = format!("{GROUP_MEMBER_PREFIX}{n}");
            members.push_str(&self.primitive(&id, Agent::Dummy));
            self.uncloned.push(id);
        }
        let _ = write!(self.xml.resources, r#"<group id="g">{members}</group>"#);
        self.top_level.push("g".to_owned());
    }

    fn add_clone(&mut self) {
        self.add_feature("clone");
        let child = self.clone_child("ca", "cg", Agent::Dummy);
        let interleave = self.dice.one_in(2);
        self.write_clone("c", &nvpair("c-il", "interleave", &interleave.to_string()), &child);
    }

    fn add_promotable(&mut self) {
        self.add_feature("promotable");
        let child = self.clone_child("ma", "mg", Agent::Stateful);
        let notify = self.dice.one_in(2);
        if notify {
            self.add_feature("notify");
        }
        let meta = [nvpair("m-p", "promotable", "true"), nvpair("m-n", "notify", &notify.to_string())];
        self.write_clone("m", &meta.concat(), &child);
        self.promotables.push("m".to_owned());
    }

    fn write_clone(&mut self, id: &str, meta: &str, child: &str) {
        let _ = write!(
            self.xml.resources,
            r#"<clone id="{id}"><meta_attributes id="{id}-meta">{meta}</meta_attributes>{child}</clone>"#
        );
        self.top_level.push(id.to_owned());
    }

    /// Generates the child of a clone: a primitive, or a group of two.
    fn clone_child(&mut self, primitive_id: &str, group_id: &str, agent: Agent) -> String {
        self.cloned.push((primitive_id.to_owned(), agent));
        let first = self.primitive(primitive_id, agent);
        if !self.dice.one_in(3) {
            return first;
        }
        self.add_feature("cloned group");
        let second_id = format!("{primitive_id}2");
        let second = self.primitive(&second_id, agent);
        self.cloned.push((second_id, agent));
        format!(r#"<group id="{group_id}">{first}{second}</group>"#)
    }

    /// Generates a primitive's element, with random meta attributes and utilization.
    fn primitive(&mut self, id: &str, agent: Agent) -> String {
        let meta = self.meta_attributes(id);
        let utilization = if self.has_utilization && !self.dice.one_in(3) {
            cpu_utilization(id, 1 + self.dice.roll(3))
        } else {
            String::new()
        };
        let (agent_name, operations) = (agent.name(), monitors(id, agent));
        format!(
            "<primitive id=\"{id}\" class=\"ocf\" provider=\"pacemaker\" type=\"{agent_name}\">\
             <meta_attributes id=\"{id}-meta\">{meta}</meta_attributes>{utilization}\
             <operations>{operations}</operations></primitive>"
        )
    }

    fn meta_attributes(&mut self, id: &str) -> String {
        let mut pairs = String::new();
        let mut add =
            |name: &str, value: &str| pairs.push_str(&nvpair(&format!("{id}-m-{name}"), name, value));
        if self.dice.one_in(4) {
            self.add_feature("stickiness");
            add("resource-stickiness", &(self.dice.roll(4) * 50).to_string());
        }
        if self.dice.one_in(6) {
            self.add_feature("migration-threshold");
            add("migration-threshold", &(1 + self.dice.roll(3)).to_string());
        }
        if self.dice.one_in(8) {
            self.add_feature("priority");
            add("priority", &self.dice.roll(10).to_string());
        }
        if self.dice.one_in(10) {
            self.add_feature("target-role");
            add("target-role", "Stopped");
        }
        if self.dice.one_in(12) {
            self.add_feature("unmanaged");
            add("is-managed", "false");
        }
        pairs
    }
}

fn monitors(id: &str, agent: Agent) -> String {
    match agent {
        Agent::Dummy => format!(r#"<op id="{id}-m1" name="monitor" interval="10s"/>"#),
        Agent::Stateful => format!(
            "<op id=\"{id}-m1\" name=\"monitor\" interval=\"10s\" role=\"Promoted\"/>\
             <op id=\"{id}-m2\" name=\"monitor\" interval=\"11s\" role=\"Unpromoted\"/>"
        ),
    }
}
