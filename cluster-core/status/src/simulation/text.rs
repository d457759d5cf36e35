//! Formats a simulation as text: the status, scores, transition summary, executed actions and revised status.

use crate::build::{nodes, resources};
use crate::lines::{self, Line, migration_summary, node_attributes};
use crate::show::{Section, Sections, Show};
use crate::text::{disabled, write};
use crate::types::Status;
use rhapsody_cib::{Cib, Score};
use rhapsody_scheduler::place::{Amounts, ScoreLine, UTILIZATION_FUNCTION};
use rhapsody_scheduler::simulate::{InjectedAttribute, Modification, Output, Step, When};
use rhapsody_scheduler::summary::{Change, ResourceChange};
use rhapsody_scheduler::{Cluster, InstanceCounts};
use rhapsody_text::printable;
use rhapsody_xml::Document;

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
            self.always(line);
        }
    }

    fn item(&mut self, item: &str) {
        self.line(&format!("  * {}", printable::line(item)));
    }

    fn always(&mut self, line: &str) {
        self.text.push_str(line);
        self.text.push('\n');
    }

    /// Writes a titled list, indented one level below the status heading.
    fn list(&mut self, title: &str, lines: &[Line]) {
        self.line(&format!("  * {title}:"));
        write(&mut self.text, lines, 1);
    }

    fn head(&mut self, cluster: &Cluster) {
        let note = disabled(cluster.config.settings.maintenance, false);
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
                self.head(cluster);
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
        let mut all = lines::resources::list(&resources(doc, cluster), &show);
        if all.is_empty() {
            all.push(Line::new("No resources"));
        }
        self.list("Full List of Resources", &all);
        if self.attributes || self.failcounts {
            self.attributes_and_failcounts(doc, cluster);
        }
    }

    fn modifications(&mut self, modifications: &[Modification]) {
        self.line("\nPerforming Requested Modifications:");
        modifications.iter().for_each(|modification| self.item(&modified(modification)));
    }

    fn scores(&mut self, lines: &[ScoreLine]) {
        self.always("");
        match (self.show_scores, self.show_utilization) {
            (true, true) => self.line("Assignment Scores and Utilization Information:"),
            (false, true) => self.line("Utilization Information:"),
            _ => self.line("Assignment Scores:"),
        }
        let prefix = if self.quiet { "" } else { "  * " };
        lines.iter().for_each(|line| self.always(&format!("{prefix}{}", printable::line(&score(line)))));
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

fn modified(modification: &Modification) -> String {
    match modification {
        Modification::Quorum(v) => format!("Setting quorum: {v}"),
        Modification::Watchdog(v) => format!("Setting watchdog: {v}"),
        Modification::NodeUp(n) => format!("Bringing node {n} online"),
        Modification::NodeDown(n) => format!("Taking node {n} offline"),
        Modification::NodeFail(n) => format!("Failing node {n}"),
        Modification::Grant(t) => format!("Granting ticket {t}"),
        Modification::Revoke(t) => format!("Revoking ticket {t}"),
        Modification::Standby(t) => format!("Making ticket {t} standby"),
        Modification::Activate(t) => format!("Activating ticket {t}"),
        Modification::Operation(spec) => format!("Injecting {spec} into the configuration"),
        Modification::Attribute(a) => injected(a),
    }
}

fn injected(a: &InjectedAttribute) -> String {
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
        Step::Attribute(a) => injected(a),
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
    let (mut id_width, mut details_width) = (5, 5);
    for change in changes {
        if let Change::Resource(l) = change {
            if l.id.len() > id_width {
                id_width = l.id.len() + 2;
            }
            details_width = details_width.max(details(l).len());
        }
    }
    // `format!` panics on a width above 65,535.
    let (id_width, details_width) = (id_width.min(60_000), details_width.min(60_000));
    let line = |change: &Change| match change {
        Change::Fence { task, node, container, reason } => {
            let inside = container.as_ref().map_or(String::new(), |k| format!(" (resource: {k})"));
            let why = reason.as_ref().map_or(String::new(), |r| format!(" '{r}'"));
            format!("  * {task} {node}{inside}{why}")
        }
        Change::Resource(l) => format!(
            "  * {:<8}   {:<id_width$}   ( {:>details_width$} ){}",
            l.change,
            l.id,
            details(l),
            why(l)
        ),
    };
    changes.iter().map(line).collect()
}

/// The source and destination of a change, with roles where they matter.
fn details(change: &ResourceChange) -> String {
    let (role, next) = (change.role, change.next_role);
    let same_role = role == next;
    match (&change.from, &change.to) {
        (None, Some(t)) if change.needs_role() => format!("{role} -> {next} {t}"),
        (Some(f), None) if change.needs_role() => format!("{role} {f}"),
        (None, Some(n)) | (Some(n), None) => n.to_string(),
        (Some(f), Some(t)) if same_role && f == t => {
            if change.needs_role() {
                format!("{role} {f}")
            } else {
                f.to_string()
            }
        }
        (Some(f), Some(t)) if same_role && change.needs_role() => format!("{f} -> {t} {role}"),
        (Some(f), Some(t)) if same_role => format!("{f} -> {t}"),
        (Some(f), Some(t)) if f == t => format!("{role} -> {next} {f}"),
        (Some(f), Some(t)) => format!("{role} {f} -> {next} {t}"),
        (None, None) => String::new(),
    }
}

fn why(change: &ResourceChange) -> String {
    match (&change.reason, change.is_blocked) {
        (Some(t), true) => format!("  due to {t} (blocked)"),
        (Some(t), false) => format!("  due to {t}"),
        (None, true) => "  blocked".to_owned(),
        (None, false) => String::new(),
    }
}
