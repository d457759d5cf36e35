//! `ocf:lab:Stateful`: a promotable resource without a service, for a lab that hides the machine's agents.
//!
//! It runs where its state file exists, and that file has its role.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use crate::child;
use crate::metadata::Metadata;
use crate::ocf::{Env, Exit, Failure, Outcome, refuse_unknown};

const PROMOTED: &str = "Promoted";
const UNPROMOTED: &str = "Unpromoted";
const TOOL_TIMEOUT: Duration = Duration::from_secs(15);

const METADATA: Metadata<'static> = Metadata {
    name: "Stateful",
    summary: "Promotable resource without a service, for tests",
    description: "A resource that only records its role in a file. It is meant for trying out promotable clones.",
    parameters: &[],
    actions: r#"<action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/>
<action name="promote" timeout="20s"/>
<action name="demote" timeout="20s"/>
<action name="monitor" timeout="20s" interval="10s" role="Promoted"/>
<action name="monitor" timeout="20s" interval="11s" role="Unpromoted"/>"#,
};

pub fn run(action: &str, env: &Env) -> Outcome {
    match action {
        "meta-data" => print!("{}", METADATA.to_xml()),
        "validate-all" => refuse_unknown(env, "Stateful", &[])?,
        "monitor" => return monitor(env),
        "promote" | "demote" if monitor(env)? == Exit::NotRunning => return Ok(Exit::NotRunning),
        "start" | "demote" => set_role(env, UNPROMOTED, "--update=5")?,
        // The higher score keeps the role where it is.
        "promote" => set_role(env, PROMOTED, "--update=10")?,
        "stop" => {
            rhapsody_host::files::remove(&state_file(env)).map_err(file_failure)?;
            // A stop that fails would get the node fenced.
            let _ = change_score("--delete");
        }
        "notify" | "reload-agent" => {}
        _ => {
            let supported = "start, stop, promote, demote, notify, monitor, validate-all and meta-data";
            return Err(Failure::unimplemented("Stateful", action, supported));
        }
    }
    Ok(Exit::Success)
}

fn state_file(env: &Env) -> PathBuf {
    env.state_file("Stateful", env.instance())
}

fn monitor(env: &Env) -> Outcome {
    match fs::read_to_string(state_file(env)) {
        Ok(role) if role == PROMOTED => Ok(Exit::Promoted),
        Ok(_) => Ok(Exit::Success),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Exit::NotRunning),
        Err(error) => Err(file_failure(error)),
    }
}

fn set_role(env: &Env, role: &str, score: &str) -> Result<(), Failure> {
    fs::write(state_file(env), role).map_err(file_failure)?;
    change_score(score)
}

fn change_score(option: &str) -> Result<(), Failure> {
    let mut command = Command::new("crm_attribute");
    child::run(command.args(["--promotion", option]), "", TOOL_TIMEOUT).map(drop).map_err(Failure::generic)
}

fn file_failure(error: impl std::fmt::Display) -> Failure {
    Failure::generic(format!("cannot use the state file: {error}"))
}
