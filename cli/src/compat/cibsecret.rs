//! `cibsecret`: parameters whose values are kept out of the CIB. pcsd stores and distributes them.

use super::exit::{Exit, Outcome, Problem};
use crate::live::Live;
use crate::output::reports;
use rhapsody_api::task::TaskFinish;
use rhapsody_host::Paths;
use rhapsody_rest::secrets::{DeleteSecret, SecretName, SetSecret};
use rhapsody_rest::{self as rest, Call, Nothing};
use std::io::IsTerminal;
use std::time::Duration;

/// `unstash` and `delete` wait for the restart of the resource.
const TIMEOUT: Duration = Duration::from_secs(3600);

const HELP: &str = "Usage: cibsecret [-C] set RESOURCE PARAMETER [VALUE]
       cibsecret [-C] get | check | delete RESOURCE PARAMETER
       cibsecret stash | unstash RESOURCE PARAMETER
       cibsecret sync

Keeps a parameter's value in a file on every node, and lrm:// in the CIB.
Without VALUE, 'set' prompts for it or reads a line of standard input.
-C leaves the CIB alone.";

pub fn run(words: &[String]) -> Outcome {
    // Only the first word can be an option, because a value may begin with a dash.
    let files_only = words.first().is_some_and(|word| word == "-C");
    let words: Vec<&str> = words[usize::from(files_only)..].iter().map(String::as_str).collect();
    match words[..] {
        ["--help" | "-h"] => say!("{HELP}"),
        ["--version"] => return super::version(),
        _ if ["CIB_file", "CIB_shadow"]
            .iter()
            .any(|name| std::env::var_os(name).is_some_and(|path| !path.is_empty())) =>
        {
            return Err(Problem::usage("secrets belong to the live cluster, not to a file or shadow copy"));
        }
        ["sync"] => call(rest::SECRET_SYNC, &Nothing {})?,
        [verb, resource, parameter, ref values @ ..] => {
            let (resource, parameter) = (resource.to_owned(), parameter.to_owned());
            match (verb, values) {
                ("set", [] | [_]) => {
                    let value = values.first().map_or_else(read_value, |value| Ok((*value).to_owned()))?;
                    call(rest::SECRET_SET, &SetSecret { resource, parameter, value, files_only })?;
                }
                ("get", []) => say!("{}", call(rest::SECRET_GET, &SecretName { resource, parameter })?),
                ("check", []) => call(rest::SECRET_CHECK, &SecretName { resource, parameter })?,
                ("delete", []) => {
                    call(rest::SECRET_DELETE, &DeleteSecret { resource, parameter, files_only })?
                }
                ("stash", []) if !files_only => {
                    call(rest::SECRET_STASH, &SecretName { resource, parameter })?
                }
                ("unstash", []) if !files_only => {
                    call(rest::SECRET_UNSTASH, &SecretName { resource, parameter })?
                }
                _ => return Err(Problem::usage(HELP)),
            }
        }
        _ => return Err(Problem::usage(HELP)),
    }
    Ok(Exit::Ok)
}

fn read_value() -> Result<String, Problem> {
    let value = match std::io::stdin().is_terminal() {
        true => rpassword::prompt_password("Value: "),
        false => rhapsody_text::input::stdin(rhapsody_text::input::Kind::Settings),
    };
    let value =
        value.map_err(|error| Problem::new(Exit::NoInput, format!("cannot read the value: {error}")))?;
    Ok(value.trim_end_matches(['\r', '\n']).to_owned())
}

fn call<R: serde::Serialize, T: serde::de::DeserializeOwned>(
    call: Call<R, T>,
    request: &R,
) -> Result<T, Problem> {
    let task = Live::Socket(Paths::from_env().pcsd_socket()).run_for(call, request, TIMEOUT);
    let task = task.map_err(|error| Problem::new(Exit::Disconnect, error.to_string()))?;
    reports::print(&task.reports, false);
    if task.task_finish_type != TaskFinish::Success {
        return Err(Problem::new(Exit::Error, ""));
    }
    call.answer(task.result).map_err(|text| Problem::new(Exit::Protocol, text))
}
