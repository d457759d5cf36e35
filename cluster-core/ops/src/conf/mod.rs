//! Operations on corosync.conf: `(file, request) -> reports`, for `--corosync_conf FILE` and for
//! the file of a cluster.
//!
//! [`run`] is the door, as `rhapsody_ops::run` is for the CIB. An operation that fails leaves the
//! file as it was. What an operation needs from the outside (addresses of hosts, a random number)
//! is in [`Env`].

pub mod tables;

use crate::call::{Call, Permission, Schemas, Signature};
use crate::reports::Reports;
use crate::work::Stop;
use crate::{Outcome, cluster, quorum};
use rhapsody_api::{Report, messages};
use rhapsody_conf::Conf;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;

/// What surrounds an operation.
pub struct Env<'a> {
    /// The first address of each host that is known.
    pub known_hosts: BTreeMap<String, String>,
    /// Does this name have an address?
    pub resolves: &'a dyn Fn(&str) -> bool,
    /// 32 hexadecimal digits, never used before.
    pub uuid: String,
}

/// What an operation works on.
pub struct ConfWork<'a> {
    pub conf: Conf,
    pub env: &'a Env<'a>,
    pub reports: Reports,
}

struct Row {
    signature: Signature,
    run: fn(&mut ConfWork<'_>, Value) -> Result<Value, Stop>,
}

/// `NAME "name of the API" Permission function: request => answer;`
macro_rules! operations {
    ($($id:ident $name:literal $permission:ident $run:path: $request:ty => $answer:ty;)*) => {
        $(pub const $id: Call<$request, $answer> = Call::new($name);)*
        pub static SCHEMAS: &[Schemas] = &[$(Schemas::of($id)),*];
        const OPERATIONS: &[Row] = &[$(Row {
            signature: Signature::of($id, Permission::$permission),
            run: |work, params| typed::<$request, $answer, _>(work, params, $run),
        }),*];
    };
}

operations! {
    CLUSTER_GET_COROSYNC_CONF_STRUCT "cluster.get_corosync_conf_struct" Read cluster::config::run: cluster::config::Request => cluster::config::CorosyncConf;
    CLUSTER_GENERATE_CLUSTER_UUID "cluster.generate_cluster_uuid" Full cluster::uuid::run: cluster::uuid::Request => ();
    CLUSTER_RENAME "cluster.rename" Full cluster::rename::cluster: cluster::rename::Cluster => ();
    CLUSTER_RENAME_NODE_COROSYNC "cluster.rename_node_corosync" Write cluster::rename::node: cluster::rename::Node => ();
    CLUSTER_CONFIG_REPLACE "rhapsody.cluster.config_replace" Full cluster::config_replace::run: cluster::config_replace::Request => ();
    CLUSTER_CONFIG_UPDATE "rhapsody.cluster.config_update" Full cluster::config_update::run: cluster::config_update::Request => ();
    CLUSTER_LINK_ADD "rhapsody.cluster.link_add" Full cluster::link::add: cluster::link::Add => ();
    CLUSTER_LINK_REMOVE "rhapsody.cluster.link_remove" Full cluster::link::remove: cluster::link::Remove => ();
    CLUSTER_LINK_UPDATE "rhapsody.cluster.link_update" Full cluster::link::update: cluster::link::Update => ();
    CLUSTER_NODE_ADD "rhapsody.cluster.node_add" Full cluster::nodes::add: cluster::nodes::Add => ();
    CLUSTER_NODE_REMOVE "rhapsody.cluster.node_remove" Full cluster::nodes::remove: cluster::nodes::Remove => ();
    CLUSTER_SETUP_FILE "rhapsody.cluster.setup_file" Full cluster::setup::run: cluster::setup::Request => ();
    QUORUM_CONFIG "rhapsody.quorum.config" Read quorum::config::run: quorum::config::Request => quorum::config::QuorumConfig;
    QUORUM_UPDATE "rhapsody.quorum.update" Write quorum::update::run: quorum::update::Request => ();
    QUORUM_DEVICE_ADD "rhapsody.quorum.device_add" Write quorum::device::add: quorum::device::Add => ();
    QUORUM_DEVICE_REMOVE "rhapsody.quorum.device_remove" Write quorum::device::remove: quorum::device::Remove => ();
    QUORUM_DEVICE_UPDATE "rhapsody.quorum.device_update" Write quorum::device::update: quorum::device::Update => ();
    QUORUM_DEVICE_HEURISTICS_REMOVE "rhapsody.quorum.device_heuristics_remove" Write quorum::device::heuristics_remove: quorum::device::Remove => ();
}

fn typed<R, T, F>(work: &mut ConfWork<'_>, params: Value, run: F) -> Result<Value, Stop>
where
    R: DeserializeOwned,
    T: Serialize,
    F: FnOnce(&mut ConfWork<'_>, R) -> Result<T, Stop>,
{
    let params = if params.is_null() { Value::Object(serde_json::Map::new()) } else { params };
    let request = match serde_json::from_value(params) {
        Ok(request) => request,
        Err(error) => return work.reports.stop(messages::api_invalid_parameters(&error.to_string())),
    };
    let result = run(work, request)?;
    serde_json::to_value(result)
        .or_else(|error| work.reports.stop(messages::api_invalid_result(&error.to_string())))
}

/// Who may call an operation; None for a name that is not one.
pub fn permission(name: &str) -> Option<Permission> {
    OPERATIONS
        .iter()
        .find(|operation| operation.signature.name == name)
        .map(|operation| operation.signature.permission)
}

/// All operations, for the documentation and for tests that look for gaps.
pub fn signatures() -> impl Iterator<Item = Signature> {
    OPERATIONS.iter().map(|operation| operation.signature)
}

/// Runs the operation called `name`; `conf` is changed only when it succeeds.
pub fn run(name: &str, params: Value, conf: &mut Conf, env: &Env<'_>) -> Outcome {
    let refused = |reports| Outcome { done: false, changed: false, reports, result: Value::Null };
    let Some(operation) = OPERATIONS.iter().find(|operation| operation.signature.name == name) else {
        return refused(vec![Report::error(messages::api_unknown_command(name))]);
    };
    let mut work = ConfWork { conf: conf.clone(), env, reports: Reports::default() };
    match (operation.run)(&mut work, params) {
        Ok(result) if !work.reports.failed() => {
            let changed = operation.signature.permission != Permission::Read && work.conf != *conf;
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
