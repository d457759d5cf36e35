//! Expands a bundle into its implicit resources (Pacemaker Explained, "Bundles"): an address, a container and a
//! connection for each replica, and a clone of its primitive.

mod container;
mod spec;

use super::definition::{Cloned, Outline, Reader};
use super::{
    Agent, Bundle, Config, Definition, Kind, NODE_NAME_ATTRIBUTE, Operation, Origin, Replica, ResourceIdx,
    Role, Values, present_values, remote,
};
use rhapsody_xml::Element;
use smol_str::ToSmolStr;
use spec::Spec;
use std::sync::Arc;

/// The monitor interval of a replica's address and container.
const MONITOR_INTERVAL_MS: u64 = 60_000;
const DEFAULT_HOST_NETMASK: &str = "32";

/// Adds the bundle and its implicit resources to `config`, or reports why the bundle is ignored.
pub(super) fn add(config: &mut Config, reader: &mut Reader, element: Element) {
    let id = reader.input.doc.attr(element, "id").unwrap_or_default();
    if let Err(why) = try_add(config, reader, element, id) {
        reader.report_ignored(id, &why);
    }
}

/// Leaves `config` unchanged if it fails.
fn try_add<'a>(
    config: &mut Config,
    reader: &mut Reader<'a>,
    element: Element,
    id: &'a str,
) -> Result<(), String> {
    let meta = reader.explicit_meta([element], None, &Values::default());
    let spec = Spec::read(reader, element, id)?;
    let inner = inner_clone(reader, &spec, &meta)?;
    config.check_id_is_free(id)?;

    let mut bundle = Bundle {
        runtime: spec.runtime_name().into(),
        image: spec.runtime_option("image").unwrap_or_default().to_owned(),
        replicas_per_host: spec.replicas_per_host,
        promoted_max: spec.promoted_max,
        replicas: Vec::new(),
        inner: None,
    };
    let mut definition = reader.define(id, Kind::Bundle(Box::new(bundle.clone())), meta.clone(), Cloned::No);
    definition.element = Some(element);
    definition.unique = spec.replicas_per_host > 1;
    let rsc = config.add_resource(definition, None, Origin::Configured);

    let meta = without_promotable_target_role(meta);
    bundle.replicas =
        (0..spec.replicas).map(|number| add_replica(config, reader, &spec, rsc, &meta, number)).collect();
    if let Some(outline) = inner {
        let clone = config.instantiate(&outline, Some(rsc), None, Origin::Implicit);
        bundle.inner = Some(clone);
        for (number, replica) in bundle.replicas.iter_mut().enumerate() {
            replica.instance = config[clone].children.get(number).copied();
            config.ensure_remote_node(&spec.replica_name(number as u32)).reserved_for = replica.instance;
        }
    }
    // The bundle had to be added before its children, whose indices are known only now.
    Arc::make_mut(&mut config.resources[rsc.index()].definition).kind = Kind::Bundle(Box::new(bundle));
    Ok(())
}

/// The implicit clone of the bundle's primitive, if the bundle has one.
fn inner_clone(reader: &mut Reader, spec: &Spec, bundle_meta: &Values) -> Result<Option<Outline>, String> {
    let Some(primitive) = spec.primitive else { return Ok(None) };
    let promotable = spec.promoted_max > 0;
    let mut meta = bundle_meta.clone();
    meta.extend([
        ("ordered".into(), "true".into()),
        ("clone-max".into(), spec.replicas.to_smolstr()),
        ("clone-node-max".into(), spec.replicas_per_host.to_smolstr()),
        ("globally-unique".into(), (spec.replicas_per_host > 1).to_smolstr()),
    ]);
    if promotable {
        meta.extend([
            ("promotable".into(), "true".into()),
            ("promoted-max".into(), spec.promoted_max.to_smolstr()),
        ]);
    }
    let id = format!("{}-{}", spec.id, if promotable { "master" } else { "clone" });
    reader.outline_clone(&id, None, meta, primitive).map(Some)
}

/// A `target-role` of `Promoted` or `Unpromoted` applies only to the inner primitive, not to the implicit resources.
fn without_promotable_target_role(mut meta: Values) -> Values {
    meta.retain(|name, value| {
        name != "target-role" || !matches!(Role::parse(value), Some(Role::Promoted | Role::Unpromoted))
    });
    meta
}

/// Adds the address, the container and the connection of one replica, as far as it has them.
fn add_replica(
    config: &mut Config,
    reader: &mut Reader,
    spec: &Spec,
    bundle: ResourceIdx,
    meta: &Values,
    number: u32,
) -> Replica {
    let address = spec.addresses.get(number as usize).map(ToSmolStr::to_smolstr);
    let ip = address.as_deref().map(|address| {
        let id = format!("{}-ip-{address}", spec.id);
        let definition = monitored_primitive(reader, &id, "IPaddr2", meta, ip_parameters(spec, address));
        config.add_resource(definition, Some(bundle), Origin::Implicit)
    });

    let container_id = format!("{}-{}-{number}", spec.id, spec.runtime_name());
    let parameters = container::parameters(spec, number);
    let definition = monitored_primitive(reader, &container_id, spec.runtime_name(), meta, parameters);
    let container = config.add_resource(definition, Some(bundle), Origin::Implicit);

    let connection = spec.primitive.map(|_| {
        // Without an address of its own the container is reached at its host, which `digest::parameters` fills in.
        let addr = address.as_deref().unwrap_or(NODE_NAME_ATTRIBUTE);
        let parameters = present_values([("addr", Some(addr)), ("port", Some(spec.control_port()))]);
        let name = spec.replica_name(number);
        let definition = remote::implicit_connection(reader, &name, &container_id, meta.clone(), parameters);
        config.add_resource(definition, Some(bundle), Origin::Implicit)
    });
    if let Some(connection) = connection {
        config.put_inside(connection, container);
    }
    Replica { address, ip, container, connection, node: None, instance: None }
}

fn ip_parameters(spec: &Spec, address: &str) -> Values {
    present_values([
        ("ip", Some(address)),
        ("nic", spec.network_option("host-interface")),
        ("cidr_netmask", Some(spec.network_option("host-netmask").unwrap_or(DEFAULT_HOST_NETMASK))),
    ])
}

/// An implicit `ocf:heartbeat` primitive with one recurring monitor.
fn monitored_primitive(
    reader: &mut Reader,
    id: &str,
    agent: &str,
    meta: &Values,
    implicit_parameters: Values,
) -> Definition {
    let kind = Kind::Primitive(Agent::ocf("heartbeat", agent));
    let operations = vec![Operation::implicit("monitor", MONITOR_INTERVAL_MS, None)];
    Definition { implicit_parameters, operations, ..reader.define(id, kind, meta.clone(), Cloned::No) }
}
