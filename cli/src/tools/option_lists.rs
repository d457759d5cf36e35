//! Prints the cluster's built-in options, for `--list-options` and for the daemons' metadata.

use super::PACEMAKER_VERSION;
use super::args::Args;
use super::exit::{Exit, Outcome};
use super::xml::{self, add, add_text, print_xml_result};
use rhapsody_agents_catalog::{Described, Parameter, builtin};
use rhapsody_cib::{Document, Element};

/// The version of the OCF standard that the metadata follows.
const OCF_VERSION: &str = "1.1";

/// The deprecated options, each with its replacement if it has one. Configurations from before Pacemaker 3.0 use them.
const DEPRECATED: &[(&str, Option<&str>)] = &[
    ("stonith-enabled", Some("fencing-enabled")),
    ("stonith-action", Some("fencing-action")),
    ("fence-reaction", Some("fencing-reaction")),
    ("stonith-timeout", Some("fencing-timeout")),
    ("stonith-watchdog-timeout", Some("fencing-watchdog-timeout")),
    ("stonith-max-attempts", Some("fencing-max-attempts")),
    ("enable-startup-probes", None),
    ("concurrent-fencing", None),
    ("cluster-ipc-limit", None),
    ("stop-removed-resources", None),
    ("stop-orphan-resources", Some("stop-removed-resources")),
    ("cancel-removed-actions", None),
    ("stop-orphan-actions", Some("cancel-removed-actions")),
];

fn is_deprecated(option: &Parameter) -> bool {
    DEPRECATED.iter().any(|(name, _)| *name == option.name)
}

fn replacement(option: &Parameter) -> Option<&'static str> {
    DEPRECATED.iter().find(|(name, _)| *name == option.name).and_then(|(_, replacement)| *replacement)
}

/// Returns the options of one kind, with the types and defaults that the tools list.
pub fn options(what: Described) -> Vec<Parameter> {
    let mut parameters = builtin::described(what).parameters.clone();
    for option in &mut parameters {
        match option.name.as_str() {
            // This limit has no effect, so no default is listed.
            "cluster-ipc-limit" => option.default = None,
            // The defaults of these two depend on the device.
            "pcmk_host_argument" => option.default = None,
            "pcmk_host_check" => {
                option.default = None;
                "select".clone_into(&mut option.kind);
                let methods = ["dynamic-list", "static-list", "status", "none"];
                option.enum_values = Some(methods.map(str::to_owned).to_vec());
            }
            // `--list-options` distinguishes two types of time.
            name if option.kind == "time" => {
                option.kind = if name.ends_with("_timeout") { "timeout" } else { "duration" }.to_owned();
            }
            _ => {}
        }
    }
    parameters
}

/// The name and the descriptions of a list of options.
struct Heading<'a> {
    name: &'a str,
    title: &'a str,
    about: &'a str,
}

fn heading(what: Described) -> Heading<'static> {
    match what {
        Described::ClusterProperties => Heading {
            name: "cluster-options",
            title: "Pacemaker cluster options",
            about: "Options of the whole cluster (crm_config)",
        },
        Described::PrimitiveMeta => Heading {
            name: "primitive-meta",
            title: "Primitive meta-attributes",
            about: "How the cluster treats a resource",
        },
        Described::FencingDevice => Heading {
            name: "fence-attributes",
            title: "Fencing resource common parameters",
            about: "Parameters that every fence device accepts, whatever its agent",
        },
    }
}

/// Runs `--list-options`. The text format includes advanced and deprecated options only with `--all`.
pub fn print(tool: &str, words: &[String], what: Described, args: &Args) -> Outcome {
    let (heading, options) = (heading(what), options(what));
    if xml::is_requested(words) {
        return print_xml_result(tool, words, |doc, root| {
            let agent = add(doc, root, "resource-agent", &[]);
            let parameters = add_header(doc, agent, &heading);
            for option in &options {
                add_listed_option(doc, parameters, option);
            }
        });
    }
    if !args.has("quiet") {
        say!("{}\n\n{}", heading.title, heading.about);
    }
    let (deprecated, current): (Vec<&Parameter>, Vec<&Parameter>) =
        options.iter().partition(|option| is_deprecated(option));
    let (advanced, basic): (Vec<&Parameter>, Vec<&Parameter>) =
        current.into_iter().partition(|option| option.advanced);
    for option in basic {
        print_option(option, "  ");
    }
    if args.has("all") {
        print_section("ADVANCED OPTIONS", &advanced);
        print_section("DEPRECATED OPTIONS (will be removed in a future release)", &deprecated);
    }
    Ok(Exit::Ok)
}

