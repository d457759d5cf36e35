//! `rhapsody simulate`: crm_simulate's flags on our own scheduler, for a CIB in a file or the live one.

mod options;
mod profile;

use crate::commands::status::model;
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use options::{Asked, Source, USAGE};
use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use rhapsody_status::simulation::{SimulationXml, Text};
use rhapsody_text::input::{self, Kind};
use rhapsody_xml::Document;
use std::io::Read;
use std::path::Path;

/// What crm_simulate says of a CIB that asks not to be checked.
const UNCHECKED: &str = "Schema validation of configuration is disabled (support for validate-with set to \
                         \"none\" is deprecated and will be removed in a future release)";

/// Runs crm_simulate's command line.
pub fn run(words: &[String]) -> u8 {
    let asked = match options::parse(words) {
        Ok(Some(asked)) => asked,
        Ok(None) => {
            say!("{USAGE}");
            return 0;
        }
        Err(text) => {
            eprintln!("Error: {text}\nHint: 'rhapsody simulate --help' shows the options there are");
            return 1;
        }
    };
    let done = match &asked.profile {
        Some(profile) => profile::run(profile).map(|()| true),
        None => read(&asked.source).and_then(|cib| perform(asked, cib, &request("rhapsody simulate", words))),
    };
    match done {
        Ok(true) => 0,
        Ok(false) => 1,
        Err(failure) => failure.tell(),
    }
}

fn request(program: &str, words: &[String]) -> String {
    format!("{program} {}", words.join(" "))
}

/// The same for who calls crm_simulate, which looks at no configuration that is not valid.
pub fn as_tool(words: &[String]) -> Outcome {
    let Some(asked) = options::parse(words).map_err(Problem::usage)? else {
        say!("{}", USAGE.replace("rhapsody simulate", "crm_simulate"));
        return Ok(Exit::Ok);
    };
    let failed = |failure: Failure| match failure {
        Failure::Message(text) => Problem::new(Exit::Error, text),
        other => {
            other.tell();
            Problem::new(Exit::Error, "")
        }
    };
    if let Some(profile) = &asked.profile {
        return profile::run(profile).map(|()| Exit::Ok).map_err(failed);
    }
    let (name, text) = read(&asked.source).map_err(failed)?;
    let cib = Cib::parse(&text).map_err(|error| Problem::new(Exit::Config, format!("{name}: {error}")))?;
    let mut errors: Vec<String> = cib.errors().iter().map(ToString::to_string).collect();
    if cib.schema().is_none() {
        errors.push("it does not say by which schema it is valid (validate-with)".to_owned());
    }
    if !errors.is_empty() {
        return Err(Problem::new(Exit::Config, errors.join("\n")));
    }
    let done = perform(asked, (name, text), &request("crm_simulate", words)).map_err(failed)?;
    Ok(if done { Exit::Ok } else { Exit::Error })
}

/// False if the transition could not be carried out to its end.
fn perform(asked: Asked, (name, xml): (String, String), line: &str) -> Result<bool, Failure> {
    let named = |e: String| Failure::Message(format!("{name}: {e}"));
    let doc = read_cib(xml).map_err(named)?;
    if doc.attr(doc.root(), "validate-with") == Some("none") {
        eprintln!("{UNCHECKED}");
    }
    let request = Request { now: model::now(), ..asked.request };
    let (text, answer) = if asked.xml {
        let mut out = SimulationXml::new(line, request.show_scores, request.show_utilization)
            .with(asked.show_attrs, asked.show_failcounts);
        let answer = simulate(&doc, &request, &mut out).map_err(named)?;
        (out.finish(), answer)
    } else {
        let mut out = Text {
            quiet: asked.quiet,
            show_scores: request.show_scores,
            show_utilization: request.show_utilization,
            attributes: asked.show_attrs,
            failcounts: asked.show_failcounts,
            ..Text::default()
        };
        let answer = simulate(&doc, &request, &mut out).map_err(named)?;
        (out.text, answer)
    };
    for issue in answer.issues.iter().filter(|_| asked.verbose) {
        let about = issue.id.as_ref().filter(|id| !issue.text.contains(id.as_str()));
        let about = about.map_or(String::new(), |id| format!("'{id}': "));
        let severity = if issue.is_error { "error" } else { "warning" };
        eprintln!("Configuration {severity}: {about}{}", issue.text);
    }
    match &asked.to {
        Some(path) => write(path, &text)?,
        None => say_part!("{text}"),
    }
    let as_xml = |doc: &Document| doc.to_xml();
    if let Some(path) = &asked.input {
        write(path, &as_xml(answer.input.as_ref().unwrap_or(&doc)))?;
    }
    if let (Some(path), Some(graph)) = (&asked.graph, &answer.graph) {
        write(path, graph)?;
    }
    if let (Some(path), Some(dot)) = (&asked.dot, &answer.dot) {
        write(path, dot)?;
    }
    if let Some(after) = &answer.document {
        let in_place = match (&asked.source, asked.in_place) {
            (Source::File(path), true) => Some(path),
            _ => None,
        };
        for path in asked.output.iter().chain(in_place) {
            write(path, &as_xml(after))?;
        }
    }
    Ok(!answer.is_stuck)
}

/// The CIB and what to call it in a message.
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

/// A CIB as it is, or compressed.
pub fn read_file(path: &Path) -> Result<String, String> {
    let text = std::fs::File::open(path).and_then(unpack);
    text.map_err(|e| format!("cannot read {}: {e}", path.display()))
}

/// The text of a file that may be compressed as inputs of transitions are.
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
