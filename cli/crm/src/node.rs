//! The `node` level: standby, maintenance, attributes, fencing and removal of nodes.

use crate::language::Kind;
use crate::levels::{Command, Level, MANY, command};
use crate::resource::node_maintenance;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell, code};
use crate::suggest::hint;
use crate::work::{Object, name_of, objects};
use rhapsody_cib::Cib;
use rhapsody_status::Status;

pub static LEVEL: Level = Level {
    name: "node",
    about: "standby, maintenance and attributes of nodes",
    commands: &COMMANDS,
    levels: &[],
};

static COMMANDS: [Command; 12] = [
    command("show", (0, 1), "[<node>]", "nodes and their attributes", show).old_names(&["list"]),
    command(
        "standby",
        (0, MANY),
        "[--all|<node> ...] [reboot|forever]",
        "move everything away from nodes",
        standby,
    ),
    command("online", (0, MANY), "[--all|<node> ...]", "end standby", online),
    command("maintenance", (0, 1), "[<node>]", "leave everything on a node as it is", maintenance),
    command("ready", (0, 1), "[<node>]", "end maintenance", maintenance),
    command(
        "attribute",
        (3, 4),
        "<node> {set <name> <value>|delete <name>|show <name>}",
        "attributes of a node",
        attribute,
    ),
    command(
        "utilization",
        (3, 4),
        "<node> {set <name> <value>|delete <name>|show <name>}",
        "what a node offers",
        attribute,
    ),
    command(
        "status-attr",
        (3, 4),
        "<node> {set <name> <value>|delete <name>|show <name>}",
        "attributes until the node leaves",
        attribute,
    ),
    command("fence", (1, 1), "<node>", "turn a node off or reboot it", fence),
    command("clearstate", (1, 1), "<node>", "say that a lost node is down for sure", clear_state),
    command("delete", (1, 1), "<node>", "remove a node from the cluster", delete),
    command("server", (0, MANY), "[<node> ...]", "addresses of nodes", server),
];

fn nodes(cib: &Cib) -> Vec<Object> {
    objects(cib).into_iter().filter(|object| object.kind == Kind::Node).collect()
}

/// Returns the named nodes, all nodes for `--all`, or the local node if none is named.
fn select_nodes(shell: &mut Shell, words: &[String]) -> Result<Vec<String>, Failure> {
    let cib = shell.host.read()?;
    let known: Vec<&str> = nodes(&cib).into_iter().map(|node| name_of(&cib, node)).collect();
    let names = match words {
        [] => vec![shell.host.local_node()?],
        [all] if all == "--all" => known.iter().map(|name| (*name).to_owned()).collect(),
        names => names.to_vec(),
    };
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        let near = hint(name, known.iter().copied());
        return Err(format!("node {name} not found{}", if near.is_empty() { "!" } else { &near }).into());
    }
    Ok(names)
}

fn show(shell: &mut Shell, words: &[String]) -> CommandResult {
    let cib = shell.host.read()?;
    let status = Status::new(&cib, 0);
    let mut found = false;
    for node in nodes(&cib) {
        let name = name_of(&cib, node);
        if words.get(1).is_some_and(|selected| selected != name) {
            continue;
        }
        found = true;
        let id = cib.attr(node.element, "id").filter(|id| *id != name).map(|id| format!("({id})"));
        let kind = cib.attr(node.element, "type").unwrap_or("member");
        let state = status.nodes.iter().find(|state| state.name == name);
        let state = match state {
            Some(state) if !state.online => "(offline)",
            Some(state) if state.standby => "(standby)",
            Some(_) => "",
            None => "(offline)",
        };
        let text = format!("{name}{}: {kind}{state}", id.unwrap_or_default());
        say::line(rhapsody_text::printable::line(&text).into_owned());
        for pair in cib.descendants(node.element).filter(|e| cib.name(*e) == "nvpair") {
            let list = cib.parent(pair).map(|list| cib.name(list));
            if list == Some("instance_attributes") {
                let attr = |name| cib.attr(pair, name).unwrap_or_default();
                let text = format!("{}={}", attr("name"), attr("value"));
                say::line(format!("\t{}", rhapsody_text::printable::line(&text)));
            }
        }
    }
    if found {
        Ok(())
    } else {
        Err(format!("node {} not found!", words.get(1).map_or("", String::as_str)).into())
    }
}

fn standby(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (lifetime, names) = match words[1..].split_last() {
        Some((last, names)) if last == "reboot" || last == "forever" => (last.as_str(), names),
        _ => ("forever", &words[1..]),
    };
    for node in select_nodes(shell, names)? {
        set_attribute(shell, &node, ("standby", "on"), lifetime)?;
    }
    shell.wait()
}

fn online(shell: &mut Shell, words: &[String]) -> CommandResult {
    for node in select_nodes(shell, &words[1..])? {
        set_attribute(shell, &node, ("standby", "off"), "forever")?;
    }
    shell.wait()
}

