//! Options that the cluster itself understands: cluster properties, options of every fence device,
//! meta attributes of primitives.
//!
//! They come from the table in `rhapsody-options`.

use crate::Described;
use crate::metadata::{Metadata, Parameter};
use rhapsody_options::Setting;
use std::sync::{Arc, OnceLock};

/// Returns the metadata of one kind of options. It is built on first use and cached.
pub fn described(option_set: Described) -> Arc<Metadata> {
    static TABLES: [OnceLock<Arc<Metadata>>; 3] = [OnceLock::new(), OnceLock::new(), OnceLock::new()];
    let (index, name, description) = match option_set {
        Described::ClusterProperties => (0, "cluster-options", "Options of the whole cluster"),
        Described::FencingDevice => (1, "fencing-options", "Options of every fence device"),
        Described::PrimitiveMeta => (2, "primitive-meta", "Meta attributes of resources"),
    };
    let table = || Metadata {
        name: name.to_owned(),
        shortdesc: Some(description.to_owned()),
        longdesc: None,
        parameters: match option_set {
            Described::ClusterProperties => offered_parameters(rhapsody_options::PROPERTIES),
            Described::FencingDevice => offered_parameters(rhapsody_options::FENCING),
            Described::PrimitiveMeta => offered_parameters(rhapsody_options::PRIMITIVE_META),
        },
        actions: Vec::new(),
        ocf_1_1: true,
    };
    TABLES[index].get_or_init(|| Arc::new(table())).clone()
}

/// The settings that commands offer, under each of their names.
fn offered_parameters(settings: &[Setting]) -> Vec<Parameter> {
    let offered = settings.iter().filter(|setting| !setting.kind.is_empty());
    let named = offered.flat_map(|setting| setting.names().map(move |name| (name, setting)));
    named.map(|(name, setting)| parameter(name, setting)).collect()
}

/// Describes a setting under `name`, which is its current or its former name.
fn parameter(name: &str, setting: &Setting) -> Parameter {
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
        generated: matches!(name, "dc-version" | "cluster-infrastructure" | "have-watchdog"),
        ..Parameter::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_listed_and_flags_are_read() {
        let properties = described(Described::ClusterProperties);
        let policy = properties.parameter("no-quorum-policy").unwrap();
        assert_eq!((policy.kind.as_str(), policy.enum_values.as_ref().unwrap().len()), ("select", 6));
        assert!(properties.parameter("stonith-enabled").unwrap().advanced);
        assert!(properties.parameter("dc-version").unwrap().generated);
        assert!(described(Described::PrimitiveMeta).parameter("target-role").is_some());
    }
}
