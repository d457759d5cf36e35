//! `/run_pcs`: pcs sends here the commands that its user cannot run without root.
//!
//! Rhapsody's CLI runs under the caller's account and connects back through the local socket, so permissions and ACLs
//! apply to it as to any other request.

use super::v0_command::required_json;
use crate::auth::permissions::{Access, Permission};
use crate::auth::{self, accounts};
use crate::http::{Call, Reply};
use crate::run::audit::PendingRecord;
use rhapsody_engine::{programs, tool};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::process::Command;
use tokio::sync::Semaphore;

/// The commands that run as the caller, by their first words.
const AS_CALLER: &[&str] = &[
    "cluster corosync",
    "cluster destroy",
    "cluster disable",
    "cluster enable",
    "cluster node",
    "cluster pcsd-status",
    "cluster start",
    "cluster stop",
    "cluster sync",
    "pcsd deauth",
    "pcsd status",
    "pcsd sync-certificates",
    "quorum device status",
    "quorum status",
    "status",
];
/// The commands that run as root, because for another user they would act on that user's files instead of the node's.
/// They need `full`.
const AS_ROOT: &[&str] = &["cluster auth", "config restore", "host auth", "host deauth"];
/// The allowed options. None of them names a file or another cluster.
const FLAGS: &[&str] = &[
    "--all",
    "--enable",
    "--force",
    "--full",
    "--hide-inactive",
    "--local",
    "--no-default-ops",
    "--no-watchdog-validation",
    "--request-timeout",
    "--skip-offline",
    "--start",
    "--wait",
    "--yes",
];
/// The allowed options whose value is the next word.
const WITH_VALUE: &[&str] = &["-u", "-p", "--request-timeout"];
const TIMEOUT: Duration = Duration::from_secs(20 * 60);
/// Limits the commands that run at a time.
static PROCESSES: Semaphore = Semaphore::const_new(16);

/// Runs the CLI with the request's `command`, `options` and `stdin`, and returns its output and exit status.
pub async fn run(call: Call) -> Result<Reply, Reply> {
    let words: Vec<String> = required_json(&call, "command")?;
    let options = requested_options(&call)?;
    let as_root = is_among(AS_ROOT, &words);
    if !(as_root || is_among(AS_CALLER, &words)) || !are_allowed(&options) {
        return Err(refusal("bad_command"));
    }
    if as_root && !Access::Needs(Permission::Full).allows(&call.user, &call.app.paths) {
        return Err(refusal("access_denied"));
    }

    let program = programs::find("rhapsody").map_err(|error| Reply::refused(error.to_string()))?;
    let mut command = Command::new(program);
    command.args(options).arg("--").args(&words).current_dir("/").env("RHAPSODY_USE_SOCKET", "1");
    if !as_root && !call.user.is_superuser() {
        let name = call.user.name.clone();
        let ids = accounts::CALLERS.run("the caller", move || process_ids(&name)).await;
        let (uid, gid) = ids
            .map_err(|error| Reply::refused(error.to_string()))?
            .ok_or_else(|| refusal("access_denied"))?;
        command.uid(uid).gid(gid);
    }

    let _permit = PROCESSES.try_acquire().map_err(|_| Reply::refused("Too many commands are running"))?;
    let form = call.form();
    // The program's own requests come from this node, so only this record has the client's address. It has just the
    // command's name, because an argument may be a token.
    let name = words[..words.len().min(2)].join(" ");
    let record =
        match name.contains("status") || ["cluster corosync", "quorum device"].contains(&name.as_str()) {
            true => None,
            false => Some(PendingRecord::begin(&call.app, &call.user, format!("pcs {name}")).await),
        };
    let output = tool::run(&mut command, form.get("stdin").unwrap_or_default(), TIMEOUT).await;
    if let Some(record) = record {
        record.write(output.as_ref().is_ok_and(|output| output.code == Some(0))).await;
    }
    let output = output.map_err(|error| Reply::refused(error.to_string()))?;
    let data = json!({"stdout": output.stdout, "stderr": output.stderr, "code": output.code.unwrap_or(1)});
    Ok(Reply::v0(&json!({"status": "ok", "data": data})))
}

fn refusal(status: &str) -> Reply {
    Reply::v0(&json!({"status": status, "data": {}}))
}

/// The words of the optional parameter `options`, without `--debug`.
fn requested_options(call: &Call) -> Result<Vec<String>, Reply> {
    if call.form().get("options").is_none() {
        return Ok(Vec::new());
    }
    let options: Vec<Value> = required_json(call, "options")?;
    // pcs sends the value of --request-timeout as a number.
    let to_word = |option: &Value| option.as_str().map_or_else(|| option.to_string(), str::to_owned);
    Ok(options.iter().map(to_word).filter(|option| option != "--debug").collect())
}

/// Whether `words` begin with one of the commands, and contain no option.
fn is_among(commands: &[&str], words: &[String]) -> bool {
    let is_prefix = |command: &&str| command.split(' ').eq(words.iter().take(command.split(' ').count()));
    commands.iter().any(is_prefix) && !words.iter().any(|word| word.starts_with('-'))
}

fn are_allowed(options: &[String]) -> bool {
    let mut options = options.iter().map(String::as_str);
    while let Some(option) = options.next() {
        let is_allowed = if WITH_VALUE.contains(&option) {
            options.next().is_some()
        } else {
            FLAGS.contains(&option.split_once('=').map_or(option, |(name, _)| name))
        };
        if !is_allowed {
            return false;
        }
    }
    true
}

/// Returns the uid and gid with which the local socket authenticates a process as this user, with no more rights.
fn process_ids(name: &str) -> accounts::Lookup<Option<(u32, u32)>> {
    let Some((uid, _)) = accounts::user_ids(name)? else { return Ok(None) };
    let is_same_user = uid != 0 && accounts::name_of(uid)?.as_deref() == Some(name);
    Ok(is_same_user.then_some(uid).zip(accounts::group_id(auth::GROUP)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    #[test]
    fn only_listed_commands_pass() {
        assert!(is_among(AS_CALLER, &words("cluster start n1")));
        for line in ["", "cluster", "cluster edit", "statusx", "status -f x"] {
            assert!(!is_among(AS_CALLER, &words(line)), "{line}");
        }
    }

    #[test]
    fn only_listed_options_pass() {
        assert!(are_allowed(&words("--all --wait=5 -u joe --request-timeout=3")));
        for line in ["-f x", "--host=n9", "lab", "-p", "--all --"] {
            assert!(!are_allowed(&words(line)), "{line}");
        }
    }

    #[test]
    fn a_callers_command_never_gets_the_uid_of_root() {
        assert_eq!(process_ids("root"), Ok(None));
    }
}
