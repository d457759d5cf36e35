//! `resource move`, `ban` and `clear`, which create and remove location constraints through `crm_resource`.

use crate::say;
use crate::shell::{CommandResult, Failure, Shell, code};
use crate::work::node_names;

/// The arguments of `move` or `ban`.
struct Relocation<'a> {
    resource: &'a str,
    node: Option<&'a str>,
    force: bool,
    /// The complete options for `crm_resource`.
    options: Vec<&'a str>,
}

pub fn move_resource(shell: &mut Shell, words: &[String]) -> CommandResult {
    let relocation = parse(shell, words, "--move")?;
    if relocation.node.is_none() && !relocation.force {
        return Err("resource.move: No target node: Move requires either a target node or 'force'".into());
    }
    code(shell.host.quietly("crm_resource", &relocation.options))?;
    report_constraint("Move", &relocation);
    shell.wait()
}

pub fn ban(shell: &mut Shell, words: &[String]) -> CommandResult {
    let relocation = parse(shell, words, "--ban")?;
    // The tool is not silenced, because it warns about the effect of a ban.
    code(shell.host.tool("crm_resource", &relocation.options))?;
    report_constraint("Ban", &relocation);
    shell.wait()
}

pub fn clear(shell: &mut Shell, words: &[String]) -> CommandResult {
    let id = words[1].as_str();
    let mut options = vec!["--clear", "--resource", id];
    if let Some(node) = words.get(2) {
        options.extend(["--node", node]);
    }
    code(shell.host.quietly("crm_resource", &options))?;
    say::info(format!("Removed migration constraints for {id}"));
    shell.wait()
}

/// Parses `<rsc> [<node>] [<lifetime>] [force]`, whose optional words may come in any order. `action` is the first
/// option for `crm_resource`.
fn parse<'a>(shell: &mut Shell, words: &'a [String], action: &'a str) -> Result<Relocation<'a>, Failure> {
    let nodes = node_names(&shell.host.read()?);
    let (command, resource) = (&words[0], words[1].as_str());
    let mut options = vec![action, "--resource", resource];
    let mut node = None;
    let mut force = shell.settings.force;
    for word in &words[2..] {
        let is_iso_8601_duration = word.starts_with('P');
        if word == "force" {
            force = true;
        } else if node.is_none() && nodes.contains(word) {
            node = Some(word.as_str());
            options.extend(["--node", word]);
        } else if is_iso_8601_duration {
            options.extend(["--lifetime", word]);
        } else {
            let problem = format!("{word} is neither a node nor a lifetime such as PT5M");
            return Err(format!("resource.{command}: No target node: {problem}").into());
        }
    }
    if force {
        options.push("--force");
    }
    Ok(Relocation { resource, node, force, options })
}

fn report_constraint(kind: &str, relocation: &Relocation) {
    let id = relocation.resource;
    let target = relocation.node.map(|node| format!(" to {node}")).unwrap_or_default();
    say::info(format!("{kind} constraint created for {id}{target}"));
    say::info(format!("Use `crm resource clear {id}` to remove this constraint"));
}
