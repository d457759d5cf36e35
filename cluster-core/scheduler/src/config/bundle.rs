//! Expands a bundle into its implicit resources (Pacemaker Explained, "Bundles"): an address, a container and a
//! connection for each replica, and a clone of its primitive.

use super::definition::{Outline, Reader};
use super::{
    Agent, Bundle, Config, Definition, Kind, Operation, Origin, Replica, ResourceIdx, Values, expand,
};
use crate::Issue;
use rhapsody_cib::{boolean, number};
use rhapsody_xml::{Document, Element};
use smol_str::{SmolStr, ToSmolStr, format_smolstr};
use std::net::Ipv4Addr;
use std::sync::Arc;

const DEFAULT_CONTROL_PORT: &str = "3121";
/// The monitor interval of a replica's address and container.
const MONITOR_INTERVAL_MS: u64 = 60_000;
const AUTHKEY: &str = "/etc/pacemaker/authkey";
const LOG_ROOT: &str = "/var/log/pacemaker/bundles";

/// A validated `<bundle>`.
struct Spec<'a> {
    doc: &'a Document,
    id: &'a str,
    element: Element,
    /// The `<docker>` or `<podman>`.
    runtime: Element,
    network: Option<Element>,
    primitive: Option<Element>,
    replicas: u32,
    replicas_per_host: u32,
    promoted_max: u32,
    /// One for each replica, or none.
    addresses: Vec<Ipv4Addr>,
}

/// Adds the bundle and its implicit resources to `config`, or reports why the bundle is ignored.
pub(super) fn add(config: &mut Config, reader: &mut Reader, element: Element) {
    let id = reader.input.doc.attr(element, "id").unwrap_or_default();
    let meta = reader.explicit_meta([element], None, &Values::default());
    let read =
        Spec::read(reader, element, id).and_then(|spec| Ok((inner_clone(reader, &spec, &meta)?, spec)));
    let (inner, spec) = match read {
        Ok(_) if config.resource_or_instance(id).is_some() => {
            return reader.ignore(id, "another resource has the same id");
        }
        Ok(read) => read,
        Err(why) => return reader.ignore(id, &why),
    };
    let mut bundle = Bundle {
        runtime: spec.runtime_name().into(),
        image: spec.option("image").unwrap_or_default().to_owned(),
        replicas_per_host: spec.replicas_per_host,
        promoted_max: spec.promoted_max,
        replicas: Vec::new(),
        inner: None,
    };
    let mut definition = reader.define(id, Kind::Bundle(Box::new(bundle.clone())), meta.clone(), None);
    definition.element = Some(element);
    definition.unique = spec.replicas_per_host > 1;
    let rsc = config.push(id.into(), Arc::new(definition), None, None, Origin::Configured);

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
    Arc::make_mut(&mut config.resources[rsc.index()].definition).kind = Kind::Bundle(Box::new(bundle));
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
    reader.clone_of(&id, None, meta, primitive).map(Some)
}

