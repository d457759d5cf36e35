//! Reads the elements of `<resources>` into [`Definition`]s (Pacemaker Explained, "Resource Options", "Groups",
//! "Clones" and "Reusing Resource Definitions").

use super::{
    Agent, CloneSet, Definition, Group, INFINITY, Kind, MultipleActive, Requires, Role, Settings, Values,
    operation,
};
use crate::{Input, Issue};
use rhapsody_cib::{RuleContext, boolean, duration, number, nvpair};
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;
use std::sync::Arc;

/// The limit for one clone or bundle. A larger number is likely a typing error, and could exhaust memory.
pub(super) const MAX_INSTANCES: u32 = 1000;

/// A resource before its instances are made: a clone has one child here.
pub(super) struct Outline {
    pub definition: Arc<Definition>,
    pub children: Vec<Outline>,
}

/// The settings that a resource inherits from its ancestors.
#[derive(Clone, Copy)]
pub(super) struct Parent<'a> {
    /// The ancestors' meta-attributes, without defaults.
    pub meta: &'a Values,
    /// `Some` inside a clone: whether its instances are unique.
    pub clone_is_unique: Option<bool>,
}

/// Reads resource definitions, and collects the issues that it finds.
pub(super) struct Reader<'a> {
    pub input: &'a Input<'a>,
    pub settings: &'a Settings,
    pub unfencing: bool,
    /// The default of `clone-max`.
    pub node_count: u32,
    pub templates: FxHashMap<&'a str, Element>,
    pub issues: Vec<Issue>,
}

