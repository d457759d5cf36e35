//! The `crm_resource` commands that list and validate agents, and that list the cluster's built-in options.

use super::TOOL;
use crate::agents::dir::RecordedAgents;
use crate::settings;
use crate::target::file;
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::xml::{self, add, add_agent_stderr, add_text, print_xml_result, print_xml_result_with};
use crate::tools::{fence_metadata, install, option_lists};
use rhapsody_agents_catalog::{AgentName, Described, Validation};
use rhapsody_agents_run::installed::Installed;
use rhapsody_cib::{Document, Element};
use rhapsody_host::Paths;

/// Runs the command if it is one of this module's, and returns `None` otherwise.
pub fn try_run(args: &Args, words: &[String]) -> Option<Outcome> {
    if let Some(kind) = args.value("list-options") {
        Some(list_options(kind, args, words))
    } else if args.has("list-standards") {
        Some(list_standards(words))
    } else if args.has("list-ocf-providers") {
        Some(list_providers(words))
    } else if let Some(agent_type) = args.value("list-ocf-alternatives") {
        Some(list_alternatives(agent_type, words))
    } else if let Some(standard_and_provider) = args.value("list-agents") {
        Some(list_agents(standard_and_provider, words))
    } else if let Some(agent) = args.value("show-metadata") {
        Some(show_metadata(agent, words))
    } else if args.has_any(&["class", "agent", "provider", "option"])
        || (args.has("validate") && !args.has("resource"))
    {
        Some(validate(args, words))
    } else {
        None
    }
}

fn list_options(kind: &str, args: &Args, words: &[String]) -> Outcome {
    let what = match kind {
        "primitive" => Described::PrimitiveMeta,
        "fencing" => Described::FencingDevice,
        _ => {
            let text =
                format!("Error parsing option --list-options: '{kind}' is neither primitive nor fencing");
            return Err(Problem::unparsed(text));
        }
    };
    option_lists::print(TOOL, words, what, args)
}

/// The form of a list of names. The text output has one name on each line.
struct List<'a> {
    /// The XML element around the list.
    element: &'a str,
    attributes: &'a [(&'a str, &'a str)],
    /// The XML element around each name.
    item: &'a str,
    /// The first line of the error for an empty list.
    if_empty: &'a str,
}

impl List<'_> {
    fn print(&self, names: &[String], words: &[String]) -> Outcome {
        if names.is_empty() {
            return Err(Problem::no_such_object(self.if_empty));
        }
        if xml::is_requested(words) {
            return print_xml_result(TOOL, words, |doc, root| {
                let list = add(doc, root, self.element, self.attributes);
                for name in names {
                    add_text(doc, list, self.item, &[], name);
                }
            });
        }
        say!("{}", names.join("\n"));
        Ok(Exit::Ok)
    }
}

fn list_standards(words: &[String]) -> Outcome {
    let list = List { element: "standards", attributes: &[], item: "standard", if_empty: "" };
    list.print(&file::agents().standards(), words)
}

fn list_providers(words: &[String]) -> Outcome {
    let mut names = ocf_providers(None);
    // The original pcs refuses a short agent name such as IPaddr2 if two providers have that agent. So the provider
    // `rhapsody` is hidden from it if `heartbeat` is installed too. Our agents can still be named in full.
    if names.iter().any(|name| name == "heartbeat") && install::serves_original(&Paths::from_env(), "pcs") {
        names.retain(|name| name != "rhapsody");
    }
    let list =
        List { element: "providers", attributes: &[("standard", "ocf")], item: "provider", if_empty: "" };
    list.print(&names, words)
}

fn list_alternatives(agent_type: &str, words: &[String]) -> Outcome {
    let list = List {
        element: "providers",
        attributes: &[("standard", "ocf"), ("agent", agent_type)],
        item: "provider",
        if_empty: &format!("No OCF providers found for {agent_type}"),
    };
    list.print(&ocf_providers(Some(agent_type)), words)
}

/// Returns the providers that have an agent of this type, or by default any agent.
fn ocf_providers(agent_type: Option<&str>) -> Vec<String> {
    let mut providers: Vec<String> = file::agents()
        .installed()
        .into_iter()
        .filter(|name| name.standard == "ocf" && agent_type.is_none_or(|agent_type| name.kind == agent_type))
        .filter_map(|name| name.provider)
        .collect();
    providers.sort_unstable();
    providers.dedup();
    providers
}

