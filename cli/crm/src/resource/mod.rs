//! The `resource` level: starts, stops, moves and inspects resources.
//!
//! Meta attributes that control a resource are set where they take effect, which for a cloned resource is its clone.
//! Anything that `crm_resource` can do is delegated to it.

mod control;
mod failcount;
mod trace;

pub use control::{change_live_cib, maintenance, node_maintenance};

use crate::levels::{Command, Level, MANY, command};
use crate::shell::{CommandResult, Shell, code};

pub static LEVEL: Level = Level {
    name: "resource",
    about: "start, stop, move and look at resources",
    commands: &COMMANDS,
    levels: &[],
};

static COMMANDS: [Command; 26] = [
    command("status", (0, MANY), "[<rsc> ...]", "where resources run", status).old_names(&["show", "list"]),
    command("start", (1, MANY), "<rsc> ...", "let resources run", control::start),
    command("stop", (1, MANY), "<rsc> ...", "stop resources", control::stop),
    command("restart", (1, MANY), "<rsc> ...", "stop and start resources", restart),
    command("promote", (1, 1), "<rsc>", "let instances be promoted", control::promote),
    command("demote", (1, 1), "<rsc>", "let no instance be promoted", control::demote),
    command("manage", (1, MANY), "<rsc> ...", "let the cluster act on resources", control::manage),
    command("unmanage", (1, MANY), "<rsc> ...", "leave resources as they are", control::unmanage),
    command(
        "maintenance",
        (1, 2),
        "<rsc> [on|off]",
        "leave a resource alone, monitors too",
        control::maintenance,
    ),
    command(
        "move",
        (1, 4),
        "<rsc> [<node>] [<lifetime>] [force]",
        "let a resource run on another node",
        relocate,
    )
    .old_names(&["migrate"]),
    command(
        "ban",
        (1, 4),
        "<rsc> [<node>] [<lifetime>] [force]",
        "keep a resource away from a node",
        relocate,
    ),
    command("clear", (1, 2), "<rsc> [<node>]", "forget move and ban", clear).old_names(&[
        "unmove",
        "unmigrate",
        "unban",
    ]),
    command(
        "constraints",
        (1, 1),
        "<rsc>",
        "constraints that concern a resource",
        list_constraints_or_operations,
    ),
    command("locate", (1, MANY), "<rsc> ...", "where resources run", locate),
    command("operations", (0, 2), "[<rsc>] [<node>]", "recurring operations", list_constraints_or_operations),
    command("scores", (0, 0), "", "the score of each resource on each node", scores),
    command(
        "param",
        (3, 4),
        "<rsc> {set <name> <value>|delete <name>|show <name>}",
        "parameters of a resource",
        attribute,
    ),
    command(
        "meta",
        (3, 4),
        "<rsc> {set <name> <value>|delete <name>|show <name>}",
        "meta attributes of a resource",
        attribute,
    ),
    command(
        "utilization",
        (3, 4),
        "<rsc> {set <name> <value>|delete <name>|show <name>}",
        "what a resource takes of a node",
        attribute,
    ),
    command(
        "secret",
        (3, 4),
        "<rsc> {set|stash|unstash|delete|show|check} <name> [<value>]",
        "values kept out of the configuration",
        secret,
    ),
    command(
        "failcount",
        (3, 6),
        "<rsc> {set <node> <value> [<operation> [<interval>]]|delete <node>|show <node>}",
        "how often a resource has failed",
        failcount::run,
    ),
    command(
        "cleanup",
        (0, 3),
        "[<rsc>] [<node>] [force]",
        "forget failures, and look again",
        cleanup_or_refresh,
    ),
    command(
        "refresh",
        (0, 3),
        "[<rsc>] [<node>] [force]",
        "forget all history, and look again",
        cleanup_or_refresh,
    )
    .old_names(&["reprobe"]),
    command(
        "trace",
        (1, 4),
        "<rsc> [<operation> [<interval>]] [<directory>]",
        "let an agent write what it does",
        trace::trace,
    ),
    command("untrace", (1, 3), "<rsc> [<operation> [<interval>]]", "stop that", trace::untrace),
    command("why", (1, 2), "<rsc> [<node>]", "where the scores of a resource come from", why),
];

fn secret(shell: &mut Shell, words: &[String]) -> CommandResult {
    let [_, id, verb, rest @ ..] = words else {
        return Err("resource.secret: Expected <rsc> <command> <name>".into());
    };
    let mut words = vec![if verb == "show" { "get" } else { verb }, id];
    words.extend(rest.iter().map(String::as_str));
    code(shell.host.tool("cibsecret", &words))
}

fn status(shell: &mut Shell, words: &[String]) -> CommandResult {
    if words.len() == 1 {
        return code(shell.host.tool("crm_resource", &["--list"]));
    }
    let locate = |id: &String| shell.host.tool("crm_resource", &["--locate", "--resource", id]);
    code(words[1..].iter().map(locate).max().unwrap_or(0))
}

