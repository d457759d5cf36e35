//! `crm_ticket`: shows, grants and revokes the tickets of multi-site clusters, for booth and administrators.

mod change;
mod list;

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::tickets;
use super::xml::{self, add, print_xml_result};
use rhapsody_cib::{Cib, Document, Element, boolean};

const TOOL: &str = "crm_ticket";

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('l', "info", Arg::No),
    ('L', "details", Arg::No),
    ('w', "raw", Arg::No),
    ('q', "query-xml", Arg::No),
    ('c', "constraints", Arg::No),
    ('g', "grant", Arg::No),
    ('r', "revoke", Arg::No),
    ('s', "standby", Arg::No),
    ('a', "activate", Arg::No),
    ('G', "get-attr", Arg::Yes),
    ('S', "set-attr", Arg::Yes),
    ('D', "delete-attr", Arg::Yes),
    ('C', "cleanup", Arg::No),
    ('v', "attr-value", Arg::Yes),
    ('d', "default", Arg::Yes),
    ('f', "force", Arg::No),
    ('t', "ticket", Arg::Yes),
    ('Q', "quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

/// Of these commands, the last one counts. The others change attributes, and can be combined.
const COMMANDS: &[&str] = &["info", "details", "raw", "query-xml", "constraints", "get-attr", "cleanup"];

const HELP: &str = "Usage: crm_ticket [-t TICKET] --info | --details | --raw
       crm_ticket -t TICKET --query-xml | --constraints
       crm_ticket -t TICKET --grant | --revoke | --standby | --activate | --cleanup  [--force]
       crm_ticket -t TICKET -G NAME [-d DEFAULT] | -S NAME -v VALUE | -D NAME";

/// The ticket that `--ticket` names. It need not be in the CIB.
struct Ticket<'a> {
    cib: &'a Cib,
    id: &'a str,
    /// Its `ticket_state` elements. A valid CIB has at most one.
    states: Vec<Element>,
}

impl<'a> Ticket<'a> {
    fn find(cib: &'a Cib, id: &'a str) -> Self {
        let mut states = tickets::states(cib);
        states.retain(|state| cib.attr(*state, "id") == Some(id));
        Ticket { cib, id, states }
    }

    fn exists(&self) -> bool {
        !self.states.is_empty()
    }

    fn is_duplicate(&self) -> bool {
        self.states.len() > 1
    }

    fn attribute(&self, name: &str) -> Option<&'a str> {
        self.cib.attr(*self.states.first()?, name)
    }

    fn is_granted(&self) -> bool {
        is_true(self.attribute("granted"))
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?.last_of_each(&[
        COMMANDS,
        &["grant", "revoke"],
        &["standby", "activate"],
    ]);
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let mut store = Store::open(TOOL)?;
    let cib = store.cib()?;
    if args.has_any(&["info", "details", "raw"]) {
        return list::print(&cib, &args, words);
    }
    if args.has("constraints") {
        return print_constraints(&cib, args.value("ticket"), words);
    }
    if args.has("query-xml") && !args.has("ticket") {
        let section = cib.status().and_then(|status| cib.child(status, "tickets"));
        return print_state(&cib, section.as_slice(), words);
    }
    let changes =
        if args.has_any(COMMANDS) { tickets::Changes::new() } else { change::requested_changes(&args)? };
    if changes.is_empty() && !args.has_any(COMMANDS) {
        return Err(Problem::usage("Must supply a command"));
    }
    let Some(id) = args.value("ticket") else { return Err(Problem::usage("Must supply ticket ID with -t")) };
    let ticket = Ticket::find(&cib, id);
    if ticket.is_duplicate() && !args.has("get-attr") && !xml::is_requested(words) {
        say!("Multiple ticket_states match ticket={id}");
    }
    if args.has("query-xml") {
        print_state(&cib, &ticket.states, words)
    } else if let Some(name) = args.value("get-attr") {
        print_attribute(&ticket, name, args.value("default"), words)
    } else if args.has("cleanup") {
        change::clean_up(&mut store, &ticket, &args, words)
    } else {
        change::modify(&mut store, &ticket, changes, &args)?;
        xml::print_success(TOOL, words)
    }
}

fn print_state(cib: &Cib, states: &[Element], words: &[String]) -> Outcome {
    if states.is_empty() {
        return Err(Problem::new(Exit::NoSuch, "Could not query ticket XML: No such device or address"));
    }
    let text = elements_as_xml(cib, states);
    if xml::is_requested(words) {
        return xml::print_text(TOOL, words, "ticket", &text);
    }
    say!("State XML:\n\n{}", text.trim());
    Ok(Exit::Ok)
}

fn print_attribute(ticket: &Ticket, name: &str, default: Option<&str>, words: &[String]) -> Outcome {
    let Some(value) = ticket.attribute(name).or(default) else { return Err(Problem::new(Exit::NoSuch, "")) };
    if xml::is_requested(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            let list = add(doc, root, "tickets", &[]);
            let element = add(doc, list, "ticket", &[("id", ticket.id)]);
            add(doc, element, "attribute", &[("name", name), ("value", value)]);
        });
    }
    say!("{value}");
    Ok(Exit::Ok)
}

/// Prints the `rsc_ticket` constraints of one ticket, or by default of all tickets.
fn print_constraints(cib: &Cib, ticket: Option<&str>, words: &[String]) -> Outcome {
    let constraints: Vec<Element> = rhapsody_cib::constraints::tickets(cib)
        .filter(|constraint| ticket.is_none_or(|ticket| constraint.ticket() == Some(ticket)))
        .map(|constraint| constraint.element())
        .collect();
    if constraints.is_empty() {
        let text = "Could not show ticket constraints: No such device or address";
        return Err(Problem::new(Exit::NoSuch, text));
    }
    if xml::is_requested(words) {
        return xml::print_text(TOOL, words, "constraints", &elements_as_xml(cib, &constraints));
    }
    say!("Constraints XML:\n");
    for constraint in constraints {
        say!("{}", cib.write(constraint).trim());
    }
    Ok(Exit::Ok)
}

/// Returns the XML of the elements as they are in the CIB. Several are wrapped in one `xpath-query` element.
fn elements_as_xml(cib: &Cib, elements: &[Element]) -> String {
    if let [only] = elements {
        return cib.write(*only);
    }
    let mut wrapper = Document::new("xpath-query");
    let root = wrapper.root();
    for element in elements {
        wrapper.copy_from(root, usize::MAX, cib, *element);
    }
    wrapper.write(root)
}

fn is_true(value: Option<&str>) -> bool {
    value.and_then(boolean::parse) == Some(true)
}

fn no_such_ticket(id: &str) -> Problem {
    Problem::new(Exit::NoSuch, format!("No such ticket '{id}'"))
}
