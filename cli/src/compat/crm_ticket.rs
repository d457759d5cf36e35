//! `crm_ticket`: shows, grants and revokes the tickets of multi-site clusters, for booth and administrators.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::tickets::states;
use super::xml::{add, print_xml_result};
use rhapsody_api::core::Request;
use rhapsody_cib::{Cib, Document, Element, boolean, time};
use std::collections::BTreeMap;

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

const HELP: &str = "Usage: crm_ticket [-t TICKET] --info | --details | --raw
       crm_ticket -t TICKET --query-xml | --constraints
       crm_ticket -t TICKET --grant | --revoke | --standby | --activate | --cleanup  [--force]
       crm_ticket -t TICKET -G NAME [-d DEFAULT] | -S NAME -v VALUE | -D NAME";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let mut store = Store::open("crm_ticket")?;
    let cib = store.cib()?;
    let ticket = args.value("ticket");
    if ["info", "details", "raw"].iter().any(|name| args.has(name)) {
        return list(&cib, ticket, &args, words);
    }
    if args.has("constraints") {
        return constraints(&cib, ticket, words);
    }
    let mut changes = changes(&args)?;
    let has_other_command = ["query-xml", "get-attr", "cleanup"].iter().any(|name| args.has(name));
    if !has_other_command && changes.is_empty() {
        return Err(Problem::usage("Must supply a command"));
    }
    let Some(ticket) = ticket else { return Err(Problem::usage("Must supply ticket ID with -t")) };
    let matching: Vec<Element> =
        states(&cib).into_iter().filter(|e| cib.attr(*e, "id") == Some(ticket)).collect();
    let state = matching.first().copied();
    let is_duplicate = matching.len() > 1;
    if is_duplicate && !args.has("get-attr") && !super::xml::is_wanted(words) {
        say!("Multiple ticket_states match ticket={ticket}");
    }
    if args.has("query-xml") {
        if matching.is_empty() {
            let text = "Could not query ticket XML: No such device or address";
            return Err(Problem::new(Exit::NoSuch, text));
        }
        return print_elements(&cib, "State XML", "ticket", &matching, words);
    }
    if let Some(name) = args.value("get-attr") {
        let value = state.and_then(|e| cib.attr(e, name)).or(args.value("default"));
        let Some(value) = value else { return Err(Problem::new(Exit::NoSuch, "")) };
        if super::xml::is_wanted(words) {
            return print_xml_result("crm_ticket", words, |doc, root| {
                let tickets = add(doc, root, "tickets", &[]);
                let at = add(doc, tickets, "ticket", &[("id", ticket)]);
                add(doc, at, "attribute", &[("name", name), ("value", value)]);
            });
        }
        say!("{value}");
        return Ok(Exit::Ok);
    }
    let granted = state.is_some_and(|e| is_true(&cib, e, "granted"));
    if args.has("cleanup") {
        if state.is_none() && !args.has("force") {
            return Err(Problem::new(Exit::NoSuch, format!("No such ticket '{ticket}'")));
        }
        if granted && !args.has("force") {
            return Err(Problem::new(Exit::Privilege, revoke_warning(ticket)));
        }
        set_ticket(&mut store, ticket, None)?;
        if state.is_some() && !super::xml::is_wanted(words) {
            say!("Cleaned up {ticket}");
        }
        return print_success(words);
    }
    let grants = changes.get("granted").map(|value| value.as_deref().and_then(boolean::parse) == Some(true));
    let warning = match grants {
        _ if args.has("force") => None,
        Some(true) => Some(format!(
            "If another site holds '{ticket}', its resources would run at both sites, and crm_ticket \
             cannot check that.\nMake sure that '{ticket}' is granted to no other site, then add \
             --force."
        )),
        Some(false) => Some(revoke_warning(ticket)),
        None => None,
    };
    if let Some(text) = warning {
        return Err(Problem::new(Exit::Unsafe, text));
    }
    if grants == Some(true) && !granted {
        changes.entry("last-granted".to_owned()).or_insert_with(|| Some(super::now().to_string()));
    }
    let only_deletes = changes.values().all(Option::is_none);
    if is_duplicate || (state.is_none() && only_deletes) {
        return Err(Problem::new(Exit::NoSuch, "Could not modify ticket: No such device or address"));
    }
    set_ticket(&mut store, ticket, Some(changes))?;
    if !store.is_file() && rhapsody_engine::node_state::lacks_quorum(&cib) {
        eprintln!(
            "Warning: this partition has no quorum; the other nodes learn of the change when they rejoin"
        );
    }
    print_success(words)
}

