//! Operations on the cluster's corosync.conf. `rhapsody_ops::conf` changes this node's file, which is then sent to all
//! nodes and reloaded by the running ones.

pub mod nodes;
pub mod push;
mod reload;
mod validate;
mod version;
pub mod whole;

use super::{Ctx, Done, Stop};
use crate::known_hosts::Host;
use rhapsody_api::messages;
use rhapsody_conf::Conf;
use rhapsody_ops::Outcome;
use rhapsody_ops::conf::Env;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::ToSocketAddrs;

/// Runs an operation on the file, and sends the result to all nodes if it changed. `skip_offline` is removed from the
/// parameters, because some operations accept no flags.
pub async fn run(ctx: &Ctx, name: &str, mut params: Value) -> Done<Value> {
    let skip_offline = skips_offline(&params);
    params.as_object_mut().and_then(|params| params.shift_remove("skip_offline"));
    let before = read(ctx)?;
    let (after, outcome) = operate(ctx, name, params, before.clone()).await?;
    let Outcome { done, changed, reports, result } = outcome;
    reports.into_iter().for_each(|report| ctx.report(report));
    if !done {
        return Err(Stop);
    }
    if changed {
        push::distribute(ctx, &before, after, skip_offline).await?;
    }
    Ok(result)
}

/// Like [`run`], and then renews the certificates, which a quorum device on another host needs.
pub async fn update_quorum_device(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let skip_offline = skips_offline(&params);
    let result = run(ctx, name, params).await?;
    super::quorum_device::renew_certificates(ctx, &read(ctx)?, skip_offline).await?;
    Ok(result)
}

fn skips_offline(params: &Value) -> bool {
    params["skip_offline"] == true || has_flag(params, "SKIP_OFFLINE_NODES")
}

/// Whether the request's `force_flags` include this one.
pub fn has_flag(params: &Value, name: &str) -> bool {
    params["force_flags"].as_array().is_some_and(|flags| flags.iter().any(|flag| flag == name))
}

/// Reads and parses this node's corosync.conf.
pub fn read(ctx: &Ctx) -> Done<Conf> {
    Conf::parse(&read_text(ctx)?).map_err(|error| {
        let path = ctx.app.paths.corosync_conf().display().to_string();
        ctx.stop(messages::parse_error_corosync_conf_file(&path, &error.to_string()))
    })
}

/// Reads this node's corosync.conf without parsing it.
pub fn read_text(ctx: &Ctx) -> Done<String> {
    let reason = match crate::corosync::text(&ctx.app.paths) {
        Ok(Some(text)) => return Ok(text),
        Ok(None) => "it does not exist; is this node in a cluster?".to_owned(),
        Err(error) => error.to_string(),
    };
    let path = ctx.app.paths.corosync_conf().display().to_string();
    Err(ctx.stop(messages::unable_to_read_corosync_config(&path, &reason)))
}

/// Runs the operation on a blocking thread, because it may look up host names.
pub async fn operate(ctx: &Ctx, name: &str, params: Value, mut conf: Conf) -> Done<(Conf, Outcome)> {
    let known_hosts = first_addresses(ctx)?;
    let name = name.to_owned();
    let running = tokio::task::spawn_blocking(move || {
        let env = Env { known_hosts, resolves: &resolves, uuid: new_uuid() };
        let outcome = rhapsody_ops::conf::run(&name, params, &mut conf, &env);
        (conf, outcome)
    });
    running.await.map_err(|_| ctx.stop(messages::internal_error()))
}

fn known_hosts(ctx: &Ctx) -> Done<BTreeMap<String, Host>> {
    let file = ctx.app.known_hosts.load();
    let file = file.map_err(|error| ctx.stop(messages::unable_to_read_known_hosts(format!("{error:#}"))))?;
    Ok(file.known_hosts)
}

/// Returns the first address of each known host, at which it was authenticated.
pub fn first_addresses(ctx: &Ctx) -> Done<BTreeMap<String, String>> {
    let address = |(name, host): (String, Host)| {
        let first = host.destinations(&name).into_iter().next()?;
        Some((name, first.addr))
    };
    Ok(known_hosts(ctx)?.into_iter().filter_map(address).collect())
}

/// Whether a host name has an address. Blocks.
pub fn resolves(name: &str) -> bool {
    (name, 0).to_socket_addrs().is_ok_and(|mut addresses| addresses.next().is_some())
}

/// A random value for `cluster_uuid`.
pub fn new_uuid() -> String {
    uuid::Uuid::new_v4().simple().to_string()
}
