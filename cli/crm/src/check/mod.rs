//! What is doubtful about objects before they are committed.
//!
//! An error keeps a commit back until it is forced, a warning does not. The configuration as a whole
//! is judged by [`verify`]: what that refuses, no cluster would take.

mod agent;
mod options;
mod relations;
mod verify;

pub use agent::{find_agent, metadata};
pub use verify::verify;

use crate::language::Kind;
use crate::say;
use crate::work::{Object, Work, name_of, objects};
use rhapsody_agents_catalog::Agents;

/// Where findings are gathered.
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

    /// Tells everything; true if there are no errors.
    pub fn tell(&self) -> bool {
        self.errors.iter().for_each(say::error);
        self.warnings.iter().for_each(say::warning);
        self.errors.is_empty()
    }
}

/// Looks at all objects, or at those that were touched.
pub fn check(work: &Work, agents: &dyn Agents, all: bool) -> Findings {
    let mut findings = Findings::default();
    for object in objects(&work.cib) {
        let name = name_of(&work.cib, object);
        if all || work.is_touched(object.kind, name) {
            look(work, agents, object, name, &mut findings);
        }
    }
    // A commit warns of its own when it is written.
    if all {
        findings.warnings.extend(rhapsody_cib::misread::all(&work.cib).iter().map(ToString::to_string));
    }
    findings
}

fn look(work: &Work, agents: &dyn Agents, object: Object, name: &str, findings: &mut Findings) {
    let (cib, e) = (&work.cib, object.element);
    match object.kind {
        Kind::Primitive | Kind::Template => agent::check(cib, agents, object, name, findings),
        Kind::Group | Kind::Ms | Kind::Clone | Kind::Bundle => {
            options::meta(cib, agents, object, name, findings);
        }
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => {
            options::set(cib, agents, object, name, findings);
        }
        kind if kind.is_constraint() => relations::constraint(cib, object, name, findings),
        Kind::Topology => relations::topology(cib, e, findings),
        _ => {}
    }
}