fn locate(shell: &mut Shell, words: &[String]) -> CommandResult {
    for id in &words[1..] {
        // A stopped resource is not an error here, so the exit code is ignored.
        shell.host.tool("crm_resource", &["--locate", "--resource", id]);
    }
    Ok(())
}

fn list_constraints_or_operations(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = match words[0].as_str() {
        "constraints" => vec!["--constraints"],
        _ => vec!["--list-operations"],
    };
    for (option, word) in ["--resource", "--node"].into_iter().zip(&words[1..]) {
        options.extend([option, word]);
    }
    shell.host.tool("crm_resource", &options);
    Ok(())
}

fn restart(shell: &mut Shell, words: &[String]) -> CommandResult {
    for id in control::untagged(&shell.host.read()?, &words[1..]) {
        code(shell.host.command(&["resource", "restart", &id]))?;
    }
    Ok(())
}

fn why(shell: &mut Shell, words: &[String]) -> CommandResult {
    let words: Vec<&str> =
        ["resource", "why"].into_iter().chain(words[1..].iter().map(String::as_str)).collect();
    code(shell.host.command(&words))
}

/// `move` and `ban`.
fn relocate(shell: &mut Shell, words: &[String]) -> CommandResult {
    let name = words[0].as_str();
    let cib = shell.host.read()?;
    let nodes = crate::work::node_names(&cib);
    let id = &words[1];
    let mut options = vec![if name == "move" { "--move" } else { "--ban" }, "--resource", id];
    let (mut target, mut force) = (None, shell.settings.force);
    for word in &words[2..] {
        if word == "force" {
            force = true;
        } else if target.is_none() && nodes.iter().any(|node| node == word) {
            target = Some(word);
            options.extend(["--node", word]);
        } else if word.starts_with('P') {
            // An ISO 8601 duration.
            options.extend(["--lifetime", word]);
        } else {
            let text = format!(
                "resource.{name}: No target node: {word} is neither a node nor a lifetime such \
                         as PT5M"
            );
            return Err(text.into());
        }
    }
    if name == "move" && target.is_none() && !force {
        return Err("resource.move: No target node: Move requires either a target node or 'force'".into());
    }
    if force {
        options.push("--force");
    }
    // Keep the tool's warning about the effect of a ban. The creation of the constraint is reported below.
    let exit = match name {
        "move" => shell.host.quietly("crm_resource", &options),
        _ => shell.host.tool("crm_resource", &options),
    };
    code(exit)?;
    let target = target.map(|node| format!(" to {node}")).unwrap_or_default();
    let kind = if name == "move" { "Move" } else { "Ban" };
    crate::say::info(format!("{kind} constraint created for {id}{target}"));
    crate::say::info(format!("Use `crm resource clear {id}` to remove this constraint"));
    shell.wait()
}

fn clear(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = vec!["--clear", "--resource", &words[1]];
    if let Some(node) = words.get(2) {
        options.extend(["--node", node]);
    }
    code(shell.host.quietly("crm_resource", &options))?;
    crate::say::info(format!("Removed migration constraints for {}", words[1]));
    shell.wait()
}

/// `param`, `meta` and `utilization`.
fn attribute(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = match words[0].as_str() {
        "meta" => vec!["--meta"],
        "utilization" => vec!["--utilization"],
        _ => Vec::new(),
    };
    options.extend(["--resource", &words[1]]);
    match (words[2].as_str(), words.get(4)) {
        ("set", Some(value)) => {
            options.extend(["--set-parameter", &words[3], "--parameter-value", value]);
            code(shell.host.tool("crm_resource", &options))
        }
        ("delete", None) => {
            options.extend(["--delete-parameter", &words[3]]);
            code(shell.host.tool("crm_resource", &options))
        }
        ("show", None) => {
            options.extend(["--get-parameter", &words[3]]);
            // A missing attribute is not an error, but a missing resource is.
            let exit = shell.host.tool("crm_resource", &options);
            let exists = crate::work::find(&shell.host.read()?, &words[1]).is_some();
            code(if exists { 0 } else { exit })
        }
        _ => Err(format!(
            "resource.{}: Expected <rsc> set <name> <value>, delete <name> or show <name>",
            words[0]
        )
        .into()),
    }
}

/// `cleanup` and `refresh`.
fn cleanup_or_refresh(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut line = vec!["resource", &words[0]];
    let given: Vec<&str> = words[1..].iter().map(String::as_str).filter(|word| *word != "force").collect();
    line.extend(given.first());
    let node = given.get(1).map(|node| format!("node={node}"));
    line.extend(node.as_deref());
    // Without `--strict`, the command applies to the resource's whole group or clone.
    let is_forced = words[1..].iter().any(|word| word == "force");
    line.extend(is_forced.then_some("--strict"));
    code(shell.host.command(&line))
}

fn scores(shell: &mut Shell, _: &[String]) -> CommandResult {
    let file = shell.host.file().map(|file| file.to_string_lossy().into_owned());
    let mut words = vec!["simulate", "-s", "-U"];
    match &file {
        Some(file) => words.extend(["-x", file]),
        None => words.push("-L"),
    }
    code(shell.host.command(&words))
}
