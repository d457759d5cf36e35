//! The parameters of the `docker` or `podman` agent that runs one replica of a bundle.
//!
//! They are part of the digests of running containers. Any change to them, even to the spaces in `run_opts`, restarts
//! those containers.

use super::spec::Spec;
use crate::config::{Values, present_values};
use rhapsody_cib::boolean;
use rhapsody_xml::{Document, Element};

/// The key of Pacemaker Remote, which has the same path on the host and in the container.
const AUTHKEY: &str = "/etc/pacemaker/authkey";
const HOST_LOG_ROOT: &str = "/var/log/pacemaker/bundles";
const CONTAINER_LOG_DIRECTORY: &str = "/var/log";
/// The default `run-command` of a bundle with a primitive.
const REMOTE_DAEMON: &str = "/usr/sbin/pacemaker-remoted";

/// A path on the host that is mounted into the container.
struct Mount<'a> {
    source: String,
    /// `source` belongs to this replica alone, and the agent has to create it.
    is_per_replica: bool,
    target: &'a str,
    options: Option<&'a str>,
}

/// A port, or a range of ports, that is forwarded into the container.
struct PortMapping<'a> {
    host: &'a str,
    container: &'a str,
}

/// The agent's parameters for the replica with this number.
pub(super) fn parameters(spec: &Spec, number: u32) -> Values {
    let mounts = mounts(spec, &spec.replica_name(number));
    let per_replica = mounts.iter().filter(|mount| mount.is_per_replica);
    let mount_points = per_replica.map(|mount| mount.source.as_str()).collect::<Vec<_>>().join(",");
    let run_options = run_options(spec, number, &mounts);
    present_values([
        ("image", spec.runtime_option("image")),
        ("allow_pull", Some("true")),
        ("force_kill", Some("false")),
        ("reuse", Some("false")),
        ("run_opts", Some(run_options.as_str())),
        ("mount_points", Some(mount_points.as_str())),
        ("run_cmd", spec.runtime_option("run-command").or(spec.primitive.map(|_| REMOTE_DAEMON))),
        ("monitor_cmd", Some("/bin/true")),
    ])
}

/// The options of `docker run` or `podman run`. The two empty words produce a leading space and an extra
/// one after the configured `options`. Both are part of the digests of running containers, so they have to stay.
fn run_options(spec: &Spec, number: u32, mounts: &[Mount]) -> String {
    let address = spec.addresses.get(number as usize);
    let network = spec.runtime_option("network");
    let mut words = vec![String::new()];
    if spec.runtime_name() == "docker" {
        words.push("--restart=no".to_owned());
    }
    if address.is_some() {
        words.push(format!("-h {}", spec.replica_name(number)));
    }
    words.push("-e PCMK_stderr=1".to_owned());
    words.extend(network.map(|network| format!("--net={network}")));
    words.push(format!("-e PCMK_remote_port={}", spec.control_port()));
    for Mount { source, target, options, .. } in mounts {
        words.push(match options {
            Some(options) => format!("-v {source}:{target}:{options}"),
            None => format!("-v {source}:{target}"),
        });
    }
    for PortMapping { host, container } in port_mappings(spec) {
        match address {
            Some(address) => words.push(format!("-p {address}:{host}:{container}")),
            // The container uses the host's ports directly.
            None if network == Some("host") => {}
            None => words.push(format!("-p {host}:{container}")),
        }
    }
    words.extend(spec.runtime_option("options").map(str::to_owned));
    words.push(String::new());
    words.extend(host_entries(spec));
    words.join(" ")
}

/// The options that map the name of each replica to its address.
fn host_entries(spec: &Spec) -> Vec<String> {
    let add_host = spec.network_option("add-host").and_then(boolean::parse).unwrap_or(true);
    let entries = (0..).zip(&spec.addresses).map(|(number, address)| {
        let name = spec.replica_name(number);
        if add_host {
            format!("--add-host={name}:{address}")
        } else {
            format!("--hosts-entry={address}={name}")
        }
    });
    entries.collect()
}

/// The configured mounts, then those that Pacemaker Remote needs.
fn mounts<'a>(spec: &Spec<'a>, replica: &str) -> Vec<Mount<'a>> {
    let doc = spec.doc;
    let mappings = doc.child(spec.element, "storage").into_iter().flat_map(|storage| doc.children(storage));
    let mut mounts: Vec<Mount> = mappings.filter_map(|mapping| Mount::read(doc, mapping, replica)).collect();
    if spec.primitive.is_some() {
        mounts.push(Mount::shared(AUTHKEY, AUTHKEY));
        if mounts.iter().all(|mount| mount.target != CONTAINER_LOG_DIRECTORY) {
            mounts.push(Mount::per_replica(HOST_LOG_ROOT, replica, CONTAINER_LOG_DIRECTORY));
        }
    }
    mounts
}

/// The configured ports, then that of Pacemaker Remote.
fn port_mappings<'a>(spec: &Spec<'a>) -> Vec<PortMapping<'a>> {
    let doc = spec.doc;
    let elements = spec.network.into_iter().flat_map(|network| doc.children(network));
    let mut mappings: Vec<PortMapping> =
        elements.filter_map(|mapping| PortMapping::read(doc, mapping)).collect();
    if spec.primitive.is_some() {
        mappings.push(PortMapping { host: spec.control_port(), container: spec.control_port() });
    }
    mappings
}

impl<'a> Mount<'a> {
    /// Reads a `<storage-mapping>`.
    fn read(doc: &'a Document, mapping: Element, replica: &str) -> Option<Mount<'a>> {
        let target = doc.attr(mapping, "target-dir")?;
        let mount = match doc.attr(mapping, "source-dir") {
            Some(source) => Mount::shared(source, target),
            None => Mount::per_replica(doc.attr(mapping, "source-dir-root")?, replica, target),
        };
        Some(Mount { options: doc.attr(mapping, "options"), ..mount })
    }

    fn shared(source: &str, target: &'a str) -> Mount<'a> {
        Mount { source: source.to_owned(), is_per_replica: false, target, options: None }
    }

    fn per_replica(root: &str, replica: &str, target: &'a str) -> Mount<'a> {
        Mount { source: format!("{root}/{replica}"), is_per_replica: true, target, options: None }
    }
}

impl<'a> PortMapping<'a> {
    /// Reads a `<port-mapping>`.
    fn read(doc: &'a Document, mapping: Element) -> Option<PortMapping<'a>> {
        match doc.attr(mapping, "port") {
            Some(port) => Some(PortMapping {
                host: port,
                container: doc.attr(mapping, "internal-port").unwrap_or(port),
            }),
            None => doc.attr(mapping, "range").map(|range| PortMapping { host: range, container: range }),
        }
    }
}
