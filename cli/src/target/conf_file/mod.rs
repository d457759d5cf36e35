//! Runs operations on corosync.conf: on a file (`--corosync_conf`), or on the cluster's configuration through pcsd.

mod file;

pub use file::{membership, node_names, of_this_host, read};

use crate::context::Context;
use crate::failure::Failure;
use crate::output::{reports, text_diff};
use crate::settings;
use rhapsody_conf::Conf;
use rhapsody_host::known_hosts::HostsFile;
use rhapsody_host::{Paths, text_file};
use rhapsody_ops::conf::Env;
use rhapsody_ops::{Call, Outcome, Permission};
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::net::ToSocketAddrs;
use std::path::Path;

/// Runs an operation of `rhapsody_ops::conf`, prints its reports and returns its result.
pub fn run<R: Serialize, T: DeserializeOwned>(
    context: &mut Context,
    call: Call<R, T>,
    request: &R,
) -> Result<T, Failure> {
    call.answer(run_named(context, call.name, call.params(request))?).map_err(Failure::Message)
}

/// Like [`run`], but starts from an empty configuration, so the file need not exist.
pub fn run_new<R: Serialize>(
    context: &mut Context,
    call: Call<R, ()>,
    request: &R,
    path: &str,
) -> Result<(), Failure> {
    let mut conf = Conf::new();
    let outcome = run_operation(context, call.name, call.params(request), &mut conf)?;
    // The path of the log depends on this host's distribution, which the operation does not know.
    conf.set("logging", "logfile", &Paths::from_env().corosync_logfile());
    write_or_preview(context, path, &outcome, &conf)
}

/// Validates the request for a new file and prints its reports, without writing anything.
pub fn check_new<R: Serialize>(context: &mut Context, call: Call<R, ()>, request: &R) -> Result<(), Failure> {
    run_operation(context, call.name, call.params(request), &mut Conf::new()).map(drop)
}

/// Returns the unparsed text of the `--corosync_conf` file, or else of the cluster's corosync.conf.
pub fn text_of(context: &mut Context) -> Result<String, Failure> {
    match context.options.value("--corosync_conf") {
        Some(path) => file::read_text(path),
        None => fetch_cluster_text(context),
    }
}

/// The part of [`run`] that is not generic.
fn run_named(context: &mut Context, name: &str, params: Value) -> Result<Value, Failure> {
    let Some(path) = context.options.value("--corosync_conf").map(str::to_owned) else {
        return run_on_cluster(context, name, params);
    };
    let mut conf = read(&path)?;
    let outcome = run_operation(context, name, params, &mut conf)?;
    write_or_preview(context, &path, &outcome, &conf)?;
    Ok(outcome.result)
}

/// Reads and dry runs are evaluated locally on the cluster's current file. A real change is sent to pcsd, because it
/// involves all nodes.
fn run_on_cluster(context: &mut Context, name: &str, params: Value) -> Result<Value, Failure> {
    let is_read_only = rhapsody_ops::conf::permission(name) == Some(Permission::Read);
    if !is_read_only && !context.options.has("--dry-run") {
        return send_to_pcsd(context, name, params);
    }
    let text = fetch_cluster_text(context)?;
    let mut conf = Conf::parse(&text).map_err(|error| {
        Failure::Message(format!("Unable to parse the Corosync configuration of the cluster: {error}"))
    })?;
    let outcome = run_operation(context, name, params, &mut conf)?;
    if !is_read_only {
        show_change(context, &text, &outcome, &conf);
    }
    Ok(outcome.result)
}

fn send_to_pcsd(context: &mut Context, name: &str, mut params: Value) -> Result<Value, Failure> {
    if context.options.has("--skip-offline")
        && let Some(params) = params.as_object_mut()
    {
        params.insert("skip_offline".to_owned(), Value::Bool(true));
    }
    let response = context.send(name, params)?;
    context.handle_response(response)
}

fn fetch_cluster_text(context: &mut Context) -> Result<String, Failure> {
    context.run(requests::CLUSTER_GET_COROSYNC_CONF, &Nothing {})
}

/// Writes `conf` to `path` if the operation has changed it. A dry run shows the difference instead.
fn write_or_preview(
    context: &mut Context,
    path: &str,
    outcome: &Outcome,
    conf: &Conf,
) -> Result<(), Failure> {
    if context.options.has("--dry-run") {
        // The file may be new. If it cannot be read, all lines are shown as added.
        show_change(context, &text_file::read_settings(path).unwrap_or_default(), outcome, conf);
    } else if outcome.changed {
        text_file::replace(Path::new(path), &conf.tidy()).map_err(|error| {
            Failure::Message(format!("Unable to write Corosync configuration '{path}': {error}"))
        })?;
    }
    Ok(())
}

/// Prints the difference that a dry run would have written.
fn show_change(context: &mut Context, before: &str, outcome: &Outcome, conf: &Conf) {
    if !outcome.changed {
        context.line("Nothing would change.");
        return;
    }
    crate::dry_run::show_diff(context, "corosync.conf", text_diff::lines(before, &conf.tidy()));
}

/// Runs an operation on `conf` in this process, and prints its reports.
fn run_operation(
    context: &mut Context,
    name: &str,
    params: Value,
    conf: &mut Conf,
) -> Result<Outcome, Failure> {
    let env = Env { known_hosts: known_host_addresses(context)?, resolves: &resolves, uuid: random_uuid()? };
    let outcome = rhapsody_ops::conf::run(name, params, conf, &env);
    crate::misspelt::in_reports(context, &outcome.reports);
    reports::print(&outcome.reports, context.options.has("--debug"));
    if outcome.done { Ok(outcome) } else { Err(Failure::Reported) }
}

fn resolves(host_name: &str) -> bool {
    (host_name, 0).to_socket_addrs().is_ok_and(|mut addresses| addresses.next().is_some())
}

/// Returns the first address of each known host. A file that cannot be read adds none.
fn known_host_addresses(context: &mut Context) -> Result<BTreeMap<String, String>, Failure> {
    let is_remote = context.remote.is_some() && !context.options.has("--corosync_conf");
    let file = if is_remote {
        crate::client::known_hosts::load().ok()
    } else {
        settings::known_hosts().and_then(|path| HostsFile::read(&path).ok())
    };
    let mut hosts: BTreeMap<_, _> =
        file.unwrap_or_default().known_hosts.into_iter().map(|(name, host)| (name, host.dest_list)).collect();
    if is_remote && context.options.has("--dry-run") {
        hosts.extend(
            context
                .run(requests::HOST_LIST, &Nothing {})?
                .into_iter()
                .map(|(name, host)| (name, host.dest_list)),
        );
    }
    Ok(hosts.into_iter().filter_map(|(name, list)| Some((name, list.into_iter().next()?.addr))).collect())
}

/// Generates a random UUID as the 32 hexadecimal digits that corosync.conf uses. Unlike `Uuid::new_v4`, it does not
/// panic if the system has no random numbers.
fn random_uuid() -> Result<String, Failure> {
    let mut bytes = uuid::Bytes::default();
    getrandom::fill(&mut bytes)
        .map_err(|error| Failure::Message(format!("there are no random numbers for a UUID: {error}")))?;
    Ok(uuid::Builder::from_random_bytes(bytes).into_uuid().simple().to_string())
}
