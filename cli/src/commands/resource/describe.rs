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

pub fn resource(context: &mut Context, words: &[String]) -> Done {
    let [agent] = words else { return Err(usage()) };
    let metadata: Metadata = context
        .run_local(table::RESOURCE_AGENT_DESCRIBE_AGENT, &DescribeRequest { agent_name: agent.clone() })?;
    let name = metadata.name.clone();
    print(context, &metadata, &name, "Resource options")
}

pub fn stonith(context: &mut Context, words: &[String]) -> Done {
    let [agent] = words else { return Err(usage()) };
    let metadata: Metadata = context
        .run_local(table::STONITH_AGENT_DESCRIBE_AGENT, &DescribeRequest { agent_name: agent.clone() })?;
    print(context, &metadata, agent, "Stonith options")
}

fn print(context: &mut Context, metadata: &Metadata, name: &str, title: &str) -> Done {
    let full = context.options.has("--full");
    match &metadata.shortdesc {
        Some(text) => context.line(format!("{name} - {}", text.replace('\n', " "))),
        None => context.line(name),
    }
    if let Some(text) = &metadata.longdesc {
        context.line("");
        context.line(text);
    }
    let shown: Vec<&Parameter> = metadata
        .parameters
        .iter()
        .filter(|parameter| full || !(parameter.advanced || parameter.deprecated))
        .collect();
    if !shown.is_empty() {
        context.line("");
        context.line(format!("{title}:"));
        for parameter in shown {
            for line in describe_lines(parameter, &description(parameter)) {
                context.line(format!("  {line}"));
            }
        }
    }
    let operations = default_operations(metadata);
    if !operations.is_empty() {
        context.line("");
        context.line("Default operations:");
        for lines in operations {
            for line in lines {
                context.line(format!("  {line}"));
            }
        }
    }
    Ok(())
}

/// Returns the long description, or else the short one. `pcmk_*` parameters show both.
fn description(parameter: &Parameter) -> String {
    let flat = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    match (&parameter.shortdesc, &parameter.longdesc) {
        (Some(short), Some(long)) if parameter.name.starts_with("pcmk_") => {
            let short = flat(short);
            let dot = if short.ends_with('.') { "" } else { "." };
            format!("{short}{dot} {}", flat(long))
        }
        (_, Some(long)) => flat(long),
        (Some(short), None) => flat(short),
        (None, None) => String::new(),
    }
}

fn default_operations(metadata: &Metadata) -> Vec<Vec<String>> {
    let hidden = ["meta-data", "metadata", "status", "validate-all"];
    let stonith = metadata.name.starts_with("stonith:");
    let is_shown = |action: &&Action| match stonith {
        true => action.name == "monitor",
        false => !hidden.contains(&action.name.as_str()),
    };
    metadata
        .actions
        .iter()
        .filter(is_shown)
        .map(|action| {
            let default = if action.name == "monitor" { "60s" } else { "0s" };
            let mut words = vec![format!("interval={}", action.interval.as_deref().unwrap_or(default))];
            let depth = action.depth.as_ref().filter(|depth| *depth != "0");
            for (name, value) in
                [("start-delay", &action.start_delay), ("timeout", &action.timeout), ("role", &action.role)]
            {
                if let Some(value) = value {
                    words.push(format!("{name}={value}"));
                }
            }
            if let Some(depth) = depth {
                words.push(format!("OCF_CHECK_LEVEL={depth}"));
            }
            vec![format!("{}:", action.name), format!("  {}", words.join(" "))]
        })
        .collect()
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
    if agents.is_empty() {
        let hint = words.first().map(|search| format!(" matching '{search}'")).unwrap_or_default();
        return Err(Failure::Message(format!(
            "No agents{hint} available. Do you have resource agents installed?"
        )));
    }
    for agent in agents {
        let name = agent.name.strip_prefix("stonith:").unwrap_or(&agent.name).to_owned();
        match agent.shortdesc {
            Some(text) => {
                context.line(format!("{name} - {}", text.split_whitespace().collect::<Vec<_>>().join(" ")))
            }
            None => context.line(name),
        }
    }
    Ok(())
}

fn print_names(context: &mut Context, operation: Call<Nothing, Vec<String>>) -> Done {
    for line in context.run_local(operation, &Nothing {})? {
        context.line(line);
    }
    Ok(())
}

pub fn standards(context: &mut Context, _words: &[String]) -> Done {
    print_names(context, table::RESOURCE_AGENT_LIST_STANDARDS)
}

pub fn providers(context: &mut Context, _words: &[String]) -> Done {
    print_names(context, table::RESOURCE_AGENT_LIST_OCF_PROVIDERS)
}

pub fn agents(context: &mut Context, words: &[String]) -> Done {
    let request = AgentsRequest { standard_provider: words.first().cloned() };
    let names: Vec<String> =
        context.run_local(table::RESOURCE_AGENT_LIST_AGENTS_FOR_STANDARD_AND_PROVIDER, &request)?;
    if names.is_empty() {
        let which = words.first().map(|word| format!(" for {word}")).unwrap_or_default();
        return Err(Failure::Message(format!("No agents found{which}")));
    }
    for line in names {
        context.line(line);
    }
    Ok(())
}
