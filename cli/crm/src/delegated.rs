//! Levels whose commands are mostly translated into `rhapsody` commands.

use crate::levels::{Command, Level, MANY, command};
use crate::shell::{CommandResult, Shell, code};
use crate::{bootstrap, remote, say};
use rhapsody_status::Status;

pub static CLUSTER: Level = Level {
    name: "cluster",
    about: "set up, start and stop the cluster and its nodes",
    commands: &CLUSTER_COMMANDS,
    levels: &[],
};
pub static MAINTENANCE: Level = Level {
    name: "maintenance",
    about: "leave everything as it is",
    commands: &MAINTENANCE_COMMANDS,
    levels: &[],
};
pub static SITE: Level =
    Level { name: "site", about: "tickets of several sites", commands: &SITE_COMMANDS, levels: &[] };
pub static CIBSTATUS: Level = Level {
    name: "cibstatus",
    about: "what if: a status to try things on",
    commands: &CIBSTATUS_COMMANDS,
    levels: &[],
};
pub static ASSIST: Level =
    Level { name: "assist", about: "helpers for larger changes", commands: &ASSIST_COMMANDS, levels: &[] };
pub static CIB: Level = Level {
    name: "cib",
    about: "copies of the configuration to work on",
    commands: &crate::shadow::COMMANDS,
    levels: &[],
};

/// Commands and levels of crmsh that are not built, and that help and completion do not offer.
pub const NOT_BUILT: &[&str] = &[
    "script",
    "configure.template",
    "cluster.geo_init",
    "cluster.geo_init_arbitrator",
    "cluster.geo_join",
    "history.detail",
    "history.exclude",
    "history.limit",
    "history.session",
];

