//! `crm_resource`: queries and changes resources. This file has the options, the dispatch, and the commands that act on
//! a live cluster.

mod agents;
mod digests;
mod placing;
mod query;
mod settings;

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use crate::commands::resource::debug::run_agent;
use crate::context::Context;
use crate::options::Options;
use rhapsody_api::core::{REPORT_FAILURE, Request};
use rhapsody_cib::{Cib, Element, duration};
use rhapsody_status::Status;

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('L', "list", Arg::No),
    ('l', "list-raw", Arg::No),
    ('O', "list-operations", Arg::No),
    ('o', "list-all-operations", Arg::No),
    ('q', "query-xml", Arg::No),
    ('w', "query-xml-raw", Arg::No),
    ('g', "get-parameter", Arg::Yes),
    ('S', "set-property", Arg::Yes),
    ('G', "get-property", Arg::Yes),
    ('W', "locate", Arg::No),
    ('a', "constraints", Arg::No),
    ('A', "stack", Arg::No),
    ('Y', "why", Arg::No),
    (NO_LETTER, "digests", Arg::No),
    ('C', "cleanup", Arg::No),
    ('R', "refresh", Arg::No),
    ('p', "set-parameter", Arg::Yes),
    ('d', "delete-parameter", Arg::Yes),
    ('D', "delete", Arg::No),
    ('M', "move", Arg::No),
    ('B', "ban", Arg::No),
    ('U', "clear", Arg::No),
    ('e', "expired", Arg::No),
    ('u', "lifetime", Arg::Yes),
    (NO_LETTER, "promoted", Arg::No),
    (NO_LETTER, "master", Arg::No),
    ('F', "fail", Arg::No),
    (NO_LETTER, "restart", Arg::No),
    (NO_LETTER, "force-start", Arg::No),
    (NO_LETTER, "force-stop", Arg::No),
    (NO_LETTER, "force-check", Arg::Maybe),
    (NO_LETTER, "force-promote", Arg::No),
    (NO_LETTER, "force-demote", Arg::No),
    (NO_LETTER, "wait", Arg::No),
    ('N', "node", Arg::Yes),
    ('H', "host", Arg::Yes),
    ('t', "resource-type", Arg::Yes),
    ('v', "parameter-value", Arg::Yes),
    ('m', "meta", Arg::No),
    ('z', "utilization", Arg::No),
    (NO_LETTER, "element", Arg::No),
    (NO_LETTER, "recursive", Arg::No),
    ('n', "operation", Arg::Yes),
    ('I', "interval", Arg::Yes),
    ('s', "set-name", Arg::Yes),
    ('i', "nvpair", Arg::Yes),
    ('T', "timeout", Arg::Yes),
    ('f', "force", Arg::No),
    ('V', "verbose", Arg::No),
    ('Q', "quiet", Arg::No),
    ('r', "resource", Arg::Yes),
    (NO_LETTER, "list-options", Arg::Yes),
    (NO_LETTER, "all", Arg::No),
    (NO_LETTER, "list-agents", Arg::Yes),
    (NO_LETTER, "list-ocf-providers", Arg::No),
    (NO_LETTER, "list-ocf-alternatives", Arg::Yes),
    (NO_LETTER, "list-standards", Arg::No),
    (NO_LETTER, "show-metadata", Arg::Yes),
    (NO_LETTER, "validate", Arg::Maybe),
    (NO_LETTER, "class", Arg::Yes),
    (NO_LETTER, "provider", Arg::Yes),
    (NO_LETTER, "agent", Arg::Yes),
    (NO_LETTER, "option", Arg::Yes),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

/// The options that select a command. If several are given, the last one applies.
const COMMANDS: &[&str] = &[
    "list",
    "list-raw",
    "list-operations",
    "list-all-operations",
    "query-xml",
    "query-xml-raw",
    "get-parameter",
    "set-property",
    "get-property",
    "locate",
    "constraints",
    "stack",
    "why",
    "digests",
    "cleanup",
    "refresh",
    "set-parameter",
    "delete-parameter",
    "delete",
    "move",
    "ban",
    "clear",
    "fail",
    "restart",
    "force-start",
    "force-stop",
    "force-check",
    "force-promote",
    "force-demote",
    "validate",
    "wait",
];

