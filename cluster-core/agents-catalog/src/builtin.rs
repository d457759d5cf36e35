//! Options that the cluster itself understands: cluster properties, options of every fence device,
//! meta attributes of primitives.
//!
//! They come from the table in `rhapsody-options`.

use crate::Described;
use crate::metadata::{Metadata, Parameter};
use rhapsody_options::Setting;
use std::sync::{Arc, OnceLock};

/// The name, the type (`select:a,b` lists the values), the default and the description.
type Row = (&'static str, &'static str, Option<&'static str>, &'static str);

/// Returns the metadata of one kind of options. It is built on first use and cached.
pub fn described(what: Described) -> Arc<Metadata> {
    static TABLES: [OnceLock<Arc<Metadata>>; 3] = [OnceLock::new(), OnceLock::new(), OnceLock::new()];
    let (at, name, about) = match what {
        Described::ClusterProperties => (0, "cluster-options", "Options of the whole cluster"),
        Described::FencingDevice => (1, "fencing-options", "Options of every fence device"),
        Described::PrimitiveMeta => (2, "primitive-meta", "Meta attributes of resources"),
    };
    let table = || Metadata {
        name: name.to_owned(),
        shortdesc: Some(about.to_owned()),
        longdesc: None,
        parameters: match what {
            Described::ClusterProperties => offered(rhapsody_options::PROPERTIES),
            Described::FencingDevice => offered(rhapsody_options::FENCING),
            Described::PrimitiveMeta => offered(rhapsody_options::PRIMITIVE_META),
        },
        actions: Vec::new(),
        ocf_1_1: true,
    };
    TABLES[at].get_or_init(|| Arc::new(table())).clone()
}

/// The settings that commands offer, under each of their names.
fn offered(settings: &[Setting]) -> Vec<Parameter> {
    let offered = settings.iter().filter(|setting| !setting.kind.is_empty());
    let named = offered.flat_map(|setting| setting.names().map(move |name| (name, setting)));
    named
        .map(|(name, setting)| Parameter {
            advanced: setting.advanced,
            ..parameter((name, setting.kind, setting.default, setting.meaning))
        })
        .collect()
}

fn parameter((name, kind, default, about): Row) -> Parameter {
    let (kind, values) = match kind.split_once(':') {
        Some((kind, values)) => (kind, Some(values.split(',').map(str::to_owned).collect())),
        None => (kind, None),
    };
    Parameter {
        name: name.to_owned(),
        shortdesc: Some(about.to_owned()),
        kind: kind.to_owned(),
        default: default.map(str::to_owned),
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
