//! `resource debug-start`, `debug-stop`, `debug-monitor`, `debug-promote` and `debug-demote`: run an agent's action on
//! this node, bypassing the cluster, and print its output.

use super::{configured, is_stonith};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::Installed;
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::exec::End;
use rhapsody_agents_run::permit::{Kind, Permit};
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_host::Paths;
use rhapsody_ops::dto::nvset::Nvset;
use rhapsody_ops::dto::resources::Resources;
use rhapsody_ops::values;

/// The timeout of an action for which the resource configures none.
const DEFAULT_TIMEOUT_MS: u64 = 20_000;
const OCF_ERR_GENERIC: i32 = 1;
const OCF_ERR_INSTALLED: i32 = 5;

pub fn run(context: &mut Context, words: &[String], action: &str) -> Done {
    let [id] = words else {
        return Err(Failure::Message(format!("You must specify a resource to debug-{action}")));
    };
    run_agent(context, id, action, None)
}

/// Runs one action of the resource's agent. The agent's exit status becomes the exit code.
pub fn run_agent(context: &mut Context, id: &str, action: &str, check_level: Option<&str>) -> Done {
    let resources = configured(context)?;
    if is_stonith(&resources, id) {
        return Err(Failure::message("This command does not accept stonith resources."));
    }
    let resource = primitive(&resources, id, action)?;
    let name = &resource.agent_name;
    let agent = AgentName {
        standard: name.standard.clone(),
        provider: name.provider.clone(),
        kind: name.kind.clone(),
    };
    let operation = resource.operations.iter().find(|op| op.name == action);
    let timeout_ms = operation
        .and_then(|op| op.timeout.as_deref())
        .and_then(values::interval_ms)
        .filter(|timeout| *timeout > 0)
        .unwrap_or(DEFAULT_TIMEOUT_MS);
    let (options, meta) = (pairs(&resource.instance_attributes), pairs(&resource.meta_attributes));
    let paths = Paths::from_env();
    let temporary = paths.at("/run/resource-agents");
    let mut surroundings = Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root());
    surroundings
        .environment
        .extend(check_level.map(|level| ("OCF_CHECK_LEVEL".to_owned(), level.to_owned())));
    let full = context.options.has("--full");
    if full {
        // The shell library of resource-agents then prints each command that the agent runs.
        let trace = [("OCF_TRACE_RA", "1"), ("OCF_TRACE_FILE", "/dev/stderr")];
        surroundings.environment.extend(trace.map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    let call = Call {
        agent: &agent,
        action,
        instance: id,
        options: &options,
        meta: &meta,
        timeout_ms,
        surroundings: &surroundings,
    };
    // An agent that calls this for its own resource already holds the permit.
    let is_nested = std::env::var("OCF_RESOURCE_INSTANCE").is_ok_and(|instance| instance == *id);
    let permit =
        (!is_nested).then(|| Permit::acquire(&Paths::from_env(), Kind::Manual, id, timeout_ms)).flatten();
    let _permit =
        permit.transpose().map_err(|reason| Failure::Message(format!("'{id}' was not called: {reason}")))?;
    let Some(finished) = Installed::system().call(&call) else {
        return Err(Failure::Message(format!("agent '{agent}' is not installed on this node")));
    };
    let (code, meaning) = match &finished.end {
        End::Exited(code) => (*code, rhapsody_status::words::exit(*code).to_owned()),
        End::TimedOut => (OCF_ERR_GENERIC, format!("it did not end within {} s", timeout_ms / 1000)),
        End::Signaled(signal) => (OCF_ERR_GENERIC, format!("it was ended by signal {signal}")),
        End::Missing(text) | End::Denied(text) | End::NotStarted(text) => (OCF_ERR_INSTALLED, text.clone()),
    };
    // These are crm_resource's names for the actions.
    let word = match action {
        "monitor" => "force-check".to_owned(),
        "validate-all" => "validate".to_owned(),
        _ => format!("force-{action}"),
    };
    context.line(format!("Operation {word} for {id} ({agent}) returned {code} ({meaning})"));
    if full {
        for (name, value) in &options {
            context.line(format!(" >  option: {name}={value}"));
        }
        context.line(format!(" >  time: {} ms", finished.elapsed_ms));
    }
    for (stream, text) in [("stdout", &finished.stdout), ("stderr", &finished.stderr)] {
        for line in text.lines().filter(|line| !line.is_empty()) {
            context.line(format!(" >  {stream}: {line}"));
        }
    }
    match u8::try_from(code) {
        Ok(0) => Ok(()),
        Ok(code) => Err(Failure::Code(code)),
        Err(_) => Err(Failure::Code(1)),
    }
}

fn primitive<'a>(
    resources: &'a Resources,
    id: &str,
    action: &str,
) -> Result<&'a rhapsody_ops::dto::resources::Primitive, Failure> {
    if let Some(resource) = resources.primitives.iter().find(|primitive| primitive.id == id) {
        return Ok(resource);
    }
    let not_primitive = |kind: &str, members: &str| {
        Failure::Message(format!(
            "unable to debug-{action} a {kind}, try the {kind}'s resource(s): {members}"
        ))
    };
    if let Some(group) = resources.groups.iter().find(|group| group.id == id) {
        return Err(not_primitive("group", &group.member_ids.join(",")));
    }
    if let Some(clone) = resources.clones.iter().find(|clone| clone.id == id) {
        return Err(not_primitive("clone", &clone.member_id));
    }
    if let Some(bundle) = resources.bundles.iter().find(|bundle| bundle.id == id) {
        return Err(not_primitive("bundle", bundle.member_id.as_deref().unwrap_or("")));
    }
    Err(Failure::Message(format!("Resource '{id}' does not exist")))
}

/// Returns the attributes of the sets that have no rule, and so apply on every node and at all times.
fn pairs(blocks: &[Nvset]) -> Vec<(String, String)> {
    let plain = blocks.iter().filter(|block| block.rule.is_none());
    plain.flat_map(|block| &block.nvpairs).map(|pair| (pair.name.clone(), pair.value.clone())).collect()
}
