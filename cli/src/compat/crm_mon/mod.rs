//! `crm_mon`: the state of the cluster, once or as it changes, as text, HTML and XML.

mod options;
mod watch;

use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use options::{Asked, Form, HELP, Wish};
use rhapsody_api::core::FenceEvent;
use rhapsody_cib::Cib;
use rhapsody_status::{Section, Sections, Status};
use std::time::{SystemTime, UNIX_EPOCH};

pub fn run(words: &[String]) -> Outcome {
    let asked = match options::parse(words)? {
        Wish::Help => {
            say!("{HELP}");
            return Ok(Exit::Ok);
        }
        Wish::Status(asked) => asked,
    };
    if !asked.once && !asked.simple {
        return match watch::daemonize(&asked, words) {
            Some(outcome) => outcome,
            None => watch::run(*asked, words),
        };
    }
    let (text, fencing) = match &asked.file {
        Some(path) => rhapsody_host::text_file::read(path.as_ref())
            .map(|text| (text, Vec::new()))
            .map_err(|e| Problem::new(Exit::NoSuch, format!("Could not read {path}: {e}")))?,
        None => match read(&asked) {
            Err(problem) if asked.simple => {
                let why = problem.text.lines().next().unwrap_or_default();
                say!("CLUSTER CRIT: Connection to cluster failed: {why}");
                return Ok(Exit::Unquorate);
            }
            read => read?,
        },
    };
    let status = status(&text, fencing, &asked)?;
    if asked.simple {
        return Ok(simple(&status));
    }
    let mut asked = asked;
    if status.summary.dc.is_none() && asked.headless {
        // That nobody coordinates is said even where the rest of the summary is not wanted.
        asked.show.sections = asked.show.sections.with(Sections::of(Section::Dc));
    }
    let text = render(&status, &asked, words);
    write(&asked, &text)?;
    Ok(Exit::Ok)
}

/// Where `--output-to` says. Who reads the file sees the old state or the new one.
fn write(asked: &Asked, text: &str) -> Result<(), Problem> {
    let Some(path) = &asked.to else {
        say_part!("{text}");
        return Ok(());
    };
    let fresh = format!("{path}.new.{}", std::process::id());
    // Not everything that can be written can be replaced: /dev/null.
    let is_file = std::fs::metadata(path).map_or(true, |there| there.is_file());
    let written = match is_file {
        true => std::fs::write(&fresh, text).and_then(|()| std::fs::rename(&fresh, path)),
        false => std::fs::write(path, text),
    };
    written.map_err(|e| Problem::new(Exit::CannotCreate, format!("cannot write {path}: {e}")))
}

/// All that the cluster is asked: the CIB, and the fencings if somebody wants them.
fn read(asked: &Asked) -> Result<(String, Vec<FenceEvent>), Problem> {
    let mut store = Store::open("crm_mon")?;
    let text = store.text()?;
    let wanted = asked.watch_fencing || asked.show.sections.any(Sections::FENCING_ALL);
    Ok((text, if wanted { store.fence_history()? } else { Vec::new() }))
}

fn status(text: &str, fencing: Vec<FenceEvent>, asked: &Asked) -> Result<Status, Problem> {
    let cib = Cib::parse(text).map_err(|e| Problem::new(Exit::Config, e.to_string()))?;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs() as i64);
    let mut status = match asked.show.sections.has(Section::Tickets) {
        true => Status::with_tickets(&cib, now),
        false => Status::new(&cib, now),
    };
    status.fencing = fencing;
    status.bans.retain(|ban| ban.id.starts_with(&asked.bans));
    Ok(status.part(asked.node.as_deref(), asked.resource.as_deref()))
}

fn render(status: &Status, asked: &Asked, words: &[String]) -> String {
    let request = format!("crm_mon {}", words.join(" "));
    match asked.form {
        Form::Text => status.text(&asked.show),
        Form::Html => status.html(&asked.page, &asked.show),
        Form::Xml if super::xml::has_older_schemas() => status.xml_of_2_1(&request, &asked.show),
        Form::Xml => status.xml(&request, &asked.show),
        Form::OldXml => status.xml_of_old(&asked.show),
    }
}

/// One line for monitoring systems, with their exit codes.
fn simple(status: &Status) -> Exit {
    let offline: Vec<&str> =
        status.nodes.iter().filter(|n| !n.online && !n.standby).map(|n| n.name.as_str()).collect();
    let count =
        |is: fn(&rhapsody_status::Node) -> bool| status.nodes.iter().filter(|n| n.online && is(n)).count();
    let online = count(|n| !n.standby && !n.maintenance);
    let others = [(count(|n| n.standby), "standby"), (count(|n| !n.standby && n.maintenance), "maintenance")];
    if status.summary.dc.is_none() {
        say!("CLUSTER CRIT: No DC");
        return Exit::Unquorate;
    }
    if !offline.is_empty() {
        let list: Vec<String> = offline.iter().map(|name| format!("offline node: {name}")).collect();
        say!("CLUSTER WARN: {}", list.join(" "));
        return Exit::Error;
    }
    let s = |n: usize| if n == 1 { "" } else { "s" };
    let others = others.into_iter().filter(|(count, _)| *count > 0);
    let others: String = others.map(|(count, kind)| format!(", {count} {kind} node{}", s(count))).collect();
    let resources = status.summary.resources_configured;
    say!(
        "CLUSTER OK: {online} node{} online{others}, {resources} resource instance{} configured",
        s(online),
        s(resources)
    );
    Exit::Ok
}
