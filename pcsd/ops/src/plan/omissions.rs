//! Parts of a configuration that commands cannot express. Nothing may be left out of an export silently.

use super::resources::Collective;
use crate::alert::Alert;
use crate::configuration::Configuration;
use crate::dto::nvset::Nvset;
use crate::dto::resources::{Op, Primitive, Resources};
use crate::nvset::CHECK_LEVEL;

/// One warning for each part of the configuration that its commands leave out.
pub fn warnings(configuration: &Configuration) -> Vec<String> {
    let mut omissions = Omissions::default();
    if let Some(properties) = &configuration.properties {
        omissions.check_sets("the cluster properties", &[&properties.nvsets]);
        omissions.check_empty_values("the cluster properties", &properties.nvsets);
    }
    for node in configuration.nodes.iter().flat_map(|nodes| &nodes.nodes) {
        let owner = format!("node '{}'", node.uname);
        omissions.check_sets(&owner, &[&node.instance_attributes, &node.utilization]);
        omissions.check_empty_values(&owner, &node.instance_attributes);
    }
    if let Some(resources) = &configuration.resources {
        omissions.check_resources(resources);
    }
    omissions.0.extend(configuration.alerts.iter().flat_map(|alerts| &alerts.alerts).flat_map(in_alert));
    omissions.0
}

/// As [`warnings`], for resources alone.
pub(super) fn in_resources(resources: &Resources) -> Vec<String> {
    let mut omissions = Omissions::default();
    omissions.check_resources(resources);
    omissions.0
}

/// As [`warnings`], for one alert.
pub(super) fn in_alert(alert: &Alert) -> Vec<String> {
    let mut omissions = Omissions::default();
    let owner = format!("alert '{}'", alert.id);
    omissions.check_sets(&owner, &[&alert.instance_attributes, &alert.meta_attributes]);
    omissions.check_empty_values(&owner, &alert.instance_attributes);
    omissions.0
}

/// Collects the warnings.
#[derive(Default)]
struct Omissions(Vec<String>);

impl Omissions {
    fn add(&mut self, owner: &str, part: &str) {
        self.0.push(format!(
            "Commands cannot express {part} of {owner}; 'crm configure show' and 'cluster cib' can"
        ));
    }

    fn check_resources(&mut self, resources: &Resources) {
        for primitive in &resources.primitives {
            self.check_primitive(primitive);
        }
        let groups = resources.groups.iter().map(Collective::from);
        let clones = resources.clones.iter().map(Collective::from);
        let bundles = resources.bundles.iter().map(Collective::from);
        for collective in groups.chain(clones).chain(bundles) {
            self.check_collective(collective);
        }
    }

    fn check_primitive(&mut self, primitive: &Primitive) {
        let owner = format!("resource '{}'", primitive.id);
        // A primitive that is based on a template has no agent of its own.
        if primitive.agent_name.kind.is_empty() {
            self.add(&owner, "the template");
        }
        let (parameters, meta) = (&primitive.instance_attributes, &primitive.meta_attributes);
        self.check_sets(&owner, &[parameters, meta, &primitive.utilization]);
        for op in primitive.operations.iter().filter(|op| has_nested_attributes(op)) {
            self.add(&owner, &format!("the attribute sets of operation '{}'", op.name));
        }
    }

    fn check_collective(&mut self, collective: Collective<'_>) {
        let owner = format!("resource '{}'", collective.id);
        self.check_sets(&owner, &[collective.meta_attributes]);
        self.check_empty_values(&owner, collective.meta_attributes);
        if collective.instance_attributes.iter().any(|set| !set.nvpairs.is_empty()) {
            self.add(&owner, "the instance attributes");
        }
    }

    /// Commands write only the first set of each kind, without a rule. `kinds` has the sets of each kind.
    fn check_sets(&mut self, owner: &str, kinds: &[&[Nvset]]) {
        let is_lost =
            |(index, set): (usize, &Nvset)| !set.nvpairs.is_empty() && (index > 0 || set.rule.is_some());
        if kinds.iter().any(|sets| sets.iter().enumerate().any(is_lost)) {
            self.add(owner, "the rules and further attribute sets");
        }
    }

    /// In most commands `name=` removes the attribute.
    fn check_empty_values(&mut self, owner: &str, sets: &[Nvset]) {
        for pair in sets.iter().flat_map(|set| &set.nvpairs).filter(|pair| pair.value.is_empty()) {
            self.add(owner, &format!("the empty attribute '{}'", pair.name));
        }
    }
}

/// Whether an operation has nested attributes other than `OCF_CHECK_LEVEL`.
fn has_nested_attributes(op: &Op) -> bool {
    let mut parameters = op.instance_attributes.iter().flat_map(|set| &set.nvpairs);
    parameters.any(|pair| pair.name != CHECK_LEVEL)
        || op.meta_attributes.iter().any(|set| !set.nvpairs.is_empty())
}
