//! Formats a simulation as text: the status, scores, transition summary, executed actions and revised status.

use crate::build::{nodes, resources};
use crate::lines::{self, Line, migration_summary, node_attributes};
use crate::show::{Section, Sections, Show};
use crate::text::{management_banner, write};
use crate::types::Status;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::place::{Amounts, ScoreLine, UTILIZATION_FUNCTION};
use rhapsody_scheduler::simulate::{InjectedAttribute, Modification, Output, Step, When};
use rhapsody_scheduler::summary::{Change, ResourceChange};
use rhapsody_scheduler::{Cluster, InstanceCounts};
use rhapsody_text::printable;
use rhapsody_xml::Document;

/// The limits for the width of a column in "Transition Summary". `format!` panics on a width above 65,535.
const COLUMN_WIDTH_MIN: usize = 5;
const COLUMN_WIDTH_MAX: usize = 60_000;

/// Collects the output of a simulation in [`Text::text`].
#[derive(Debug, Default)]
pub struct Text {
    /// Prints only the scores.
    pub quiet: bool,
    pub show_scores: bool,
    pub show_utilization: bool,
    /// Whether each status includes node attributes and fail counts.
    pub attributes: bool,
    pub failcounts: bool,
    pub text: String,
}

impl Text {
    fn line(&mut self, line: &str) {
        if !self.quiet {
            self.line_even_if_quiet(line);
        }
    }

    fn item(&mut self, item: &str) {
        self.line(&format!("  * {}", printable::line(item)));
    }

    fn line_even_if_quiet(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
    }

    /// Writes a titled list, indented one level below the status heading.
    fn list(&mut self, title: &str, lines: &[Line]) {
        self.line(&format!("  * {title}:"));
        write(&mut self.text, lines, 1);
    }

    fn write_banners(&mut self, cluster: &Cluster) {
        let note = management_banner(cluster.config.settings.maintenance, false);
        if !note.is_empty() {
            self.line(note);
        }
        let InstanceCounts { all, disabled, blocked } = cluster.instance_counts();
        if disabled > 0 || blocked > 0 {
            self.line(&format!(
                "{disabled} of {all} resource instances DISABLED and {blocked} BLOCKED from further action due to failure\n"
            ));
        }
    }

    fn attributes_and_failcounts(&mut self, doc: &Document, cluster: &Cluster) {
        // This cannot fail, because the simulation has already read the document as a CIB.
        let Ok(cib) = Cib::try_from(doc.clone()) else { return };
        let status = Status::of(&cib, cluster, cluster.now);
        let show = Show::only(Sections::of(Section::Attributes));
        let attributes = node_attributes(&status, &show).filter(|_| self.attributes);
        let failcounts = migration_summary(&status, &show).filter(|_| self.failcounts);
        for section in attributes.into_iter().chain(failcounts) {
            self.line("");
            self.list(section.title, &section.lines);
        }
    }
}

impl Output for Text {
    fn remark(&mut self, text: &str) {
        self.line(text);
    }

    fn status(&mut self, when: When, doc: &Document, cluster: &Cluster) {
        if self.quiet {
            return;
        }
        match when {
            When::Before => {
                self.write_banners(cluster);
                self.line("Current cluster status:");
            }
            When::After => self.line("\nRevised Cluster Status:"),
        }
        let show = Show { inactive: true, ..Show::default() };
        let nodes = lines::nodes::list(&nodes(doc, cluster), &show);
        if !nodes.is_empty() {
            self.list("Node List", &nodes);
            self.line("");
        }
        let mut resource_lines = lines::resources::list(&resources(doc, cluster), &show);
        if resource_lines.is_empty() {
            resource_lines.push(Line::new("No resources"));
        }
        self.list("Full List of Resources", &resource_lines);
        if self.attributes || self.failcounts {
            self.attributes_and_failcounts(doc, cluster);
        }
    }

    fn modifications(&mut self, modifications: &[Modification]) {
        self.line("\nPerforming Requested Modifications:");
        modifications.iter().for_each(|modification| self.item(&modification_text(modification)));
    }

    fn scores(&mut self, lines: &[ScoreLine]) {
        self.line_even_if_quiet("");
        match (self.show_scores, self.show_utilization) {
            (true, true) => self.line("Assignment Scores and Utilization Information:"),
            (false, true) => self.line("Utilization Information:"),
            _ => self.line("Assignment Scores:"),
        }
        let prefix = if self.quiet { "" } else { "  * " };
        lines
            .iter()
            .for_each(|line| self.line_even_if_quiet(&format!("{prefix}{}", printable::line(&score(line)))));
    }

    fn summary(&mut self, changes: &[Change]) {
        self.line("\nTransition Summary:");
        summary_lines(changes).iter().for_each(|line| self.line(&printable::line(line)));
    }

    fn steps(&mut self, steps: &[Step]) {
        self.line("\nExecuting Cluster Transition:");
        for step in steps {
            match step {
                Step::Failed { action, rc } => {
                    self.line(&format!("Pretending action {action} failed with rc={rc}"));
                }
                Step::Incomplete => {
                    self.line("Transition failed: terminated\nAn invalid transition was produced");
                }
                step => self.item(&step_text(step)),
            }
        }
    }
}

