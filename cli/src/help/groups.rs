//! The headings under which `--help` lists the commands of a noun that has very many.

use crate::commands::Noun;
use std::collections::BTreeMap;

/// The headings, in the order of the help. A verb's row names its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Heading {
    EveryDay,
    Inspect,
    Services,
    Steer,
    Collectives,
    Settings,
    Agents,
    Debugging,
    Lifecycle,
    Nodes,
    PlannedWork,
    Conf,
    Cib,
    Daemons,
    Commands,
}

impl Heading {
    pub fn title(self) -> &'static str {
        match self {
            Heading::EveryDay => "Every day",
            Heading::Inspect => "Inspect",
            Heading::Services => "Services and their checks",
            Heading::Steer => "Steer",
            Heading::Collectives => "Groups, clones and bundles",
            Heading::Settings => "Settings and defaults",
            Heading::Agents => "Agents",
            Heading::Debugging => "Run an agent yourself",
            Heading::Lifecycle => "Create and remove",
            Heading::Nodes => "Nodes and links",
            Heading::PlannedWork => "Planned work and readiness",
            Heading::Conf => "corosync.conf",
            Heading::Cib => "The CIB",
            Heading::Daemons => "Engine and daemons",
            Heading::Commands => "Commands",
        }
    }
}

/// The words of a command after its noun, and its summary.
type Row = (String, String);

/// Sorts the commands of a noun under their headings.
pub fn sort(noun: &Noun, mut rows: Vec<Row>) -> BTreeMap<Heading, Vec<Row>> {
    let heading_of = |(words, _): &Row| {
        let verb = noun.verbs.iter().find(|verb| verb.words == words);
        verb.map_or((Heading::Commands, 0), |verb| verb.heading)
    };
    rows.sort_by_key(heading_of);
    let mut sorted: BTreeMap<_, Vec<Row>> = BTreeMap::new();
    for row in rows {
        sorted.entry(heading_of(&row).0).or_default().push(row);
    }
    sorted
}
