//! `verify` and `validate-all`, which check the working copy without changing it.

use super::{simulate, work_and_host};
use crate::check::{Scope, check, configured_agent, validation_errors};
use crate::language::Kind;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use rhapsody_agents_catalog::Validation;
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// `verify`: checks every object, and then the configuration as a whole.
pub fn run(shell: &mut Shell, _: &[String]) -> CommandResult {
    let (work, host) = work_and_host(shell)?;
    let findings = check(work, host.agents(), Scope::All);
    findings.print();
    let errors = validation_errors(&work.cib);
    errors.iter().for_each(say::error);
    if findings.errors.is_empty() && errors.is_empty() { Ok(()) } else { Err(Failure::Reported) }
}

/// The top-level `verify [scores]`, which checks the live configuration. With an argument, it also runs `ptest`.
pub fn verify_live(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut result = run(shell, words);
    if result.is_ok() && words.len() > 1 {
        result = simulate::run(shell, words);
    }
    // A working copy is kept only inside `configure`.
    shell.work = None;
    result
}

/// `validate-all ID`: lets the agent check the parameters of a primitive. A primitive that names no agent, for
/// example because its template is missing, passes unchecked; `verify` reports that.
pub fn validate_all(shell: &mut Shell, words: &[String]) -> CommandResult {
    let id = &words[1];
    let (work, host) = work_and_host(shell)?;
    let Some(primitive) = work.find(id).filter(|object| object.kind == Kind::Primitive) else {
        return Err(format!("configure.validate-all: Not found: {id}").into());
    };
    let agents = host.agents();
    let Some(agent) = configured_agent(&work.cib, agents, primitive.element) else { return Ok(()) };
    let agent = agent.name;
    match agents.validate(&agent, &parameters(&work.cib, primitive.element)) {
        Validation::Valid => Ok(()),
        Validation::Invalid(text) => {
            Err(format!("{agent} does not accept its parameters: {}", text.trim()).into())
        }
        Validation::Unknown => Err(format!("{agent} cannot check its parameters").into()),
    }
}

/// Returns the name and value of each parameter that the primitive itself sets.
fn parameters(cib: &Cib, primitive: Element) -> Vec<(String, String)> {
    cib.children_named(primitive, "instance_attributes")
        .flat_map(|list| cib.children_named(list, "nvpair"))
        .filter_map(|pair| Some((cib.attr(pair, "name")?.to_owned(), cib.attr(pair, "value")?.to_owned())))
        .collect()
}