fn modification_text(modification: &Modification) -> String {
    match modification {
        Modification::Quorum(value) => format!("Setting quorum: {value}"),
        Modification::Watchdog(value) => format!("Setting watchdog: {value}"),
        Modification::NodeUp(node) => format!("Bringing node {node} online"),
        Modification::NodeDown(node) => format!("Taking node {node} offline"),
        Modification::NodeFail(node) => format!("Failing node {node}"),
        Modification::Grant(ticket) => format!("Granting ticket {ticket}"),
        Modification::Revoke(ticket) => format!("Revoking ticket {ticket}"),
        Modification::Standby(ticket) => format!("Making ticket {ticket} standby"),
        Modification::Activate(ticket) => format!("Activating ticket {ticket}"),
        Modification::Operation(spec) => format!("Injecting {spec} into the configuration"),
        Modification::Attribute(attribute) => injection_text(attribute),
    }
}

fn injection_text(a: &InjectedAttribute) -> String {
    format!("Injecting attribute {}={} into /node_state '{}'", a.name, a.value, a.node_id)
}

fn step_text(step: &Step) -> String {
    match step {
        Step::Pseudo { task, node: None } => format!("Pseudo action:   {task}"),
        Step::Pseudo { task, node: Some(node) } => format!("Pseudo action:   {task} on {node}"),
        Step::Fencing { target, action } => format!("Fencing {target} ({action})"),
        Step::Cluster { task, resource, node } => {
            let about = resource.as_ref().map_or(String::new(), |r| format!(" for {r}"));
            format!("Cluster action:  {task}{about} on {node}")
        }
        Step::Resource { resource, task, interval_ms, node } => {
            let every = if *interval_ms > 0 { format!("={interval_ms}") } else { String::new() };
            format!("Resource action: {resource:<15} {task}{every} on {node}")
        }
        Step::Attribute(a) => injection_text(a),
        Step::Failed { .. } | Step::Incomplete => String::new(),
    }
}

fn score(line: &ScoreLine) -> String {
    let amounts_text = |amounts: &Amounts| {
        amounts.iter().map(|(name, amount)| format!(" {name}={amount}")).collect::<String>()
    };
    match line {
        ScoreLine::Allocation { function, resource, node, score } => {
            format!("{function}: {resource} allocation score on {node}: {}", Score(*score))
        }
        ScoreLine::Promotion { resource, node: Some(node), score } => {
            format!("{resource} promotion score on {node}: {}", Score(*score))
        }
        ScoreLine::Promotion { resource, node: None, score } => {
            format!("{resource} promotion score (inactive): {}", Score(*score))
        }
        ScoreLine::Capacity { comment, node, amounts } => {
            format!("{comment}: {node} capacity:{}", amounts_text(amounts))
        }
        ScoreLine::Utilization { resource, node, amounts } => {
            format!("{UTILIZATION_FUNCTION}: {resource} utilization on {node}:{}", amounts_text(amounts))
        }
    }
}

/// "Transition Summary" as lines.
fn summary_lines(changes: &[Change]) -> Vec<String> {
    let (mut id_width, mut details_width) = (COLUMN_WIDTH_MIN, COLUMN_WIDTH_MIN);
    for change in changes {
        if let Change::Resource(change) = change {
            if change.id.len() > id_width {
                id_width = change.id.len() + 2;
            }
            details_width = details_width.max(details(change).len());
        }
    }

    let (id_width, details_width) = (id_width.min(COLUMN_WIDTH_MAX), details_width.min(COLUMN_WIDTH_MAX));
    let line = |change: &Change| match change {
        Change::Fence { task, node, container, reason } => {
            let inside =
                container.as_ref().map_or(String::new(), |container| format!(" (resource: {container})"));
            let why = reason.as_ref().map_or(String::new(), |r| format!(" '{r}'"));
            format!("  * {task} {node}{inside}{why}")
        }
        Change::Resource(change) => format!(
            "  * {:<8}   {:<id_width$}   ( {:>details_width$} ){}",
            change.change,
            change.id,
            details(change),
            reason_suffix(change)
        ),
    };
    changes.iter().map(line).collect()
}

/// The source and destination of a change, with roles where they matter.
fn details(change: &ResourceChange) -> String {
    let (role, next) = (change.role, change.next_role);
    let same_role = role == next;
    match (&change.from, &change.to) {
        (None, Some(to)) if change.needs_role() => format!("{role} -> {next} {to}"),
        (Some(from), None) if change.needs_role() => format!("{role} {from}"),
        (None, Some(node)) | (Some(node), None) => node.to_string(),
        (Some(from), Some(to)) if same_role && from == to => {
            if change.needs_role() {
                format!("{role} {from}")
            } else {
                from.to_string()
            }
        }
        (Some(from), Some(to)) if same_role && change.needs_role() => format!("{from} -> {to} {role}"),
        (Some(from), Some(to)) if same_role => format!("{from} -> {to}"),
        (Some(from), Some(to)) if from == to => format!("{role} -> {next} {from}"),
        (Some(from), Some(to)) => format!("{role} {from} -> {next} {to}"),
        (None, None) => String::new(),
    }
}

fn reason_suffix(change: &ResourceChange) -> String {
    match (&change.reason, change.is_blocked) {
        (Some(reason), true) => format!("  due to {reason} (blocked)"),
        (Some(reason), false) => format!("  due to {reason}"),
        (None, true) => "  blocked".to_owned(),
        (None, false) => String::new(),
    }
}