fn print_section(title: &str, options: &[&Parameter]) {
    if !options.is_empty() {
        say!("\n  * {title}:");
    }
    for option in options {
        print_option(option, "    ");
    }
}

fn print_option(option: &Parameter, indent: &str) {
    say!("\n{indent}* {}: {}", option.name, option.shortdesc.as_deref().unwrap_or_default());
    let generated = if option.generated { " (generated by Pacemaker)" } else { "" };
    let values = match (&option.enum_values, &option.default) {
        (Some(values), default) => {
            let mark = |value: &String| if Some(value) == default.as_ref() { " (default)" } else { "" };
            let values: Vec<String> =
                values.iter().map(|value| format!("\"{value}\"{}", mark(value))).collect();
            values.join(", ")
        }
        (None, Some(default)) => format!("{} (default: \"{default}\")", option.kind),
        (None, None) => format!("{} (no default)", option.kind),
    };
    say!("{indent}  * Possible values{generated}: {values}");
}

/// Returns OCF metadata for a daemon that has these `options`.
pub fn metadata(daemon: &str, about: &str, options: &[Parameter]) -> Document {
    let mut doc = Document::new("resource-agent");
    let root = doc.root();
    let parameters = add_header(&mut doc, root, &Heading { name: daemon, title: about, about });
    for option in options {
        let parameter = add(&mut doc, parameters, "parameter", &[("name", &option.name)]);
        add_description(&mut doc, parameter, option, basic_type(&option.kind));
    }
    doc
}

/// Converts a type of `--list-options` to the smaller set of types that the daemons' metadata uses.
fn basic_type(kind: &str) -> &str {
    match kind {
        "duration" | "timeout" => "time",
        "score" | "nonnegative_integer" | "port" => "integer",
        "version" => "string",
        other => other,
    }
}

/// Gives a `resource-agent` element its name, versions and descriptions, and returns its new `parameters` element.
fn add_header(doc: &mut Document, agent: Element, heading: &Heading) -> Element {
    doc.set_attr(agent, "name", heading.name);
    doc.set_attr(agent, "version", PACEMAKER_VERSION);
    add_text(doc, agent, "version", &[], OCF_VERSION);
    add_text(doc, agent, "longdesc", &[("lang", "en")], heading.about);
    add_text(doc, agent, "shortdesc", &[("lang", "en")], heading.title);
    add(doc, agent, "parameters", &[])
}

/// Adds an option to the XML of `--list-options`, which also marks advanced, generated and deprecated options.
fn add_listed_option(doc: &mut Document, parameters: Element, option: &Parameter) {
    let parameter = add(doc, parameters, "parameter", &[("name", &option.name)]);
    doc.set_attr(parameter, "advanced", if option.advanced { "1" } else { "0" });
    doc.set_attr(parameter, "generated", if option.generated { "1" } else { "0" });
    if is_deprecated(option) {
        let deprecated = add(doc, parameter, "deprecated", &[]);
        if let Some(name) = replacement(option) {
            add(doc, deprecated, "replaced-with", &[("name", name)]);
        }
    }
    add_description(doc, parameter, option, &option.kind);
}

/// Adds the descriptions, the type, the default and the allowed values to a `parameter` element.
fn add_description(doc: &mut Document, parameter: Element, option: &Parameter, kind: &str) {
    for name in ["longdesc", "shortdesc"] {
        add_text(doc, parameter, name, &[("lang", "en")], option.shortdesc.as_deref().unwrap_or_default());
    }
    let content = add(doc, parameter, "content", &[("type", kind)]);
    if let Some(default) = &option.default {
        doc.set_attr(content, "default", default);
    }
    for value in option.enum_values.iter().flatten() {
        add(doc, content, "option", &[("value", value)]);
    }
}
