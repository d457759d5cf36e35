//! The `stonith_admin` commands that list, describe and validate fence agents. They need no cluster.

use super::TOOL;
use crate::target::file;
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::fence_metadata;
use crate::tools::xml::{self, add, add_agent_stderr, print_xml_result_with};
use rhapsody_agents_catalog::{AgentName, Validation};
use rhapsody_agents_run::installed::Installed;

/// Returns the names of the installed fence agents.
pub fn installed() -> Vec<String> {
    let agents = file::agents().installed().into_iter().filter(AgentName::is_stonith);
    agents.map(|agent| agent.kind).collect()
}

pub fn print_metadata(args: &Args, words: &[String]) -> Outcome {
    let name = agent_name(args)?;
    let text = Installed::system()
        .metadata_text(&AgentName::stonith(name))
        .map_err(|reason| unavailable(name, &reason))?;
    xml::print_text(TOOL, words, "metadata", &fence_metadata::with_start_and_stop(text))
}

/// Lets the agent check the parameters of `--option` and `--env-option`.
pub fn validate(args: &Args, words: &[String]) -> Outcome {
    let name = agent_name(args)?;
    let (agent, agents) = (AgentName::stonith(name), file::agents());
    agents.metadata(&agent).map_err(|error| unavailable(name, &error.reason))?;
    let (exit, stderr) = match agents.validate(&agent, &parameters(args)) {
        Validation::Invalid(stderr) => (Exit::Error, Some(stderr)),
        // An agent that cannot validate its parameters has not rejected them.
        Validation::Valid | Validation::Unknown => (Exit::Ok, None),
    };
    if xml::is_requested(words) {
        return print_xml_result_with(exit, TOOL, words, |doc, root| {
            let is_valid = stderr.is_none().to_string();
            let result = add(doc, root, "validate", &[("agent", name), ("valid", &is_valid)]);
            if let Some(stderr) = &stderr {
                add_agent_stderr(doc, result, exit, stderr);
            }
        });
    }
    if !args.has("quiet") {
        match stderr {
            Some(stderr) => say!("Validation of {name} failed\n{stderr}"),
            None => say!("Validation of {name} succeeded"),
        }
    }
    Ok(exit)
}

/// Returns the pairs of `--option`, and for each `--env-option NAME` the value of the variable `OCF_RESKEY_NAME`.
/// A variable that is not set gives no parameter.
fn parameters(args: &Args) -> Vec<(String, String)> {
    let mut parameters = args.pairs("option");
    for name in args.values("env-option") {
        if let Ok(value) = std::env::var(format!("OCF_RESKEY_{name}")) {
            parameters.push((name, value));
        }
    }
    parameters
}

fn agent_name(args: &Args) -> Result<&str, Problem> {
    args.value("agent").ok_or_else(|| Problem::usage("name an agent with -a/--agent"))
}

fn unavailable(agent: &str, reason: &str) -> Problem {
    Problem::new(Exit::NoSuch, format!("{agent}: {reason}"))
}
