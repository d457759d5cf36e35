//! `crm_mon`: shows the state of the cluster as text, HTML or XML, once or whenever it changes.

mod options;
mod watch;

use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use options::{Action, Config, Form, HELP};
use rhapsody_api::core::FenceEvent;
use rhapsody_cib::Cib;
use rhapsody_status::{Section, Sections, Status};
use std::time::{SystemTime, UNIX_EPOCH};

/// Exit code 2, which monitoring systems such as Nagios read as critical.
const CRITICAL: Exit = Exit::Unquorate;

pub fn run(words: &[String]) -> Outcome {
    let config = match options::parse(words)? {
        Action::Help => {
            say!("{HELP}");
            return Ok(Exit::Ok);
        }
        Action::Status(config) => config,
    };
    if !config.once && !config.simple {
        return match watch::daemonize(&config, words) {
            Some(outcome) => outcome,
            None => watch::run(*config, words),
        };
    }
    let (text, fencing) = match &config.file {
        Some(path) => rhapsody_host::text_file::read(path.as_ref())
            .map(|text| (text, Vec::new()))
            .map_err(|e| Problem::new(Exit::NoSuch, format!("Could not read {path}: {e}")))?,
        None => match read(&config) {
            Err(problem) if config.simple => {
                let why = problem.text.lines().next().unwrap_or_default();
                say!("CLUSTER CRIT: Connection to cluster failed: {why}");
                return Ok(CRITICAL);
            }
            read => read?,
        },
    };
    let status = status(&text, fencing, &config)?;
    if config.simple {
        return Ok(print_simple_status(&status));
    }
    let mut config = config;
    if status.summary.dc.is_none() && config.headless {
        // A missing DC is shown even if the rest of the summary is hidden.
        config.show.sections = config.show.sections.with(Sections::of(Section::Dc));
    }
    let text = render(&status, &config, words);
    write(&config, &text)?;
    Ok(Exit::Ok)
}

/// Writes to stdout or to the file of `--output-to`. The file is replaced atomically, so readers never see partial
/// output.
fn write(config: &Config, text: &str) -> Result<(), Problem> {
    let Some(path) = &config.to else {
        say_part!("{text}");
        return Ok(());
    };
    let temporary = format!("{path}.new.{}", std::process::id());
    // A special file such as /dev/null can be written but must not be replaced.
    let is_file = std::fs::metadata(path).map_or(true, |metadata| metadata.is_file());
    let written = match is_file {
        true => std::fs::write(&temporary, text).and_then(|()| std::fs::rename(&temporary, path)),
        false => std::fs::write(path, text),
    };
    written.map_err(|e| Problem::new(Exit::CannotCreate, format!("cannot write {path}: {e}")))
}

/// Reads the CIB, and the fencing history if the options need it.
fn read(config: &Config) -> Result<(String, Vec<FenceEvent>), Problem> {
    let mut store = Store::open("crm_mon")?;
    let text = store.text()?;
    let needs_history = config.watch_fencing || config.show.sections.any(Sections::FENCING_ALL);
    Ok((text, if needs_history { store.fence_history()? } else { Vec::new() }))
}

fn status(text: &str, fencing: Vec<FenceEvent>, config: &Config) -> Result<Status, Problem> {
    let cib = Cib::parse(text).map_err(|e| Problem::new(Exit::Config, e.to_string()))?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs() as i64);
    let mut status = match config.show.sections.has(Section::Tickets) {
        true => Status::with_tickets(&cib, now),
        false => Status::new(&cib, now),
    };
    status.fencing = fencing;
    status.bans.retain(|ban| ban.id.starts_with(&config.bans));
    Ok(status.part(config.node.as_deref(), config.resource.as_deref()))
}

fn render(status: &Status, config: &Config, words: &[String]) -> String {
    let request = format!("crm_mon {}", words.join(" "));
    match config.form {
        Form::Text => status.text(&config.show),
        Form::Html => status.html(&config.page, &config.show),
        Form::Xml if super::xml::has_older_schemas() => status.xml_of_2_1(&request, &config.show),
        Form::Xml => status.xml(&request, &config.show),
        Form::OldXml => status.xml_of_old(&config.show),
    }
}

/// Prints one line for monitoring systems, and returns the exit code that they expect.
fn print_simple_status(status: &Status) -> Exit {
    let offline: Vec<&str> =
        status.nodes.iter().filter(|n| !n.online && !n.standby).map(|n| n.name.as_str()).collect();
    let count = |matches: fn(&rhapsody_status::Node) -> bool| {
        status.nodes.iter().filter(|n| n.online && matches(n)).count()
    };
    let online = count(|n| !n.standby && !n.maintenance);
    let others = [(count(|n| n.standby), "standby"), (count(|n| !n.standby && n.maintenance), "maintenance")];
    if status.summary.dc.is_none() {
        say!("CLUSTER CRIT: No DC");
        return CRITICAL;
    }
    if !offline.is_empty() {
        let list: Vec<String> = offline.iter().map(|name| format!("offline node: {name}")).collect();
        say!("CLUSTER WARN: {}", list.join(" "));
        return Exit::Error;
    }
    let plural = |n: usize| if n == 1 { "" } else { "s" };
    let others = others.into_iter().filter(|(count, _)| *count > 0);
    let others: String =
        others.map(|(count, kind)| format!(", {count} {kind} node{}", plural(count))).collect();
    let resources = status.summary.resources_configured;
    say!(
        "CLUSTER OK: {online} node{} online{others}, {resources} resource instance{} configured",
        plural(online),
        plural(resources)
    );
    Exit::Ok
}
