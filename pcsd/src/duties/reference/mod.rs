//! Generates `docs/reference/unattended.md` from the table of duties and from that of the core.

mod core;

use super::table::DUTIES;

const MARKER: &str = "<!-- Written by `make reference` from here on. -->\n";

/// The most that a duty may do.
#[derive(Clone, Copy, PartialEq)]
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

fn section(name: &str, Entry { does, cause, runs_on, off, without_pcsd, .. }: &Entry) -> String {
    format!(
        "\n### {name}\n\n{does}\n\n- **Cause:** {cause}\n- **Which node acts:** {runs_on}\n\
         - **To turn it off:** {off}\n- **While a node's pcsd is down:** {without_pcsd}\n"
    )
}

fn chapter<'a>(title: &str, entries: impl Iterator<Item = (&'a str, &'a Entry)> + Clone) -> String {
    let row = |(name, entry): (&str, &Entry)| format!("| [{name}](#{name}) | {} |\n", entry.may.text());
    let rows: String = entries.clone().map(row).collect();
    let sections: String = entries.map(|(name, entry)| section(name, entry)).collect();
    format!("\n## {title}\n\n| name | it may |\n|---|---|\n{rows}{sections}")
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
