//! `rhapsody simulate`: runs our scheduler on a CIB file or on the live CIB, with crm_simulate's options.

mod options;
mod profile;

use crate::commands::status::model;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use options::{Config, Source, USAGE};
use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use rhapsody_status::simulation::{SimulationXml, Text};
use rhapsody_text::input::{self, Kind};
use rhapsody_xml::Document;
use std::io::Read;
use std::path::Path;

/// crm_simulate's warning for a CIB that disables schema validation.
const VALIDATION_DISABLED: &str = "Schema validation of configuration is disabled (support for validate-with set to \
                         \"none\" is deprecated and will be removed in a future release)";

/// Runs crm_simulate's command line.
pub fn run(words: &[String]) -> u8 {
    let config = match options::parse(words) {
        Ok(Some(config)) => config,
        Ok(None) => {
            say!("{USAGE}");
            return 0;
        }
        Err(text) => {
            eprintln!("Error: {text}\nHint: 'rhapsody simulate --help' shows the options there are");
            return 1;
        }
    };
    let completed = match &config.profile {
        Some(profile) => profile::run(profile).map(|()| true),
        None => {
            read(&config.source).and_then(|cib| perform(config, cib, &request("rhapsody simulate", words)))
        }
    };
    match completed {
        Ok(true) => 0,
        Ok(false) => 1,
        Err(failure) => failure.report(),
    }
}

fn request(program: &str, words: &[String]) -> String {
    format!("{program} {}", words.join(" "))
}

/// The entry point when the program is called as `crm_simulate`. Like the original, it refuses an invalid
/// configuration.
pub fn as_tool(words: &[String]) -> Outcome {
    let Some(config) = options::parse(words).map_err(Problem::usage)? else {
        say!("{}", USAGE.replace("rhapsody simulate", "crm_simulate"));
        return Ok(Exit::Ok);
    };
    let failed = |failure: Failure| match failure {
        Failure::Message(text) => Problem::new(Exit::Error, text),
        other => {
            other.report();
            Problem::new(Exit::Error, "")
        }
    };
    if let Some(profile) = &config.profile {
        return profile::run(profile).map(|()| Exit::Ok).map_err(failed);
    }
    let (name, text) = read(&config.source).map_err(failed)?;
    let cib = Cib::parse(&text).map_err(|error| Problem::new(Exit::Config, format!("{name}: {error}")))?;
    let mut errors: Vec<String> = cib.errors().iter().map(ToString::to_string).collect();
    if cib.schema().is_none() {
        errors.push("it does not say by which schema it is valid (validate-with)".to_owned());
    }
    if !errors.is_empty() {
        return Err(Problem::new(Exit::Config, errors.join("\n")));
    }
    let completed = perform(config, (name, text), &request("crm_simulate", words)).map_err(failed)?;
    Ok(if completed { Exit::Ok } else { Exit::Error })
}

/// Runs the simulation and writes its output. Returns false if the transition could not be completed.
fn perform(config: Config, (name, xml): (String, String), line: &str) -> Result<bool, Failure> {
    let named = |e: String| Failure::Message(format!("{name}: {e}"));
    let doc = read_cib(xml).map_err(named)?;
    if doc.attr(doc.root(), "validate-with") == Some("none") {
        eprintln!("{VALIDATION_DISABLED}");
    }
    let request = Request { now: model::now(), ..config.request };
    let (text, simulation) = if config.xml {
        let mut out = SimulationXml::new(line, request.show_scores, request.show_utilization)
            .with(config.show_attrs, config.show_failcounts);
        let simulation = simulate(&doc, &request, &mut out).map_err(named)?;
        (out.finish(), simulation)
    } else {
        let mut out = Text {
            quiet: config.quiet,
            show_scores: request.show_scores,
            show_utilization: request.show_utilization,
            attributes: config.show_attrs,
            failcounts: config.show_failcounts,
            ..Text::default()
        };
        let simulation = simulate(&doc, &request, &mut out).map_err(named)?;
        (out.text, simulation)
    };
    for issue in simulation.issues.iter().filter(|_| config.verbose) {
        let about = issue.id.as_ref().filter(|id| !issue.text.contains(id.as_str()));
        let about = about.map_or(String::new(), |id| format!("'{id}': "));
        let severity = if issue.is_error { "error" } else { "warning" };
        eprintln!("Configuration {severity}: {about}{}", issue.text);
    }
    match &config.to {
        Some(path) => write(path, &text)?,
        None => say_part!("{text}"),
    }
    let as_xml = |doc: &Document| doc.to_xml();
    if let Some(path) = &config.input {
        write(path, &as_xml(simulation.input.as_ref().unwrap_or(&doc)))?;
    }
    if let (Some(path), Some(graph)) = (&config.graph, &simulation.graph) {
        write(path, graph)?;
    }
    if let (Some(path), Some(dot)) = (&config.dot, &simulation.dot) {
        write(path, dot)?;
    }
    if let Some(after) = &simulation.document {
        let in_place = match (&config.source, config.in_place) {
            (Source::File(path), true) => Some(path),
            _ => None,
        };
        for path in config.output.iter().chain(in_place) {
            write(path, &as_xml(after))?;
        }
    }
    Ok(!simulation.is_stuck)
}

/// Returns a name of the source for messages, and the text of the CIB.
fn read(source: &Source) -> Result<(String, String), Failure> {
    match source {
        Source::Live => {
            // Handlers of booth run as hacluster, without a token and perhaps without pcsd.
            if let Ok(text) =
                crate::compat::store::Store::open("crm_simulate").and_then(|mut store| store.text())
            {
                return Ok(("the live CIB".to_owned(), text));
            }
            let (options, _) = Options::parse(Vec::new()).map_err(Failure::Message)?;
            Ok(("the live CIB".to_owned(), model::live_text(&mut Context::new(options))?))
        }
        Source::File(path) => Ok((path.clone(), read_file(path.as_ref()).map_err(Failure::Message)?)),
        Source::Stdin => {
            let name = "standard input";
            let text = unpack(std::io::stdin().lock());
            Ok((name.to_owned(), text.map_err(|e| Failure::Message(format!("cannot read {name}: {e}")))?))
        }
    }
}

/// Reads a CIB file, which may be compressed.
pub fn read_file(path: &Path) -> Result<String, String> {
    let text = std::fs::File::open(path).and_then(unpack);
    text.map_err(|e| format!("cannot read {}: {e}", path.display()))
}

/// Reads text that may be compressed with bzip2, as the saved inputs of transitions are.
fn unpack(mut from: impl Read) -> std::io::Result<String> {
    const BZIP2: &[u8] = b"BZh";
    let mut start = Vec::new();
    from.by_ref().take(BZIP2.len() as u64).read_to_end(&mut start)?;
    let whole = start.as_slice().chain(from);
    match start == BZIP2 {
        true => input::stream(bzip2::read::BzDecoder::new(whole), Kind::Cib),
        false => input::stream(whole, Kind::Cib),
    }
}

fn write(path: &str, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|e| Failure::Message(format!("cannot write {path}: {e}")))
}
