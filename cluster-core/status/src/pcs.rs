//! Formats the output of `pcs status` and its subcommands.

use crate::show::{Section, Sections, Show};
use crate::types::{Node, Status};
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
    pub agent_stderr: Vec<crate::AgentStderr>,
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
const STACK: &str = "rhapsody (embedded)";

impl Status {
    /// The whole `pcs status`.
    pub fn pcs_text(&self, surroundings: &Surroundings, options: PcsOptions) -> String {
        let mut text = format!("Cluster name: {}\n", surroundings.cluster_name.as_deref().unwrap_or(""));
        // "Fencing is off" appears in the summary instead, because it is a choice and not a mistake.
        let warnings: Vec<&str> =
            self.warnings.iter().filter(|w| w.code != "FENCING_OFF").map(|w| w.text.as_str()).collect();
        if !warnings.is_empty() {
            let _ = writeln!(text, "\nWARNINGS:\n{}\n", warnings.join("\n"));
        }
        let full_sections = Sections::of(Section::Attributes).with(Sections::of(Section::Failcounts));
        text.push_str(&self.text(&Show {
            sections: if options.full { Sections::DEFAULT.with(full_sections) } else { Sections::DEFAULT },
            inactive: !options.hide_inactive,
            detail: options.full,
            agent_stderr: if options.full { surroundings.agent_stderr.clone() } else { Vec::new() },
            ..self.pcs_show()
        }));
        if options.full {
            text.push_str(&crate::AgentStderr::failed_probes(&surroundings.agent_stderr));
            text.push_str("\nTickets:\n");
            for ticket in &self.tickets {
                let _ = writeln!(text, "  {}", printable::line(&ticket.told()));
            }
        }
        if options.full && !surroundings.pcsd.is_empty() {
            text.push_str("\nPCSD Status:\n");
            for (node, state) in &surroundings.pcsd {
                let _ = writeln!(text, "  {node}: {state}");
            }
        }
        if !surroundings.daemons.is_empty() {
            text.push_str("\nDaemon Status:\n");
            for daemon in &surroundings.daemons {
                let active = if daemon.active { "active" } else { "inactive" };
                let enabled = if daemon.enabled { "enabled" } else { "disabled" };
                let _ = writeln!(text, "  {}: {active}/{enabled}", daemon.name);
            }
        }
        text
    }

    /// Whether the DC runs Rhapsody's engine rather than Pacemaker.
    pub(crate) fn is_embedded_engine(&self) -> bool {
        let version = self.summary.dc.as_ref().and_then(|dc| dc.version.as_deref());
        version.is_some_and(|version| version.ends_with("-rhapsody"))
    }

    /// The display options that all forms of `pcs status` share.
    fn pcs_show(&self) -> Show {
        let fencing = self.warnings.iter().find(|w| w.code == "FENCING_OFF");
        Show {
            stack: self.is_embedded_engine().then(|| STACK.to_owned()),
            note: fencing.map(|w| w.text.clone()),
            ..Show::default()
        }
    }

    /// `pcs status cluster`: without resources.
    pub fn pcs_cluster_text(&self, surroundings: &Surroundings) -> String {
        let crm_mon_text = self.text(&Show { inactive: true, ..self.pcs_show() });
        let mut text = String::from("Cluster Status:\n");
        // Take the first two sections: the summary, and the node list if there is one.
        for line in crm_mon_text.split("\n\n").take(2).flat_map(str::lines).filter(|line| !line.is_empty()) {
            let _ = writeln!(text, " {line}");
        }
        if !surroundings.pcsd.is_empty() {
            text.push_str("\nPCSD Status:\n");
            for (node, state) in &surroundings.pcsd {
                let _ = writeln!(text, "  {node}: {state}");
            }
        }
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
        let mut text = String::new();
        for (title, remote) in [("Pacemaker Nodes", false), ("Pacemaker Remote Nodes", true)] {
            let _ = writeln!(text, "{title}:");
            let nodes: Vec<&Node> = self.nodes.iter().filter(|n| n.is_remote() == remote).collect();
            let write_line = |text: &mut String, label: &str, is_listed: &dyn Fn(&Node) -> bool| {
                let mut names: Vec<&str> =
                    nodes.iter().filter(|n| is_listed(n)).map(|n| n.name.as_str()).collect();
                names.sort_unstable();
                let names: String = names.iter().map(|name| format!(" {name}")).collect();
                let _ = writeln!(text, " {label}:{}", printable::line(&names));
            };
            let is_plainly_online = |n: &Node| n.online && !n.standby && !n.standby_onfail && !n.maintenance;
            let standby = |n: &Node| n.online && (n.standby || n.standby_onfail);
            write_line(&mut text, "Online", &is_plainly_online);
            write_line(&mut text, "Standby", &|n| standby(n) && n.resources.is_empty());
            write_line(&mut text, "Standby with resource(s) running", &|n| {
                standby(n) && !n.resources.is_empty()
            });
            write_line(&mut text, "Maintenance", &|n| n.online && n.maintenance && !standby(n));
            write_line(&mut text, "Offline", &|n| !n.online);
        }
        text
    }
}