fn maintenance(shell: &mut Shell, words: &[String]) -> CommandResult {
    for node in select_nodes(shell, &words[1..])? {
        if words[0] == "maintenance" {
            node_maintenance(shell, &node)?;
            delete_attribute(shell, &node, "maintenance", "reboot")?;
        } else {
            set_attribute(shell, &node, ("maintenance", "off"), "forever")?;
        }
    }
    shell.wait()
}

/// Sets an attribute for one lifetime and deletes it for the other, where it would contradict or outlast this one.
fn set_attribute(
    shell: &mut Shell,
    node: &str,
    (name, value): (&str, &str),
    lifetime: &str,
) -> CommandResult {
    let options = ["--node", node, "--name", name, "--update", value, "--lifetime", lifetime];
    code(shell.host.tool("crm_attribute", &options))?;
    delete_attribute(shell, node, name, if lifetime == "reboot" { "forever" } else { "reboot" })
}

/// Deletes a node attribute of this lifetime, if it is set.
fn delete_attribute(shell: &mut Shell, node: &str, name: &str, lifetime: &str) -> CommandResult {
    let cib = shell.host.read()?;
    let holder = match lifetime {
        "reboot" => cib.node_state(node),
        _ => nodes(&cib).into_iter().find(|known| name_of(&cib, *known) == node).map(|known| known.element),
    };
    if !holder.is_some_and(|holder| cib.descendants(holder).any(|pair| cib.attr(pair, "name") == Some(name)))
    {
        return Ok(());
    }
    code(
        shell
            .host
            .quietly("crm_attribute", &["--node", node, "--name", name, "--delete", "--lifetime", lifetime]),
    )
}

/// `attribute`, `utilization` and `status-attr`.
fn attribute(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = match words[0].as_str() {
        "utilization" => vec!["--utilization"],
        "status-attr" => vec!["--type", "status"],
        _ => vec!["--type", "nodes"],
    };
    options.extend(["--node", &words[1], "--name", &words[3]]);
    match (words[2].as_str(), words.get(4)) {
        ("set", Some(value)) => options.extend(["--update", value]),
        ("delete", None) => options.push("--delete"),
        ("show", None) => options.push("--query"),
        _ => {
            return Err(format!(
                "node.{}: Expected <node> set <name> <value>, delete <name> or show <name>",
                words[0]
            )
            .into());
        }
    }
    code(shell.host.tool("crm_attribute", &options))
}

fn fence(shell: &mut Shell, words: &[String]) -> CommandResult {
    if !shell.confirm(&format!("Fencing {} will shut the node down. Do you want to fence it?", words[1])) {
        return Ok(());
    }
    code(shell.host.command(&["stonith", "fence", &words[1]]))
}

/// `clearstate`: confirms that a node is down. In a CIB file, removes the node's `node_state` instead.
fn clear_state(shell: &mut Shell, words: &[String]) -> CommandResult {
    if shell.host.file().is_some() {
        let remove_node_state = |current: &Cib| {
            if current.node_state(&words[1]).is_none() {
                return Err(format!("the status has no entry for node {}", words[1]));
            }
            let mut after = current.clone();
            while let Some(state) = after.node_state(&words[1]) {
                after.remove(state);
            }
            Ok(after)
        };
        return Ok(shell.host.write(&remove_node_state)?);
    }
    let question = format!("Do you really want to drop the state of {}? It must be down for sure.", words[1]);
    if !shell.confirm(&question) {
        return Ok(());
    }
    code(shell.host.command(&["stonith", "confirm", &words[1], "--force"]))
}

fn delete(shell: &mut Shell, words: &[String]) -> CommandResult {
    say::warning(format!("`crm node delete` is the old way of `crm cluster remove {}`", words[1]));
    if shell.host.file().is_some() {
        return Err("cluster.remove: this is about a running cluster, not about a file".into());
    }
    // With `-F`, `cluster node remove` stops the node itself.
    if !shell.settings.force {
        must_be_down(shell, &words[1..])?;
    }
    code(shell.host.command(&["cluster", "node", "remove", &words[1]]))
}

/// Fails if one of the nodes is online. If it were removed from the configuration, its resources would be started a
/// second time elsewhere.
pub fn must_be_down(shell: &mut Shell, nodes: &[String]) -> CommandResult {
    if shell.host.file().is_some() || nodes.is_empty() {
        return Ok(());
    }
    let status = Status::new(&shell.host.read()?, 0);
    let active = |name: &&String| status.nodes.iter().any(|node| node.name == **name && node.online);
    let refusal = |name: &String| {
        format!(
            "node {name} is still active; stop it first (`crm cluster stop {name}`), or let `crm -F node delete {name}` do it"
        )
    };
    let active: Vec<String> = nodes.iter().filter(active).map(refusal).collect();
    if active.is_empty() { Ok(()) } else { Err(active.join("\n").into()) }
}

/// `server`: prints the first address of each node.
fn server(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (all, names_given) = (shell.host.nodes()?, &words[1..]);
    if let Some(name) = names_given.iter().find(|name| !all.iter().any(|node| node.name == **name)) {
        return Err(format!("node {name} not found!").into());
    }
    let selected = all.iter().filter(|node| names_given.is_empty() || names_given.contains(&node.name));
    selected.filter_map(|node| node.addresses.first()).for_each(say::line);
    Ok(())
}
