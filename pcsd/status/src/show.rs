//! The options that select what a status shows. They mirror those of crm_mon.

/// A section that `--include` and `--exclude` can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub enum Section {
    Stack,
    Dc,
    /// The times of the last update and the last change.
    Times,
    /// The numbers of nodes and resource instances.
    Counts,
    /// The cluster options for fencing, symmetry and quorum.
    Options,
    /// The banner that appears while resource management is disabled.
    MaintenanceMode,
    Nodes,
    Resources,
    /// Node attributes.
    Attributes,
    /// "Migration Summary".
    Failcounts,
    /// The operation history, which includes the fail counts.
    Operations,
    /// "Failed Resource Actions".
    Failures,
    FencingFailed,
    FencingPending,
    FencingSucceeded,
    Tickets,
    /// "Negative Location Constraints".
    Bans,
}

/// A set of sections, with one bit for each [`Section`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sections(u32);

const fn all_of(sections: &[Section]) -> Sections {
    // Iterators are not available in a `const fn`.
    let (mut bits, mut i) = (0, 0);
    while i < sections.len() {
        bits |= 1 << sections[i] as u32;
        i += 1;
    }
    Sections(bits)
}

impl Sections {
    pub const NONE: Sections = Sections(0);
    // This relies on `Bans` being the last variant.
    pub const ALL: Sections = Sections((1 << (Section::Bans as u32 + 1)) - 1);
    /// The parts of "Cluster Summary" that are shown by default.
    pub const SUMMARY: Sections =
        all_of(&[Section::Stack, Section::Dc, Section::Times, Section::Counts, Section::MaintenanceMode]);
    /// The fencing sections that are shown by default.
    pub const FENCING: Sections = all_of(&[Section::FencingFailed, Section::FencingPending]);
    /// The whole fencing history, including successful events.
    pub const FENCING_ALL: Sections = Self::FENCING.with(Self::of(Section::FencingSucceeded));
    /// The default sections of text and HTML. XML shows all sections.
    pub const DEFAULT: Sections = Self::SUMMARY.with(Self::FENCING).with(all_of(&[
        Section::Nodes,
        Section::Resources,
        Section::Failures,
    ]));

    /// The names that `--include` and `--exclude` accept, as listed in their help.
    pub const NAMES: &str = "all, attributes, bans[:PREFIX], counts, dc, default, failcounts, failures, fencing, \
                             fencing-failed, fencing-pending, fencing-succeeded, maint-mode, nodes, none, operations, \
                             options, resources, stack, summary, tickets, times";

    /// The set with only this section.
    pub const fn of(section: Section) -> Sections {
        Sections(1 << section as u32)
    }

    /// The union of the two sets.
    pub const fn with(self, other: Sections) -> Sections {
        Sections(self.0 | other.0)
    }

    /// The sections that are not in `other`.
    pub const fn without(self, other: Sections) -> Sections {
        Sections(self.0 & !other.0)
    }

    pub fn has(self, section: Section) -> bool {
        self.any(Self::of(section))
    }

    /// Whether the two sets have a section in common.
    pub fn any(self, other: Sections) -> bool {
        self.0 & other.0 != 0
    }

    /// The sections that a name selects. The caller must handle `all`, `none` and `default`.
    pub fn named(name: &str) -> Option<Sections> {
        Some(Self::of(match name {
            "summary" => return Some(Self::SUMMARY),
            "fencing" => return Some(Self::FENCING_ALL),
            "attributes" => Section::Attributes,
            "bans" => Section::Bans,
            "counts" => Section::Counts,
            "dc" => Section::Dc,
            "failcounts" => Section::Failcounts,
            "failures" => Section::Failures,
            "fencing-failed" => Section::FencingFailed,
            "fencing-pending" => Section::FencingPending,
            "fencing-succeeded" => Section::FencingSucceeded,
            "maint-mode" => Section::MaintenanceMode,
            "nodes" => Section::Nodes,
            "operations" => Section::Operations,
            "options" => Section::Options,
            "resources" => Section::Resources,
            "stack" => Section::Stack,
            "tickets" => Section::Tickets,
            "times" => Section::Times,
            _ => return None,
        }))
    }
}

/// Display options. The default corresponds to `crm_mon -1`.
#[derive(Debug, Clone)]
pub struct Show {
    pub sections: Sections,
    /// `-r`: inactive resources too.
    pub inactive: bool,
    /// `-R`: every instance, node ids, technical failure lines.
    pub detail: bool,
    /// `--show-description`: the descriptions of resources.
    pub description: bool,
    /// `-t`: operations with their times.
    pub timing: bool,
    /// `-m 3`: all fencing events, instead of only the newest of each kind.
    pub every_fencing: bool,
    /// `-n`: resources are listed under their nodes.
    pub by_node: bool,
    /// `-b`: counts of active resources by agent and node.
    pub brief: bool,
    /// Omits the nodes from the lines of primitives (`crm_resource --list`).
    pub no_places: bool,
    /// Uses terminal colours in the text.
    pub colours: bool,
    /// Overrides `cluster-infrastructure` as the value of "Stack:".
    pub stack: Option<String>,
    /// An additional line for the summary.
    pub note: Option<String>,
    /// Shown below the failures that they belong to.
    pub agent_stderr: Vec<crate::AgentStderr>,
}

impl Default for Show {
    fn default() -> Show {
        Show {
            sections: Sections::DEFAULT,
            inactive: false,
            detail: false,
            description: false,
            timing: false,
            every_fencing: false,
            by_node: false,
            brief: false,
            no_places: false,
            colours: false,
            stack: None,
            note: None,
            agent_stderr: Vec::new(),
        }
    }
}

impl Show {
    /// The default options, with only these sections.
    pub fn only(sections: Sections) -> Show {
        Show { sections, ..Show::default() }
    }

    pub(crate) fn shows_descriptions(&self) -> bool {
        self.detail || self.description
    }
}
