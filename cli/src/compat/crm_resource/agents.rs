//! The `crm_resource` commands that list and validate agents, and that list the cluster's built-in options.

use crate::agents_dir::RecordedAgents;
use crate::compat::args::Args;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::xml::{add, is_wanted, print_xml_result, print_xml_result_with};
use crate::compat::{install, option_lists};
use crate::{settings, target_file};
use rhapsody_agents_catalog::{AgentName, Agents, Described, Validation};
use rhapsody_agents_run::installed::Installed;
use rhapsody_host::Paths;

/// Runs the command if it is one of this module's, and returns `None` otherwise.
pub fn try_run(args: &Args, words: &[String]) -> Option<Outcome> {
    let value_of = |name: &str| args.value(name);
    if let Some(kind) = value_of("list-options") {
        let what = match kind {
            "primitive" => Described::PrimitiveMeta,
            "fencing" => Described::FencingDevice,
            _ => {
                let text =
                    format!("Error parsing option --list-options: '{kind}' is neither primitive nor fencing");
                return Some(Err(Problem::unparsed(text)));
            }
        };
        return Some(option_lists::print("crm_resource", words, what, args.has("all")));
    }
    if args.has("list-standards") {
        return Some(print_list(words, ("standards", &[]), "standard", agents().standards(), ""));
    }
    if args.has("list-ocf-providers") {
        let mut names = providers(|_| true);
        // pcs refuses a short name such as IPaddr2 that two providers have. Our agents keep their full names.
        if names.iter().any(|name| name == "heartbeat") && install::serves_original(&Paths::from_env(), "pcs")
        {
            names.retain(|name| name != "rhapsody");
        }
        return Some(print_list(words, ("providers", &[("standard", "ocf")]), "provider", names, ""));
    }
    if let Some(kind) = value_of("list-ocf-alternatives") {
        let names = providers(|name| name.kind == kind);
        let error_if_empty = format!("No OCF providers found for {kind}");
        let attributes = [("standard", "ocf"), ("agent", kind)];
        return Some(print_list(words, ("providers", &attributes), "provider", names, &error_if_empty));
    }
    if let Some(which) = value_of("list-agents") {
        return Some(list_agents(words, which));
    }
    if let Some(agent) = value_of("show-metadata") {
        return Some(metadata(words, agent));
    }
    if ["class", "agent", "provider", "option"].iter().any(|name| args.has(name))
        || (args.has("validate") && !args.has("resource"))
    {
        return Some(validate(args, words));
    }
    None
}

fn agents() -> Box<dyn Agents> {
    target_file::agents()
}

fn providers(fits: impl Fn(&AgentName) -> bool) -> Vec<String> {
    let ocf = agents().installed().into_iter().filter(|name| name.standard == "ocf" && fits(name));
    let mut names: Vec<String> = ocf.filter_map(|name| name.provider).collect();
    names.sort_unstable();
    names.dedup();
    names
}

/// Prints one name on each line. In XML, each is an `element` inside a `title` element with `attributes`.
fn print_list(
    words: &[String],
    (title, attributes): (&str, &[(&str, &str)]),
    element: &str,
    names: Vec<String>,
    error_if_empty: &str,
) -> Outcome {
    if names.is_empty() {
        let text = format!("{error_if_empty}\nError performing operation: No such object");
        return Err(Problem::new(Exit::NoSuch, text));
    }
    if is_wanted(words) {
        return print_xml_result("crm_resource", words, |doc, root| {
            let parent = add(doc, root, title, attributes);
            for name in &names {
                let at = add(doc, parent, element, &[]);
                doc.set_text(at, name);
            }
        });
    }
    names.iter().for_each(|name| say!("{name}"));
    Ok(Exit::Ok)
}

fn list_agents(words: &[String], standard_and_provider: &str) -> Outcome {
    let (standard, provider) = match standard_and_provider.split_once(':') {
        Some((standard, provider)) => (standard, Some(provider)),
        None => (standard_and_provider, None),
    };
    let is_match = |name: &AgentName| {
        name.standard == standard
            && provider.is_none_or(|provider| name.provider.as_deref() == Some(provider))
    };
    let names = agents().installed().into_iter().filter(is_match).map(|name| name.kind).collect();
    let attributes: Vec<(&str, &str)> = std::iter::once(("standard", standard))
        .chain(provider.map(|provider| ("provider", provider)))
        .collect();
    print_list(
        words,
        ("agents", &attributes),
        "agent",
        names,
        &format!("No agents found for {standard_and_provider}"),
    )
}

fn metadata(words: &[String], agent: &str) -> Outcome {
    let missing = |text: String| {
        Problem::new(Exit::NoSuch, format!("{text}\nError performing operation: No such object"))
    };
    let name = AgentName::parse(agent)
        .map_err(|_| missing(format!("'{agent}' is not a valid agent specification")))?;
    let text = match settings::agents_dir() {
        Some(directory) => RecordedAgents::open(directory).metadata_text(&name),
        None => Installed::system().metadata_text(&name),
    };
    let text = text.map_err(|error| missing(format!("Metadata query for {agent} failed: {error}")))?;
    if is_wanted(words) {
        return print_xml_result("crm_resource", words, |doc, root| {
            let at = add(doc, root, "metadata", &[]);
            doc.set_text(at, &text);
        });
    }
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

/// Runs `--validate` for an agent and its options, without a configured resource.
fn validate(args: &Args, words: &[String]) -> Outcome {
    let usage = |text: &str| Err(Problem::usage(text));
    if args.has("resource") {
        return usage("--class, --agent, and --provider cannot be used with -r/--resource");
    }
    let Some(class) = args.value("class") else { return usage("--class is required with --agent") };
    let (agent, provider) = (args.value("agent"), args.value("provider"));
    let Some(agent) = agent.filter(|_| class != "ocf" || provider.is_some()) else {
        return usage("--provider and --agent are required with --class=ocf");
    };
    let name = AgentName::new(class, provider, agent);
    if agents().metadata(&name).is_err() {
        return Err(Problem::usage(format!("{name} is not a known resource agent")));
    }
    let pair = |text: String| text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
    let options: Vec<(String, String)> = args.values("option").into_iter().filter_map(pair).collect();
    let (exit, stderr) = match agents().validate(&name, &options) {
        Validation::Invalid(stderr) => (Exit::NotConfigured, stderr),
        _ => (Exit::Ok, String::new()),
    };
    let (code, message) = (exit as i32, rhapsody_status::words::exit(exit as i32));
    if is_wanted(words) {
        return print_xml_result_with(exit, "crm_resource", words, |doc, root| {
            let head = [("action", "validate"), ("class", class), ("type", agent)];
            let at = add(doc, root, "resource-agent-action", &head);
            if let Some(provider) = provider {
                doc.set_attr(at, "provider", provider);
            }
            add(doc, at, "overrides", &[]);
            let code = code.to_string();
            let values = [
                ("code", code.as_str()),
                ("message", message),
                ("execution_code", "0"),
                ("execution_message", "Done"),
            ];
            add(doc, at, "agent-status", &values);
            if !stderr.is_empty() {
                let command = add(doc, at, "command", &[("code", &code)]);
                let output = add(doc, command, "output", &[("source", "stderr")]);
                doc.set_text(output, &stderr);
            }
        });
    }
    say!("Operation validate ({name}) returned {code} ({message})");
    if !stderr.is_empty() {
        say!("{stderr}");
    }
    match exit {
        Exit::Ok => Ok(exit),
        _ => Err(Problem::new(exit, format!("Error performing operation: {message}"))),
    }
}
