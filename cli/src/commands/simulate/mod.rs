//! `rhapsody simulate`: runs our scheduler on a CIB file or on the live CIB, with crm_simulate's options.

mod heap;
mod options;
mod profile;
mod source;

pub use source::read_file;

use crate::Done;
use crate::client::Remote;
use crate::commands::status::model;
use crate::failure::Failure;
use crate::tools::exit::{Exit, Outcome, Problem};
use options::{Config, Format, USAGE};
use rhapsody_cib::Cib;
use rhapsody_scheduler::Issue;
use rhapsody_scheduler::simulate::{Answer as Simulation, read_cib, simulate};
use rhapsody_status::simulation::{SimulationXml, Text};
use rhapsody_xml::Document;
use source::Source;

/// crm_simulate's warning for a CIB that disables schema validation.
const VALIDATION_DISABLED: &str = "Schema validation of configuration is disabled (support for validate-with \
                                   set to \"none\" is deprecated and will be removed in a future release)";

/// Runs `rhapsody simulate`, and returns the exit code.
pub fn run(words: &[String], remote: Option<Remote>) -> u8 {
    let config = match options::parse(words) {
        Ok(Some(config)) => config,
        Ok(None) => {
            say!("{USAGE}");
            return 0;
        }
        Err(text) => {
            eprintln!("Error: {text}\nHint: 'rhapsody simulate --help' lists the options");
            return 1;
        }
    };
    let command_line = format!("rhapsody simulate {}", words.join(" "));
    let result = match &config.profile {
        Some(profile) => profile::run(profile).map(|()| Exit::Ok),
        None => config.source.read(remote).and_then(|xml| run_simulation(config, xml, &command_line)),
    };
    result.map_or_else(Failure::report, |exit| exit as u8)
}

/// The entry point when the program is called as `crm_simulate`. Like the original, it refuses an invalid
/// configuration.
pub fn as_tool(words: &[String]) -> Outcome {
    let Some(config) = options::parse_as_tool(words).map_err(Problem::usage)? else {
        say!("{}", USAGE.replace("rhapsody simulate", "crm_simulate"));
        return Ok(Exit::Ok);
    };
    if let Some(profile) = &config.profile {
        crate::tools::output_to::redirect(words)?;
        return profile::run(profile).map(|()| Exit::Ok).map_err(into_problem);
    }
    let xml = config.source.read(None).map_err(into_problem)?;
    validate(&config.source, &xml)?;
    run_simulation(config, xml, &format!("crm_simulate {}", words.join(" "))).map_err(into_problem)
}

/// Converts a failure to a tool's error. A failure that is not a plain message is printed here.
fn into_problem(failure: Failure) -> Problem {
    match failure {
        Failure::Message(text) => Problem::new(Exit::Error, text),
        other => {
            other.report();
            Problem::new(Exit::Error, "")
        }
    }
}

fn validate(source: &Source, xml: &str) -> Result<(), Problem> {
    let cib =
        Cib::parse(xml).map_err(|error| Problem::new(Exit::Config, format!("{}: {error}", source.name())))?;
    let mut errors: Vec<String> = cib.errors().iter().map(ToString::to_string).collect();
    if cib.schema().is_none() {
        errors.push("it does not say by which schema it is valid (validate-with)".to_owned());
    }
    if errors.is_empty() { Ok(()) } else { Err(Problem::new(Exit::Config, errors.join("\n"))) }
}

/// Runs the simulation and writes its output. Returns [`Exit::Error`] if the transition could not be completed.
fn run_simulation(mut config: Config, xml: String, command_line: &str) -> Result<Exit, Failure> {
    let invalid_input = |error: String| Failure::Message(format!("{}: {error}", config.source.name()));
    let doc = read_cib(xml).map_err(invalid_input)?;
    if doc.attr(doc.root(), "validate-with") == Some("none") {
        eprintln!("{VALIDATION_DISABLED}");
    }
    config.request.now = model::now();
    let (simulation, output) = simulate_and_format(&config, &doc, command_line).map_err(invalid_input)?;
    if config.verbose {
        simulation.issues.iter().for_each(print_issue);
    }
    match &config.output_to {
        Some(path) => write_file(path, &output)?,
        None => say_part!("{output}"),
    }
    save_files(&config, &doc, &simulation)?;
    Ok(if simulation.is_stuck { Exit::Error } else { Exit::Ok })
}

/// Returns the result of the simulation, and its description in the requested format.
fn simulate_and_format(
    config: &Config,
    doc: &Document,
    command_line: &str,
) -> Result<(Simulation, String), String> {
    let request = &config.request;
    match config.format {
        Format::Xml => {
            let mut output = SimulationXml::new(command_line, request.show_scores, request.show_utilization)
                .with(config.show_attrs, config.show_failcounts);
            let simulation = simulate(doc, request, &mut output)?;
            Ok((simulation, output.finish()))
        }
        Format::Text => {
            let mut output = Text {
                quiet: config.quiet,
                show_scores: request.show_scores,
                show_utilization: request.show_utilization,
                attributes: config.show_attrs,
                failcounts: config.show_failcounts,
                ..Text::default()
            };
            let simulation = simulate(doc, request, &mut output)?;
            Ok((simulation, output.text))
        }
    }
}

/// Prints an error or warning about the configuration, with the element's id unless the text names it.
fn print_issue(issue: &Issue) {
    let severity = if issue.is_error { "error" } else { "warning" };
    match &issue.id {
        Some(id) if !issue.text.contains(id.as_str()) => {
            eprintln!("Configuration {severity}: '{id}': {}", issue.text);
        }
        _ => eprintln!("Configuration {severity}: {}", issue.text),
    }
}

/// Writes the files of the `--save-*` options and of `--in-place`. `original` is the CIB before any injection.
fn save_files(config: &Config, original: &Document, simulation: &Simulation) -> Done {
    if let Some(path) = &config.save_input {
        write_file(path, &simulation.input.as_ref().unwrap_or(original).to_xml())?;
    }
    if let (Some(path), Some(graph)) = (&config.save_graph, &simulation.graph) {
        write_file(path, graph)?;
    }
    if let (Some(path), Some(dot)) = (&config.save_dotfile, &simulation.dot) {
        write_file(path, dot)?;
    }
    let Some(result) = &simulation.document else { return Ok(()) };
    if let Some(path) = &config.save_output {
        write_file(path, &result.to_xml())?;
    }
    if config.in_place
        && let Source::File(path) = &config.source
    {
        write_file(path, &result.to_xml())?;
    }
    Ok(())
}

fn write_file(path: &str, text: &str) -> Done {
    crate::cib_writer::replace(path.as_ref(), text)
        .map_err(|error| Failure::Message(format!("cannot write {path}: {error}")))
}