fn print_success(words: &[String]) -> Outcome {
    match super::xml::is_wanted(words) {
        true => print_xml_result("crm_ticket", words, |_, _| {}),
        false => Ok(Exit::Ok),
    }
}

/// Prints the elements as XML, as they are in the CIB.
fn print_elements(cib: &Cib, title: &str, element: &str, elements: &[Element], words: &[String]) -> Outcome {
    let text = match elements {
        [one] => cib.write(*one),
        _ => {
            let mut wrapper = Document::new("xpath-query");
            let root = wrapper.root();
            for e in elements {
                wrapper.copy_from(root, usize::MAX, cib, *e);
            }
            wrapper.write(root)
        }
    };
    if super::xml::is_wanted(words) {
        return print_xml_result("crm_ticket", words, |doc, root| {
            let at = add(doc, root, element, &[]);
            doc.set_text(at, &text);
        });
    }
    say!("{title}:\n\n{}", text.trim());
    Ok(Exit::Ok)
}

fn constraints(cib: &Cib, ticket: Option<&str>, words: &[String]) -> Outcome {
    let section = cib.constraints().into_iter().flat_map(|all| cib.descendants(all));
    let is_match = |e: &Element| {
        cib.name(*e) == "rsc_ticket" && ticket.is_none_or(|ticket| cib.attr(*e, "ticket") == Some(ticket))
    };
    let found: Vec<Element> = section.filter(is_match).collect();
    if found.is_empty() {
        let text = "Could not show ticket constraints: No such device or address";
        return Err(Problem::new(Exit::NoSuch, text));
    }
    if super::xml::is_wanted(words) {
        return print_elements(cib, "", "constraints", &found, words);
    }
    say!("Constraints XML:\n");
    found.into_iter().for_each(|e| say!("{}", cib.write(e).trim()));
    Ok(Exit::Ok)
}

/// Changes the attributes of a ticket, or removes its state if `values` is `None`.
fn set_ticket(store: &mut Store, ticket: &str, values: Option<BTreeMap<String, Option<String>>>) -> Outcome {
    let ticket = ticket.to_owned();
    if store.is_file() {
        store.change_status(|cib| {
            change_in_cib(cib, &ticket, values.as_ref());
            Ok(())
        })?;
    } else {
        store.request(Request::SetTicket { ticket, values })?;
    }
    Ok(Exit::Ok)
}

/// Returns the changes of the ticket's attributes that the options request. `None` deletes an attribute.
fn changes(args: &Args) -> Result<BTreeMap<String, Option<String>>, Problem> {
    let mut changes = BTreeMap::new();
    let mut set = |name: &str, value: &str| changes.insert(name.to_owned(), Some(value.to_owned()));
    for (option, name, value) in [
        ("grant", "granted", "true"),
        ("revoke", "granted", "false"),
        ("standby", "standby", "true"),
        ("activate", "standby", "false"),
    ] {
        if args.has(option) {
            set(name, value);
        }
    }
    let (names, values) = (args.values("set-attr"), args.values("attr-value"));
    for (name, value) in names.iter().zip(&values) {
        set(name, value);
    }
    // Fail only if a name or a value would be ignored. A name may be repeated.
    if let Some(name) = names.iter().find(|name| !names.iter().take(values.len()).any(|given| given == *name))
    {
        return Err(Problem::usage(format!("Must supply value with -v for -S {name}")));
    }
    if let Some(value) = values.get(names.len()).filter(|_| !names.is_empty()) {
        return Err(Problem::usage(format!("The value {value} has no attribute: give -S for each -v")));
    }
    changes.extend(args.values("delete-attr").into_iter().map(|name| (name, None)));
    Ok(changes)
}

fn revoke_warning(ticket: &str) -> String {
    format!(
        "Without '{ticket}', its resources follow their 'loss-policy', which may fence nodes.\nTo see \
         the policies: crm_ticket --ticket {ticket} --constraints\nTo stop the resources cleanly first: \
         crm_ticket --ticket {ticket} --standby\nAdd --force to revoke '{ticket}' now."
    )
}

