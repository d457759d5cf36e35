//! The `ra` level: lists the installed agents and shows their metadata.

use crate::check::find_agent;
use crate::levels::{Command, Level, MANY, command};
use crate::navigate::columns;
use crate::say;
use crate::shell::{CommandResult, Shell};
use rhapsody_agents_catalog::{Action, AgentName, Agents, Described, Metadata, Parameter, Validation};

pub static LEVEL: Level =
    Level { name: "ra", about: "agents and their descriptions", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 5] = [
    command("classes", (0, 0), "", "classes of agents and their providers", classes),
    command("list", (1, 2), "<class> [<provider>]", "agents of a class", list),
    command("providers", (1, 2), "<type> [<class>]", "who provides an agent", providers),
    command("info", (0, 3), "[<class>:[<provider>:]]<type>", "parameters and operations of an agent", info)
        .old_names(&["meta"]),
    command(
        "validate",
        (1, MANY),
        "[<class>:[<provider>:]]<type> [<name>=<value> ...]",
        "let an agent check parameters",
        validate,
    ),
];

/// Returns the providers of a class, sorted.
fn providers_of(installed: &[AgentName], class: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for name in installed.iter().filter(|name| name.standard == class) {
        if let Some(provider) = name.provider.as_ref().filter(|provider| !found.contains(provider)) {
            found.push(provider.clone());
        }
    }
    found.sort();
    found
}

fn classes(shell: &mut Shell, _: &[String]) -> CommandResult {
    let installed = shell.host.agents().installed();
    let mut classes: Vec<&str> = installed.iter().map(|name| name.standard.as_str()).collect();
    classes.sort_unstable();
    classes.dedup();
    for class in classes {
        match providers_of(&installed, class).as_slice() {
            [] => say::line(class),
            providers => say::line(format!("{class} / {}", providers.join(" "))),
        }
    }
    Ok(())
}

fn list(shell: &mut Shell, words: &[String]) -> CommandResult {
    let installed = shell.host.agents().installed();
    let class = &words[1];
    if !installed.iter().any(|name| name.standard == *class) {
        return Err(format!("ra.list: class {class} does not exist").into());
    }
    if let Some(provider) =
        words.get(2).filter(|provider| !providers_of(&installed, class).contains(provider))
    {
        return Err(format!("ra.list: there is no provider {provider} for class {class}").into());
    }
    let is_match = |name: &&AgentName| {
        name.standard == *class && (words.len() < 3 || name.provider.as_ref() == words.get(2))
    };
    let mut kinds: Vec<String> = installed.iter().filter(is_match).map(|name| name.kind.clone()).collect();
    kinds.sort();
    kinds.dedup();
    columns(&kinds);
    Ok(())
}

fn providers(shell: &mut Shell, words: &[String]) -> CommandResult {
    let class = words.get(2).map_or("ocf", String::as_str);
    let mut installed = shell.host.agents().installed();
    installed.retain(|name| name.kind == words[1]);
    say::line(providers_of(&installed, class).join(" "));
    Ok(())
}

fn agent(agents: &dyn Agents, text: &str) -> Result<AgentName, String> {
    let (class, provider, kind) = find_agent(agents, text)?;
    Ok(AgentName::new(&class, provider.as_deref(), &kind))
}

fn info(shell: &mut Shell, words: &[String]) -> CommandResult {
    let agents = shell.host.agents();
    // `info TYPE CLASS PROVIDER` is crmsh's older syntax.
    let text = match &words[1..] {
        [] => return Err("ra.info: Expected [<class>:[<provider>:]]<type>".into()),
        [text] => text.clone(),
        [kind, class] => format!("{class}:{kind}"),
        [kind, class, provider, ..] => format!("{class}:{provider}:{kind}"),
    };
    // crmsh describes the cluster's options under the names of the Pacemaker daemons that own them.
    let builtin = match text.as_str() {
        "pacemaker-controld" | "pacemaker-schedulerd" | "pacemaker-based" => {
            Some(Described::ClusterProperties)
        }
        "pacemaker-fenced" => Some(Described::FencingDevice),
        _ => None,
    };
    if let Some(builtin) = builtin {
        let name = AgentName::new("", None, &text);
        say::line(describe(agents, &name, &agents.described(builtin)).trim_end());
        return Ok(());
    }
    let name = agent(agents, &text)?;
    match agents.metadata(&name) {
        Ok(metadata) => say::line(describe(agents, &name, &metadata).trim_end()),
        Err(error) => say::error(format!("{name}: got no meta-data, does this RA exist? {}", error.reason)),
    }
    Ok(())
}

