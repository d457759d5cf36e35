//! Parts of a configuration that commands cannot express. Nothing may be left out of an export silently.

use crate::alert::Alert;
use crate::configuration::Configuration;
use crate::dto::nvset::Nvset;
use crate::dto::resources::{Op, Resources};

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
    omissions.0.extend(configuration.alerts.iter().flat_map(|alerts| &alerts.alerts).flat_map(of_alert));
    omissions.0
}

/// As [`warnings`], for resources alone.
pub(super) fn of_resources(resources: &Resources) -> Vec<String> {
    let mut omissions = Omissions::default();
    omissions.check_resources(resources);
    omissions.0
}

/// As [`warnings`], for one alert.
pub(super) fn of_alert(alert: &Alert) -> Vec<String> {
    let (mut omissions, owner) = (Omissions::default(), format!("alert '{}'", alert.id));
    omissions.check_sets(&owner, &[&alert.instance_attributes, &alert.meta_attributes]);
    omissions.check_empty_values(&owner, &alert.instance_attributes);
    omissions.0
}

#[derive(Default)]
struct Omissions(Vec<String>);

impl Omissions {
    fn add(&mut self, owner: &str, what: &str) {
        self.0.push(format!(
            "Commands cannot express {what} of {owner}; 'crm configure show' and 'cluster cib' can"
        ));
    }

    fn check_resources(&mut self, resources: &Resources) {
        for primitive in &resources.primitives {
            let owner = format!("resource '{}'", primitive.id);
            if primitive.agent_name.kind.is_empty() {
                self.add(&owner, "the template");
            }
            let (parameters, meta) = (&primitive.instance_attributes, &primitive.meta_attributes);
            self.check_sets(&owner, &[parameters, meta, &primitive.utilization]);
            for op in primitive.operations.iter().filter(|op| has_own_attributes(op)) {
                self.add(&owner, &format!("the attribute sets of operation '{}'", op.name));
            }
        }
        let groups = resources
            .groups
            .iter()
            .map(|resource| (&resource.id, &resource.meta_attributes, &resource.instance_attributes));
        let clones = resources
            .clones
            .iter()
            .map(|resource| (&resource.id, &resource.meta_attributes, &resource.instance_attributes));
        let bundles = resources
            .bundles
            .iter()
            .map(|resource| (&resource.id, &resource.meta_attributes, &resource.instance_attributes));
        for (id, meta, parameters) in groups.chain(clones).chain(bundles) {
            let owner = format!("resource '{id}'");
            self.check_sets(&owner, &[meta]);
            self.check_empty_values(&owner, meta);
            if parameters.iter().any(|set| !set.nvpairs.is_empty()) {
                self.add(&owner, "the instance attributes");
            }
        }
    }

    /// Commands write the first set of each kind, without a rule.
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
fn has_own_attributes(op: &Op) -> bool {
    let mut parameters = op.instance_attributes.iter().flat_map(|set| &set.nvpairs);
    parameters.any(|pair| pair.name != "OCF_CHECK_LEVEL")
        || op.meta_attributes.iter().any(|set| !set.nvpairs.is_empty())
}
