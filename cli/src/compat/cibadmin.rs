//! `cibadmin`: queries and edits the CIB as XML.

use super::args::{Arg, Args, Opt};
use super::attributes;
use super::crm_diff;
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{add, print_xml_result};
use rhapsody_cib::{Cib, Document, Element, digest, xpath};
use rhapsody_text::input::{self, Kind};

const OPTIONS: &[Opt] = &[
    ('\0', "output-as", Arg::Yes),
    ('\0', "output-to", Arg::Yes),
    ('u', "upgrade", Arg::No),
    ('Q', "query", Arg::No),
    ('E', "erase", Arg::No),
    ('B', "bump", Arg::No),
    ('C', "create", Arg::No),
    ('M', "modify", Arg::No),
    ('P', "patch", Arg::No),
    ('R', "replace", Arg::No),
    ('D', "delete", Arg::No),
    ('d', "delete-all", Arg::No),
    ('a', "empty", Arg::No),
    ('5', "md5-sum", Arg::No),
    ('6', "md5-sum-versioned", Arg::No),
    ('f', "force", Arg::No),
    ('t', "timeout", Arg::Yes),
    ('U', "user", Arg::Yes),
    ('s', "sync-call", Arg::No),
    ('l', "local", Arg::No),
    ('c', "allow-create", Arg::No),
    ('\0', "score", Arg::No),
    ('n', "no-children", Arg::No),
    ('X', "xml-text", Arg::Yes),
    ('x', "xml-file", Arg::Yes),
    ('p', "xml-pipe", Arg::No),
    ('o', "scope", Arg::Yes),
    ('\0', "obj_type", Arg::Yes),
    ('A', "xpath", Arg::Yes),
    ('e', "node-path", Arg::No),
    ('N', "node", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

/// The options with which a call is not a query, unless `--query` is given too.
const CHANGE_OPTIONS: &[&str] = &[
    "upgrade",
    "erase",
    "bump",
    "create",
    "modify",
    "patch",
    "replace",
    "delete",
    "delete-all",
    "xml-text",
    "xml-file",
    "xml-pipe",
];

const HELP: &str = "Usage: cibadmin [-Q] [-l] [-o SCOPE | -A XPATH [-e]] [-n]
       cibadmin -C|-M|-R|-D [-o SCOPE] -X XML | -x FILE | -p
       cibadmin -D|--delete-all -A XPATH
       cibadmin -P -x PATCH    cibadmin -B    cibadmin -a    cibadmin -5|-6 -x FILE
       cibadmin -E|-u --force    (an empty configuration; the newest schema)
SCOPE: configuration, nodes, resources, constraints, crm_config, rsc_defaults, op_defaults, acls,
fencing-topology, tags, alerts, status";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    let has = |name: &str| args.has(name);
    if has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    if has("empty") {
        let mut cib = Cib::empty();
        let mut version = cib.version();
        version.epoch = 1;
        cib.set_version(version);
        say!("{}", cib.write(cib.root()).trim_end());
        return Ok(Exit::Ok);
    }
    if has("md5-sum") || has("md5-sum-versioned") {
        return print_digest(&args, words);
    }
    if ["erase", "upgrade", "delete-all"].iter().any(|name| has(name)) && !has("force") {
        let text = "This can destroy the cluster's configuration. Add --force to do it anyway.";
        return Err(Problem::new(Exit::Unsafe, text));
    }
    let mut store = Store::open("cibadmin")?;
    // XML input without a command is a usage error, and must not be treated as a query.
    if has("query") || !CHANGE_OPTIONS.iter().any(|name| has(name)) {
        let text = query(&mut store, &args)?;
        return print_output(words, "output", &text);
    }
    let exit = change(&mut store, &args)?;
    match super::xml::is_wanted(words) {
        true => print_xml_result("cibadmin", words, |_, _| {}),
        false => Ok(exit),
    }
}

/// Prints `text` as the tool's whole output. In XML mode it is wrapped in `element`.
fn print_output(words: &[String], element: &str, text: &str) -> Outcome {
    if super::xml::is_wanted(words) {
        return print_xml_result("cibadmin", words, |doc, root| {
            let at = add(doc, root, element, &[]);
            doc.set_text(at, text);
        });
    }
    say!("{}", text.trim_end());
    Ok(Exit::Ok)
}

fn change(store: &mut Store, args: &Args) -> Outcome {
    let has = |name: &str| args.has(name);
    if has("bump") {
        return store.change(|cib| {
            let mut version = cib.version();
            version.epoch += 1;
            cib.set_version(version);
            Ok(Exit::Ok)
        });
    }
    if has("patch") {
        let text = input_text(args)?;
        return store.change(|cib| {
            let failed = |e| {
                Problem::new(
                    Exit::Error,
                    format!("CIB API call failed: Application of update diff failed: {e}"),
                )
            };
            crm_diff::apply_to(cib, &text).map_err(failed)?;
            Ok(Exit::Ok)
        });
    }
    if has("erase") {
        return store.change(|cib| {
            let empty = Cib::empty();
            for section in [Cib::configuration, Cib::status] {
                let (Some(old), Some(new)) = (section(cib), section(&empty)) else { continue };
                let (root, position) = (cib.root(), cib.position(old));
                cib.remove(old);
                cib.copy_from(root, position, &empty, new);
            }
            Ok(Exit::Ok)
        });
    }
    if has("upgrade") {
        return store.change(|cib| {
            *cib = cib.upgraded().into_owned();
            // pcs upgrades a CIB in order to use newer syntax, and checks that the schema has changed.
            if cib.schema_number().is_some_and(|number| Some(number) < Cib::empty().schema_number()) {
                let root = cib.root();
                cib.set_attr(root, "validate-with", rhapsody_cib::VALIDATE_WITH);
            }
            Ok(Exit::Ok)
        });
    }
    if (has("delete") || has("delete-all")) && has("xpath") {
        return delete_by_path(store, args);
    }
    if ["create", "modify", "replace", "delete"].iter().any(|name| has(name)) {
        return edit(store, args);
    }
    Err(Problem::usage(HELP))
}

fn scope(args: &Args) -> Option<&str> {
    args.value("scope").or(args.value("obj_type"))
}

fn input_text(args: &Args) -> Result<String, Problem> {
    if let Some(text) = args.value("xml-text") {
        return input::stream(text.as_bytes(), Kind::Cib)
            .map_err(|e| Problem::new(Exit::DataError, format!("Couldn't parse the XML: {e}")));
    }
    if let Some(path) = args.value("xml-file") {
        return input::file(path, Kind::Cib)
            .map_err(|e| Problem::new(Exit::NoSuch, format!("Couldn't read input file '{path}': {e}")));
    }
    if args.has("xml-pipe") {
        return input::stdin(Kind::Cib)
            .map_err(|e| Problem::new(Exit::Error, format!("cannot read stdin: {e}")));
    }
    Err(Problem::usage("XML is needed: --xml-text, --xml-file or --xml-pipe"))
}

fn input(args: &Args) -> Result<Document, Problem> {
    Document::parse(&input_text(args)?)
        .map_err(|e| Problem::new(Exit::DataError, format!("Couldn't parse the XML: {e}")))
}

fn print_digest(args: &Args, words: &[String]) -> Outcome {
    let doc = input(args)?;
    let sum = match args.has("md5-sum") {
        true => digest::cib_file_digest(&doc),
        false => digest::cib_digest(&doc),
    };
    if super::xml::is_wanted(words) {
        return print_xml_result("cibadmin", words, |doc, root| {
            add(doc, root, "md5-sum", &[("digest", &sum)]);
        });
    }
    say!("{sum}");
    Ok(Exit::Ok)
}

fn not_found() -> Problem {
    Problem::new(Exit::NoSuch, "CIB API call failed: No such device or address")
}

/// Looks up a section. Returns `None` if `name` is not a section's name, and `Some(None)` if the CIB lacks the section.
fn section(cib: &Cib, name: &str) -> Option<Option<Element>> {
    match name {
        "status" => Some(cib.status()),
        "configuration" => Some(cib.configuration()),
        "nodes" | "resources" | "constraints" | "crm_config" | "rsc_defaults" | "op_defaults" | "acls"
        | "fencing-topology" | "tags" | "alerts" => Some(cib.section(name)),
        _ => None,
    }
}

fn query(store: &mut Store, args: &Args) -> Result<String, Problem> {
    let text = store.text()?;
    let section_name = scope(args).filter(|name| {
        if *name == "all" {
            eprintln!("Invalid value 'all' for '--scope'. Operation will apply to the entire CIB");
        }
        !matches!(*name, "all" | "cib")
    });
    // A query of the whole CIB is the most common one, and needs no parsing.
    if section_name.is_none() && !args.has("xpath") && !args.has("no-children") && !store.is_file() {
        return Ok(text);
    }
    let cib = Cib::parse(&text).map_err(|e| Problem::new(Exit::Config, e.to_string()))?;
    let without_children = args.has("no-children");
    let Some(path) = args.value("xpath") else {
        let element = match section_name {
            Some(name) => {
                let lookup = section(&cib, name);
                if lookup.is_none() {
                    eprintln!("Invalid value '{name}' for '--scope'");
                }
                lookup.flatten().ok_or_else(not_found)?
            }
            None => cib.root(),
        };
        return Ok(to_xml(&cib, element, without_children));
    };
    let selected = xpath::select(&cib, path)
        .map_err(|e| Problem::new(Exit::NoSuch, format!("'{path}' is not understood: {e}")))?;
    if selected.is_empty() {
        return Err(not_found());
    }
    if args.has("node-path") {
        let paths: Vec<String> = selected.into_iter().map(|element| xpath::path_of(&cib, element)).collect();
        return Ok(paths.join("\n"));
    }
    if let [only] = selected.as_slice() {
        return Ok(to_xml(&cib, *only, without_children));
    }
    let mut wrapper = Document::new("xpath-query");
    for element in selected {
        let root = wrapper.root();
        let copy = wrapper.copy_from(root, usize::MAX, &cib, element);
        if without_children {
            wrapper.clear(copy);
        }
    }
    Ok(wrapper.write(wrapper.root()))
}

fn to_xml(cib: &Cib, element: Element, without_children: bool) -> String {
    let mut copy = cib.extract(element);
    let root = copy.root();
    if without_children {
        copy.clear(root);
    }
    copy.write(root)
}

fn delete_by_path(store: &mut Store, args: &Args) -> Outcome {
    let path = args.value("xpath").unwrap_or_default();
    let all = args.has("delete-all");
    store.change(|cib| {
        let selected = xpath::select(cib, path)
            .map_err(|e| Problem::usage(format!("'{path}' is not understood: {e}")))?;
        let root = cib.root();
        let mut selected: Vec<Element> = selected.into_iter().filter(|e| *e != root).collect();
        selected.truncate(if all { usize::MAX } else { 1 });
        // Remove descendants before their ancestors, so that each element still exists when it is removed.
        for element in selected.into_iter().rev() {
            cib.remove(element);
        }
        Ok(Exit::Ok)
    })
}

/// Runs `-C`, `-M`, `-R` or `-D` with XML input.
fn edit(store: &mut Store, args: &Args) -> Outcome {
    let doc = input(args)?;
    let root = doc.root();
    let name = doc.name(root).to_owned();
    let id = doc.attr(root, "id").map(str::to_owned);
    let scope = scope(args).map(str::to_owned);
    store.change(|cib| {
        let existing = target(cib, scope.as_deref(), &name, id.as_deref());
        match existing {
            _ if args.has("delete") => {
                // Delete the element only if it has all attributes of the input.
                let is_match =
                    |e: &Element| doc.attrs(root).all(|(name, value)| cib.attr(*e, name) == Some(value));
                if let Some(element) = existing.filter(is_match) {
                    cib.remove(element);
                }
            }
            Some(element) if args.has("replace") => {
                if element == cib.root() {
                    return replace_all(cib, &doc);
                }
                let parent = cib.parent(element).ok_or_else(not_found)?;
                let position = cib.position(element);
                cib.remove(element);
                cib.copy_from(parent, position, &doc, root);
            }
            Some(element) if args.has("modify") => merge(cib, element, &doc, root, args.has("score")),
            Some(_) => return Err(report_refusal(&doc, Exit::Exists, "File exists")),
            None if args.has("replace") => return Err(not_found()),
            None if section(cib, &name).is_some() => {
                // The input is a section that the CIB lacks.
                let configuration = cib.configuration_mut();
                cib.copy_from(configuration, usize::MAX, &doc, root);
            }
            None if args.has("modify") && !args.has("allow-create") => return Err(not_found()),
            None => {
                let Some(scope) = &scope else {
                    return Err(Problem::new(Exit::Config, "say where it belongs: --scope SECTION"));
                };
                // As in Pacemaker, an element cannot be created in a missing configuration section.
                let section = match scope.as_str() {
                    "status" => cib.status_mut(),
                    name => match section(cib, name) {
                        Some(section) => {
                            section.ok_or_else(|| report_refusal(&doc, Exit::Software, "Invalid argument"))?
                        }
                        None => return Err(not_found()),
                    },
                };
                cib.copy_from(section, usize::MAX, &doc, root);
            }
        }
        Ok(Exit::Ok)
    })
}

/// Replaces the whole CIB, unless the new one has an older version.
fn replace_all(cib: &mut Cib, doc: &Document) -> Outcome {
    let new = Cib::try_from(doc.clone())
        .map_err(|e| Problem::new(Exit::Config, format!("CIB API call failed: {e}")))?;
    if new.version() < cib.version() {
        return Err(Problem::new(
            Exit::Old,
            "CIB API call failed: Update was older than existing configuration",
        ));
    }
    *cib = new;
    Ok(Exit::Ok)
}

/// Prints the `<failed>` document for an element that could not be created, and returns the error.
fn report_refusal(doc: &Document, exit: Exit, reason: &str) -> Problem {
    let root = doc.root();
    let mut failed = Document::new("failed");
    let top = failed.root();
    let id = doc.attr(root, "id").unwrap_or_default();
    let values =
        [("id", id), ("object-type", doc.name(root)), ("operation", "cib_create"), ("reason", reason)];
    let at = add(&mut failed, top, "failed_update", &values);
    failed.copy_from(at, usize::MAX, doc, root);
    say!("{}", failed.write(top).trim_end());
    Problem::new(exit, format!("CIB API call failed: {reason}"))
}

/// Finds the element of the CIB that corresponds to the input's root element.
fn target(cib: &Cib, scope: Option<&str>, name: &str, id: Option<&str>) -> Option<Element> {
    if name == "cib" {
        return Some(cib.root());
    }
    if let Some(found) = section(cib, name) {
        return found;
    }
    let within = match scope.and_then(|scope| section(cib, scope)) {
        Some(found) => found?,
        None => cib.configuration()?,
    };
    // An element without an id, such as `tickets`, occurs only once.
    let is_target = |e: &Element| cib.name(*e) == name && cib.attr(*e, "id") == id;
    let found = cib.descendants(within).find(is_target);
    found.or_else(|| cib.descendants(cib.status().filter(|_| scope.is_none())?).find(is_target))
}

/// Sets the attributes of `from` on `into`, merges the children that have the same name and id, and adds the others.
/// With `increments`, values such as `x++` are increments.
fn merge(cib: &mut Cib, into: Element, doc: &Document, from: Element, increments: bool) {
    for (name, value) in doc.attrs(from) {
        // A version is a number, so `epoch++` cannot be meant literally.
        let increments =
            increments || (into == cib.root() && matches!(name, "admin_epoch" | "epoch" | "num_updates"));
        let incremented = cib
            .attr(into, name)
            .filter(|_| increments)
            .and_then(|old| attributes::incremented(old, name, value));
        cib.set_attr(into, name, incremented.as_deref().unwrap_or(value));
    }
    for child in doc.children(from) {
        let (name, id) = (doc.name(child), doc.attr(child, "id"));
        let existing = cib.children_named(into, name).find(|e| cib.attr(*e, "id") == id);
        match existing {
            Some(element) => merge(cib, element, doc, child, increments),
            None => {
                cib.copy_from(into, usize::MAX, doc, child);
            }
        }
    }
}