const HELP: &str = "Usage: crm_resource COMMAND [OPTIONS] [--output-as=text|xml]

What there is:
    -L, --list    -l, --list-raw    -O, --list-operations    -o, --list-all-operations
    -r RESOURCE   -W, --locate   -q, --query-xml   -Y, --why [-N NODE]
                  -a, --constraints   -A, --stack (with those of the resources it runs with)
                  --digests -N NODE [NAME=VALUE]... (by which a change of its parameters is noticed)
Settings of a resource (-m: meta attributes, -z: utilization, --element: of its own element):
    -r RESOURCE   -g, --get-parameter=NAME   -d, --delete-parameter=NAME
                  -p, --set-parameter=NAME -v VALUE [-s SET] [-i ID] [--recursive] [--force]
    -r RESOURCE   -D, --delete -t TYPE
Where it runs:
    -r RESOURCE   -M, --move | -B, --ban [-N NODE] [-u LIFETIME] [--promoted]
                  -U, --clear [-N NODE] [--expired]
Agents:
    --list-agents=STANDARD[:PROVIDER]   --show-metadata=AGENT   --list-standards
    --list-ocf-providers   --list-ocf-alternatives=TYPE   --list-options=primitive|fencing [--all]
    --validate --class CLASS [--provider PROVIDER] --agent TYPE [--option NAME=VALUE]...
    -r RESOURCE   --force-start | --force-stop | --force-promote | --force-demote
                  | --force-check[=LEVEL] | --validate[=LEVEL]
                  (runs the agent on this node, whatever the cluster thinks of it)
What has happened to it:
    -C, --cleanup | -R, --refresh [-r RESOURCE] [-N NODE] [-n OPERATION [-I INTERVAL]] [--force]
    -F, --fail -r RESOURCE [-N NODE]   (records a failure, so that the cluster recovers it)
    --wait [-T TIMEOUT]   --restart -r RESOURCE [-N NODE] [-T TIMEOUT]";

/// The timeout of `--wait` without `--timeout`: one day.
const WAIT_DEFAULT_MS: u64 = 24 * 3600 * 1000;

/// A parsed command line, and the store that it acts on.
struct Call<'a> {
    words: &'a [String],
    args: Args,
    store: Store,
}

impl Call<'_> {
    fn is_xml(&self) -> bool {
        self.args.value("output-as") == Some("xml")
    }

    fn node(&self) -> Option<&str> {
        self.args.value("node").or(self.args.value("host"))
    }

    fn resource(&self) -> Result<&str, Problem> {
        let given = self.args.value("resource");
        given.ok_or_else(|| Problem::usage("Must supply a resource ID with -r/--resource"))
    }

    fn is_promoted(&self) -> bool {
        self.args.has("promoted") || self.args.has("master")
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}\n\n{}", super::args::long_options(OPTIONS));
        return Ok(Exit::Ok);
    }
    if !args.rest.iter().all(|word| args.has("digests") && word.contains('=')) {
        return Err(Problem::usage(format!("'{}' is not an option of crm_resource", args.rest.join("', '"))));
    }
    if let Some(outcome) = agents::try_run(&args, words) {
        return outcome;
    }
    let mut commands = args.in_order.iter().map(|(name, _)| *name).filter(|name| COMMANDS.contains(name));
    let command = commands.next_back().unwrap_or("list");
    let mut call = Call { words, args, store: Store::open("crm_resource")? };
    match command {
        "wait" | "cleanup" | "refresh" => return request_from_core(&mut call, command),
        "clear" if call.args.has("expired") && !call.args.has("resource") => {
            return placing::clear(&mut call);
        }
        "list" | "list-raw" | "list-operations" | "list-all-operations" | "why" => {}
        _ => {
            call.resource()?;
        }
    }
    let cib = call.store.cib()?;
    if let Some(id) = call.args.value("resource").filter(|_| !command.starts_with("list"))
        && find(&cib, id).is_none()
        && !query::is_in_status(&cib, id)
    {
        if command == "delete" {
            // Deleting a missing resource succeeds.
            return Ok(Exit::Ok);
        }
        let text = format!("Resource '{id}' not found\nError performing operation: No such object");
        return Err(Problem::new(Exit::NoSuch, text));
    }
    match command {
        "list" => query::list(&call, &cib),
        "list-raw" => query::list_raw(&cib),
        "list-operations" => query::operations(&call, &cib, true),
        "list-all-operations" => query::operations(&call, &cib, false),
        "locate" => query::locate(&call, &cib),
        "query-xml" | "query-xml-raw" => query::xml(&call, &cib),
        "constraints" => query::relations(&call, &cib, false),
        "stack" => query::relations(&call, &cib, true),
        "digests" => digests::show(&call, &cib),
        "why" => query::why(&call, &cib),
        "get-parameter" | "get-property" => settings::get(&call, &cib),
        "set-parameter" | "set-property" => settings::set(&mut call),
        "delete-parameter" => settings::delete(&mut call),
        "delete" => settings::delete_resource(&mut call),
        "ban" => placing::ban(&mut call),
        "move" => placing::move_to(&mut call),
        "clear" => placing::clear(&mut call),
        "fail" => fail(&mut call, &cib),
        "restart" => restart(&call),
        "force-start" => run_agent_action(&call, "start"),
        "force-stop" => run_agent_action(&call, "stop"),
        "force-check" => run_agent_action(&call, "monitor"),
        "force-promote" => run_agent_action(&call, "promote"),
        "force-demote" => run_agent_action(&call, "demote"),
        "validate" => run_agent_action(&call, "validate-all"),
        other => Err(Problem::unimplemented(&format!("--{other}"))),
    }
}

