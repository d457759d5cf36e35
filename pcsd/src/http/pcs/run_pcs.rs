//! `/run_pcs`: pcs sends here the commands that its user cannot run without root.
//!
//! Rhapsody's CLI runs under the caller's account and connects back through the local socket, so permissions and ACLs
//! apply to it as to any other request.

use super::v0_command::required_json;
use crate::auth::{self, User, accounts};
use crate::http::{Call, Reply};
use crate::permissions::{Access, Permission};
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
const WITH_VALUE: &[&str] = &["-u", "-p", "--request-timeout"];
const TIMEOUT: Duration = Duration::from_secs(20 * 60);
static PROCESSES: Semaphore = Semaphore::const_new(16);

/// Whether `words` begin with one of the commands, and contain no option.
fn is_among(commands: &[&str], words: &[String]) -> bool {
    let begins = |command: &&str| command.split(' ').eq(words.iter().take(command.split(' ').count()));
    commands.iter().any(begins) && !words.iter().any(|word| word.starts_with('-'))
}

fn are_allowed(options: &[String]) -> bool {
    let mut options = options.iter().map(String::as_str);
    while let Some(option) = options.next() {
        let is_allowed = match WITH_VALUE.contains(&option) {
            true => options.next().is_some(),
            false => FLAGS.contains(&option.split_once('=').map_or(option, |(name, _)| name)),
        };
        if !is_allowed {
            return false;
        }
    }
    true
}

/// Returns the uid and gid with which the local socket authenticates a process as this user, with no more rights.
fn account(user: &User) -> Option<(u32, u32)> {
    let (uid, _) = accounts::user_ids(&user.name)?;
    let is_same = uid != 0 && *user == User::in_groups(&accounts::name_of(uid)?, user.groups.clone());
    is_same.then_some((uid, accounts::group_id(auth::GROUP)?))
}

pub async fn run(call: Call) -> Result<Reply, Reply> {
    let refusal = |status: &str| Reply::v0(&json!({"status": status, "data": {}}));
    let form = call.form();
    let words: Vec<String> = required_json(&call, "command")?;
    let options: Vec<Value> =
        form.get("options").map_or(Ok(Vec::new()), |_| required_json(&call, "options"))?;
    // pcs sends the value of --request-timeout as a number.
    let word = |option: &Value| option.as_str().map_or_else(|| option.to_string(), str::to_owned);
    let options: Vec<String> = options.iter().map(word).filter(|option| option != "--debug").collect();
    let as_root = is_among(AS_ROOT, &words);
    if !(as_root || is_among(AS_CALLER, &words)) || !are_allowed(&options) {
        return Err(refusal("bad_command"));
    }
    if as_root && !Access::Needs(Permission::Full).allows(&call.user, &call.app.paths) {
        return Err(refusal("access_denied"));
    }
    let program =
        rhapsody_engine::programs::find("rhapsody").map_err(|error| Reply::refused(error.to_string()))?;
    if as_root {
        tracing::info!("{}: {} as root", call.user.name, words[..2].join(" "));
    }
    let mut command = Command::new(program);
    command.args(options).arg("--").args(words).current_dir("/").env("RHAPSODY_USE_SOCKET", "1");
    if !as_root && !call.user.is_superuser() {
        let (uid, gid) = account(&call.user).ok_or_else(|| refusal("access_denied"))?;
        command.uid(uid).gid(gid);
    }
    let _process = PROCESSES.try_acquire().map_err(|_| Reply::refused("Too many commands are running"))?;
    let output =
        rhapsody_engine::tool::run(&mut command, form.get("stdin").unwrap_or_default(), TIMEOUT).await;
    let output = output.map_err(|error| Reply::refused(error.to_string()))?;
    let data = json!({"stdout": output.stdout, "stderr": output.stderr, "code": output.code.unwrap_or(1)});
    Ok(Reply::v0(&json!({"status": "ok", "data": data})))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_commands_and_options_pass() {
        let words = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        assert!(is_among(AS_CALLER, &words("cluster start n1")));
        for line in ["", "cluster", "cluster edit", "statusx", "status -f x"] {
            assert!(!is_among(AS_CALLER, &words(line)), "{line}");
        }
        assert!(are_allowed(&words("--all --wait=5 -u joe --request-timeout=3")));
        for line in ["-f x", "--host=n9", "lab", "-p", "--all --"] {
            assert!(!are_allowed(&words(line)), "{line}");
        }
        assert_eq!(account(&User::named("root")), None);
    }
}