/// Renders an agent's metadata in the format of crmsh's `ra info`.
fn describe(agents: &dyn Agents, name: &AgentName, metadata: &Metadata) -> String {
    let mut text = format!("{name} - {}\n\n", metadata.shortdesc.as_deref().unwrap_or_default());
    text += &format!("{}\n\n", metadata.longdesc.as_deref().unwrap_or_default());
    let mut parameters = metadata.parameters.clone();
    if name.is_stonith() {
        parameters.extend(agents.described(Described::FencingDevice).parameters.iter().cloned());
    }
    // `resource trace` sets these.
    parameters.retain(|parameter| !matches!(parameter.name.as_str(), "trace_ra" | "trace_file"));
    if let Some(action) =
        parameters.iter_mut().find(|parameter| name.is_stonith() && parameter.name == "action")
    {
        (action.deprecated, action.deprecated_by) = (false, Vec::new());
    }
    // Required parameters come first, and those that others have replaced come last.
    parameters.sort_by_key(|parameter| {
        let required = parameter.required && !parameter.deprecated;
        (parameter.deprecated && !parameter.deprecated_by.is_empty(), !required, parameter.name.clone())
    });
    text += "## Parameters (*: required, []: default):\n\n";
    for parameter in &parameters {
        let old = parameters.iter().find(|old| old.deprecated_by.contains(&parameter.name));
        text += &describe_parameter(parameter, old.map(|old| old.name.as_str()));
    }
    text += "## Operations' defaults (advisory minimum):\n\n";
    let hidden = ["meta-data", "validate-all"];
    for action in metadata.actions.iter().filter(|action| !hidden.contains(&action.name.as_str())) {
        text += &describe_action(action);
    }
    if name.is_stonith() {
        for name in ["stop", "start"] {
            text += &format!("    {name:<13} timeout=20s\n");
        }
    }
    text
}

/// `old` is the name of the deprecated parameter that this one replaces.
fn describe_parameter(parameter: &Parameter, old: Option<&str>) -> String {
    let mut head = parameter.name.clone();
    if parameter.required {
        head.push('*');
    }
    if let Some(old) = old {
        head += &format!(" (obsoletes: {old})");
    }
    if parameter.deprecated {
        head += " (deprecated)";
    }
    let default = parameter.default.as_deref().filter(|default| !default.is_empty());
    let default = default.map(|default| format!(", [{default}]")).unwrap_or_default();
    let short = parameter.shortdesc.as_deref().unwrap_or_default();
    let mut text = format!("{head} ({}{default}): {short}\n", parameter.kind);
    for line in parameter.longdesc.iter().flat_map(|long| long.lines()) {
        text += &format!("    {line}\n");
    }
    if let Some(values) = &parameter.enum_values {
        text += &format!("    Allowed values: {}\n", values.join(", "));
    }
    text.push('\n');
    text
}

fn describe_action(action: &Action) -> String {
    let parts = [
        ("timeout", &action.timeout),
        ("interval", &action.interval),
        ("start-delay", &action.start_delay),
        ("role", &action.role),
        ("depth", &action.depth),
    ];
    let parts = parts.into_iter().filter_map(|(name, value)| Some(format!(" {name}={}", value.as_ref()?)));
    format!("    {:<13}{}\n", action.name, parts.collect::<String>())
}

fn validate(shell: &mut Shell, words: &[String]) -> CommandResult {
    let agents = shell.host.agents();
    let name = agent(agents, &words[1])?;
    let pairs = words[2..].iter().filter_map(|word| word.split_once('='));
    let options: Vec<(String, String)> =
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    match agents.validate(&name, &options) {
        Validation::Valid => Ok(()),
        Validation::Invalid(text) => Err(text.trim().into()),
        Validation::Unknown => Err(format!("{name} cannot check its parameters").into()),
    }
}
