//! The status for a person: the problems, the cluster in one line, and the table of the services.

use super::table::Table;
use crate::colour;
use crate::context::Context;
use crate::options::Options;
use crate::output::advice;
use rhapsody_readiness::problems;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_status::overview::{self, Overview, Service, State};
use rhapsody_text::printable;
use std::sync::Once;

/// With the value `classic`, a terminal gets the sections that a pipe gets.
const VARIABLE: &str = "RHAPSODY_STATUS_LAYOUT";
const WIDTH: usize = 80;

pub fn is_wanted(options: &Options) -> bool {
    static WARNING: Once = Once::new();
    if !colour::is_for_a_person() || options.has("--full") {
        return false;
    }
    let layout = std::env::var_os(VARIABLE).unwrap_or_default();
    if !["", "table", "classic"].iter().any(|known| layout == *known) {
        WARNING.call_once(|| {
            eprintln!("Warning: {VARIABLE} is neither 'table' nor 'classic', and has no effect")
        });
    }
    layout != "classic"
}

/// The text, with its colours.
pub fn text(context: &Context, overview: &Overview, problems: &[Condition]) -> String {
    let mut listed = problems.to_vec();
    listed.retain(|it| !(it.kind == Kind::NotReady && problems::is_outage(problems)));
    listed.iter_mut().for_each(overview::reword_for_a_person);
    advice::for_reader(context, listed.iter_mut().flat_map(Condition::commands_mut));
    let warnings = [problems::lines(&listed, &[], false), overview.warnings.clone()].concat();

    let mut table = Table::new(overview.now);
    let is_plain = |it: &&Service| {
        it.standing.state == State::Started && it.standing.flags.is_empty() && it.is_uniform()
    };
    let shown = overview.services.iter().chain(overview.infrastructure.iter().filter(|it| !is_plain(it)));
    let is_hidden =
        |it: &&Service| context.options.has("--hide-inactive") && it.standing.state == State::Stopped;
    shown.filter(|it| !is_hidden(it)).for_each(|service| table.add(service, false));
    let rows = match table.is_empty() && !overview.services.is_empty() {
        true => vec!["No service is active.".to_owned()],
        false => rows(&table),
    };

    let escaped = |lines: &[String]| Vec::from_iter(lines.iter().map(|it| printable::line(it))).join("\n");
    let title = if warnings.is_empty() { "" } else { "WARNINGS:\n" };
    let paragraphs = [
        colour::coloured(&(title.to_owned() + &escaped(&warnings))),
        colour::alarms(&escaped(&overview.heading)),
        rows.join("\n"),
        colour::coloured(&printable::lines(&overview.fencing)),
    ];
    Vec::from_iter(paragraphs.iter().map(|it| it.trim_end()).filter(|it| !it.is_empty())).join("\n\n")
}

/// A pipe gets one line for each row, however long.
pub fn rows(table: &Table) -> Vec<String> {
    table.lines(if colour::is_for_a_person() { WIDTH } else { usize::MAX }, colour::state)
}
