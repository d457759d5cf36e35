//! `crm_attribute`: queries and changes cluster options and node attributes.

use super::args::{Arg, Args, Opt};
use super::attrd_updater;
use super::attributes::{self, Attribute, Location};
use super::exit::{Exit, Outcome, Problem};
use super::option_lists;
use super::store::{Store, unexpected};
use super::xml::{add, print_xml_result};
use regex::Regex;
use rhapsody_agents_catalog::Described;
use rhapsody_api::core::{Request, Response};

const OPTIONS: &[Opt] = &[
    ('\0', "output-as", Arg::Yes),
    ('\0', "output-to", Arg::Yes),
    ('L', "list-options", Arg::Yes),
    ('\0', "all", Arg::No),
    ('\0', "score", Arg::No),
    ('i', "id", Arg::Yes),
    ('\0', "attr-id", Arg::Yes),
    ('n', "name", Arg::Yes),
    ('\0', "attr-name", Arg::Yes),
    ('P', "pattern", Arg::Yes),
    ('p', "promotion", Arg::Maybe),
    ('s', "set-name", Arg::Yes),
    ('D', "delete", Arg::No),
    ('\0', "delete-attr", Arg::No),
    ('G', "query", Arg::No),
    ('\0', "get-value", Arg::No),
    ('v', "update", Arg::Yes),
    ('\0', "attr-value", Arg::Yes),
    ('d', "default", Arg::Yes),
    ('l', "lifetime", Arg::Yes),
    ('N', "node", Arg::Yes),
    ('U', "uname", Arg::Yes),
    ('t', "type", Arg::Yes),
    ('z', "utilization", Arg::No),
    ('V', "verbose", Arg::No),
    ('q', "quiet", Arg::No),
    ('Q', "Quiet", Arg::No),
    ('!', "inhibit-policy-engine", Arg::No),
    ('h', "help", Arg::No),
    ('?', "help-all", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str =
    "Usage: crm_attribute [-N NODE] [-l reboot|forever] [-t SECTION] [-p [RESOURCE]] [-z] [-s SET]
       -n NAME | -P PATTERN  -G | -v VALUE | -D  [-i ID] [-d DEFAULT] [-q] [--output-as=text|xml]
       --list-options=cluster [--all]
Query and change cluster options and node attributes.
SECTION: crm_config, rsc_defaults, op_defaults, nodes, status";

/// The attributes that the command line selects, and the output options.
#[derive(Clone)]
struct Selection {
    location: Location,
    name: Option<String>,
    pattern: Option<Regex>,
    set: Option<String>,
    /// The id of the one attribute to select or create.
    id: Option<String>,
    default: Option<String>,
    quiet: bool,
    xml: bool,
}

impl Selection {
    fn matches_name(&self, name: &str) -> bool {
        match (&self.pattern, &self.name) {
            (Some(pattern), _) => pattern.is_match(name),
            (None, Some(wanted)) => wanted == name,
            (None, None) => true,
        }
    }

    /// Returns the selected attributes that exist in `cib`.
    fn find(&self, cib: &rhapsody_cib::Cib) -> Vec<Attribute> {
        let mut found =
            attributes::find(cib, &self.location, self.set.as_deref(), &|name| self.matches_name(name));
        found.retain(|attribute| self.id.as_ref().is_none_or(|id| *id == attribute.id));
        found
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") || args.has("help-all") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    if let Some(kind) = args.value("list-options") {
        if kind != "cluster" {
            let text = format!("Invalid --list-options value '{kind}'. Allowed values: cluster");
            return Err(Problem::usage(text));
        }
        return option_lists::print("crm_attribute", words, Described::ClusterProperties, args.has("all"));
    }
    let mut store = Store::open("crm_attribute")?;
    let location = location(&args, &mut store)?;
    let name = name(&args)?;
    let pattern = args
        .value("pattern")
        .map(|text| {
            Regex::new(text).map_err(|e| Problem::usage(format!("'{text}' is not a valid pattern: {e}")))
        })
        .transpose()?;
    let selection = Selection {
        location,
        name,
        pattern,
        set: args.value("set-name").map(str::to_owned),
        id: args.value("id").or(args.value("attr-id")).map(str::to_owned),
        default: args.value("default").map(str::to_owned),
        quiet: args.has("quiet") || args.has("Quiet"),
        xml: args.value("output-as") == Some("xml"),
    };
    if let Some(value) = args.value("update").or(args.value("attr-value")) {
        let failed = |problem: Problem| match (problem.exit, selection.location.scope(), &selection.name) {
            (Exit::Privilege, section, Some(name)) => {
                let set = selection.set.as_deref().unwrap_or("<null>");
                let text = &problem.text;
                Problem::new(
                    problem.exit,
                    format!("Error setting {name}={value} (section={section}, set={set}): {text}"),
                )
            }
            _ => problem,
        };
        update(&mut store, &selection, value).map_err(failed)?;
        return print_success(&selection, words);
    }
    if args.has("delete") || args.has("delete-attr") {
        delete(&mut store, &selection)?;
        return print_success(&selection, words);
    }
    query(&mut store, &selection, words)
}

fn print_success(selection: &Selection, words: &[String]) -> Outcome {
    if selection.xml { print_xml_result("crm_attribute", words, |_, _| {}) } else { Ok(Exit::Ok) }
}

/// Returns the resource of a promotion score: the named one, or the one whose agent is calling.
fn promoted_resource(args: &Args) -> Result<String, Problem> {
    let given = args.value("promotion").filter(|resource| !resource.is_empty()).map(str::to_owned);
    let resource = given.or_else(|| std::env::var("OCF_RESOURCE_INSTANCE").ok()).filter(|r| !r.is_empty());
    // An instance number stays in the name. Only instances of a unique clone have one, and each has its own score.
    resource.ok_or_else(|| Problem::usage("-p/--promotion needs a resource id, unless an OCF agent calls it"))
}

fn name(args: &Args) -> Result<Option<String>, Problem> {
    if args.has("promotion") {
        return Ok(Some(format!("master-{}", promoted_resource(args)?)));
    }
    Ok(args.value("name").or(args.value("attr-name")).map(str::to_owned))
}

/// Works out from `--type`, `--lifetime`, `--node` and the other options which attributes are meant.
fn location(args: &Args, store: &mut Store) -> Result<Location, Problem> {
    let utilization = args.has("utilization");
    let transient = match args.value("lifetime") {
        Some("reboot" | "status") => Some(true),
        Some("forever" | "nodes") => Some(false),
        Some(other) => {
            let text = format!("'{other}' is not a valid lifetime, use 'reboot' or 'forever'");
            return Err(Problem::new(Exit::Protocol, text));
        }
        None => None,
    };
    let section = match args.value("type") {
        Some("reboot") => Some("status"),
        Some("forever") => Some("nodes"),
        other => other,
    };
    match section {
        Some("crm_config") => return Ok(Location::Options("crm_config")),
        Some("rsc_defaults") => return Ok(Location::Options("rsc_defaults")),
        Some("op_defaults") => return Ok(Location::Options("op_defaults")),
        Some("tickets") => return Err(Problem::unimplemented("-t tickets")),
        Some("nodes" | "status") | None => {}
        Some(other) => {
            let text = format!(
                "'{other}' is not a valid section, use crm_config, rsc_defaults, op_defaults, nodes or \
                 status"
            );
            return Err(Problem::new(Exit::NoSuch, text));
        }
    }
    let named = args.value("node").or(args.value("uname"));
    let is_node_attribute = named.is_some()
        || section.is_some()
        || transient.is_some()
        || utilization
        || args.has("promotion")
        || args.has("pattern");
    if !is_node_attribute {
        return Ok(Location::Options("crm_config"));
    }
    let node = match named {
        Some(node) if !node.is_empty() && node != "localhost" && node != "auto" => node.to_owned(),
        _ => store.local_node()?,
    };
    let transient = match section {
        Some("status") => true,
        Some(_) => transient.unwrap_or(false),
        None => transient.unwrap_or(args.has("promotion")),
    };
    Ok(match transient && !utilization {
        true => Location::Transient { node },
        false => Location::Node { node, utilization },
    })
}

fn required_name(selection: &Selection) -> Result<&str, Problem> {
    selection.name.as_deref().ok_or_else(|| Problem::usage("the name of the attribute is needed (-n NAME)"))
}

/// Runs `change` for each attribute that matches the pattern.
fn for_each_match(
    store: &mut Store,
    selection: &Selection,
    change: impl Fn(&mut Store, &Selection) -> Outcome,
) -> Outcome {
    let cib = store.cib()?;
    check_node(&cib, &selection.location)?;
    // Names that begin with `#` are internal to the cluster.
    for found in selection.find(&cib).into_iter().filter(|found| !found.name.starts_with('#')) {
        change(store, &Selection { name: Some(found.name), pattern: None, ..selection.clone() })?;
    }
    Ok(Exit::Ok)
}

fn update(store: &mut Store, selection: &Selection, value: &str) -> Outcome {
    if selection.pattern.is_some() {
        return for_each_match(store, selection, |store, attribute| update(store, attribute, value));
    }
    let name = required_name(selection)?;
    if let Location::Transient { node } = &selection.location
        && !store.is_file()
    {
        let request = Request::SetAttribute {
            node: Some(node.clone()),
            name: name.to_owned(),
            value: Some(attrd_updater::resolve_value(store, name, node, value)?),
            dampen_ms: None,
        };
        store.request(request)?;
        return Ok(Exit::Ok);
    }
    let set = selection.set.as_deref();
    if selection.id.is_none() {
        let cib = store.cib()?;
        let matching = selection.find(&cib);
        if matching.len() > 1 {
            if !selection.xml {
                say!("Multiple attributes match name={name}");
                matching
                    .iter()
                    .for_each(|attribute| say!("  Value: {} \t(id={})", attribute.value, attribute.id));
            }
            let text = "Several attributes match; select one by its 'id' with --attr-id";
            return Err(Problem::new(Exit::Multiple, text));
        }
    }
    let change = |cib: &mut rhapsody_cib::Cib| -> Result<(), Problem> {
        match (&selection.id, selection.find(cib).first()) {
            (Some(_), Some(matching)) => cib.set_attr(matching.element, "value", value),
            (id, _) => {
                attributes::set(cib, &selection.location, set, name, value)?;
                let created = attributes::find(cib, &selection.location, set, &|other| other == name);
                if let (Some(id), Some(created)) = (id, created.first()) {
                    cib.set_attr(created.element, "id", id);
                }
            }
        }
        Ok(())
    };
    match selection.location {
        Location::Transient { .. } => store.change_status(change)?,
        _ => store.change(change)?,
    }
    Ok(Exit::Ok)
}

fn delete(store: &mut Store, selection: &Selection) -> Outcome {
    if selection.pattern.is_some()
        && matches!(selection.location, Location::Transient { .. })
        && !store.is_file()
    {
        return for_each_match(store, selection, delete);
    }
    if let (Location::Transient { node }, Some(name), None) =
        (&selection.location, &selection.name, &selection.pattern)
        && !store.is_file()
    {
        let request = Request::SetAttribute {
            node: Some(node.clone()),
            name: name.clone(),
            value: None,
            dampen_ms: None,
        };
        store.request(request)?;
        return Ok(Exit::Ok);
    }
    if selection.pattern.is_none() {
        required_name(selection)?;
    }
    let cib = store.cib()?;
    check_node(&cib, &selection.location)?;
    let mut matching = selection.find(&cib);
    if selection.pattern.is_none() {
        matching.truncate(1);
    }
    if matching.is_empty() {
        // Deleting a missing attribute succeeds.
        return Ok(Exit::Ok);
    }
    let remove = |cib: &mut rhapsody_cib::Cib| -> Result<(), Problem> {
        for attribute in selection
            .find(cib)
            .iter()
            .filter(|attribute| matching.iter().any(|other| other.id == attribute.id))
        {
            cib.remove(attribute.element);
        }
        Ok(())
    };
    match selection.location {
        Location::Transient { .. } => store.change_status(remove)?,
        _ => store.change(remove)?,
    }
    let what = if matches!(selection.location, Location::Options(_)) { "option" } else { "attribute" };
    let set = selection.set.as_ref().map(|set| format!(" set={set}")).unwrap_or_default();
    for Attribute { id, name, .. } in matching.iter().filter(|_| !selection.xml) {
        say!("Deleted {} {what}: id={id}{set} name={name}", selection.location.scope());
    }
    Ok(Exit::Ok)
}

fn check_node(cib: &rhapsody_cib::Cib, location: &Location) -> Result<(), Problem> {
    match location {
        Location::Node { node, .. } | Location::Transient { node } => {
            attributes::node_id(cib, node).map(|_| ())
        }
        Location::Options(_) => Ok(()),
    }
}

fn query(store: &mut Store, selection: &Selection, words: &[String]) -> Outcome {
    let mut values = current_values(store, selection)?;
    if values.is_empty()
        && let Some(default) = &selection.default
    {
        let name = selection.name.clone().unwrap_or_default();
        values.push((name, default.clone()));
    }
    if values.is_empty() {
        return Err(Problem::no_such_attribute());
    }
    let scope = selection.location.scope();
    if selection.xml {
        return print_xml_result("crm_attribute", words, |doc, root| {
            for (name, value) in &values {
                add(doc, root, "attribute", &[("name", name), ("value", value), ("scope", scope)]);
            }
        });
    }
    for (name, value) in &values {
        if selection.quiet {
            say!("{value}");
        } else {
            say!("scope={scope} name={name} value={value}");
        }
    }
    Ok(Exit::Ok)
}

/// Returns the selected names and values. A live node's transient attribute is requested from the engine, because a
/// value that was just set may not be in the CIB yet.
fn current_values(store: &mut Store, selection: &Selection) -> Result<Vec<(String, String)>, Problem> {
    if let (Location::Transient { node }, Some(name), None) =
        (&selection.location, &selection.name, &selection.pattern)
        && !store.is_file()
    {
        let request = Request::GetAttribute { name: name.clone(), node: Some(node.clone()) };
        return match store.request(request)? {
            Response::Attributes { values } => Ok(values
                .into_iter()
                .filter(|v| v.node == *node)
                .filter_map(|v| Some((v.name, v.value?)))
                .collect()),
            other => Err(unexpected(&other)),
        };
    }
    let cib = store.cib()?;
    check_node(&cib, &selection.location)?;
    let found = selection.find(&cib);
    Ok(found.into_iter().map(|Attribute { name, value, .. }| (name, value)).collect())
}
