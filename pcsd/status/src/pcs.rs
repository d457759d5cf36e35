//! Formats the output of `pcs status` and its subcommands.

use crate::agent_stderr::AgentStderr;
use crate::show::{Section, Sections, Show};
use crate::types::{Node, Status};
use rhapsody_reports::conditions::Kind;
use rhapsody_text::printable;
use serde::{Deserialize, Serialize};
use std::fmt::Write;

/// The data in `pcs status` that does not come from the CIB.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Surroundings {
    pub cluster_name: Option<String>,
    pub local_node: Option<String>,
    /// In the order in which they are shown: corosync, pacemaker, pcsd.
    pub daemons: Vec<Daemon>,
    /// Each node's name and the state of its pcsd; shown with `--full`.
    pub pcsd: Vec<(String, String)>,
    pub quorum: Option<rhapsody_protocol::Quorum>,
    /// Shown with `--full`.
    #[serde(skip)]
    pub agent_stderr: Vec<AgentStderr>,
}

impl Surroundings {
    fn pcsd_section(&self) -> String {
        let mut lines = String::new();
        for (node, state) in &self.pcsd {
            let _ = writeln!(lines, "  {node}: {state}");
        }
        if lines.is_empty() { lines } else { format!("\nPCSD Status:\n{lines}") }
    }

    fn daemon_section(&self) -> String {
        let mut lines = String::new();
        for daemon in &self.daemons {
            let active = if daemon.active { "active" } else { "inactive" };
            let enabled = if daemon.enabled { "enabled" } else { "disabled" };
            let _ = writeln!(lines, "  {}: {active}/{enabled}", daemon.name);
        }
        if lines.is_empty() { lines } else { format!("\nDaemon Status:\n{lines}") }
    }
}

/// A line of "Daemon Status": whether a service is running, and whether it starts at boot.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Daemon {
    pub name: String,
    pub active: bool,
    pub enabled: bool,
}

/// The flags `--full` and `--hide-inactive` of `pcs status`.
#[derive(Debug, Clone, Copy, Default)]
pub struct PcsOptions {
    pub full: bool,
    pub hide_inactive: bool,
}

/// The "Stack:" value for the embedded engine. Its CIB has `corosync`, for compatibility with other tools.
const EMBEDDED_STACK: &str = "rhapsody (embedded)";

/// The sections of `pcs status --full`.
const FULL_SECTIONS: Sections =
    Sections::DEFAULT.with(Sections::of(Section::Attributes)).with(Sections::of(Section::Failcounts));

impl Status {
    /// The whole `pcs status`.
    pub fn pcs_text(&self, surroundings: &Surroundings, options: PcsOptions) -> String {
        // "Fencing is off" appears in the summary instead, because it is a choice and not a mistake.
        let warnings = self.warnings.iter().filter(|warning| !warning.is(Kind::FencingOff));
        self.pcs_text_with(
            surroundings,
            options,
            &Vec::from_iter(warnings.map(|warning| warning.text.clone())),
        )
    }

    /// Like [`Status::pcs_text`], with these lines in place of the warnings.
    pub fn pcs_text_with(
        &self,
        surroundings: &Surroundings,
        options: PcsOptions,
        warnings: &[String],
    ) -> String {
        let mut text = format!("Cluster name: {}\n", surroundings.cluster_name.as_deref().unwrap_or(""));
        if !warnings.is_empty() {
            let _ = writeln!(text, "\nWARNINGS:\n{}\n", warnings.join("\n"));
        }
        let mut show = Show { inactive: !options.hide_inactive, ..self.pcs_show() };
        if options.full {
            show.sections = FULL_SECTIONS;
            show.detail = true;
            show.agent_stderr.clone_from(&surroundings.agent_stderr);
        }
        text += &self.text(&show);
        if options.full {
            text += &AgentStderr::failed_probes(&surroundings.agent_stderr);
            text += &self.pcs_tickets_section();
            text += &surroundings.pcsd_section();
        }
        text += &surroundings.daemon_section();
        text
    }

