//! `crm_attribute`: queries and changes cluster options and node attributes.

use super::args::{Arg, Args, Opt};
use super::attrd_updater;
use super::attributes::{self, Found, Place};
use super::exit::{Exit, Outcome, Problem};
use super::option_lists;
use super::store::{Store, unexpected};
use super::xml::{add, answer};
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
    place: Place,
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
    fn find(&self, cib: &rhapsody_cib::Cib) -> Vec<Found> {
        let mut found =
            attributes::find(cib, &self.place, self.set.as_deref(), &|name| self.matches_name(name));
        found.retain(|one| self.id.as_ref().is_none_or(|id| *id == one.id));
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
    let place = place(&args, &mut store)?;
    let name = name(&args)?;
    let pattern = args
        .value("pattern")
        .map(|text| {
            Regex::new(text).map_err(|e| Problem::usage(format!("'{text}' is not a valid pattern: {e}")))
        })
        .transpose()?;
    let selection = Selection {
        place,
        name,
        pattern,
        set: args.value("set-name").map(str::to_owned),
        id: args.value("id").or(args.value("attr-id")).map(str::to_owned),
        default: args.value("default").map(str::to_owned),
        quiet: args.has("quiet") || args.has("Quiet"),
        xml: args.value("output-as") == Some("xml"),
    };
    if let Some(value) = args.value("update").or(args.value("attr-value")) {
        let failed = |problem: Problem| match (problem.exit, selection.place.scope(), &selection.name) {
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
        return done(&selection, words);
    }
    if args.has("delete") || args.has("delete-attr") {
        delete(&mut store, &selection)?;
        return done(&selection, words);
    }
    query(&mut store, &selection, words)
}

fn done(selection: &Selection, words: &[String]) -> Outcome {
    if selection.xml { answer("crm_attribute", words, |_, _| {}) } else { Ok(Exit::Ok) }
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

fn place(args: &Args, store: &mut Store) -> Result<Place, Problem> {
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
        Some("crm_config") => return Ok(Place::Options("crm_config")),
        Some("rsc_defaults") => return Ok(Place::Options("rsc_defaults")),
        Some("op_defaults") => return Ok(Place::Options("op_defaults")),
        Some("tickets") => return Err(Problem::not_there_yet("-t tickets")),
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
    let of_node = named.is_some()
        || section.is_some()
        || transient.is_some()
        || utilization
        || args.has("promotion")
        || args.has("pattern");
    if !of_node {
        return Ok(Place::Options("crm_config"));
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
        true => Place::Transient { node },
        false => Place::Node { node, utilization },
    })
}

fn needed_name(selection: &Selection) -> Result<&str, Problem> {
    selection.name.as_deref().ok_or_else(|| Problem::usage("the name of the attribute is needed (-n NAME)"))
}

/// Runs `change` for each attribute that matches the pattern.
fn for_each_match(
    store: &mut Store,
    selection: &Selection,
    change: impl Fn(&mut Store, &Selection) -> Outcome,
) -> Outcome {
    let cib = store.cib()?;
    check_node(&cib, &selection.place)?;
    // Names that begin with `#` are internal to the cluster.
    for found in selection.find(&cib).into_iter().filter(|found| !found.name.starts_with('#')) {
        change(store, &Selection { name: Some(found.name), pattern: None, ..selection.clone() })?;
    }
    Ok(Exit::Ok)
}

fn update(store: &mut Store, selection: &Selection, value: &str) -> Outcome {
    if selection.pattern.is_some() {
        return for_each_match(store, selection, |store, one| update(store, one, value));
    }
    let name = needed_name(selection)?;
    if let Place::Transient { node } = &selection.place
        && !store.is_file()
    {
        let request = Request::SetAttribute {
            node: Some(node.clone()),
            name: name.to_owned(),
            value: Some(attrd_updater::expanded(store, name, node, value)?),
            dampen_ms: None,
        };
        store.request(request)?;
        return Ok(Exit::Ok);
    }
    let set = selection.set.as_deref();
    if selection.id.is_none() {
        let cib = store.cib()?;
        let found = selection.find(&cib);
        if found.len() > 1 {
            if !selection.xml {
                say!("Multiple attributes match name={name}");
                found.iter().for_each(|one| say!("  Value: {} \t(id={})", one.value, one.id));
            }
            let text = "Several attributes match; select one by its 'id' with --attr-id";
            return Err(Problem::new(Exit::Multiple, text));
        }
    }
    let change = |cib: &mut rhapsody_cib::Cib| -> Result<(), Problem> {
        match (&selection.id, selection.find(cib).first()) {
            (Some(_), Some(found)) => cib.set_attr(found.element, "value", value),
            (id, _) => {
                attributes::set(cib, &selection.place, set, name, value)?;
                let made = attributes::find(cib, &selection.place, set, &|other| other == name);
                if let (Some(id), Some(made)) = (id, made.first()) {
                    cib.set_attr(made.element, "id", id);
                }
            }
        }
        Ok(())
    };
    match selection.place {
        Place::Transient { .. } => store.change_status(change)?,
        _ => store.change(change)?,
    }
    Ok(Exit::Ok)
}

fn delete(store: &mut Store, selection: &Selection) -> Outcome {
    if selection.pattern.is_some() && matches!(selection.place, Place::Transient { .. }) && !store.is_file() {
        return for_each_match(store, selection, delete);
    }
    if let (Place::Transient { node }, Some(name), None) =
        (&selection.place, &selection.name, &selection.pattern)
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
        needed_name(selection)?;
    }
    let cib = store.cib()?;
    check_node(&cib, &selection.place)?;
    let mut found = selection.find(&cib);
    if selection.pattern.is_none() {
        found.truncate(1);
    }
    if found.is_empty() {
        // Deleting a missing attribute succeeds.
        return Ok(Exit::Ok);
    }
    let remove = |cib: &mut rhapsody_cib::Cib| -> Result<(), Problem> {
        for one in selection.find(cib).iter().filter(|one| found.iter().any(|known| known.id == one.id)) {
            cib.remove(one.element);
        }
        Ok(())
    };
    match selection.place {
        Place::Transient { .. } => store.change_status(remove)?,
        _ => store.change(remove)?,
    }
    let what = if matches!(selection.place, Place::Options(_)) { "option" } else { "attribute" };
    let set = selection.set.as_ref().map(|set| format!(" set={set}")).unwrap_or_default();
    for Found { id, name, .. } in found.iter().filter(|_| !selection.xml) {
        say!("Deleted {} {what}: id={id}{set} name={name}", selection.place.scope());
    }
    Ok(Exit::Ok)
}