/// Runs the equivalent `rhapsody` command, which prints its own output.
fn run_rhapsody_command(call: &Call, words: Vec<String>) -> Result<u8, Problem> {
    if call.store.is_file() {
        return Err(Problem::new(Exit::Disconnect, "this needs a running cluster, not CIB_file"));
    }
    Ok(crate::run(words))
}

fn run_agent_action(call: &Call, action: &str) -> Outcome {
    let options = match &call.store {
        Store::File(path) => vec!["-f".to_owned(), path.to_string_lossy().into_owned()],
        _ => Vec::new(),
    };
    let mut context = Context::new(Options::parse(options).map_err(Problem::usage)?.0);
    let level = call.args.value("force-check").or(call.args.value("validate"));
    let result = run_agent(&mut context, call.resource()?, action, level).and(context.flush());
    Ok(result.map_or_else(|failure| Exit::of_agent(failure.report()), |()| Exit::Ok))
}

/// Reports a failure that no operation has detected, so that the cluster recovers the resource.
fn fail(call: &mut Call, cib: &Cib) -> Outcome {
    let id = call.resource()?.to_owned();
    let node = match call.node() {
        Some(node) => node.to_owned(),
        None => call.store.local_node()?,
    };
    if find(cib, &id).is_some_and(|resource| cib.name(resource) != "primitive") {
        return Err(Problem::usage(format!("'{id}' is not a primitive: name the member that has failed")));
    }
    // The instance number that an anonymous clone's agent sees may differ from the one in the status.
    let base = id.rsplit_once(':').map_or(id.as_str(), |(base, _)| base);
    if ![id.as_str(), base].iter().any(|id| query::active_nodes(cib, id, false).contains(&node)) {
        return Err(Problem::new(Exit::NotRunning, format!("resource {id} is not running on {node}")));
    }
    let (name, value) = (format!("{REPORT_FAILURE}{id}"), Some(super::now().to_string()));
    call.store.request(Request::SetAttribute { node: Some(node), name, value, dampen_ms: None })?;
    Ok(Exit::Ok)
}

fn restart(call: &Call) -> Outcome {
    let mut words = vec!["resource".to_owned(), "restart".to_owned(), call.resource()?.to_owned()];
    words.extend(call.node().map(str::to_owned));
    if let Some(timeout) = call.args.value("timeout") {
        words.push(format!("--wait={}", milliseconds(timeout)?.div_ceil(1000)));
    }
    match run_rhapsody_command(call, words)? {
        0 => Ok(Exit::Ok),
        _ => Ok(Exit::Error),
    }
}