fn add_replica(
    config: &mut Config,
    reader: &mut Reader,
    spec: &Spec,
    bundle: ResourceIdx,
    meta: &Values,
    number: u32,
) -> Replica {
    // A promotable `target-role` applies only to the inner primitive, not to the implicit resources.
    let mut meta = meta.clone();
    meta.retain(|name, value| {
        name != "target-role"
            || !matches!(super::Role::parse(value), Some(role) if role > super::Role::Started)
    });
    let mut add = |definition: Definition| {
        config.push(definition.name.clone(), Arc::new(definition), Some(bundle), None, Origin::Implicit)
    };
    let mut monitored_primitive = |id: &str, agent: &str, implicit_parameters: Values| {
        let definition =
            reader.define(id, Kind::Primitive(Agent::ocf("heartbeat", agent)), meta.clone(), None);
        Definition {
            implicit_parameters,
            operations: vec![Operation::implicit("monitor", MONITOR_INTERVAL_MS, None)],
            ..definition
        }
    };
    let address = spec.addresses.get(number as usize).map(ToSmolStr::to_smolstr);
    let ip = address.as_ref().map(|address| {
        let netmask = spec.network_option("host-netmask").unwrap_or("32");
        let nic = spec.network_option("host-interface");
        let parameters = values([("ip", Some(address)), ("nic", nic), ("cidr_netmask", Some(netmask))]);
        add(monitored_primitive(&format!("{}-ip-{address}", spec.id), "IPaddr2", parameters))
    });
    let container_id = format!("{}-{}-{number}", spec.id, spec.runtime_name());
    let container =
        add(monitored_primitive(&container_id, spec.runtime_name(), spec.container_parameters(number)));
    let connection = spec.primitive.map(|_| {
        // Without an address of its own the container is reached at its host.
        let addr = address.as_deref().unwrap_or("#uname");
        let parameters = values([("addr", Some(addr)), ("port", Some(spec.control_port()))]);
        add(expand::connection(reader, &spec.replica_name(number), &container_id, meta.clone(), parameters))
    });
    if let Some(connection) = connection {
        config.put_inside(connection, container);
    }
    Replica { address, ip, container, connection, node: None, instance: None }
}

fn values<const N: usize>(pairs: [(&str, Option<&str>); N]) -> Values {
    pairs.into_iter().filter_map(|(name, value)| Some((name.into(), value?.into()))).collect()
}

