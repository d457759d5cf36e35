//! `resource debug-start`, `debug-stop`, `debug-monitor`, `debug-promote` and `debug-demote`: run an agent's action on
//! this node, bypassing the cluster, and print its output.

use super::configured::{self, ResourceKind};
use super::second_copy;
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::Installed;
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::{End, Finished};
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_host::Paths;
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::dto::resources::{Primitive, Resources};
use rhapsody_ops::values;
use rhapsody_scheduler::observe::rc;

/// The timeout of an action for which the resource configures none.
const DEFAULT_TIMEOUT_MS: u64 = 20_000;
/// The exit status that is reported for an agent that timed out or was killed.
const OCF_ERR_GENERIC: i32 = 1;

pub fn run(context: &mut Context, words: &[String], action: &str) -> Done {
    let [id] = words else {
        return Err(Failure::Message(format!("You must specify a resource to debug-{action}")));
    };
    run_agent(context, id, action, None)
}

/// Runs one action of the resource's agent. The agent's exit status becomes the exit code. `check_level` is passed
/// as `OCF_CHECK_LEVEL`.
pub fn run_agent(context: &mut Context, id: &str, action: &str, check_level: Option<&str>) -> Done {
    let resources = configured::resources(context)?;
    let resource = debuggable_primitive(&resources, id, action)?;
    if !is_called_by_agent(id) {
        second_copy::check(context, id, action)?;
    }
    let agent = AgentName {
        standard: resource.agent_name.standard.clone(),
        provider: resource.agent_name.provider.clone(),
        kind: resource.agent_name.kind.clone(),
    };
    let options = unconditional_pairs(&resource.instance_attributes);
    let meta = unconditional_pairs(&resource.meta_attributes);
    let surroundings = prepare_surroundings(context, check_level);
    let call = Call {
        agent: &agent,
        action,
        instance: id,
        options: &options,
        meta: &meta,
        timeout_ms: timeout_ms(resource, action),
        surroundings: &surroundings,
    };
    let _permit = acquire_permit(id, call.timeout_ms)?;
    let Some(finished) = Installed::system().call(&call) else {
        return Err(Failure::Message(format!("agent '{agent}' is not installed on this node")));
    };
    let (code, meaning) = ocf_status(&finished.end, call.timeout_ms);
    let operation = crm_resource_name(action);
    context.line(format!("Operation {operation} for {id} ({agent}) returned {code} ({meaning})"));
    print_details(context, &options, &finished);
    match code {
        rc::OK => Ok(()),
        _ => Err(Failure::Code(u8::try_from(code).unwrap_or(1))),
    }
}

/// Returns the primitive with this id, or the reason why `action` cannot be run for the id.
fn debuggable_primitive<'a>(
    resources: &'a Resources,
    id: &str,
    action: &str,
) -> Result<&'a Primitive, Failure> {
    if configured::kind_of(resources, id) == Some(ResourceKind::FenceDevice) {
        return Err(Failure::message("This command does not accept stonith resources."));
    }
    if let Some(primitive) = configured::find_primitive(resources, id) {
        return Ok(primitive);
    }
    let (kind, members) = if let Some(group) = resources.groups.iter().find(|group| group.id == id) {
        ("group", group.member_ids.join(","))
    } else if let Some(clone) = resources.clones.iter().find(|clone| clone.id == id) {
        ("clone", clone.member_id.clone())
    } else if let Some(bundle) = resources.bundles.iter().find(|bundle| bundle.id == id) {
        ("bundle", bundle.member_id.clone().unwrap_or_default())
    } else {
        return Err(Failure::Message(format!("Resource '{id}' does not exist")));
    };
    Err(Failure::Message(format!(
        "unable to debug-{action} a {kind}, try the {kind}'s resource(s): {members}"
    )))
}

/// Returns the attributes of the sets that have no rule, and so apply on every node and at all times.
fn unconditional_pairs(sets: &[Nvset]) -> Vec<(String, String)> {
    let pairs = sets.iter().filter(|set| set.rule.is_none()).flat_map(|set| &set.nvpairs);
    pairs.map(|pair| (pair.name.clone(), pair.value.clone())).collect()
}

fn timeout_ms(resource: &Primitive, action: &str) -> u64 {
    let operation = resource.operations.iter().find(|operation| operation.name == action);
    operation
        .and_then(|operation| operation.timeout.as_deref())
        .and_then(values::interval_ms)
        .filter(|timeout_ms| *timeout_ms > 0)
        .unwrap_or(DEFAULT_TIMEOUT_MS)
}

/// Creates the directories that agents expect, and returns the agent's environment.
fn prepare_surroundings(context: &Context, check_level: Option<&str>) -> Surroundings {
    let paths = Paths::from_env();
    let temporary = paths.at("/run/resource-agents");
    let mut surroundings = Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root());
    let mut variables = Vec::new();
    if let Some(level) = check_level {
        variables.push(("OCF_CHECK_LEVEL", level));
    }
    if context.options.has("--full") {
        // The shell library of resource-agents then prints each command that the agent runs.
        variables.extend([("OCF_TRACE_RA", "1"), ("OCF_TRACE_FILE", "/dev/stderr")]);
    }
    let variables = variables.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
    surroundings.environment.extend(variables);
    surroundings
}

fn is_called_by_agent(id: &str) -> bool {
    std::env::var("OCF_RESOURCE_INSTANCE").is_ok_and(|instance| instance == id)
}

/// Waits for the core's permit to run the resource's agent. Returns `None` if no permit is needed.
fn acquire_permit(id: &str, timeout_ms: u64) -> Result<Option<Permit>, Failure> {
    // An agent that runs this command for its own resource already holds the permit.
    if is_called_by_agent(id) {
        return Ok(None);
    }
    Permit::acquire(&Paths::from_env(), Kind::Manual, id, timeout_ms)
        .transpose()
        .map_err(|reason| Failure::Message(format!("'{id}' was not called: {reason}")))
}

/// Returns the OCF exit status for the way in which the agent ended, and its description.
fn ocf_status(end: &End, timeout_ms: u64) -> (i32, String) {
    match end {
        End::Exited(code) => (*code, rhapsody_status::words::exit(*code).to_owned()),
        End::TimedOut => (OCF_ERR_GENERIC, format!("it did not end within {} s", timeout_ms / 1000)),
        End::Signaled(signal) => (OCF_ERR_GENERIC, format!("it was ended by signal {signal}")),
        End::Missing(text) | End::Denied(text) | End::NotStarted(text) => (rc::NOT_INSTALLED, text.clone()),
    }
}

/// Returns the name that crm_resource has for an action.
fn crm_resource_name(action: &str) -> String {
    match action {
        "monitor" => "force-check".to_owned(),
        "validate-all" => "validate".to_owned(),
        _ => format!("force-{action}"),
    }
}

/// Prints the agent's output. With `--full`, its options and its run time come first.
fn print_details(context: &mut Context, options: &[(String, String)], finished: &Finished) {
    if context.options.has("--full") {
        for (name, value) in options {
            context.line(format!(" >  option: {name}={value}"));
        }
        context.line(format!(" >  time: {} ms", finished.elapsed_ms));
    }
    for (stream, text) in [("stdout", &finished.stdout), ("stderr", &finished.stderr)] {
        for line in text.lines().filter(|line| !line.is_empty()) {
            context.line(format!(" >  {stream}: {line}"));
        }
    }
}