fn check_node(cib: &rhapsody_cib::Cib, place: &Place) -> Result<(), Problem> {
    match place {
        Place::Node { node, .. } | Place::Transient { node } => attributes::node_id(cib, node).map(|_| ()),
        Place::Options(_) => Ok(()),
    }
}

fn query(store: &mut Store, selection: &Selection, words: &[String]) -> Outcome {
    let mut found = current(store, selection)?;
    if found.is_empty()
        && let Some(default) = &selection.default
    {
        let name = selection.name.clone().unwrap_or_default();
        found.push((name, default.clone()));
    }
    if found.is_empty() {
        return Err(Problem::no_such_attribute());
    }
    let scope = selection.place.scope();
    if selection.xml {
        return answer("crm_attribute", words, |doc, root| {
            for (name, value) in &found {
                add(doc, root, "attribute", &[("name", name), ("value", value), ("scope", scope)]);
            }
        });
    }
    for (name, value) in &found {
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
fn current(store: &mut Store, selection: &Selection) -> Result<Vec<(String, String)>, Problem> {
    if let (Place::Transient { node }, Some(name), None) =
        (&selection.place, &selection.name, &selection.pattern)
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
    check_node(&cib, &selection.place)?;
    let found = selection.find(&cib);
    Ok(found.into_iter().map(|Found { name, value, .. }| (name, value)).collect())
}
