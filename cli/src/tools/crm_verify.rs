//! `crm_verify`: reports the errors and warnings of a configuration.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::{Store, read_input, write_cib_file};
use super::xml;
use rhapsody_cib::{Cib, Element, boolean, duration, nvpair};
use rhapsody_scheduler::Options;
use std::collections::btree_map::{BTreeMap, Entry};
use std::fmt::Display;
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
    let text = read_source(&args)?;
    let cib = Cib::parse(&text).map_err(parse_error)?;
    if let Some(path) = args.value("save-xml") {
        write_cib_file(Path::new(path), &text)?;
    }
    let findings = verify(&cib);
    let is_xml = xml::is_requested(words);
    if !args.has("quiet") && !is_xml {
        crate::commands::cluster::warn_of_misread(&cib);
    }
    if findings.errors.is_empty() && findings.warnings.is_empty() {
        return xml::print_success("crm_verify", words);
    }
    let mut lines = if args.has("verbose") || is_xml { findings.details() } else { Vec::new() };
    if !args.has("quiet") {
        let result = if findings.errors.is_empty() { "may need attention" } else { "invalid" };
        let hint = if args.has("verbose") { "" } else { " (-V may provide more detail)" };
        lines.push(format!("Configuration {result}{hint}"));
    }
    if is_xml {
        return Err(Problem::new(Exit::Config, lines.join("\n")));
    }
    // The lines are printed here, because the text of a `Problem` gets the tool's name as a prefix.
    lines.iter().for_each(|line| eprintln!("{line}"));
    Err(Problem::new(Exit::Config, ""))
}

/// Returns the text of the CIB that the options select.
fn read_source(args: &Args) -> Result<String, Problem> {
    let text = if let Some(path) = args.value("xml-file") {
        read_input(path)
    } else if let Some(text) = args.value("xml-text") {
        Ok(text.to_owned())
    } else if args.has("xml-pipe") {
        read_input("-")
    } else if args.has("live-check") {
        Store::open("crm_verify")?.text()
    } else {
        return Err(Problem::usage("No configuration specified: -L, -x FILE, -X XML or -p"));
    };
    text.map_err(|problem| parse_error(problem.text))
}

fn parse_error(reason: impl Display) -> Problem {
    Problem::new(Exit::Config, format!("Verification failed: Unable to parse CIB XML: {reason}"))
}

fn verify(cib: &Cib) -> Findings {
    let mut findings = Findings::default();
    findings.check_schema(cib);
    findings.check_with_scheduler(cib);
    findings.check_resources(cib);
    findings
}

impl Findings {
    fn details(&self) -> Vec<String> {
        let errors = self.errors.iter().map(|text| format!("error: {text}"));
        errors.chain(self.warnings.iter().map(|text| format!("warning: {text}"))).collect()
    }

    fn check_schema(&mut self, cib: &Cib) {
        if cib.schema().is_none() {
            self.errors.push("It does not say by which schema it is valid (validate-with)".to_owned());
        }
        self.errors.extend(cib.errors().iter().map(ToString::to_string));
    }

    /// Adds the issues that the scheduler reports, and the unclean nodes that it cannot fence.
    fn check_with_scheduler(&mut self, cib: &Cib) {
        let options = Options { now: super::now(), ..Options::default() };
        let outcome = rhapsody_scheduler::schedule(&cib.upgraded(), &options);
        for issue in &outcome.issues {
            let list = if issue.is_error { &mut self.errors } else { &mut self.warnings };
            list.push(issue.text.clone());
        }
        let (config, observed) = (&outcome.model.config, &outcome.model.observed);
        if config.can_fence() && observed.quorate {
            return;
        }
        for node in config.node_indices().filter(|&node| observed[node].is_unclean()) {
            self.warnings.push(format!("Node {} is unclean but cannot be fenced", config[node].name));
        }
    }

    fn check_resources(&mut self, cib: &Cib) {
        for element in cib.resources().into_iter().flat_map(|section| cib.descendants(section)) {
            match cib.name(element) {
                "primitive" => self.errors.extend(duplicate_operation_errors(cib, element)),
                "clone" => self.errors.extend(promotable_clone_errors(cib, element)),
                "nvpair" if cib.attr(element, "value") == Some("#default") => self.warnings.push(format!(
                    "'{}' is set to '#default', which a later release will not support",
                    cib.attr(element, "name").unwrap_or_default()
                )),
                _ => {}
            }
        }
    }
}

/// Returns errors for recurring operations with the same name and interval, because only one of them would run.
fn duplicate_operation_errors(cib: &Cib, primitive: Element) -> Vec<String> {
    let mut first_ids = BTreeMap::new();
    let mut errors = Vec::new();
    for op in cib.children_named(primitive, "operations").flat_map(|list| cib.children_named(list, "op")) {
        let [id, name, interval] =
            ["id", "name", "interval"].map(|name| cib.attr(op, name).unwrap_or_default());
        let Some(interval_ms) = duration::parse_ms(interval).filter(|ms| *ms > 0) else { continue };
        match first_ids.entry((name, interval_ms)) {
            Entry::Vacant(entry) => {
                entry.insert(id);
            }
            Entry::Occupied(first) => errors.push(format!(
                "Operation {id} has the same name and interval as {}; each combination may occur only \
                 once in a resource",
                first.get()
            )),
        }
    }
    errors
}

/// Returns the errors for a promotable clone of a system service, which has no promote action.
fn promotable_clone_errors(cib: &Cib, clone: Element) -> Vec<String> {
    let Some(text) = promotable_service_error(cib, clone) else { return Vec::new() };
    let id = cib.attr(clone, "id").unwrap_or_default();
    vec![text, format!("Ignoring <clone> resource '{id}' because configuration is invalid")]
}

/// Returns the error if the clone is promotable and its primitive is a system service. In a cloned group, only the first
/// member is examined.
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
