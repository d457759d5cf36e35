//! The `crm_resource` commands that act on running resources and their history, as opposed to their configuration.

use super::placement::{Role, active_nodes};
use super::{Call, find_resource};
use crate::commands::resource::debug::run_agent;
use crate::commands::resource::second_copy::UNSAFE;
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::now;
use crate::tools::store::Store;
use rhapsody_cib::{Cib, duration};
use rhapsody_reports::core::{REPORT_FAILURE, Request};
use rhapsody_status::Status;

/// The timeout of `--wait` without `--timeout`: one day.
const WAIT_DEFAULT_MS: u64 = 24 * 3600 * 1000;

/// Runs an action of the resource's agent on this node, as `rhapsody resource debug-start` does.
pub(super) fn run_agent_action(call: &Call, action: &str) -> Outcome {
    call.args.warn_ignored(&["timeout"], "the configured timeout of the operation applies");
    let mut words = match &call.store {
        Store::File(path) => vec!["-f".to_owned(), path.to_string_lossy().into_owned()],
        Store::Engine(_) | Store::Pcsd(_) => Vec::new(),
    };
    words.extend(call.args.has("force").then(|| "--force".to_owned()));
    let (options, _) = Options::parse(words).map_err(Problem::usage)?;
    let mut context = Context::new(options);
    let check_level = call.args.value("force-check").or(call.args.value("validate"));
    match run_agent(&mut context, call.resource()?, action, check_level).and(context.flush()) {
        Ok(()) => Ok(Exit::Ok),
        Err(Failure::Code(UNSAFE)) => Ok(Exit::Unsafe),
        Err(failure) => Ok(Exit::from_ocf_status(failure.report())),
    }
}

/// Reports a failure that no operation has detected, so that the cluster recovers the resource.
pub(super) fn fail(call: &mut Call, cib: &Cib) -> Outcome {
    let id = call.resource()?.to_owned();
    let node = match call.node() {
        Some(node) => node.to_owned(),
        None => call.store.local_node()?,
    };
    if find_resource(cib, &id).is_some_and(|resource| cib.name(resource) != "primitive") {
        return Err(Problem::usage(format!("'{id}' is not a primitive: name the member that has failed")));
    }
    // The instance number that an anonymous clone's agent sees may differ from the one in the status.
    let base = id.rsplit_once(':').map_or(id.as_str(), |(base, _)| base);
    if ![id.as_str(), base].iter().any(|id| active_nodes(cib, id, Role::Started).contains(&node)) {
        return Err(Problem::new(Exit::NotRunning, format!("resource {id} is not running on {node}")));
    }
    call.store.request(Request::SetAttribute {
        node: Some(node),
        name: format!("{REPORT_FAILURE}{id}"),
        value: Some(now().to_string()),
        dampen_ms: None,
    })?;
    call.print_success()
}

/// Runs `rhapsody resource restart`, which prints its own output.
pub(super) fn restart(call: &Call) -> Outcome {
    call.args.warn_ignored(&["lifetime"], "a restart leaves no constraint");
    call.args.warn_ignored(&["promoted", "master"], "an instance restarts whatever its role");
    if call.is_xml() {
        call.args.warn_ignored(&["output-as"], "a restart prints only text");
    }
    let mut words = vec!["resource".to_owned(), "restart".to_owned(), call.resource()?.to_owned()];
    words.extend(call.node().map(str::to_owned));
    if let Some(timeout_ms) = duration_ms(call, "timeout")? {
        words.push(format!("--wait={}", timeout_ms.div_ceil(1000)));
    }
    if call.store.is_file() {
        return Err(Problem::needs_cluster());
    }
    Ok(if crate::run(words) == 0 { Exit::Ok } else { Exit::Error })
}

/// Waits until the cluster has no more actions to run.
pub(super) fn wait(call: &mut Call) -> Outcome {
    let timeout_ms = duration_ms(call, "timeout")?.unwrap_or(WAIT_DEFAULT_MS);
    call.store.request(Request::Wait { timeout_ms })?;
    call.print_success()
}

/// Clears the failures of the selected resources.
pub(super) fn cleanup(call: &mut Call) -> Outcome {
    clear_history(call, |call| {
        Ok(Request::Cleanup {
            resource: call.args.value("resource").map(str::to_owned),
            node: call.node().map(str::to_owned),
            operation: call.args.value("operation").map(str::to_owned),
            interval_ms: duration_ms(call, "interval")?,
            strict: call.args.has("force"),
        })
    })
}

/// Clears the whole history of the selected resources, so that the cluster probes them again.
pub(super) fn refresh(call: &mut Call) -> Outcome {
    clear_history(call, |call| {
        Ok(Request::Refresh {
            resource: call.args.value("resource").map(str::to_owned),
            node: call.node().map(str::to_owned),
            strict: call.args.has("force"),
        })
    })
}

/// Sends the request of `--cleanup` or `--refresh`, and prints what it covered. With a file, nothing is changed.
fn clear_history(call: &mut Call, build_request: fn(&Call) -> Result<Request, Problem>) -> Outcome {
    if call.store.is_file() {
        let resource = call.args.value("resource").map(|id| format!("{id} on ")).unwrap_or_default();
        let nodes = call.node().unwrap_or("all nodes");
        call.inform(&format!("Dry run: skipping clean-up of {resource}{nodes} due to CIB_file"));
        return call.print_success();
    }
    let cib = call.store.cib()?;
    let request = build_request(call)?;
    call.store.request(request)?;
    for line in cleanup_lines(&cib, call.args.value("resource"), call.node()) {
        call.inform(&line);
    }
    call.print_success()
}

/// Returns a line for each primitive and node, in the wording that scripts search for. Without `node`, all online nodes
/// are listed.
fn cleanup_lines(cib: &Cib, resource: Option<&str>, node: Option<&str>) -> Vec<String> {
    let Some(resource) = resource else {
        return vec![format!("Cleaned up all resources on {}", node.unwrap_or("all nodes"))];
    };
    let mut nodes = Status::new(cib, 0).nodes;
    nodes.retain(|candidate| node.map_or(candidate.online, |node| node == candidate.name));
    let mut lines = Vec::new();
    for primitive in primitive_ids(cib, resource) {
        lines.extend(nodes.iter().map(|node| format!("Cleaned up {primitive} on {}", node.name)));
    }
    lines
}

fn primitive_ids<'a>(cib: &'a Cib, resource: &'a str) -> Vec<&'a str> {
    let ids: Vec<&str> = find_resource(cib, resource)
        .into_iter()
        .flat_map(|e| cib.descendants(e))
        .filter(|e| cib.name(*e) == "primitive")
        .filter_map(|e| cib.attr(e, "id"))
        .collect();
    // Without primitives, the resource has been removed from the configuration, and only its history remains.
    if ids.is_empty() { vec![resource] } else { ids }
}

/// Parses the value of an option as a duration. Returns `None` if the option is missing.
fn duration_ms(call: &Call, option: &str) -> Result<Option<u64>, Problem> {
    let Some(text) = call.args.value(option) else { return Ok(None) };
    duration::parse_ms(text)
        .map(Some)
        .ok_or_else(|| Problem::usage(format!("'{text}' is not a valid duration, use for example 30s")))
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