/// Applies a ticket change to the CIB of a file. In a live cluster the core does this.
fn change_in_cib(cib: &mut Cib, ticket: &str, values: Option<&BTreeMap<String, Option<String>>>) {
    let status = cib.status_mut();
    let existing = states(cib).into_iter().find(|e| cib.attr(*e, "id") == Some(ticket));
    let Some(values) = values else {
        if let Some(existing) = existing {
            cib.remove(existing);
        }
        return;
    };
    let state = existing.unwrap_or_else(|| {
        let section = cib.child(status, "tickets").unwrap_or_else(|| cib.append(status, "tickets"));
        let state = cib.append(section, "ticket_state");
        cib.set_attr(state, "id", ticket);
        state
    });
    for (name, value) in values {
        match value {
            Some(value) => cib.set_attr(state, name, value),
            None => {
                cib.remove_attr(state, name);
            }
        }
    }
}

fn is_true(cib: &Cib, e: Element, name: &str) -> bool {
    cib.attr(e, name).and_then(boolean::parse) == Some(true)
}

fn list(cib: &Cib, only: Option<&str>, args: &Args, words: &[String]) -> Outcome {
    let mut shown: Vec<Element> = Vec::new();
    for state in states(cib) {
        let id = cib.attr(state, "id");
        if only.is_none_or(|only| id == Some(only)) && !shown.iter().any(|e| cib.attr(*e, "id") == id) {
            shown.push(state);
        }
    }
    if let Some(only) = only.filter(|_| shown.is_empty()) {
        return Err(Problem::new(Exit::NoSuch, format!("No such ticket '{only}'")));
    }
    // The CIB stores times as seconds since 1970.
    let value = |name: &str, value: &str| match value.parse() {
        Ok(at) if matches!(name, "last-granted" | "expires") => time::format_ctime(at, 0),
        _ => value.to_owned(),
    };
    if super::xml::is_wanted(words) {
        return print_xml_result("crm_ticket", words, |doc, root| {
            let tickets = add(doc, root, "tickets", &[]);
            for state in &shown {
                let flag = |name| if is_true(cib, *state, name) { "true" } else { "false" };
                let status = if flag("granted") == "true" { "granted" } else { "revoked" };
                let values = [
                    ("id", cib.attr(*state, "id").unwrap_or_default()),
                    ("status", status),
                    ("standby", flag("standby")),
                    ("granted", flag("granted")),
                ];
                let at = add(doc, tickets, "ticket", &values);
                for (name, text) in cib.attrs(*state).filter(|(name, _)| !FIXED_ATTRIBUTES.contains(name)) {
                    doc.set_attr(at, name, &value(name, text));
                }
            }
        });
    }
    for state in shown {
        let id = cib.attr(state, "id").unwrap_or_default();
        if args.has("raw") {
            say!("{id}");
            continue;
        }
        let granted = if is_true(cib, state, "granted") { "granted" } else { "revoked" };
        let standby = if is_true(cib, state, "standby") { " [standby]" } else { "" };
        let last =
            cib.attr(state, "last-granted").map(|at| format!("last-granted='{}'", value("last-granted", at)));
        if !args.has("details") {
            // Pad the line, so that the times are aligned.
            let gap = if standby.is_empty() { "          " } else { "" };
            let id = rhapsody_text::printable::line(id);
            say!("{id}\t{granted}{standby}{}", last.map(|last| format!("{gap} {last}")).unwrap_or_default());
            continue;
        }
        let first =
            ["granted", "standby"].into_iter().filter_map(|name| Some((name, cib.attr(state, name)?)));
        let rest = cib.attrs(state).filter(|(name, _)| !["id", "granted", "standby"].contains(name));
        let format_attribute = |(name, text): (&str, &str)| match value(name, text) {
            time if time != text => format!("{name}='{time}'"),
            _ => format!("{name}={}", rhapsody_text::printable::line(text)),
        };
        let details: Vec<String> = first.chain(rest).map(format_attribute).collect();
        say!("{id}\t{granted}{standby}\t({})", details.join(", "));
    }
    Ok(Exit::Ok)
}

/// The attributes that the XML output has for every ticket.
const FIXED_ATTRIBUTES: [&str; 4] = ["id", "status", "standby", "granted"];

#[test]
fn every_attribute_of_a_call_is_changed() {
    let words: Vec<String> =
        "-t T -r -S owner -v-1 -S term -v3 -D a -D b".split(' ').map(str::to_owned).collect();
    let changes = changes(&Args::parse(OPTIONS, &words).unwrap()).unwrap();
    let expected = serde_json::json!({"a": null, "b": null, "granted": "false", "owner": "-1", "term": "3"});
    assert_eq!(serde_json::json!(changes), expected);
}
