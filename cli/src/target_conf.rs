//! Runs operations on corosync.conf: on a file (`--corosync_conf`), or on the cluster's configuration through pcsd.

use crate::context::Context;
use crate::failure::Failure;
use crate::output::{reports, text_diff};
use crate::settings;
use rhapsody_conf::Conf;
use rhapsody_host::known_hosts::{Host, HostsFile};
use rhapsody_host::{Paths, text_file};
use rhapsody_ops::conf::Env;
use rhapsody_ops::{Call, Outcome, Permission};
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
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

fn run_named(context: &mut Context, name: &str, params: Value) -> Result<Value, Failure> {
    let Some(path) = context.options.value("--corosync_conf").map(str::to_owned) else {
        return on_cluster(context, name, params);
    };
    let conf = read(&path)?;
    on_file(context, name, params, &path, conf, |_| {})
}

/// Reads and dry runs are evaluated locally on the cluster's current file. A real change is sent to pcsd, because it
/// involves all nodes.
fn on_cluster(context: &mut Context, name: &str, mut params: Value) -> Result<Value, Failure> {
    let is_read_only = rhapsody_ops::conf::permission(name) == Some(Permission::Read);
    if !is_read_only && !context.options.has("--dry-run") {
        if let (true, Some(params)) = (context.options.has("--skip-offline"), params.as_object_mut()) {
            params.insert("skip_offline".to_owned(), Value::Bool(true));
        }
        let response = context.send(name, params)?;
        return context.handle_response(response);
    }
    let text = cluster_text(context)?;
    let mut conf = Conf::parse(&text).map_err(|error| {
        Failure::Message(format!("Unable to parse the Corosync configuration of the cluster: {error}"))
    })?;
    let outcome = run_operation(context, name, params, &mut conf)?;
    if !is_read_only {
        show_change(context, &text, &outcome, &conf);
    }
    Ok(outcome.result)
}

/// Returns the unparsed text of corosync.conf.
pub fn text_of(context: &mut Context) -> Result<String, Failure> {
    match context.options.value("--corosync_conf").map(str::to_owned) {
        Some(path) => text(&path),
        None => cluster_text(context),
    }
}

fn cluster_text(context: &mut Context) -> Result<String, Failure> {
    context.run(rest::CLUSTER_GET_COROSYNC_CONF, &Nothing {})
}

/// Prints the difference that a dry run would have written.
fn show_change(context: &mut Context, before: &str, outcome: &Outcome, conf: &Conf) {
    if !outcome.changed {
        context.line("Nothing would change.");
        return;
    }
    context.line("corosync.conf would change:");
    for line in text_diff::lines(before, &conf.tidy()) {
        context.line(line);
    }
}

/// Like [`run`], but starts from an empty configuration, so the file need not exist.
pub fn run_new<R: Serialize>(
    context: &mut Context,
    call: Call<R, ()>,
    request: &R,
    path: &str,
) -> Result<(), Failure> {
    let adapt = |conf: &mut Conf| conf.set("logging", "logfile", &Paths::from_env().corosync_logfile());
    on_file(context, call.name, call.params(request), path, Conf::new(), adapt).map(drop)
}

/// Validates the request for a new file and prints its reports, without writing anything.
pub fn check_new<R: Serialize>(context: &mut Context, call: Call<R, ()>, request: &R) -> Result<(), Failure> {
    run_operation(context, call.name, call.params(request), &mut Conf::new()).map(drop)
}

/// Runs an operation on `conf`, lets `adjust` amend the result, and writes it to `path` unless this is a dry run.
fn on_file(
    context: &mut Context,
    name: &str,
    params: Value,
    path: &str,
    mut conf: Conf,
    adjust: fn(&mut Conf),
) -> Result<Value, Failure> {
    let outcome = run_operation(context, name, params, &mut conf)?;
    adjust(&mut conf);
    if context.options.has("--dry-run") {
        show_change(context, &text_file::read_settings(path).unwrap_or_default(), &outcome, &conf);
    } else if outcome.changed {
        text_file::replace(Path::new(path), &conf.tidy()).map_err(|error| {
            Failure::Message(format!("Unable to write Corosync configuration '{path}': {error}"))
        })?;
    }
    Ok(outcome.result)
}

fn run_operation(
    context: &mut Context,
    name: &str,
    params: Value,
    conf: &mut Conf,
) -> Result<Outcome, Failure> {
    let env = Env { known_hosts: known_hosts(), resolves: &resolves, uuid: uuid()? };
    let outcome = rhapsody_ops::conf::run(name, params, conf, &env);
    reports::print(&outcome.reports, context.options.has("--debug"));
    if outcome.done { Ok(outcome) } else { Err(Failure::Reported) }
}

/// Names that corosync.conf gives to the cluster and its nodes.
pub struct Membership {
    pub cluster_name: String,
    pub nodes: Vec<String>,
}

/// Reads the names from the `--corosync_conf` file, or else from this host's file. Returns `None` if there is no file.
pub fn membership(context: &Context) -> Result<Option<Membership>, Failure> {
    let conf = match context.options.value("--corosync_conf") {
        Some(path) => read(path)?,
        None => match of_this_host()? {
            Some(conf) => conf,
            None => return Ok(None),
        },
    };
    let nodes = conf.root().sections("nodelist").flat_map(|list| list.sections("node"));
    let name = |node: &rhapsody_conf::Section| {
        node.get("name").or(node.get("ring0_addr")).unwrap_or_default().to_owned()
    };
    Ok(Some(Membership {
        cluster_name: conf.get("totem", "cluster_name").unwrap_or_default().to_owned(),
        nodes: nodes.map(name).collect(),
    }))
}

/// Returns this host's effective corosync.conf, or `None` if there is no file. If the file lists no nodes, the
/// discovered nodes are added.
pub fn of_this_host() -> Result<Option<Conf>, Failure> {
    let Some(path) = settings::corosync_conf().filter(|path| path.exists()) else { return Ok(None) };
    let path = path.display().to_string();
    // A user who cannot read the list of discovered nodes gets the file as it is written.
    let discovered = text_file::read(&Paths::from_env().found_nodes()).ok();
    parse(&path, &rhapsody_conf::in_force(text(&path)?, discovered.as_deref())).map(Some)
}

pub fn read(path: &str) -> Result<Conf, Failure> {
    parse(path, &text(path)?)
}

fn text(path: &str) -> Result<String, Failure> {
    text_file::read_settings(path)
        .map_err(|error| Failure::Message(format!("Unable to read Corosync configuration '{path}': {error}")))
}

fn parse(path: &str, text: &str) -> Result<Conf, Failure> {
    Conf::parse(text).map_err(|error| {
        Failure::Message(format!("Unable to parse Corosync configuration '{path}': {error}"))
    })
}

fn resolves(name: &str) -> bool {
    (name, 0).to_socket_addrs().is_ok_and(|mut addresses| addresses.next().is_some())
}

/// Returns the first address of each known host. The map is empty if the file cannot be read.
fn known_hosts() -> BTreeMap<String, String> {
    let file = settings::known_hosts().and_then(|path| HostsFile::read(&path).ok()).unwrap_or_default();
    let first = |(name, host): (String, Host)| Some((name, host.dest_list.into_iter().next()?.addr));
    file.known_hosts.into_iter().filter_map(first).collect()
}

/// Generates a random (version 4) UUID as the 32 hexadecimal digits that corosync.conf uses.
fn uuid() -> Result<String, Failure> {
    let mut bytes = [0u8; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| Failure::Message(format!("there are no random numbers for a UUID: {error}")))?;
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}
