//! Levels whose commands the program itself has, under names of its own.

use crate::levels::{Command, Level, MANY, command};
use crate::shell::{Done, Shell, code};
use crate::{bootstrap, remote, say};
use rhapsody_status::Status;

pub static CLUSTER: Level = Level {
    name: "cluster",
    about: "set up, start and stop the cluster and its nodes",
    commands: &OF_CLUSTER,
    levels: &[],
};
pub static MAINTENANCE: Level =
    Level { name: "maintenance", about: "leave everything as it is", commands: &OF_MAINTENANCE, levels: &[] };
pub static SITE: Level =
    Level { name: "site", about: "tickets of several sites", commands: &OF_SITE, levels: &[] };
pub static CIBSTATUS: Level = Level {
    name: "cibstatus",
    about: "what if: a status to try things on",
    commands: &OF_CIBSTATUS,
    levels: &[],
};
pub static ASSIST: Level =
    Level { name: "assist", about: "helpers for larger changes", commands: &OF_ASSIST, levels: &[] };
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

/// What a command of crm is here.
type Row = (&'static str, &'static [&'static str]);

static OF_CLUSTER: [Command; 16] = [
    command("start", (0, MANY), "[--all|<node> ...]", "start cluster services", ours),
    command("stop", (0, MANY), "[--all|<node> ...]", "stop cluster services", stop),
    command("restart", (0, MANY), "[--all|<node> ...]", "stop and start cluster services", restart),
    command("enable", (0, MANY), "[--now] [--all|<node> ...]", "start at boot", at_boot),
    command("disable", (0, MANY), "[--now] [--all|<node> ...]", "do not start at boot", at_boot),
    command("status", (0, 0), "", "are the services running?", ours),
    command("health", (0, MANY), "[sbd]", "is everything in order?", health),
    command("wait_for_startup", (0, 1), "[<seconds>]", "until the cluster has settled", ours),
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
    .once(&["delete"]),
    command("rename", (1, 1), "<name>", "rename the cluster", ours),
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

static OF_MAINTENANCE: [Command; 3] = [
    command("on", (0, 1), "[<rsc>]", "leave everything, or one resource, as it is", maintenance),
    command("off", (0, 1), "[<rsc>]", "act again", maintenance),
    command("action", (2, 3), "<rsc> <action>", "run an action of a resource by hand", action),
];

static OF_SITE: [Command; 1] = [command(
    "ticket",
    (2, 2),
    "{grant|revoke|standby|activate|show|time|delete} <ticket>",
    "tickets here",
    ticket,
)];

static OF_CIBSTATUS: [Command; 10] = [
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

static OF_ASSIST: [Command; 2] = [
    command(
        "template",
        (0, MANY),
        "<primitive> ...",
        "a template of what primitives have in common",
        missing,
    ),
    command("weak-bond", (0, MANY), "<rsc> ...", "a weak colocation of resources", missing),
];

const ROWS: &[Row] = &[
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

pub fn run(shell: &mut Shell, ours: &[&str], rest: &[String]) -> Done {
    let words: Vec<&str> = ours.iter().copied().chain(rest.iter().map(String::as_str)).collect();
    code(shell.host.command(&words))
}

/// Refused while a report is looked at: the answer would be about something else.
pub fn of_cluster(shell: &Shell) -> Done {
    match &shell.report {
        None => Ok(()),
        Some(folder) => Err(format!(
            "this looks at the cluster, not at a report: 'history source live' first; what happened then is in \
             {}/<node>/journal.jsonl",
            folder.display()
        )
        .into()),
    }
}

pub fn ours(shell: &mut Shell, words: &[String]) -> Done {
    let level = shell.path.last().map_or("", |level| level.name);
    if level == "history" {
        of_cluster(shell)?;
    }
    match ROWS.iter().find(|(name, _)| *name == words[0]) {
        Some((_, ours)) => run(shell, ours, &words[1..]),
        None => missing(shell, words),
    }
}

/// A command that crmsh has and we do not, with the way there is.
pub fn missing(shell: &mut Shell, words: &[String]) -> Done {
    let place: String = shell.path.iter().map(|level| format!("{} ", level.name)).collect();
    let about =
        shell.level().commands().find(|command| command.name == words[0]).map_or("", |command| command.about);
    Err(format!("'crm {place}{}' is not there yet ({about})", words.join(" ")).into())
}

/// What happened, of everything or of the nodes or resources that are named.
pub fn log(shell: &mut Shell, words: &[String]) -> Done {
    of_cluster(shell)?;
    let option = if words[0] == "resource" { "--resource" } else { "--node" };
    if words.len() == 1 {
        return run(shell, &["log", "--all"], &[]);
    }
    words[1..].iter().try_for_each(|name| run(shell, &["log", "--all", option, name], &[]))
}

/// The configuration, and how nodes and resources are.
fn health(shell: &mut Shell, words: &[String]) -> Done {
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
    let mut wrong: Vec<String> = offline.map(|node| format!("node {} is not online", node.name)).collect();
    if !status.failures.is_empty() {
        wrong.push(format!("failed actions: {}; 'crm status' shows them", status.failures.len()));
    }
    if !wrong.is_empty() {
        return Err(wrong.join("\n").into());
    }
    verified.map(|()| say::line("The configuration is valid, all nodes are online, no action has failed."))
}

/// `enable` and `disable`. With `--now`, the cluster is also started or stopped.
fn at_boot(shell: &mut Shell, words: &[String]) -> Done {
    let nodes: Vec<String> = words.iter().filter(|word| *word != "--now").cloned().collect();
    run(shell, &["cluster", &words[0]], &nodes[1..])?;
    match words[0].as_str() {
        _ if nodes.len() == words.len() => Ok(()),
        "enable" => run(shell, &["cluster", "start"], &nodes[1..]),
        _ => stop(shell, &nodes),
    }
}

/// With `-F` also where the others lose quorum by it.
fn stop(shell: &mut Shell, words: &[String]) -> Done {
    let mut rest = words[1..].to_vec();
    rest.extend(shell.settings.force.then(|| "--force".to_owned()));
    run(shell, &["cluster", "stop"], &rest)
}

fn remove(shell: &mut Shell, words: &[String]) -> Done {
    let (mut what, mut rest) = (["cluster", "node", "remove"], Vec::new());
    for word in &words[1..] {
        match word.as_str() {
            "-c" | "--cluster-node" | "-y" | "--yes" | "-q" | "--quiet" => {}
            "-F" => rest.push("--force".to_owned()),
            "--qdevice" => what = ["quorum", "device", "remove"],
            word => rest.push(word.trim_start_matches("--cluster-node=").to_owned()),
        }
    }
    run(shell, &what, &rest)
}

fn restart(shell: &mut Shell, words: &[String]) -> Done {
    stop(shell, words)?;
    run(shell, &["cluster", "start"], &words[1..])
}

pub fn link(shell: &mut Shell, words: &[String]) -> Done {
    match words.get(1).map(String::as_str) {
        None | Some("show") => run(shell, &["status", "links"], &[]),
        _ => run(shell, &["cluster", "link"], &words[1..]),
    }
}

fn maintenance(shell: &mut Shell, words: &[String]) -> Done {
    let on = words[0] == "on";
    match words.get(1) {
        Some(id) => {
            let line = ["maintenance".to_owned(), id.clone(), words[0].clone()];
            crate::resource::maintenance(shell, &line)
        }
        None => crate::resource::at_once(shell, |work| {
            let text = format!("maintenance-mode={on}");
            let words = ["property".to_owned(), text];
            let scene = crate::language::Scene { nodes: &[], agent: &|text| Err(text.to_owned()) };
            let fragment = crate::language::read(&words, &scene).map_err(|problem| problem.to_string())?;
            work.define(fragment)
        }),
    }
}

fn action(shell: &mut Shell, words: &[String]) -> Done {
    let action = format!("debug-{}", words[2]);
    run(shell, &["resource", &action], &words[1..2])
}

fn ticket(shell: &mut Shell, words: &[String]) -> Done {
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
