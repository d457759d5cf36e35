//! `cluster setup`: validates a request as a whole, and builds a new corosync.conf.
//!
//! The setup of a live cluster calls [`plan`]. [`run`] only produces the file.

use super::config_update::{check_cipher_has_hash, refuse_knet_options};
use super::{setup_links, setup_nodes};
use crate::conf::{ConfWork, Env, tables};
use crate::options::{Check, FORBIDDEN, Options, Table};
use crate::quorum::update::require_last_man_standing;
use crate::reports::Reports;
use crate::work::{ForceFlags, Stop};
use rhapsody_conf::{Conf, Section, SetupNode, Transport};
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The most nodes that a setup accepts without `--force`.
pub const NODES_MAX: usize = 64;
const NAME_CHARS_MAX: usize = 256;
/// GFS2 rejects longer cluster names.
const GFS2_NAME_CHARS_MAX: usize = 32;

/// The settings of a new cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Request {
    pub cluster_name: String,
    pub nodes: Vec<Node>,
    /// `knet`, `udp` or `udpu`. The default is `knet`.
    #[serde(default)]
    pub transport_type: Option<String>,
    #[serde(default)]
    pub transport_options: Options,
    /// The options of each link. A link without `linknumber` gets the lowest free number.
    #[serde(default)]
    pub link_list: Vec<Options>,
    #[serde(default)]
    pub compression_options: Options,
    #[serde(default)]
    pub crypto_options: Options,
    #[serde(default)]
    pub totem_options: Options,
    #[serde(default)]
    pub quorum_options: Options,
    /// Omits `cluster_uuid`.
    #[serde(default)]
    pub no_cluster_uuid: bool,
    #[serde(default)]
    pub force_flags: ForceFlags,
}

/// A node that joins the cluster.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
// Generated clients know it by this name. With "NewNode", the order of the routes would decide which type gets the number.
#[schemars(rename = "NewNode2")]
pub struct Node {
    pub name: String,
    /// One address for each link. The default is the address of the known host, or else the name.
    #[serde(default)]
    pub addrs: Option<Vec<String>>,
}

/// Replaces the working copy with a new corosync.conf.
pub fn run(work: &mut ConfWork<'_>, request: Request) -> Result<(), Stop> {
    if request.nodes.len() > NODES_MAX {
        work.reports
            .forceable(request.force_flags.force(), messages::corosync_nodes_missing_or_too_many(NODES_MAX));
        work.reports.check()?;
    }
    let conf = plan(request, work.env, &mut work.reports)?.build();
    work.conf = as_written(&conf, &mut work.reports)?;
    Ok(())
}

/// Parses the canonical text, so that the result has the same structure as the written file.
fn as_written(conf: &Conf, reports: &mut Reports) -> Result<Conf, Stop> {
    Conf::parse(&conf.canonical())
        .or_else(|error| reports.stop(messages::parse_error_corosync_conf(&error.to_string())))
}

/// Runs all checks that need no request to a host, and returns the settings of the new cluster.
pub fn plan(request: Request, env: &Env<'_>, reports: &mut Reports) -> Result<rhapsody_conf::Setup, Stop> {
    let force = request.force_flags.force();
    check_cluster_name(&request.cluster_name, force, reports);
    let transport_name = request.transport_type.as_deref().unwrap_or("knet");
    let transport = Transport::parse(transport_name);
    if transport.is_none() {
        reports.error(messages::invalid_option_value("transport", transport_name, tables::TRANSPORTS));
    }
    let nodes = with_default_addresses(&request.nodes, env, reports);
    let ip_version = request.transport_options.get("ip_version").map(String::as_str);
    setup_nodes::check(&nodes, transport, ip_version, force, env, reports);
    if let Some(transport) = transport {
        check_transport_options(&request, transport, reports);
        setup_links::check(&request.link_list, transport, setup_nodes::link_count(&nodes), reports);
    }
    check_options("totem", tables::TOTEM, &request.totem_options, reports);
    check_quorum_options(&request.quorum_options, reports);
    reports.check()?;
    let pairs = |options: Options| options.into_iter().collect::<Vec<_>>();
    Ok(rhapsody_conf::Setup {
        cluster_name: request.cluster_name,
        cluster_uuid: (!request.no_cluster_uuid).then(|| env.uuid.clone()),
        transport: transport.unwrap_or_default(),
        nodes,
        totem: pairs(request.totem_options),
        transport_options: pairs(request.transport_options),
        compression: pairs(request.compression_options),
        crypto: pairs(request.crypto_options),
        quorum: pairs(request.quorum_options),
        links: setup_links::assign_numbers(request.link_list).into_iter().map(pairs).collect(),
        // Depends on the engine, so the setup of a live cluster overrides it.
        short_token: false,
    })
}

