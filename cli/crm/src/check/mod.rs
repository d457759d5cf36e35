//! Semantic checks of objects before they are committed.
//!
//! An error blocks a commit unless it is forced; a warning does not. [`verify`] checks the configuration as a whole,
//! with the schema and the scheduler.

mod agent;
mod options;
mod relations;
mod verify;

pub use agent::{find_agent, metadata};
pub use verify::verify;

use crate::language::Kind;
use crate::say;
use crate::work::{Object, WorkingCopy, name_of, objects};
use rhapsody_agents_catalog::Agents;

#[derive(Default)]
pub struct Findings {
    pub errors: Vec<String>,
    pub warnings: Vec<String>,
}

impl Findings {
    fn error(&mut self, text: impl Into<String>) {
        self.errors.push(text.into());
    }

    fn warn(&mut self, text: impl Into<String>) {
        self.warnings.push(text.into());
    }

    /// Prints all findings. Returns true if there are no errors.
    pub fn print(&self) -> bool {
        self.errors.iter().for_each(say::error);
        self.warnings.iter().for_each(say::warning);
        self.errors.is_empty()
    }
}

/// Checks all objects if `all` is set, and otherwise only those changed since the last commit.
pub fn check(work: &WorkingCopy, agents: &dyn Agents, all: bool) -> Findings {
    let mut findings = Findings::default();
    for object in objects(&work.cib) {
        let name = name_of(&work.cib, object);
        if all || work.is_touched(object.kind, name) {
            check_object(work, agents, object, name, &mut findings);
        }
    }
    // A commit prints these warnings when it writes the CIB, so only a full check adds them.
    if all {
        findings.warnings.extend(rhapsody_cib::misread::all(&work.cib).iter().map(ToString::to_string));
    }
    findings
}

fn check_object(
    work: &WorkingCopy,
    agents: &dyn Agents,
    object: Object,
    name: &str,
    findings: &mut Findings,
) {
    let (cib, e) = (&work.cib, object.element);
    match object.kind {
        Kind::Primitive | Kind::Template => agent::check(cib, agents, object, name, findings),
        Kind::Group | Kind::Ms | Kind::Clone | Kind::Bundle => {
            options::check_meta(cib, agents, object, name, findings);
        }
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => {
            options::check_set(cib, agents, object, name, findings);
        }
        kind if kind.is_constraint() => relations::check_constraint(cib, object, name, findings),
        Kind::Topology => relations::check_topology(cib, e, findings),
        _ => {}
    }
}