/// The name of a crm command, and the `rhapsody` command that implements it.
type Translation = (&'static str, &'static [&'static str]);

static CLUSTER_COMMANDS: [Command; 16] = [
    command("start", (0, MANY), "[--all|<node> ...]", "start cluster services", delegate),
    command("stop", (0, MANY), "[--all|<node> ...]", "stop cluster services", stop),
    command("restart", (0, MANY), "[--all|<node> ...]", "stop and start cluster services", restart),
    command("enable", (0, MANY), "[--now] [--all|<node> ...]", "start at boot", enable_or_disable),
    command("disable", (0, MANY), "[--now] [--all|<node> ...]", "do not start at boot", enable_or_disable),
    command("status", (0, 0), "", "are the services running?", delegate),
    command("health", (0, MANY), "[sbd]", "is everything in order?", health),
    command("wait_for_startup", (0, 1), "[<seconds>]", "until the cluster has settled", delegate),
    command(
        "init",
        (0, MANY),
        "[-y] [-n <name>] [-i <interface>|<address>] ... [-A <admin ip>]",
        "a new cluster, of this host",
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
    command("rename", (1, 1), "<name>", "rename the cluster", delegate),
    command("copy", (1, MANY), "<file> [<node> ...]", "copy a file to other nodes by ssh", remote::copy),
    command(
        "diff",
        (1, MANY),
        "<file> [--checksum] [<node> ...]",
        "compare a file across nodes by ssh",
        remote::diff,
    ),
    command("run", (1, MANY), "<command> [<node> ...]", "run a command on all nodes by ssh", remote::run),
    command("crash_test", (0, MANY), "", "try the cluster out: 'rhapsody lab' does", missing),
];

static MAINTENANCE_COMMANDS: [Command; 3] = [
    command("on", (0, 1), "[<rsc>]", "leave everything, or one resource, as it is", maintenance),
    command("off", (0, 1), "[<rsc>]", "act again", maintenance),
    command("action", (2, 3), "<rsc> <action>", "run an action of a resource by hand", action),
];

static SITE_COMMANDS: [Command; 1] = [command(
    "ticket",
    (2, 2),
    "{grant|revoke|standby|activate|show|time|delete} <ticket>",
    "tickets here",
    ticket,
)];

static CIBSTATUS_COMMANDS: [Command; 10] = [
    command("load", (1, 1), "<file>", "'rhapsody simulate' does it", missing),
    command("save", (0, 1), "[<file>]", "'rhapsody simulate' does it", missing),
    command("origin", (0, 0), "", "'rhapsody simulate' does it", missing),
    command("show", (0, 1), "[changed]", "'rhapsody simulate' does it", missing),
    command("node", (2, 2), "<node> {online|offline|unclean}", "'rhapsody simulate' does it", missing),
    command("op", (3, MANY), "<operation> <rsc> <result> [<node>]", "'rhapsody simulate' does it", missing),
    command("quorum", (1, 1), "<bool>", "'rhapsody simulate' does it", missing),
    command(
        "ticket",
        (2, 2),
        "<ticket> {grant|revoke|activate|standby}",
        "'rhapsody simulate' does it",
        missing,
    ),
    command("run", (0, MANY), "", "'rhapsody simulate' does it", missing),
    command("simulate", (0, MANY), "", "'rhapsody simulate' does it", missing),
];

static ASSIST_COMMANDS: [Command; 2] = [
    command(
        "template",
        (0, MANY),
        "<primitive> ...",
        "a template of what primitives have in common",
        missing,
    ),
    command("weak-bond", (0, MANY), "<rsc> ...", "a weak colocation of resources", missing),
];

/// The commands that `delegate` handles. Their names are unique across the levels.
const TRANSLATIONS: &[Translation] = &[
    ("start", &["cluster", "start"]),
    ("wait_for_startup", &["status", "wait"]),
    ("status", &["cluster", "status"]),
    ("rename", &["cluster", "rename"]),
    ("show", &["cluster", "corosync"]),
    ("reload", &["cluster", "reload", "corosync"]),
    ("get", &["cluster", "config", "get"]),
    ("set", &["cluster", "config", "set"]),
    ("edit", &["cluster", "config", "edit"]),
    ("info", &["status", "failover"]),
    ("latest", &["status", "failover"]),
];

/// Runs the `rhapsody` command that consists of `prefix` and `rest`.
pub fn run(shell: &mut Shell, prefix: &[&str], rest: &[String]) -> CommandResult {
    let words: Vec<&str> = prefix.iter().copied().chain(rest.iter().map(String::as_str)).collect();
    code(shell.host.command(&words))
}

/// Fails while `history` reads a report, for commands that can only describe the live cluster.
pub fn ensure_live_cluster(shell: &Shell) -> CommandResult {
    match &shell.report {
        None => Ok(()),
        Some(directory) => Err(format!(
            "this looks at the cluster, not at a report: 'history source live' first; what happened then is in \
             {}/<node>/journal.jsonl",
            directory.display()
        )
        .into()),
    }
}

/// Runs the `rhapsody` command that `TRANSLATIONS` gives for this crm command, with the same arguments.
pub fn delegate(shell: &mut Shell, words: &[String]) -> CommandResult {
    let level = shell.path.last().map_or("", |level| level.name);
    if level == "history" {
        ensure_live_cluster(shell)?;
    }
    match TRANSLATIONS.iter().find(|(name, _)| *name == words[0]) {
        Some((_, prefix)) => run(shell, prefix, &words[1..]),
        None => missing(shell, words),
    }
}

/// Reports that a crmsh command is not implemented. The message includes its help text, which may name an alternative.
pub fn missing(shell: &mut Shell, words: &[String]) -> CommandResult {
    let prefix: String = shell.path.iter().map(|level| format!("{} ", level.name)).collect();
    let about =
        shell.level().commands().find(|command| command.name == words[0]).map_or("", |command| command.about);
    Err(format!("'crm {prefix}{}' is not there yet ({about})", words.join(" ")).into())
}

/// Prints the log: all of it, or the entries of the named nodes or resources.
pub fn log(shell: &mut Shell, words: &[String]) -> CommandResult {
    ensure_live_cluster(shell)?;
    let option = if words[0] == "resource" { "--resource" } else { "--node" };
    if words.len() == 1 {
        return run(shell, &["log", "--all"], &[]);
    }
    words[1..].iter().try_for_each(|name| run(shell, &["log", "--all", option, name], &[]))
}

/// Checks the configuration and the state of nodes and resources.
fn health(shell: &mut Shell, words: &[String]) -> CommandResult {
    match &words[1..] {
        [] => {}
        [topic] if topic == "sbd" => {
            run(shell, &["stonith", "sbd", "status"], &[])?;
            return run(shell, &["cluster", "check"], &[]);
        }
        _ => {
            return Err(format!(
                "'crm cluster {}' is not built; 'rhapsody cluster check' looks for risks",
                words.join(" ")
            )
            .into());
        }
    }
    let verified = run(shell, &["cluster", "verify", "--full"], &[]);
    let now = std::time::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs() as i64);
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
    verified.map(|()| say::line("The configuration is valid, all nodes are online, no action has failed."))
}

/// `enable` and `disable`. With `--now`, the cluster is also started or stopped.
fn enable_or_disable(shell: &mut Shell, words: &[String]) -> CommandResult {
    let without_now: Vec<String> = words.iter().filter(|word| *word != "--now").cloned().collect();
    run(shell, &["cluster", &words[0]], &without_now[1..])?;
    if !words.iter().any(|word| word == "--now") {
        return Ok(());
    }
    match words[0].as_str() {
        "enable" => run(shell, &["cluster", "start"], &without_now[1..]),
        _ => stop(shell, &without_now),
    }
}

/// With `-F`, stops the nodes even if the remaining ones lose quorum.
fn stop(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut rest = words[1..].to_vec();
    rest.extend(shell.settings.force.then(|| "--force".to_owned()));
    run(shell, &["cluster", "stop"], &rest)
}

/// `cluster remove`: removes nodes, or with `--qdevice` the quorum device.
fn remove(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (mut subcommand, mut rest) = (["cluster", "node", "remove"], Vec::new());
    for word in &words[1..] {
        match word.as_str() {
            "-c" | "--cluster-node" | "-y" | "--yes" | "-q" | "--quiet" => {}
            "-F" => rest.push("--force".to_owned()),
            "--qdevice" => subcommand = ["quorum", "device", "remove"],
            word => rest.push(word.trim_start_matches("--cluster-node=").to_owned()),
        }
    }
    run(shell, &subcommand, &rest)
}

fn restart(shell: &mut Shell, words: &[String]) -> CommandResult {
    stop(shell, words)?;
    run(shell, &["cluster", "start"], &words[1..])
}

pub fn link(shell: &mut Shell, words: &[String]) -> CommandResult {
    match words.get(1).map(String::as_str) {
        None | Some("show") => run(shell, &["status", "links"], &[]),
        _ => run(shell, &["cluster", "link"], &words[1..]),
    }
}

/// `maintenance on|off [RSC]`: sets `maintenance` on one resource, or else the cluster's `maintenance-mode`.
fn maintenance(shell: &mut Shell, words: &[String]) -> CommandResult {
    let on = words[0] == "on";
    match words.get(1) {
        Some(id) => {
            let line = ["maintenance".to_owned(), id.clone(), words[0].clone()];
            crate::resource::maintenance(shell, &line)
        }
        None => crate::resource::change_live_cib(shell, |work| {
            let text = format!("maintenance-mode={on}");
            let words = ["property".to_owned(), text];
            let context = crate::language::ParseContext { nodes: &[], agent: &|text| Err(text.to_owned()) };
            let fragment = crate::language::read(&words, &context).map_err(|problem| problem.to_string())?;
            work.define(fragment)
        }),
    }
}

fn action(shell: &mut Shell, words: &[String]) -> CommandResult {
    let action = format!("debug-{}", words[2]);
    run(shell, &["resource", &action], &words[1..2])
}

fn ticket(shell: &mut Shell, words: &[String]) -> CommandResult {
    let option = match words[1].as_str() {
        "grant" => "--grant",
        "revoke" => "--revoke",
        "standby" => "--standby",
        "activate" => "--activate",
        "show" | "time" => "--info",
        "delete" => "--cleanup",
        other => {
            return Err(format!(
                "site.ticket: Expected grant, revoke, standby, activate, show or delete, not {other}"
            )
            .into());
        }
    };
    let mut options = vec!["--ticket", &words[2], option];
    if shell.settings.force {
        options.push("--force");
    }
    code(shell.host.tool("crm_ticket", &options))
}