/// Checks a cluster name. `force` allows one that GFS2 would reject.
pub(super) fn check_cluster_name(name: &str, force: bool, reports: &mut Reports) {
    if name.is_empty() {
        return reports.error(messages::option_cannot_be_empty("cluster name"));
    }
    let is_valid_for_gfs2 = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    if name.len() > GFS2_NAME_CHARS_MAX || !name.chars().all(is_valid_for_gfs2) {
        let message = messages::corosync_cluster_name_invalid_for_gfs2(name, GFS2_NAME_CHARS_MAX);
        reports.forceable(force, message);
    }
    if name.chars().count() > NAME_CHARS_MAX {
        let allowed = format!("a string (min length: 1) (max length: {NAME_CHARS_MAX})");
        reports.error(messages::invalid_option_value("cluster name", name, allowed));
    }
    if !Section::can_hold(name) {
        reports.error(messages::option_cannot_contain("cluster name", name, FORBIDDEN));
    }
}

/// Nodes without an address get the one they were authenticated with, or their name.
pub(super) fn with_default_addresses(nodes: &[Node], env: &Env<'_>, reports: &mut Reports) -> Vec<SetupNode> {
    let mut resolved = Vec::new();
    for node in nodes {
        let addresses = node.addrs.clone().filter(|addresses| !addresses.is_empty()).unwrap_or_else(|| {
            let address = env.known_hosts.get(&node.name).unwrap_or(&node.name).clone();
            reports.info(messages::using_default_address_for_host(&node.name, &address));
            vec![address]
        });
        resolved.push(SetupNode { name: node.name.clone(), addresses });
    }
    resolved
}

fn check_transport_options(request: &Request, transport: Transport, reports: &mut Reports) {
    let kind = format!("{} transport", tables::family(transport));
    check_options(&kind, tables::transport(transport), &request.transport_options, reports);
    if transport != Transport::Knet {
        refuse_knet_options("compression", &request.compression_options, reports);
        refuse_knet_options("crypto", &request.crypto_options, reports);
        return;
    }
    check_options("compression", tables::COMPRESSION, &request.compression_options, reports);
    check_options("crypto", tables::CRYPTO, &request.crypto_options, reports);
    let crypto = |name: &str| request.crypto_options.get(name).map(String::as_str);
    check_cipher_has_hash(crypto("cipher"), crypto("hash"), reports);
}

fn check_quorum_options(options: &Options, reports: &mut Reports) {
    check_options("quorum", tables::QUORUM, options, reports);
    if options.contains_key("last_man_standing_window") {
        let last_man = options.get("last_man_standing");
        require_last_man_standing(last_man.map(String::as_str), reports);
    }
}

fn check_options(kind: &str, table: &Table, options: &Options, reports: &mut Reports) {
    Check::new(kind, table).run(options, reports);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_file_that_does_not_parse_is_an_error() {
        let mut conf = Conf::default();
        conf.set("", "key", "in a section without a name");
        let mut reports = Reports::default();
        assert!(as_written(&conf, &mut reports).is_err());
        assert_eq!(reports.list()[0].message.code, "PARSE_ERROR_COROSYNC_CONF");
    }
}