impl<'a> Spec<'a> {
    fn read(reader: &mut Reader<'a>, element: Element, id: &'a str) -> Result<Spec<'a>, String> {
        let doc = reader.input.doc;
        let runtime = doc.children(element).find(|&e| matches!(doc.name(e), "docker" | "podman"));
        let runtime = runtime.ok_or("it has neither a docker nor a podman element")?;
        let count = |name| {
            let number = number::integer(doc.attr(runtime, name)?)?;
            Some(number.clamp(0, u32::MAX.into()) as u32)
        };
        let promoted_max = count("promoted-max").or_else(|| count("masters")).unwrap_or(0);
        let mut spec = Spec {
            doc,
            id,
            element,
            runtime,
            network: doc.child(element, "network"),
            primitive: doc.child(element, "primitive"),
            replicas: reader.bounded(id, count("replicas").unwrap_or(promoted_max).max(1)),
            replicas_per_host: count("replicas-per-host").unwrap_or(1).max(1),
            promoted_max,
            addresses: Vec::new(),
        };
        if let Some(text) = spec.network_option("ip-range-start") {
            let first =
                text.parse().map_err(|_| format!("its ip-range-start '{text}' is no IPv4 address"))?;
            spec.addresses =
                std::iter::successors(Some(first), next_address).take(spec.replicas as usize).collect();
            if spec.addresses.len() < spec.replicas as usize {
                return Err(format!("there are not enough addresses after '{text}'"));
            }
        } else if spec.primitive.is_some() {
            if spec.network_option("control-port").is_none() {
                return Err(
                    "its primitive cannot be reached without ip-range-start or control-port".to_owned()
                );
            }
            if spec.replicas_per_host > 1 {
                let text = format!(
                    "Bundle '{id}' has replicas-per-host=1: its replicas have no addresses of their own"
                );
                reader.issues.push(Issue::error(id, text));
                spec.replicas_per_host = 1;
            }
        }
        Ok(spec)
    }

    fn runtime_name(&self) -> &'a str {
        self.doc.name(self.runtime)
    }

    fn option(&self, name: &str) -> Option<&'a str> {
        self.doc.attr(self.runtime, name)
    }

    fn network_option(&self, name: &str) -> Option<&'a str> {
        self.doc.attr(self.network?, name)
    }

    fn control_port(&self) -> &'a str {
        self.network_option("control-port").unwrap_or(DEFAULT_CONTROL_PORT)
    }

    fn replica_name(&self, number: u32) -> SmolStr {
        format_smolstr!("{}-{number}", self.id)
    }

    /// These parameters are part of the digests of running containers, so even the spaces in `run_opts` must not
    /// change.
    fn container_parameters(&self, number: u32) -> Values {
        let name = self.replica_name(number);
        let address = self.addresses.get(number as usize);
        let mut run_options = vec![String::new()];
        run_options.extend((self.runtime_name() == "docker").then(|| "--restart=no".to_owned()));
        run_options.extend(address.map(|_| format!("-h {name}")));
        run_options.push("-e PCMK_stderr=1".to_owned());
        run_options.extend(self.option("network").map(|network| format!("--net={network}")));
        run_options.push(format!("-e PCMK_remote_port={}", self.control_port()));
        let mut directories = Vec::new();
        for Mount { source, is_root, target, options } in self.mounts() {
            let source = if is_root { format!("{source}/{name}") } else { source.to_owned() };
            let options = options.map(|options| format!(":{options}")).unwrap_or_default();
            run_options.push(format!("-v {source}:{target}{options}"));
            directories.extend(is_root.then_some(source));
        }
        for (host_port, container_port) in self.ports() {
            match address {
                Some(address) => run_options.push(format!("-p {address}:{host_port}:{container_port}")),
                None if self.option("network") == Some("host") => {}
                None => run_options.push(format!("-p {host_port}:{container_port}")),
            }
        }
        run_options.extend(self.option("options").map(str::to_owned));
        run_options.push(String::new());
        let add_host = self.network_option("add-host").and_then(boolean::parse).unwrap_or(true);
        run_options.extend((0..).zip(&self.addresses).map(|(number, address)| match add_host {
            true => format!("--add-host={}:{address}", self.replica_name(number)),
            false => format!("--hosts-entry={address}={}", self.replica_name(number)),
        }));
        let command = self.option("run-command").or(self.primitive.map(|_| "/usr/sbin/pacemaker-remoted"));
        values([
            ("image", self.option("image")),
            ("allow_pull", Some("true")),
            ("force_kill", Some("false")),
            ("reuse", Some("false")),
            ("run_opts", Some(&run_options.join(" "))),
            ("mount_points", Some(&directories.join(","))),
            ("run_cmd", command),
            ("monitor_cmd", Some("/bin/true")),
        ])
    }

    fn mounts(&self) -> Vec<Mount<'a>> {
        let doc = self.doc;
        let mappings =
            doc.child(self.element, "storage").into_iter().flat_map(|storage| doc.children(storage));
        let mut mounts: Vec<Mount> = mappings
            .filter_map(|e| {
                let directory = doc.attr(e, "source-dir");
                Some(Mount {
                    source: directory.or(doc.attr(e, "source-dir-root"))?,
                    is_root: directory.is_none(),
                    target: doc.attr(e, "target-dir")?,
                    options: doc.attr(e, "options"),
                })
            })
            .collect();
        if self.primitive.is_some() {
            mounts.push(Mount { source: AUTHKEY, is_root: false, target: AUTHKEY, options: None });
            if mounts.iter().all(|mount| mount.target != "/var/log") {
                mounts.push(Mount { source: LOG_ROOT, is_root: true, target: "/var/log", options: None });
            }
        }
        mounts
    }

    /// The mapped ports, each as a pair of host port and container port.
    fn ports(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let doc = self.doc;
        let mappings = self.network.into_iter().flat_map(|network| doc.children(network));
        let mapped = mappings.filter_map(|e| match doc.attr(e, "port") {
            Some(port) => Some((port, doc.attr(e, "internal-port").unwrap_or(port))),
            None => doc.attr(e, "range").map(|range| (range, range)),
        });
        mapped.chain(self.primitive.map(|_| (self.control_port(), self.control_port())))
    }
}

struct Mount<'a> {
    source: &'a str,
    /// Each replica gets a directory of its own below `source`.
    is_root: bool,
    target: &'a str,
    options: Option<&'a str>,
}

/// Skips addresses that end in 0 or 255.
fn next_address(address: &Ipv4Addr) -> Option<Ipv4Addr> {
    let later = (address.to_bits().checked_add(1)?..=u32::MAX).map(Ipv4Addr::from_bits);
    later.into_iter().find(|address| !matches!(address.octets()[3], 0 | 255))
}
