//! `crm_mon`: shows the state of the cluster as text, HTML or XML, once or whenever it changes.

mod options;
mod sections;
mod simple_status;
mod watch;

use super::exit::{Exit, Outcome, Problem};
use super::store::{Store, parse_cib};
use options::{Action, Config, Format, HELP};
use rhapsody_reports::core::FenceEvent;
use rhapsody_status::{Section, Sections, Status};

pub fn run(words: &[String]) -> Outcome {
    match options::parse(words)? {
        Action::Help => {
            say!("{HELP}");
            Ok(Exit::Ok)
        }
        Action::Status(config) if config.one_shot || config.simple_status => show_once(*config, words),
        Action::Status(config) => watch::run(*config, words),
    }
}

fn show_once(mut config: Config, words: &[String]) -> Outcome {
    let snapshot = match &config.cib_file {
        Some(path) => Snapshot::from_file(path)?,
        None => match Snapshot::from_store(&config) {
            Ok(snapshot) => snapshot,
            Err(problem) if config.simple_status => return Ok(simple_status::print_unreachable(&problem)),
            Err(problem) => return Err(problem),
        },
    };
    let status = snapshot.status(&config)?;
    if config.simple_status {
        return Ok(simple_status::print(&status));
    }
    if status.summary.dc.is_none() && config.hide_headers {
        // A missing DC is shown even if the rest of the summary is hidden.
        config.show.sections = config.show.sections.with(Sections::of(Section::Dc));
    }
    write_output(&config, &render(&status, &config, words))?;
    Ok(Exit::Ok)
}

/// The inputs from which a status is computed.
#[derive(Default, PartialEq, Eq)]
struct Snapshot {
    cib_text: String,
    fence_history: Vec<FenceEvent>,
}

impl Snapshot {
    fn from_file(path: &str) -> Result<Snapshot, Problem> {
        let cib_text = rhapsody_host::text_file::read(path.as_ref())
            .map_err(|error| Problem::new(Exit::NoSuch, format!("Could not read {path}: {error}")))?;
        Ok(Snapshot { cib_text, fence_history: Vec::new() })
    }

    /// Reads the CIB, and the fencing history if the options need it.
    fn from_store(config: &Config) -> Result<Snapshot, Problem> {
        let mut store = Store::open("crm_mon")?;
        let cib_text = store.text()?;
        let needs_history = config.watch_fencing || config.show.sections.any(Sections::FENCING_ALL);
        let fence_history = if needs_history { store.fence_history()? } else { Vec::new() };
        Ok(Snapshot { cib_text, fence_history })
    }

    /// Computes the status, limited to the nodes, resources and bans that the options select.
    fn status(&self, config: &Config) -> Result<Status, Problem> {
        let cib = parse_cib(&self.cib_text)?;
        let mut status = if config.show.sections.has(Section::Tickets) {
            Status::with_tickets(&cib, super::now())
        } else {
            Status::new(&cib, super::now())
        };
        status.fencing.clone_from(&self.fence_history);
        status.bans.retain(|ban| ban.id.starts_with(&config.ban_prefix));
        Ok(status.part(config.node.as_deref(), config.resource.as_deref()))
    }
}

fn render(status: &Status, config: &Config, words: &[String]) -> String {
    let request = format!("crm_mon {}", words.join(" "));
    match config.format {
        Format::Text => status.text(&config.show),
        Format::Html if config.cgi => {
            format!("Content-Type: text/html\n\n{}", status.html(&config.page, &config.show))
        }
        Format::Html => status.html(&config.page, &config.show),
        Format::Xml if super::xml::has_older_schemas() => status.xml_of_2_1(&request, &config.show),
        Format::Xml => status.xml(&request, &config.show),
        Format::LegacyXml => status.xml_of_old(&config.show),
    }
}

/// Writes to stdout or to the file of `--output-to`. The file is replaced atomically, so readers never see partial
/// output.
fn write_output(config: &Config, text: &str) -> Result<(), Problem> {
    let Some(path) = &config.output_file else {
        say_part!("{text}");
        return Ok(());
    };
    // A special file such as /dev/null can be written but must not be replaced.
    let is_special = std::fs::metadata(path).is_ok_and(|metadata| !metadata.is_file());
    let written = if is_special {
        std::fs::write(path, text)
    } else {
        let temporary = format!("{path}.new.{}", std::process::id());
        std::fs::write(&temporary, text).and_then(|()| std::fs::rename(&temporary, path))
    };
    written.map_err(|error| Problem::cannot_write(path, error))
}
