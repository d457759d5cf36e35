//! `crm_ticket --info`, `--details` and `--raw`: list the tickets.

use super::{TOOL, is_true, no_such_ticket};
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome};
use crate::tools::tickets;
use crate::tools::xml::{self, add, print_xml_result};
use rhapsody_cib::{Cib, Document, Element, time};
use rhapsody_text::printable;

const STANDBY_MARK: &str = " [standby]";

/// Prints the ticket of `--ticket`, or else all tickets.
pub(super) fn print(cib: &Cib, args: &Args, words: &[String]) -> Outcome {
    let selected_id = args.value("ticket");
    let states = selected_states(cib, selected_id);
    if let Some(id) = selected_id.filter(|_| states.is_empty()) {
        return Err(no_such_ticket(id));
    }
    if xml::is_requested(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            let list = add(doc, root, "tickets", &[]);
            states.iter().for_each(|state| state.add_xml(doc, list));
        });
    }
    for state in &states {
        if args.has("raw") {
            say!("{}", state.id());
        } else if args.has("details") {
            say!("{}", state.detailed_line());
        } else {
            say!("{}", state.line());
        }
    }
    Ok(Exit::Ok)
}

/// Returns the first state of each ticket, or only that of `selected_id`.
fn selected_states<'a>(cib: &'a Cib, selected_id: Option<&str>) -> Vec<State<'a>> {
    let mut states: Vec<State> = Vec::new();
    for element in tickets::states(cib) {
        let id = cib.attr(element, "id");
        let is_duplicate = states.iter().any(|earlier| earlier.attribute("id") == id);
        if !is_duplicate && (selected_id.is_none() || id == selected_id) {
            states.push(State { cib, element });
        }
    }
    states
}

/// A `ticket_state` element.
struct State<'a> {
    cib: &'a Cib,
    element: Element,
}

impl State<'_> {
    fn attribute(&self, name: &str) -> Option<&str> {
        self.cib.attr(self.element, name)
    }

    fn id(&self) -> &str {
        self.attribute("id").unwrap_or_default()
    }

    fn status(&self) -> &'static str {
        if is_true(self.attribute("granted")) { "granted" } else { "revoked" }
    }

    fn standby_mark(&self) -> &'static str {
        if is_true(self.attribute("standby")) { STANDBY_MARK } else { "" }
    }

    fn line(&self) -> String {
        let (id, status, standby) = (printable::line(self.id()), self.status(), self.standby_mark());
        let Some(value) = self.attribute("last-granted") else { return format!("{id}\t{status}{standby}") };
        let date = as_date("last-granted", value).unwrap_or_else(|| value.to_owned());
        // The padding aligns the dates of tickets with and without the mark.
        format!("{id}\t{status}{standby:width$} last-granted='{date}'", width = STANDBY_MARK.len())
    }

    /// Returns a line with all attributes, beginning with `granted` and `standby`.
    fn detailed_line(&self) -> String {
        let first = ["granted", "standby"].into_iter().filter_map(|name| Some((name, self.attribute(name)?)));
        let others =
            self.cib.attrs(self.element).filter(|(name, _)| !matches!(*name, "id" | "granted" | "standby"));
        let details: Vec<String> = first
            .chain(others)
            .map(|(name, value)| match as_date(name, value) {
                Some(date) => format!("{name}='{date}'"),
                None => format!("{name}={}", printable::line(value)),
            })
            .collect();
        format!("{}\t{}{}\t({})", self.id(), self.status(), self.standby_mark(), details.join(", "))
    }

    fn add_xml(&self, doc: &mut Document, parent: Element) {
        let flag = |name: &str| if is_true(self.attribute(name)) { "true" } else { "false" };
        // Every ticket has these attributes, whether or not the CIB has them.
        let fixed = [
            ("id", self.id()),
            ("status", self.status()),
            ("standby", flag("standby")),
            ("granted", flag("granted")),
        ];
        let ticket = add(doc, parent, "ticket", &fixed);
        for (name, value) in self.cib.attrs(self.element) {
            if fixed.iter().all(|(fixed_name, _)| *fixed_name != name) {
                doc.set_attr(ticket, name, as_date(name, value).as_deref().unwrap_or(value));
            }
        }
    }
}

/// Formats the value of a time attribute, which the CIB stores as seconds since 1970. Returns `None` for any other.
fn as_date(name: &str, value: &str) -> Option<String> {
    let seconds = value.parse().ok().filter(|_| matches!(name, "last-granted" | "expires"))?;
    Some(time::format_ctime(seconds, 0))
}