fn list_agents(standard_and_provider: &str, words: &[String]) -> Outcome {
    let (standard, provider) = match standard_and_provider.split_once(':') {
        Some((standard, provider)) => (standard, Some(provider)),
        None => (standard_and_provider, None),
    };
    let is_match = |name: &AgentName| {
        name.standard == standard
            && provider.is_none_or(|provider| name.provider.as_deref() == Some(provider))
    };
    let names: Vec<String> =
        file::agents().installed().into_iter().filter(is_match).map(|name| name.kind).collect();
    let mut attributes = vec![("standard", standard)];
    attributes.extend(provider.map(|provider| ("provider", provider)));
    let if_empty = format!("No agents found for {standard_and_provider}");
    List { element: "agents", attributes: &attributes, item: "agent", if_empty: &if_empty }
        .print(&names, words)
}

fn show_metadata(agent: &str, words: &[String]) -> Outcome {
    let name = AgentName::parse(agent)
        .map_err(|_| Problem::no_such_object(format!("'{agent}' is not a valid agent specification")))?;
    let text = match settings::agents_dir() {
        Some(directory) => RecordedAgents::open(directory).metadata_text(&name),
        None => Installed::system().metadata_text(&name),
    };
    let text =
        text.map_err(|error| Problem::no_such_object(format!("Metadata query for {agent} failed: {error}")))?;
    let text = if name.is_stonith() { fence_metadata::with_start_and_stop(text) } else { text };
    xml::print_text(TOOL, words, "metadata", &text)
}

/// The agent that `--class`, `--provider` and `--agent` name.
struct NamedAgent<'a> {
    class: &'a str,
    provider: Option<&'a str>,
    agent_type: &'a str,
}

fn named_agent(args: &Args) -> Result<NamedAgent<'_>, Problem> {
    if args.has("resource") {
        return Err(Problem::usage("--class, --agent, and --provider cannot be used with -r/--resource"));
    }
    let Some(class) = args.value("class") else {
        return Err(Problem::usage("--class is required with --agent"));
    };
    let provider = args.value("provider");
    match args.value("agent") {
        Some(agent_type) if class != "ocf" || provider.is_some() => {
            Ok(NamedAgent { class, provider, agent_type })
        }
        _ => Err(Problem::usage("--provider and --agent are required with --class=ocf")),
    }
}

/// Runs `--validate` for an agent and its options, without a configured resource.
fn validate(args: &Args, words: &[String]) -> Outcome {
    let agent = named_agent(args)?;
    // The success of a validation must not pass for that of a stop.
    if args.has_any(&["force-start", "force-stop", "force-check", "force-promote", "force-demote"]) {
        return Err(Problem::usage(
            "only --validate is implemented with --class; name a configured resource with -r",
        ));
    }
    let name = AgentName::new(agent.class, agent.provider, agent.agent_type);
    if file::agents().metadata(&name).is_err() {
        return Err(Problem::usage(format!("{name} is not a known resource agent")));
    }
    let (exit, stderr) = match file::agents().validate(&name, &args.pairs("option")) {
        Validation::Invalid(stderr) => (Exit::NotConfigured, stderr),
        // An agent that has no `validate-all` action, or could not be run, has not rejected the options.
        Validation::Valid | Validation::Unknown => (Exit::Ok, String::new()),
    };
    if xml::is_requested(words) {
        return print_xml_result_with(exit, TOOL, words, |doc, root| {
            add_validation(doc, root, &agent, exit, &stderr);
        });
    }
    let message = rhapsody_status::words::exit(exit as i32);
    say!("Operation validate ({name}) returned {} ({message})", exit as u8);
    if !stderr.is_empty() {
        say!("{stderr}");
    }
    match exit {
        Exit::Ok => Ok(exit),
        _ => Err(Problem::new(exit, format!("Error performing operation: {message}"))),
    }
}

fn add_validation(doc: &mut Document, root: Element, agent: &NamedAgent, exit: Exit, stderr: &str) {
    let attributes = [("action", "validate"), ("class", agent.class), ("type", agent.agent_type)];
    let action = add(doc, root, "resource-agent-action", &attributes);
    if let Some(provider) = agent.provider {
        doc.set_attr(action, "provider", provider);
    }
    add(doc, action, "overrides", &[]);
    let code = (exit as u8).to_string();
    let status = [
        ("code", code.as_str()),
        ("message", rhapsody_status::words::exit(exit as i32)),
        ("execution_code", "0"),
        ("execution_message", "Done"),
    ];
    add(doc, action, "agent-status", &status);
    if !stderr.is_empty() {
        add_agent_stderr(doc, action, exit, stderr);
    }
}
