//! `crm_verify`: reports the errors and warnings of a configuration.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::{Store, read_input, replace};
use super::xml::print_xml_result;
use rhapsody_cib::{Cib, Element, boolean, duration, nvpair};
use rhapsody_scheduler::Options;
use std::path::Path;

const OPTIONS: &[Opt] = &[
    ('L', "live-check", Arg::No),
    ('x', "xml-file", Arg::Yes),
    ('X', "xml-text", Arg::Yes),
    ('p', "xml-pipe", Arg::No),
    ('S', "save-xml", Arg::Yes),
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('q', "quiet", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: crm_verify -L | -x FILE | -X XML | -p  [-S FILE] [-V | -q]";

/// The problems of a configuration. Warnings alone also make the tool fail.
#[derive(Default)]
struct Findings {
    errors: Vec<String>,
    warnings: Vec<String>,
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let text = match (args.value("xml-file"), args.value("xml-text")) {
        (Some(path), _) => read_input(path),
        (None, Some(text)) => Ok(text.to_owned()),
        _ if args.has("xml-pipe") => read_input("-"),
        _ if args.has("live-check") => Store::open("crm_verify")?.text(),
        _ => return Err(Problem::usage("No configuration specified: -L, -x FILE, -X XML or -p")),
    };
    let invalid = |text: String| {
        Problem::new(Exit::Config, format!("Verification failed: Unable to parse CIB XML: {text}"))
    };
    let text = text.map_err(|problem| invalid(problem.text))?;
    let cib = Cib::parse(&text).map_err(|error| invalid(error.to_string()))?;
    if let Some(path) = args.value("save-xml") {
        replace(Path::new(path), &text)?;
    }
    let problems = findings(&cib);
    if !args.has("quiet") && !super::xml::is_wanted(words) {
        crate::commands::cluster::warn_of_misread(&cib);
    }
    if problems.errors.is_empty() && problems.warnings.is_empty() {
        return match super::xml::is_wanted(words) {
            true => print_xml_result("crm_verify", words, |_, _| {}),
            false => Ok(Exit::Ok),
        };
    }
    let (verbose, xml) = (args.has("verbose"), super::xml::is_wanted(words));
    let mut lines = Vec::new();
    if verbose || xml {
        lines.extend(problems.errors.iter().map(|text| format!("error: {text}")));
        lines.extend(problems.warnings.iter().map(|text| format!("warning: {text}")));
    }
    if !args.has("quiet") {
        let result = if problems.errors.is_empty() { "may need attention" } else { "invalid" };
        let hint = if verbose { "" } else { " (-V may provide more detail)" };
        lines.push(format!("Configuration {result}{hint}"));
    }
    if xml {
        return Err(Problem::new(Exit::Config, lines.join("\n")));
    }
    lines.iter().for_each(|line| eprintln!("{line}"));
    Err(Problem::new(Exit::Config, ""))
}

fn findings(cib: &Cib) -> Findings {
    let mut problems = Findings::default();
    if cib.schema().is_none() {
        problems.errors.push("It does not say by which schema it is valid (validate-with)".to_owned());
    }
    problems.errors.extend(cib.errors().iter().map(ToString::to_string));
    let outcome =
        rhapsody_scheduler::schedule(&cib.upgraded(), &Options { now: super::now(), ..Options::default() });
    let (config, observed) = (&outcome.model.config, &outcome.model.observed);
    for issue in &outcome.issues {
        let list = if issue.is_error { &mut problems.errors } else { &mut problems.warnings };
        list.push(issue.text.clone());
    }
    let can_fence = config.can_fence() && observed.quorate;
    let unfenceable = config.node_indices().filter(|&node| observed[node].is_unclean() && !can_fence);
    problems.warnings.extend(
        unfenceable.map(|node| format!("Node {} is unclean but cannot be fenced", config[node].name)),
    );
    for e in cib.resources().into_iter().flat_map(|all| cib.descendants(all)) {
        match cib.name(e) {
            "primitive" => problems.errors.extend(duplicate_operations(cib, e)),
            "clone" => problems.errors.extend(not_promotable(cib, e)),
            "nvpair" if cib.attr(e, "value") == Some("#default") => problems.warnings.push(format!(
                "'{}' is set to '#default', which will mean nothing in a later release",
                cib.attr(e, "name").unwrap_or_default()
            )),
            _ => {}
        }
    }
    problems
}

/// Reports recurring operations with the same name and interval, because only one of them would run.
fn duplicate_operations(cib: &Cib, primitive: Element) -> Vec<String> {
    let mut seen: Vec<(&str, u64, &str)> = Vec::new();
    let mut problems = Vec::new();
    let operations =
        cib.children_named(primitive, "operations").flat_map(|all| cib.children_named(all, "op"));
    for op in operations {
        let text = |name| cib.attr(op, name).unwrap_or_default();
        let interval = duration::parse_ms(text("interval")).unwrap_or(0);
        if interval == 0 {
            continue;
        }
        match seen
            .iter()
            .find(|(name, other_interval, _)| *name == text("name") && *other_interval == interval)
        {
            Some((.., first)) => problems.push(format!(
                "Operation {} has the same name and interval as {first}; each combination may occur only \
                 once in a resource",
                text("id")
            )),
            None => seen.push((text("name"), interval, text("id"))),
        }
    }
    problems
}

/// Reports a promotable clone of a system service, which has no promote action.
fn not_promotable(cib: &Cib, clone: Element) -> Vec<String> {
    let Some(text) = promotable_service_error(cib, clone) else { return Vec::new() };
    let id = cib.attr(clone, "id").unwrap_or_default();
    vec![text, format!("Ignoring <clone> resource '{id}' because configuration is invalid")]
}

fn promotable_service_error(cib: &Cib, clone: Element) -> Option<String> {
    let promotable = nvpair::value(cib, clone, "meta_attributes", "promotable").and_then(boolean::parse);
    let primitive = cib.children(clone).find_map(|e| match cib.name(e) {
        "primitive" => Some(e),
        "group" => cib.child(e, "primitive"),
        _ => None,
    })?;
    let class = cib.attr(primitive, "class").filter(|class| !matches!(*class, "ocf" | "stonith"))?;
    (promotable == Some(true)).then(|| {
        let id = cib.attr(primitive, "id").unwrap_or_default();
        format!("Resource {id}:0 cannot be promotable: {class} agents have no promote action")
    })
}