    /// Unlike the other sections, this one has its title even if it is empty.
    fn pcs_tickets_section(&self) -> String {
        let mut text = String::from("\nTickets:\n");
        for ticket in &self.tickets {
            let _ = writeln!(text, "  {}", printable::line(&ticket.told()));
        }
        text
    }

    /// The display options that all forms of `pcs status` share.
    fn pcs_show(&self) -> Show {
        let fencing_off = self.warnings.iter().find(|warning| warning.is(Kind::FencingOff));
        Show {
            stack: self.is_embedded_engine().then(|| EMBEDDED_STACK.to_owned()),
            note: fencing_off.map(|warning| warning.text.clone()),
            ..Show::default()
        }
    }

    /// `pcs status cluster`: without resources.
    pub fn pcs_cluster_text(&self, surroundings: &Surroundings) -> String {
        let crm_mon_text = self.text(&Show { inactive: true, ..self.pcs_show() });
        let mut text = String::from("Cluster Status:\n");
        // Take the first two paragraphs: the summary, and normally the node list. While resource management is disabled,
        // the second paragraph is the banner that says so.
        for line in crm_mon_text.split("\n\n").take(2).flat_map(str::lines).filter(|line| !line.is_empty()) {
            let _ = writeln!(text, " {line}");
        }
        text += &surroundings.pcsd_section();
        text
    }

    /// `pcs status resources [ID] [node=NODE]`.
    pub fn pcs_resources_text(
        &self,
        hide_inactive: bool,
        resource: Option<&str>,
        node: Option<&str>,
    ) -> String {
        if self.resources.is_empty() {
            return "NO resources configured\n".to_owned();
        }
        let show = Show { inactive: !hide_inactive, ..Show::default() };
        let text = self.part(node, resource).resources_text(&show);
        if !text.is_empty() {
            return text;
        }
        if hide_inactive { "  * No active resources\n" } else { "  * No resources\n" }.to_owned()
    }

    /// `pcs status nodes`.
    pub fn pcs_nodes_text(&self) -> String {
        let (remote, members): (Vec<&Node>, Vec<&Node>) =
            self.nodes.iter().partition(|node| node.is_remote());
        let (members, remote) = (node_groups_text(&members), node_groups_text(&remote));
        format!("Pacemaker Nodes:\n{members}Pacemaker Remote Nodes:\n{remote}")
    }
}

/// A line of `pcs status nodes`.
#[derive(Clone, Copy)]
enum NodeGroup {
    Online,
    Standby,
    StandbyWithResources,
    Maintenance,
    Offline,
}

const NODE_GROUP_LABELS: [(NodeGroup, &str); 5] = [
    (NodeGroup::Online, "Online"),
    (NodeGroup::Standby, "Standby"),
    (NodeGroup::StandbyWithResources, "Standby with resource(s) running"),
    (NodeGroup::Maintenance, "Maintenance"),
    (NodeGroup::Offline, "Offline"),
];

impl NodeGroup {
    /// A node that is both in standby and in maintenance is on both lines.
    fn includes(self, node: &Node) -> bool {
        let is_standby = node.standby || node.standby_onfail;
        match self {
            NodeGroup::Offline => !node.online,
            _ if !node.online => false,
            NodeGroup::Online => !is_standby && !node.maintenance,
            NodeGroup::Standby => is_standby && node.resources.is_empty(),
            NodeGroup::StandbyWithResources => is_standby && !node.resources.is_empty(),
            NodeGroup::Maintenance => node.maintenance,
        }
    }
}

/// One line for each group, even an empty one, with the sorted names of its nodes.
fn node_groups_text(nodes: &[&Node]) -> String {
    let mut text = String::new();
    for (group, label) in NODE_GROUP_LABELS {
        let mut names: Vec<&str> =
            nodes.iter().filter(|node| group.includes(node)).map(|node| node.name.as_str()).collect();
        names.sort_unstable();
        let names: String = names.iter().map(|name| format!(" {name}")).collect();
        let _ = writeln!(text, " {label}:{}", printable::line(&names));
    }
    text
}
