//! Formats a simulation as text: the status, scores, transition summary, executed actions and revised status.

use super::transition_summary;
use crate::build::{nodes, resources};
use crate::lines::{self, Line};
use crate::show::{Section, Sections, Show};
use crate::text::{Colours, MAINTENANCE_BANNER, write_list};
use crate::types::Status;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::place::{Amounts, ScoreLine, UTILIZATION_FUNCTION};
use rhapsody_scheduler::simulate::{InjectedAttribute, Modification, Output, Step, When};
use rhapsody_scheduler::summary::Change;
use rhapsody_scheduler::{Cluster, InstanceCounts};
use rhapsody_text::printable;
use rhapsody_xml::Document;

pub(crate) const TRANSITION_SUMMARY_HEADING: &str = "Transition Summary:";

/// Collects the output of a simulation in [`Text::text`].
#[derive(Debug, Default)]
pub struct Text {
    /// Prints only the scores.
    pub quiet: bool,
    /// The simulation reports scores. This and `show_utilization` select the heading above them.
    pub show_scores: bool,
    pub show_utilization: bool,
    /// Each status includes the node attributes.
    pub attributes: bool,
    /// Each status includes the fail counts.
    pub failcounts: bool,
    /// The output so far.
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
        write_list(&mut self.text, lines, 1, Colours::Off);
    }

    fn write_banners(&mut self, cluster: &Cluster) {
        if cluster.config.settings.maintenance {
            self.line(MAINTENANCE_BANNER);
        }
        let InstanceCounts { all, disabled, blocked } = cluster.instance_counts();
        if disabled > 0 || blocked > 0 {
            self.line(&format!(
                "{disabled} of {all} resource instances DISABLED and {blocked} BLOCKED from further \
                 action due to failure\n"
            ));
        }
    }

    fn write_attributes_and_failcounts(&mut self, doc: &Document, cluster: &Cluster) {
        // This cannot fail, because the simulation has already read the document as a CIB.
        let Ok(cib) = Cib::try_from(doc.clone()) else { return };
        let status = Status::of(&cib, cluster, cluster.now);
        let show = Show::only(Sections::of(Section::Attributes));
        let attributes = lines::attributes::section(&status, &show).filter(|_| self.attributes);
        let failcounts = lines::history::migration_summary(&status, &show).filter(|_| self.failcounts);
        for section in attributes.into_iter().chain(failcounts) {
            self.line("");
            self.list(section.title, &section.lines);
        }
    }

    fn write_step(&mut self, step: &Step) {
        match step {
            Step::Pseudo { task, node: None } => self.item(&format!("Pseudo action:   {task}")),
            Step::Pseudo { task, node: Some(node) } => {
                self.item(&format!("Pseudo action:   {task} on {node}"))
            }
            Step::Fencing { target, action } => self.item(&format!("Fencing {target} ({action})")),
            Step::Cluster { task, resource, node } => {
                let resource = resource.as_ref().map(|id| format!(" for {id}")).unwrap_or_default();
                self.item(&format!("Cluster action:  {task}{resource} on {node}"));
            }
            Step::Resource { resource, task, interval_ms, node } => {
                let interval = if *interval_ms > 0 { format!("={interval_ms}") } else { String::new() };
                self.item(&format!("Resource action: {resource:<15} {task}{interval} on {node}"));
            }
            Step::Attribute(injected) => self.item(&injection_text(injected)),
            Step::Failed { action, rc } => {
                self.line(&format!("Pretending action {action} failed with rc={rc}"))
            }
            Step::Incomplete => {
                self.line("Transition failed: terminated\nAn invalid transition was produced")
            }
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
        let node_lines = lines::nodes::list(&nodes(doc, cluster), &show);
        if !node_lines.is_empty() {
            self.list("Node List", &node_lines);
            self.line("");
        }
        let mut resource_lines = lines::resources::list(&resources(doc, cluster), &show);
        if resource_lines.is_empty() {
            resource_lines.push(Line::new("No resources"));
        }
        self.list("Full List of Resources", &resource_lines);
        if self.attributes || self.failcounts {
            self.write_attributes_and_failcounts(doc, cluster);
        }
    }

    fn modifications(&mut self, modifications: &[Modification]) {
        self.line("\nPerforming Requested Modifications:");
        for modification in modifications {
            self.item(&modification_text(modification));
        }
    }

    fn scores(&mut self, lines: &[ScoreLine]) {
        self.line_even_if_quiet("");
        match (self.show_scores, self.show_utilization) {
            (true, true) => self.line("Assignment Scores and Utilization Information:"),
            (false, true) => self.line("Utilization Information:"),
            _ => self.line("Assignment Scores:"),
        }
        let bullet = if self.quiet { "" } else { "  * " };
        for line in lines {
            self.line_even_if_quiet(&format!("{bullet}{}", printable::line(&score_text(line))));
        }
    }

    fn summary(&mut self, changes: &[Change]) {
        self.line("");
        self.line(TRANSITION_SUMMARY_HEADING);
        for line in transition_summary::lines(changes) {
            self.line(&printable::line(&line));
        }
    }

    fn steps(&mut self, steps: &[Step]) {
        self.line("\nExecuting Cluster Transition:");
        for step in steps {
            self.write_step(step);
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

fn injection_text(injected: &InjectedAttribute) -> String {
    let InjectedAttribute { name, value, node_id } = injected;
    format!("Injecting attribute {name}={value} into /node_state '{node_id}'")
}

fn score_text(line: &ScoreLine) -> String {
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
