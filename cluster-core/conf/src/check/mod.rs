//! Validates corosync.conf, and describes each problem for the file's author.

mod nodelist;
mod quorum;
mod totem;

use crate::Conf;
use crate::section::{NO_LINE, Pair};
use crate::support::is_legacy;
use std::fmt;

/// How serious a [`Problem`] is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The setting is ignored, or may not have the expected effect.
    Warning,
    /// A cluster cannot be started with this file.
    Error,
}

/// A finding of [`Conf::check`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub severity: Severity,
    /// `None` if something is missing rather than wrong.
    pub line: Option<usize>,
    pub message: String,
}

impl Problem {
    /// `line` may be `NO_LINE`.
    pub(crate) fn new(severity: Severity, line: usize, message: String) -> Problem {
        Problem { severity, line: (line != NO_LINE).then_some(line), message }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "corosync.conf line {line}: {}", self.message),
            None => write!(f, "corosync.conf: {}", self.message),
        }
    }
}

impl Conf {
    /// Lists all problems, in the order of the file's sections. If there is no error, a cluster can be started,
    /// unless one of the [`ignored`](Conf::ignored) options forbids it.
    pub fn check(&self) -> Vec<Problem> {
        let uses_discovery = !self.searches().is_empty();
        let mut checker = Checker { conf: self, uses_discovery, problems: Vec::new() };
        checker.check_section_names();
        checker.check_totem_names();
        checker.check_totem();
        checker.check_interfaces();
        checker.check_nodelist();
        checker.check_quorum();
        checker.problems
    }
}

struct Checker<'a> {
    conf: &'a Conf,
    /// The nodes are still to be discovered, so checks that depend on their number are skipped.
    uses_discovery: bool,
    problems: Vec<Problem>,
}

impl Checker<'_> {
    fn error(&mut self, line: usize, message: String) {
        self.problems.push(Problem::new(Severity::Error, line, message));
    }

    fn warn(&mut self, line: usize, message: String) {
        self.problems.push(Problem::new(Severity::Warning, line, message));
    }

    /// The line of an option of a top-level section; `NO_LINE` if it is not set.
    fn line_of(&self, section: &str, key: &str) -> usize {
        self.conf.pair(section, key).map_or(NO_LINE, |pair| pair.line)
    }

    fn check_number(&mut self, Pair { key, value, line }: Pair<'_>) {
        if value.parse::<u32>().is_err() {
            self.error(line, format!("`{key}` must be a number, it is `{value}`"));
        }
    }

    fn check_section_names(&mut self) {
        for section in self.conf.root().all_sections() {
            let name = section.name();
            if is_legacy(&format!("{name}.*")) {
                self.warn(section.line(), format!("the section `{name}` is ignored: it was for Corosync 1"));
            } else if !is_known_section(name) {
                self.warn(section.line(), format!("the section `{name}` is not known"));
            }
        }
    }
}

fn is_known_section(name: &str) -> bool {
    rhapsody_options::COROSYNC.iter().any(|setting| setting.name.split('.').next() == Some(name))
}
