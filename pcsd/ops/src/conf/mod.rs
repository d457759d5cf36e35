//! Operations on corosync.conf: `(file, request) -> reports`, for `--corosync_conf FILE` and for
//! the file of a cluster.
//!
//! [`run`] is the entry point, as `rhapsody_ops::run` is for the CIB. An operation that fails leaves the
//! file as it was. External input, such as the addresses of hosts, is in [`Env`].

pub mod tables;

use crate::call::{Permission, Signature};
use crate::declaration::{Declaration, Effect};
use crate::reports::Reports;
use crate::work::Stop;
use crate::{Outcome, cluster, json, quorum};
use rhapsody_conf::Conf;
use rhapsody_reports::{Report, messages};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;

/// The external input of an operation.
pub struct Env<'a> {
    /// The first address of each known host.
    pub known_hosts: BTreeMap<String, String>,
    /// Whether a host name resolves to an address.
    pub resolves: &'a dyn Fn(&str) -> bool,
    /// A fresh UUID, as 32 hexadecimal digits.
    pub uuid: String,
}

/// The working copy of corosync.conf, with an operation's environment and reports.
pub struct ConfWork<'a> {
    pub conf: Conf,
    pub env: &'a Env<'a>,
    pub reports: Reports,
}

/// An operation, with its request and response as JSON.
struct Row {
    declaration: Declaration,
    run: fn(&mut ConfWork<'_>, Value) -> Result<Value, Stop>,
}

/// Declares the operations. A row is that of [`crate::commands!`], with the operation's function before the colon.
macro_rules! operations {
    ($($(#[doc = $summary:literal])? $id:ident $name:literal $permission:ident
        $run:path: $request:ty => $response:ty { $($declared:tt)* };)*) => {
        crate::commands!(SCHEMAS, mod declared;
            $($(#[doc = $summary])? $id $name $permission: $request => $response { $($declared)* };)*);
        static OPERATIONS: &[Row] = &[$(Row {
            declaration: declared::$id,
            run: |work, params| run_with_json::<$request, $response, _>(work, params, $run),
        }),*];
    };
}

operations! {
    /// Show the nodes, links and options of corosync.conf
    CLUSTER_GET_COROSYNC_CONF_STRUCT "cluster.get_corosync_conf_struct" Read
        cluster::config::run: cluster::config::Request => cluster::config::CorosyncConf { effect: Read };
    /// Give the cluster a UUID
    CLUSTER_GENERATE_CLUSTER_UUID "cluster.generate_cluster_uuid" Full
        cluster::uuid::run: cluster::uuid::Request => ()
        { effect: Conf, words: "cluster config uuid generate" };
    /// Change the name of the cluster
    CLUSTER_RENAME "cluster.rename" Full
        cluster::rename::cluster: cluster::rename::Cluster => () { effect: Conf };
    CLUSTER_RENAME_NODE_COROSYNC "cluster.rename_node_corosync" Full
        cluster::rename::node: cluster::rename::Node => ()
        { effect: Conf, words: "cluster node rename-corosync {old_name} {new_name}" };
    /// Replace corosync.conf on all nodes with an edited text
    CLUSTER_CONFIG_REPLACE "rhapsody.cluster.config_replace" Full
        cluster::config_replace::run: cluster::config_replace::Request => () { effect: Conf };
    /// Change the transport and totem options of corosync.conf
    CLUSTER_CONFIG_UPDATE "rhapsody.cluster.config_update" Full
        cluster::config_update::run: cluster::config_update::Request => ()
        { effect: Conf,
          words: "cluster config update [transport {transport_options}] [compression {compression_options}] \
                  [crypto {crypto_options}] [totem {totem_options}]" };
    /// Add a link between the nodes
    CLUSTER_LINK_ADD "rhapsody.cluster.link_add" Full
        cluster::link::add: cluster::link::Add => ()
        { effect: Conf, words: "cluster link add {node_addr_map} [options {link_options}]" };
    /// Remove links between the nodes
    CLUSTER_LINK_REMOVE "rhapsody.cluster.link_remove" Full
        cluster::link::remove: cluster::link::Remove => ()
        { effect: Conf, words: "cluster link remove {linknumber_list}" };
    /// Change the addresses or options of a link
    CLUSTER_LINK_UPDATE "rhapsody.cluster.link_update" Full
        cluster::link::update: cluster::link::Update => ()
        { effect: Conf, words: "cluster link update {linknumber} {node_addr_map} [options {link_options}]" };
    /// Add nodes to corosync.conf, without preparing their hosts
    CLUSTER_NODE_ADD "rhapsody.cluster.node_add" Full
        cluster::nodes::add: cluster::nodes::Add => () { effect: Conf };
    /// Remove nodes from corosync.conf, without stopping them
    CLUSTER_NODE_REMOVE "rhapsody.cluster.node_remove" Full
        cluster::nodes::remove: cluster::nodes::Remove => () { effect: Conf };
    CLUSTER_SETUP_FILE "rhapsody.cluster.setup_file" Full
        cluster::setup::run: cluster::setup::Request => () { effect: Conf, file_only };
    /// Show the options of quorum and of the quorum device
    QUORUM_CONFIG "rhapsody.quorum.config" Read
        quorum::config::run: quorum::config::Request => quorum::config::QuorumConfig { effect: Read };
    /// Change the options of quorum
    QUORUM_UPDATE "rhapsody.quorum.update" Full
        quorum::update::run: quorum::update::Request => ()
        { effect: Conf, words: "quorum update {quorum_options}" };
    /// Make the cluster use a quorum device
    QUORUM_DEVICE_ADD "rhapsody.quorum.device_add" Full
        quorum::device::add: quorum::device::Add => ()
        { effect: Conf, not_idempotent,
          words: "quorum device add {generic_options} model {model} {model_options} \
                  [heuristics {heuristics_options}]" };
    /// Stop using the quorum device
    QUORUM_DEVICE_REMOVE "rhapsody.quorum.device_remove" Full
        quorum::device::remove: quorum::device::Remove => () { effect: Conf, not_idempotent };
    /// Change the options of the quorum device
    QUORUM_DEVICE_UPDATE "rhapsody.quorum.device_update" Full
        quorum::device::update: quorum::device::Update => ()
        { effect: Conf, not_idempotent,
          words: "quorum device update {generic_options} [model {model_options}] \
                  [heuristics {heuristics_options}]" };
    /// Delete the heuristics of the quorum device
    QUORUM_DEVICE_HEURISTICS_REMOVE "rhapsody.quorum.device_heuristics_remove" Full
        quorum::device::heuristics_remove: quorum::device::Remove => () { effect: Conf, not_idempotent };
}

/// Deserializes the request, runs the operation, and serializes its result.
fn run_with_json<R, T, F>(work: &mut ConfWork<'_>, params: Value, run: F) -> Result<Value, Stop>
where
    R: DeserializeOwned,
    T: Serialize,
    F: FnOnce(&mut ConfWork<'_>, R) -> Result<T, Stop>,
{
    let request: R = json::parse_request(params, &mut work.reports)?;
    let response = run(work, request)?;
    json::serialize_response(response, &mut work.reports)
}

fn find(name: &str) -> Option<&'static Row> {
    OPERATIONS.iter().find(|operation| operation.declaration.name() == name)
}

/// The declaration of an operation; `None` if there is no such operation.
pub fn declaration(name: &str) -> Option<&'static Declaration> {
    find(name).map(|operation| &operation.declaration)
}

/// The permission that an operation needs; `None` if there is no such operation.
pub fn permission(name: &str) -> Option<Permission> {
    declaration(name).map(|command| command.signature.permission)
}

/// The signatures of all operations, for the documentation and for tests of completeness.
pub fn signatures() -> impl Iterator<Item = Signature> {
    OPERATIONS.iter().map(|operation| operation.declaration.signature)
}

/// Runs the operation called `name`; `conf` is changed only when it succeeds.
pub fn run(name: &str, params: Value, conf: &mut Conf, env: &Env<'_>) -> Outcome {
    let refused = |reports| Outcome { done: false, changed: false, reports, result: Value::Null };
    let Some(operation) = find(name) else {
        return refused(vec![Report::error(messages::api_unknown_command(name))]);
    };
    let mut work = ConfWork { conf: conf.clone(), env, reports: Reports::default() };
    match (operation.run)(&mut work, params) {
        Ok(result) if !work.reports.failed() => {
            let changed = operation.declaration.effect != Effect::Read && work.conf != *conf;
            std::mem::swap(conf, &mut work.conf);
            Outcome { done: true, changed, reports: work.reports.into_list(), result }
        }
        _ => {
            let mut reports = work.reports.into_list();
            if !reports.iter().any(Report::is_error) {
                reports.push(Report::error(messages::command_failed(name)));
            }
            refused(reports)
        }
    }
}
