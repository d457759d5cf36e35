//! Options that the cluster itself understands: cluster properties, options of every fence device,
//! meta attributes of primitives.
//!
//! The first two come from the table in `rhapsody-options`.

use crate::Described;
use crate::metadata::{Metadata, Parameter};
use rhapsody_options::Setting;
use std::sync::{Arc, OnceLock};

/// Name, type (`select:a,b` lists the values), default, what it is about.
type Row = (&'static str, &'static str, Option<&'static str>, &'static str);

/// The table for one kind, made once.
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
            Described::PrimitiveMeta => META.iter().copied().map(parameter).collect(),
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

const META: &[Row] = &[
    ("priority", "score", Some("0"), "Which resources stay when not all can run"),
    ("critical", "boolean", Some("true"), "Default for influence in colocations"),
    (
        "target-role",
        "select:Stopped,Started,Unpromoted,Promoted",
        Some("Started"),
        "Role that the cluster should bring the resource to",
    ),
    ("is-managed", "boolean", Some("true"), "May the cluster start and stop it"),
    ("maintenance", "boolean", Some("false"), "Leave it as it is, monitor nothing"),
    ("resource-stickiness", "score", None, "How much it prefers to stay where it is"),
    ("requires", "select:nothing,quorum,fencing,unfencing", None, "What must hold before it may start"),
    ("migration-threshold", "score", Some("INFINITY"), "Failures on a node after which it leaves"),
    ("failure-timeout", "duration", Some("0"), "After how long a failure is forgotten; 0 is never"),
    ("early-monitor", "boolean", Some("true"), "Watch it between its monitors (embedded engine only)"),
    (
        "multiple-active",
        "select:block,stop_only,stop_start,stop_unexpected",
        Some("stop_start"),
        "What to do when it is found active in two places",
    ),
    ("allow-migrate", "boolean", None, "Use live migration if the agent supports it"),
    ("allow-unhealthy-nodes", "boolean", Some("false"), "May run on unhealthy nodes"),
    ("container-attribute-target", "string", None, "Where attributes of a bundle's instances are looked up"),
    ("remote-node", "string", None, "Name of the guest node that this resource is"),
    ("remote-addr", "string", None, "Address of the guest node"),
    ("remote-port", "port", Some("3121"), "Port of the guest node"),
    ("remote-connect-timeout", "timeout", Some("60s"), "How long connecting to the guest node may take"),
    ("remote-allow-migrate", "boolean", Some("true"), "Whether the guest node's connection may migrate live"),
];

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