impl<'a> Reader<'a> {
    pub fn new(input: &'a Input<'a>, settings: &'a Settings, unfencing: bool) -> Reader<'a> {
        Reader {
            input,
            settings,
            unfencing,
            node_count: 0,
            templates: FxHashMap::default(),
            issues: Vec::new(),
        }
    }

    /// A primitive, group or clone; `None`, with an issue, if it cannot be used.
    pub fn outline(&mut self, element: Element, parent: Parent) -> Option<Outline> {
        let doc = self.input.doc;
        let tag = doc.name(element);
        let Some(id) = doc.attr(element, "id").filter(|id| !id.is_empty()) else {
            self.issues.push(Issue::error("resources", format!("A {tag} without an id is ignored")));
            return None;
        };
        let outline = match tag {
            "primitive" => self.primitive(element, id, parent),
            "group" => Ok(self.group(element, id, parent)),
            _ => self.clone_set(element, id, parent),
        };
        outline.map_err(|why| self.ignore(id, &why)).ok()
    }

    pub fn ignore(&mut self, id: &str, why: &str) {
        self.issues.push(Issue::error(id, format!("Resource '{id}' is ignored: {why}")));
    }

    fn primitive(&mut self, element: Element, id: &str, parent: Parent) -> Result<Outline, String> {
        let doc = self.input.doc;
        let template = doc.attr(element, "template");
        let template = template
            .map(|name| self.templates.get(name).copied().ok_or(format!("there is no template '{name}'")))
            .transpose()?;
        let agent = Agent::of(doc, template.unwrap_or(element)).ok_or("it has no class or no type")?;
        let meta = self.explicit_meta(template.into_iter().chain([element]), Some(&agent), parent.meta);
        let is_connection = agent.is_remote_connection();
        let mut definition = self.define(id, Kind::Primitive(agent), meta, parent.clone_is_unique);
        definition.element = Some(element);
        definition.template = template;
        definition.operations =
            operation::read(doc, element, template, self.settings.fencing, &mut self.issues);
        if is_connection {
            let parameter = |owner| {
                let mut values =
                    nvpair::resolve(doc, owner, "instance_attributes", &self.input.rule_context());
                duration::parse_ms(&values.swap_remove("reconnect_interval")?)
            };
            let interval_ms = [element].into_iter().chain(template).find_map(parameter).unwrap_or(0);
            if interval_ms > 0 {
                // The connection is tried again when its failure expires.
                definition.reconnect_interval_ms = interval_ms;
                definition.failure_timeout_s = (interval_ms / 1000) as i64;
            }
        }
        Ok(Outline { definition: Arc::new(definition), children: Vec::new() })
    }

    fn group(&mut self, element: Element, id: &str, parent: Parent) -> Outline {
        let meta = self.explicit_meta([element], None, parent.meta);
        let members = self.input.doc.children_named(element, "primitive");
        let children = members.filter_map(|e| self.outline(e, Parent { meta: &meta, ..parent })).collect();
        let effective_meta = self.with_defaults(meta.clone(), None);
        let group = Group {
            ordered: flag(&effective_meta, "ordered", true),
            colocated: flag(&effective_meta, "collocated", true),
        };
        let definition = self.define(id, Kind::Group(group), meta, parent.clone_is_unique);
        Outline { definition: Arc::new(Definition { element: Some(element), ..definition }), children }
    }

    fn clone_set(&mut self, element: Element, id: &str, parent: Parent) -> Result<Outline, String> {
        let doc = self.input.doc;
        let child = doc.children(element).find(|&e| matches!(doc.name(e), "primitive" | "group"));
        let meta = self.explicit_meta([element], None, parent.meta);
        self.clone_of(id, Some(element), meta, child.ok_or("it has no primitive or group to clone")?)
    }

    /// Reads a clone of `child`. The inner clone of a bundle has no `element`.
    pub fn clone_of(
        &mut self,
        id: &str,
        element: Option<Element>,
        meta: Values,
        child: Element,
    ) -> Result<Outline, String> {
        let effective_meta = self.with_defaults(meta.clone(), None);
        let mut count = |names: &[&str], default: u32| {
            let given = names.iter().filter_map(|&name| Some((name, effective_meta.get(name)?)));
            let number = given.clone().find_map(|(_, text)| number::integer(text));
            let count = number.map_or(default, |number| number.clamp(0, INFINITY.into()) as u32);
            for (name, text) in given.filter(|(_, text)| number::integer(text).is_none_or(|n| n < 0)) {
                let text = format!("Clone '{id}' has {name}={count}: '{text}' is not a number of 0 or more");
                self.issues.push(Issue::warning(id, text));
            }
            count
        };
        let mut clone = CloneSet {
            max: count(&["clone-max"], self.node_count.max(1)),
            node_max: count(&["clone-node-max"], 1),
            min: count(&["clone-min"], 0),
            promotable: flag(&effective_meta, "promotable", false),
            promoted_max: count(&["promoted-max", "master-max"], 1),
            promoted_node_max: count(&["promoted-node-max", "master-node-max"], 1),
            ordered: flag(&effective_meta, "ordered", false),
            interleave: flag(&effective_meta, "interleave", false),
        };
        clone.max = self.bounded(id, clone.max);
        let mut unique = flag(
            &effective_meta,
            "globally-unique",
            clone.node_max > 1 && !self.settings.predates_pacemaker_3(),
        );
        if unique && !self.can_tell_instances_apart(child) {
            let text = format!("Clone '{id}' is anonymous: only OCF and fence agents can be globally unique");
            self.issues.push(Issue::warning(id, text));
            unique = false;
            clone.max = clone.max.min(self.node_count.max(1));
        }
        if !unique && clone.node_max > 1 {
            let text = format!("Clone '{id}' has clone-node-max=1: it is not globally unique");
            self.issues.push(Issue::warning(id, text));
            clone.node_max = 1;
        }
        let child = self.outline(child, Parent { meta: &meta, clone_is_unique: Some(unique) });
        let children = vec![child.ok_or("what it clones cannot be used")?];
        let definition = Definition { element, unique, ..self.define(id, Kind::Clone(clone), meta, None) };
        Ok(Outline { definition: Arc::new(definition), children })
    }

    /// Limits a number of instances to [`MAX_INSTANCES`], and reports an error if it was higher.
    pub fn bounded(&mut self, id: &str, instances: u32) -> u32 {
        if instances > MAX_INSTANCES {
            let text =
                format!("'{id}' has {MAX_INSTANCES} instances, the most there can be, and not {instances}");
            self.issues.push(Issue::error(id, text));
        }
        instances.min(MAX_INSTANCES)
    }

    /// An agent that takes no parameters cannot know which instance it is.
    fn can_tell_instances_apart(&self, child: Element) -> bool {
        let doc = self.input.doc;
        let primitives = [child].into_iter().chain(doc.children_named(child, "primitive"));
        let source = |e| doc.attr(e, "template").and_then(|id| self.templates.get(id).copied()).unwrap_or(e);
        let mut classes = primitives.filter_map(|e| doc.attr(source(e), "class"));
        classes.all(|class| matches!(class, "ocf" | "stonith" | "nagios"))
    }

    /// The meta-attributes of the owners, then the inherited ones. Of sets with equal scores the last one wins.
    pub fn explicit_meta(
        &self,
        owners: impl IntoIterator<Item = Element>,
        agent: Option<&Agent>,
        inherited: &Values,
    ) -> Values {
        let mut meta = Values::default();
        self.add_meta(owners, agent, &mut meta);
        for (name, value) in inherited {
            meta.entry(name.clone()).or_insert_with(|| value.clone());
        }
        meta
    }

    fn with_defaults(&self, mut meta: Values, agent: Option<&Agent>) -> Values {
        if let Some(defaults) = self.input.section("rsc_defaults") {
            self.add_meta([defaults], agent, &mut meta);
        }
        meta
    }

    fn add_meta(&self, owners: impl IntoIterator<Item = Element>, agent: Option<&Agent>, meta: &mut Values) {
        let doc = self.input.doc;
        let context = RuleContext { agent: agent.map(Agent::for_rules), ..self.input.rule_context() };
        let sets: Vec<Element> =
            owners.into_iter().flat_map(|owner| doc.children_named(owner, "meta_attributes")).collect();
        nvpair::resolve_blocks(doc, &sets, &context, None, meta);
    }

    /// Applies the defaults and interprets the meta-attributes.
    pub fn define(
        &mut self,
        id: &str,
        kind: Kind,
        meta: Values,
        clone_is_unique: Option<bool>,
    ) -> Definition {
        let agent = if let Kind::Primitive(agent) = &kind { Some(agent) } else { None };
        let meta = self.with_defaults(meta, agent);
        let settings = self.settings;
        let score = |name: &str| settings.score(meta.get(name)?);
        let maintenance = settings.maintenance || flag(&meta, "maintenance", false);
        let is_connection = agent.is_some_and(Agent::is_remote_connection);
        let is_cloned = clone_is_unique.is_some() || matches!(kind, Kind::Clone(_));
        let failure_timeout_s = meta.get("failure-timeout").and_then(|text| duration::parse_seconds(text));
        Definition {
            name: id.into(),
            element: None,
            template: None,
            implicit_parameters: Values::default(),
            operations: Vec::new(),
            priority: score("priority").unwrap_or(0),
            stickiness: score("resource-stickiness").unwrap_or(is_cloned.into()),
            target_role: self.target_role(id, &meta, is_cloned && flag(&meta, "promotable", false)),
            managed: !maintenance && flag(&meta, "is-managed", true),
            maintenance,
            unique: clone_is_unique.unwrap_or(true),
            notify: flag(&meta, "notify", false),
            critical: flag(&meta, "critical", true),
            allow_migrate: flag(&meta, "allow-migrate", is_connection && !meta.contains_key("container")),
            allow_unhealthy_nodes: flag(&meta, "allow-unhealthy-nodes", false),
            requires: self.requires(id, &meta, agent),
            multiple_active: match meta
                .get("multiple-active")
                .map(|text| text.to_ascii_lowercase())
                .as_deref()
            {
                Some("block") => MultipleActive::Block,
                Some("stop_only") => MultipleActive::StopOnly,
                Some("stop_unexpected") => MultipleActive::StopUnexpected,
                _ => MultipleActive::StopStart,
            },
            migration_threshold: score("migration-threshold").map_or(INFINITY, |n| if n < 0 { 1 } else { n }),
            failure_timeout_s: failure_timeout_s.map_or(0, |seconds| seconds.min(u32::MAX.into()) as i64),
            reconnect_interval_ms: 0,
            kind,
            meta,
        }
    }

    fn target_role(&mut self, id: &str, meta: &Values, promotable: bool) -> Option<Role> {
        let text = meta.get("target-role").filter(|text| !text.eq_ignore_ascii_case("default"))?;
        let (issue, why): (fn(&str, String) -> Issue, _) = match Role::parse(text) {
            Some(Role::Stopped) => return Some(Role::Stopped),
            Some(Role::Started) => return None,
            Some(Role::Unpromoted) if promotable => return Some(Role::Unpromoted),
            // The promotion scores still decide which instances are promoted.
            Some(Role::Promoted) if promotable => return None,
            Some(Role::Unpromoted | Role::Promoted) => (Issue::warning, "is only for promotable clones"),
            Some(Role::Unknown) | None => (Issue::error, "is not a role"),
        };
        self.issues.push(issue(id, format!("The target-role of '{id}' is ignored: '{text}' {why}")));
        None
    }

    fn requires(&mut self, id: &str, meta: &Values, agent: Option<&Agent>) -> Requires {
        let is_device = agent.is_some_and(|agent| agent.class == "stonith");
        let fencing = self.settings.fencing;
        let default = if is_device || !fencing || agent.is_some_and(Agent::is_remote_connection) {
            Requires::Quorum
        } else if self.unfencing {
            Requires::Unfencing
        } else {
            Requires::Fencing
        };
        let Some(text) = meta.get("requires") else { return default };
        let (requires, why) = match text.to_ascii_lowercase().as_str() {
            "nothing" => return Requires::Nothing,
            "quorum" => return Requires::Quorum,
            "fencing" if fencing => return Requires::Fencing,
            "fencing" => (Requires::Fencing, "fencing is disabled"),
            "unfencing" if is_device => (Requires::Quorum, "a fence device cannot wait for unfencing"),
            "unfencing" if !fencing => (Requires::Quorum, "fencing is disabled"),
            "unfencing" => return Requires::Unfencing,
            _ => (default, "it is not a valid value"),
        };
        self.issues.push(Issue::warning(id, format!("requires={text} has no effect on '{id}': {why}")));
        requires
    }
}

/// Reads a boolean meta-attribute. The value `default` counts as unset.
fn flag(meta: &Values, name: &str, default: bool) -> bool {
    match meta.get(name) {
        Some(text) if !text.eq_ignore_ascii_case("default") => boolean::is_true(text),
        _ => default,
    }
}
