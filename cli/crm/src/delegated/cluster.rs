//! The `cluster` level: creating a cluster, and controlling its services and nodes.

use super::{not_built, run};
use crate::levels::{Command, Level, MANY, command};
use crate::shell::{CommandResult, Shell};
use crate::{bootstrap, remote, say};
use rhapsody_status::Status;

pub static CLUSTER: Level = Level {
    name: "cluster",
    about: "set up, start and stop the cluster and its nodes",
    commands: &COMMANDS,
    levels: &[],
};

static COMMANDS: [Command; 16] = [
    command("start", (0, MANY), "[--all|<node> ...]", "start cluster services", start),
    command("stop", (0, MANY), "[--all|<node> ...]", "stop cluster services", stop),
    command("restart", (0, MANY), "[--all|<node> ...]", "stop and start cluster services", restart),
    command("enable", (0, MANY), "[--now] [--all|<node> ...]", "start at boot", enable_or_disable),
    command("disable", (0, MANY), "[--now] [--all|<node> ...]", "do not start at boot", enable_or_disable),
    command("status", (0, 0), "", "show the state of cluster services", forward),
    command("health", (0, MANY), "[sbd]", "check the cluster's health", health),
    command("wait_for_startup", (0, 1), "[<seconds>]", "wait until the cluster is idle", wait_for_startup),
    command(
        "init",
        (0, MANY),
        "[-y] [-n <name>] [-i <interface>|<address>] ... [-A <admin ip>]",
        "create a cluster on this host",
        bootstrap::init,
    ),
    command(
        "join",
        (0, MANY),
        "-c <node> [-y] [-i <interface>|<address>] ... [--user <name>] [-p <password>]",
        "make this host a node of a cluster",
        bootstrap::join,
    ),
    command(
        "remove",
        (1, MANY),
        "[-y] [-F] {[-c] <node> ...|--qdevice}",
        "remove nodes or the quorum device",
        remove,
    )
    .old_names(&["delete"]),
    command("rename", (1, 1), "<name>", "rename the cluster", forward),
    command("copy", (1, MANY), "<file> [<node> ...]", "copy a file to other nodes", remote::copy),
    command(
        "diff",
        (1, MANY),
        "<file> [--checksum] [<node> ...]",
        "compare a file across nodes by ssh",
        remote::diff,
    ),
    command("run", (1, MANY), "<command> [<node> ...]", "run a command on all nodes by ssh", remote::run),
    command("crash_test", (0, MANY), "", "try the cluster out: 'rhapsody lab' does", not_built),
];

/// Runs the `rhapsody cluster` command that has the same name and arguments.
fn forward(shell: &mut Shell, words: &[String]) -> CommandResult {
    run(shell, &["cluster"], words)
}

/// With `-F`, starts the nodes even if that discards a change of their `cib.xml`.
fn start(shell: &mut Shell, words: &[String]) -> CommandResult {
    run_forceable(shell, "start", words)
}

/// With `-F`, stops the nodes even if the remaining ones lose quorum.
fn stop(shell: &mut Shell, words: &[String]) -> CommandResult {
    run_forceable(shell, "stop", words)
}

fn run_forceable(shell: &mut Shell, verb: &str, words: &[String]) -> CommandResult {
    let mut arguments = words[1..].to_vec();
    arguments.extend(shell.settings.force.then(|| "--force".to_owned()));
    run(shell, &["cluster", verb], &arguments)
}

fn restart(shell: &mut Shell, words: &[String]) -> CommandResult {
    stop(shell, words)?;
    start(shell, words)
}

/// `enable` and `disable`. With `--now`, the cluster is also started or stopped.
fn enable_or_disable(shell: &mut Shell, words: &[String]) -> CommandResult {
    let without_now: Vec<String> = words.iter().filter(|word| *word != "--now").cloned().collect();
    forward(shell, &without_now)?;
    if !words.iter().any(|word| word == "--now") {
        return Ok(());
    }
    if words[0] == "enable" {
        run(shell, &["cluster", "start"], &without_now[1..])
    } else {
        stop(shell, &without_now)
    }
}

fn wait_for_startup(shell: &mut Shell, words: &[String]) -> CommandResult {
    run(shell, &["status", "wait"], &words[1..])
}

/// `health [sbd]`.
fn health(shell: &mut Shell, words: &[String]) -> CommandResult {
    match &words[1..] {
        [] => check_configuration_and_status(shell),
        [topic] if topic == "sbd" => {
            run(shell, &["stonith", "sbd", "status"], &[])?;
            run(shell, &["cluster", "check"], &[])
        }
        _ => {
            let line = words.join(" ");
            Err(format!("'crm cluster {line}' is not built; 'rhapsody cluster check' looks for risks").into())
        }
    }
}

/// Fails if the configuration is invalid, a node is offline, or an action has failed.
fn check_configuration_and_status(shell: &mut Shell) -> CommandResult {
    let verify_result = run(shell, &["cluster", "verify", "--full"], &[]);
    let now = rhapsody_host::unix_seconds() as i64;
    let status = Status::new(&shell.host.read()?, now);
    status.warnings.iter().for_each(|warning| say::warning(&warning.text));
    let offline = status.nodes.iter().filter(|node| !node.online);
    let mut problems: Vec<String> = offline.map(|node| format!("node {} is not online", node.name)).collect();
    if !status.failures.is_empty() {
        problems.push(format!("failed actions: {}; 'crm status' shows them", status.failures.len()));
    }
    if !problems.is_empty() {
        return Err(problems.join("\n").into());
    }
    verify_result?;
    say::line("The configuration is valid, all nodes are online, no action has failed.");
    Ok(())
}

/// Removes nodes, or with `--qdevice` the quorum device.
fn remove(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut subcommand = ["cluster", "node", "remove"];
    let mut arguments = Vec::new();
    for word in &words[1..] {
        match word.as_str() {
            // Accepted and ignored. The node after `-c` becomes a positional argument.
            "-c" | "--cluster-node" | "-y" | "--yes" | "-q" | "--quiet" => {}
            "-F" => arguments.push("--force".to_owned()),
            "--qdevice" => subcommand = ["quorum", "device", "remove"],
            node => arguments.push(node.trim_start_matches("--cluster-node=").to_owned()),
        }
    }
    // In crmsh it only skips a question there.
    if subcommand[0] == "quorum" {
        arguments.retain(|word| word != "--force");
    }
    run(shell, &subcommand, &arguments)
}