/// Runs `--wait`, `--cleanup` or `--refresh`, which need a running cluster.
fn request_from_core(call: &mut Call, command: &str) -> Outcome {
    let owned_value = |name: &str| call.args.value(name).map(str::to_owned);
    let (resource, node) = (owned_value("resource"), call.node().map(str::to_owned));
    if call.store.is_file() && command != "wait" {
        let what = resource.as_ref().map(|resource| format!("{resource} on ")).unwrap_or_default();
        let on = node.as_deref().unwrap_or("all nodes");
        say!("Dry run: skipping clean-up of {what}{on} due to CIB_file");
        return Ok(Exit::Ok);
    }
    let strict = call.args.has("force");
    let lines = match command {
        "wait" => Vec::new(),
        _ => cleanup_lines(&call.store.cib()?, resource.as_deref(), node.as_deref()),
    };
    let request = match command {
        "wait" => {
            let timeout = call.args.value("timeout").map(milliseconds).transpose()?;
            Request::Wait { timeout_ms: timeout.unwrap_or(WAIT_DEFAULT_MS) }
        }
        "cleanup" => {
            let interval_ms = call.args.value("interval").map(milliseconds).transpose()?;
            Request::Cleanup { resource, node, operation: owned_value("operation"), interval_ms, strict }
        }
        _ => Request::Refresh { resource, node, strict },
    };
    call.store.request(request)?;
    lines.iter().for_each(|line| say!("{line}"));
    Ok(Exit::Ok)
}

/// Returns a line for each resource and node, in the wording that scripts search for.
fn cleanup_lines(cib: &Cib, resource: Option<&str>, node: Option<&str>) -> Vec<String> {
    let Some(resource) = resource else {
        let nodes = node.map_or("all nodes".to_owned(), str::to_owned);
        return vec![format!("Cleaned up all resources on {nodes}")];
    };
    let primitives = find(cib, resource).into_iter().flat_map(|e| cib.descendants(e));
    let primitives = primitives.filter(|e| cib.name(*e) == "primitive").filter_map(|e| cib.attr(e, "id"));
    let mut primitives: Vec<&str> = primitives.collect();
    if primitives.is_empty() {
        // The resource has been removed from the configuration, and only its history remains.
        primitives.push(resource);
    }
    let status = Status::new(cib, 0);
    let nodes =
        status.nodes.iter().filter(|candidate| node.map_or(candidate.online, |node| node == candidate.name));
    let nodes: Vec<&str> = nodes.map(|node| node.name.as_str()).collect();
    let line = |primitive: &&str| {
        nodes.iter().map(|node| format!("Cleaned up {primitive} on {node}")).collect::<Vec<_>>()
    };
    primitives.iter().flat_map(line).collect()
}

fn milliseconds(text: &str) -> Result<u64, Problem> {
    duration::parse_ms(text)
        .ok_or_else(|| Problem::usage(format!("'{text}' is not a valid duration, use for example 30s")))
}

/// Finds a resource by its id. An instance such as `redis:1` resolves to `redis`.
pub fn find(cib: &Cib, id: &str) -> Option<Element> {
    const KINDS: &[&str] = &["primitive", "group", "clone", "master", "bundle", "template"];
    let by_id = |id: &str| {
        cib.descendants(cib.resources()?)
            .find(|e| cib.attr(*e, "id") == Some(id) && KINDS.contains(&cib.name(*e)))
    };
    by_id(id).or_else(|| by_id(id.rsplit_once(':')?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cleanup_prints_a_line_for_each_node() {
        let cib = Cib::parse(include_str!("../../../tests/sessions/cibs/running.xml")).unwrap();
        let output = |resource, node| cleanup_lines(&cib, resource, node).join("; ");
        assert_eq!(output(Some("vip"), None), "Cleaned up vip on n1; Cleaned up vip on n2");
        assert_eq!(output(Some("vip"), Some("n2")), "Cleaned up vip on n2");
        assert_eq!(output(None, None), "Cleaned up all resources on all nodes");
    }
}
