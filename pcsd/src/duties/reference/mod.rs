//! Generates `docs/reference/unattended.md` from the table of duties and from that of the core.

mod core;

use super::table::DUTIES;
use std::collections::BTreeMap;

const MARKER: &str = "<!-- Written by `make reference` from here on. -->\n";

/// The most that a duty may do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum May {
    Reboot,
    MoveServices,
    ChangeCib,
    StartDaemons,
    Report,
    WriteOwnFiles,
    Observe,
}

impl May {
    fn text(self) -> &'static str {
        match self {
            May::Reboot => "reboot a node, and move services",
            May::MoveServices => "start, stop or move services",
            May::ChangeCib => "change the configuration",
            May::StartDaemons => "start Rhapsody's daemons",
            May::Report => "query and report",
            May::WriteOwnFiles => "write the cluster's own files",
            May::Observe => "only read",
        }
    }
}

/// What the manual says of one kind of unattended work.
#[derive(Clone, Copy)]
pub struct Entry {
    pub may: May,
    pub does: &'static str,
    pub cause: &'static str,
    pub runs_on: &'static str,
    pub off: &'static str,
    pub without_pcsd: &'static str,
}

/// The page's introduction gives these answers once, so its sections leave them out.
const USUAL: &[&str] = &[
    "Each node.",
    "Each host.",
    "That node.",
    "The node of the resource.",
    "It has no switch.",
    "It goes on.",
    "The node catches up when pcsd starts.",
    "Nothing else changes.",
];

fn section(name: &str, entry: &Entry) -> String {
    let facts = [
        ("Cause", entry.cause),
        ("Which node acts", entry.runs_on),
        ("To turn it off", entry.off),
        ("While a node's pcsd is down", entry.without_pcsd),
    ];
    let item = |(label, text): (&str, &str)| format!("- **{label}:** {text}\n");
    let items: String = facts.into_iter().filter(|(_, text)| !USUAL.contains(text)).map(item).collect();
    format!("\n### {name}\n\n{}\n\n{items}", entry.does)
}

fn chapter<'a>(title: &str, entries: impl Iterator<Item = (&'a str, &'a Entry)> + Clone) -> String {
    let mut links: BTreeMap<May, Vec<String>> = BTreeMap::new();
    for (name, entry) in entries.clone() {
        links.entry(entry.may).or_default().push(format!("[{name}](#{name})"));
    }
    let row = |(may, links): (May, Vec<String>)| format!("| {} | {} |\n", may.text(), links.join(", "));
    let rows: String = links.into_iter().map(row).collect();
    let sections: String = entries.map(|(name, entry)| section(name, entry)).collect();
    format!("\n## {title}\n\n| it may | work |\n|---|---|\n{rows}{sections}")
}

/// With `UPDATE` in the environment, rewrites the page instead of checking it.
#[test]
fn the_documentation_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/unattended.md");
    let text = std::fs::read_to_string(path).unwrap();
    let of_core =
        chapter("The core and the agents", core::ACTIONS.iter().map(|(name, entry)| (*name, entry)));
    let of_pcsd = chapter("The duties of pcsd", DUTIES.iter().map(|duty| (duty.name, &duty.manual)));
    let page = [text.split_once(MARKER).unwrap().0, MARKER, &of_core, &of_pcsd].concat();
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(path, page).unwrap();
    } else {
        assert!(text == page, "docs/reference/unattended.md is out of date; run: make reference");
    }
}
