//! Options that the cluster itself understands: cluster properties, options of every fence device,
//! meta attributes of primitives.
//!
//! They come from the table in `rhapsody-options`.

use crate::Described;
use crate::metadata::{Metadata, Parameter};
use rhapsody_options::Setting;
use std::sync::{Arc, LazyLock};

/// The properties that the cluster writes itself.
const GENERATED_PROPERTIES: [&str; 3] = ["dc-version", "cluster-infrastructure", "have-watchdog"];

static CLUSTER_PROPERTIES: LazyLock<Arc<Metadata>> = LazyLock::new(|| {
    metadata("cluster-options", "Options of the whole cluster", rhapsody_options::PROPERTIES)
});
static FENCING_DEVICE: LazyLock<Arc<Metadata>> =
    LazyLock::new(|| metadata("fencing-options", "Options of every fence device", rhapsody_options::FENCING));
static PRIMITIVE_META: LazyLock<Arc<Metadata>> = LazyLock::new(|| {
    metadata("primitive-meta", "Meta attributes of resources", rhapsody_options::PRIMITIVE_META)
});

/// Returns the metadata of one set of options. It is built on first use and cached.
pub fn described(option_set: Described) -> Arc<Metadata> {
    match option_set {
        Described::ClusterProperties => Arc::clone(&CLUSTER_PROPERTIES),
        Described::FencingDevice => Arc::clone(&FENCING_DEVICE),
        Described::PrimitiveMeta => Arc::clone(&PRIMITIVE_META),
    }
}

fn metadata(name: &str, description: &str, settings: &[Setting]) -> Arc<Metadata> {
    Arc::new(Metadata {
        name: name.to_owned(),
        shortdesc: Some(description.to_owned()),
        longdesc: None,
        parameters: offered_parameters(settings),
        actions: Vec::new(),
        ocf_1_1: true,
    })
}

/// The settings that commands offer, under each of their names. The table gives the other settings no type.
fn offered_parameters(settings: &[Setting]) -> Vec<Parameter> {
    let offered = settings.iter().filter(|setting| !setting.kind.is_empty());
    offered.flat_map(|setting| setting.names().map(move |name| parameter(name, setting))).collect()
}

/// Describes a setting under `name`, which is its current or its former name.
fn parameter(name: &str, setting: &Setting) -> Parameter {
    // A type such as `select:a,b` lists its values.
    let (kind, values) = match setting.kind.split_once(':') {
        Some((kind, values)) => (kind, Some(values.split(',').map(str::to_owned).collect())),
        None => (setting.kind, None),
    };
    Parameter {
        name: name.to_owned(),
        shortdesc: Some(setting.meaning.to_owned()),
        kind: kind.to_owned(),
        default: setting.default.map(str::to_owned),
        advanced: setting.advanced,
        enum_values: values,
        generated: GENERATED_PROPERTIES.contains(&name),
        ..Parameter::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_select_type_lists_its_values() {
        let properties = described(Described::ClusterProperties);
        let policy = properties.parameter("no-quorum-policy").unwrap();
        assert_eq!((policy.kind.as_str(), policy.enum_values.as_ref().unwrap().len()), ("select", 6));
    }

    #[test]
    fn advanced_and_generated_properties_are_marked() {
        let properties = described(Described::ClusterProperties);
        assert!(properties.parameter("stonith-enabled").unwrap().advanced);
        assert!(properties.parameter("dc-version").unwrap().generated);
    }

    #[test]
    fn meta_attributes_come_from_their_own_table() {
        assert!(described(Described::PrimitiveMeta).parameter("target-role").is_some());
    }
}
