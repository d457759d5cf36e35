//! The commands that list and describe agents: `resource describe`, `list`, `standards`, `providers` and `agents`, and
//! `stonith describe` and `list`.

use crate::Done;
use crate::commands::property::describe_lines;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_agents_catalog::{Action, Metadata, Parameter};
use rhapsody_ops::agents::{AgentsRequest, DescribeRequest, ListRequest, Listed};
use rhapsody_ops::work::Nothing;
use rhapsody_ops::{Call, table};

/// The actions that are not shown as default operations of a resource agent.
const HIDDEN_ACTIONS: &[&str] = &["meta-data", "metadata", "status", "validate-all"];
/// The interval that is shown for a monitor whose metadata has none.
const DEFAULT_MONITOR_INTERVAL: &str = "60s";

pub fn resource(context: &mut Context, words: &[String]) -> Done {
    let [agent] = words else { return Err(usage()) };
    let metadata: Metadata = context
        .run_local(table::RESOURCE_AGENT_DESCRIBE_AGENT, &DescribeRequest { agent_name: agent.clone() })?;
    if context.wants_json() {
        return context.json(&metadata);
    }
    print_description(context, &metadata, &metadata.name, "Resource options");
    Ok(())
}

pub fn stonith(context: &mut Context, words: &[String]) -> Done {
    let [agent] = words else { return Err(usage()) };
    let metadata: Metadata = context
        .run_local(table::STONITH_AGENT_DESCRIBE_AGENT, &DescribeRequest { agent_name: agent.clone() })?;
    if context.wants_json() {
        return context.json(&metadata);
    }
    print_description(context, &metadata, agent, "Stonith options");
    Ok(())
}

fn print_description(context: &mut Context, metadata: &Metadata, name: &str, options_title: &str) {
    match &metadata.shortdesc {
        Some(text) => context.line(format!("{name} - {}", text.replace('\n', " "))),
        None => context.line(name),
    }
    if let Some(text) = &metadata.longdesc {
        context.line("");
        context.line(text);
    }
    let full = context.options.has("--full");
    let parameter_lines: Vec<String> = metadata
        .parameters
        .iter()
        .filter(|parameter| full || !(parameter.advanced || parameter.deprecated))
        .flat_map(|parameter| describe_lines(parameter, &parameter_description(parameter)))
        .collect();
    print_section(context, options_title, &parameter_lines);
    print_section(context, "Default operations", &default_operation_lines(metadata));
}

/// Prints an empty line, the title and the indented lines. A section without lines is omitted.
fn print_section(context: &mut Context, title: &str, lines: &[String]) {
    if lines.is_empty() {
        return;
    }
    context.line("");
    context.line(format!("{title}:"));
    for line in lines {
        context.line(format!("  {line}"));
    }
}

/// Returns the long description, or else the short one. `pcmk_*` parameters show both.
fn parameter_description(parameter: &Parameter) -> String {
    match (&parameter.shortdesc, &parameter.longdesc) {
        (Some(short), Some(long)) if parameter.name.starts_with("pcmk_") => {
            let short = collapse_whitespace(short);
            let period = if short.ends_with('.') { "" } else { "." };
            format!("{short}{period} {}", collapse_whitespace(long))
        }
        (_, Some(text)) | (Some(text), None) => collapse_whitespace(text),
        (None, None) => String::new(),
    }
}

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Formats the agent's default operations. A fence device has only a monitor.
fn default_operation_lines(metadata: &Metadata) -> Vec<String> {
    let is_fence_agent = metadata.name.starts_with("stonith:");
    let mut lines = Vec::new();
    for action in &metadata.actions {
        let name = action.name.as_str();
        let is_shown = if is_fence_agent { name == "monitor" } else { !HIDDEN_ACTIONS.contains(&name) };
        if is_shown {
            lines.push(format!("{name}:"));
            lines.push(format!("  {}", operation_options(action)));
        }
    }
    lines
}

/// Formats an action as the options of `op`.
fn operation_options(action: &Action) -> String {
    let default_interval = if action.name == "monitor" { DEFAULT_MONITOR_INTERVAL } else { "0s" };
    let options = [
        ("interval", action.interval.as_deref().or(Some(default_interval))),
        ("start-delay", action.start_delay.as_deref()),
        ("timeout", action.timeout.as_deref()),
        ("role", action.role.as_deref()),
        ("OCF_CHECK_LEVEL", action.depth.as_deref().filter(|depth| *depth != "0")),
    ];
    let pairs = options.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?)));
    pairs.collect::<Vec<_>>().join(" ")
}

pub fn list(context: &mut Context, words: &[String]) -> Done {
    list_agents(context, words, table::RESOURCE_AGENT_LIST_AGENTS)
}

pub fn stonith_list(context: &mut Context, words: &[String]) -> Done {
    list_agents(context, words, table::STONITH_AGENT_LIST_AGENTS)
}

fn list_agents(context: &mut Context, words: &[String], operation: Call<ListRequest, Vec<Listed>>) -> Done {
    if words.len() > 1 {
        return Err(usage());
    }
    let describe = !context.options.has("--nodesc");
    let request = ListRequest { describe, search: words.first().cloned() };
    let agents = context.run_local(operation, &request)?;
    if context.wants_json() {
        return context.json(&agents);
    }
    if agents.is_empty() {
        let matching = words.first().map(|search| format!(" matching '{search}'")).unwrap_or_default();
        return Err(Failure::Message(format!(
            "No agents{matching} available. Do you have resource agents installed?"
        )));
    }
    for agent in agents {
        let name = agent.name.strip_prefix("stonith:").unwrap_or(&agent.name);
        match agent.shortdesc {
            Some(text) => context.line(format!("{name} - {}", collapse_whitespace(&text))),
            None => context.line(name),
        }
    }
    Ok(())
}

fn print_names(context: &mut Context, operation: Call<Nothing, Vec<String>>) -> Done {
    let names = context.run_local(operation, &Nothing {})?;
    context.list(&names)
}

/// Lists the standards of agents. Any arguments are ignored.
pub fn standards(context: &mut Context, _words: &[String]) -> Done {
    print_names(context, table::RESOURCE_AGENT_LIST_STANDARDS)
}

/// Lists the providers of OCF agents. Any arguments are ignored.
pub fn providers(context: &mut Context, _words: &[String]) -> Done {
    print_names(context, table::RESOURCE_AGENT_LIST_OCF_PROVIDERS)
}

/// Lists all agents, or those of `STANDARD[:PROVIDER]`. Further arguments are ignored.
pub fn agents(context: &mut Context, words: &[String]) -> Done {
    let request = AgentsRequest { standard_provider: words.first().cloned() };
    let names: Vec<String> =
        context.run_local(table::RESOURCE_AGENT_LIST_AGENTS_FOR_STANDARD_AND_PROVIDER, &request)?;
    if names.is_empty() && !context.wants_json() {
        let scope = words.first().map(|word| format!(" for {word}")).unwrap_or_default();
        return Err(Failure::Message(format!("No agents found{scope}")));
    }
    context.list(&names)
}
