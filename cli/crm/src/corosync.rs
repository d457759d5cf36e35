//! `corosync`: the file that all nodes share. What changes it changes it on all of them.

use crate::difference;
use crate::elsewhere::{link, log, ours, run};
use crate::levels::{Command, Level, MANY, command};
use crate::say;
use crate::shell::{Done, Failure, Shell};

pub static LEVEL: Level =
    Level { name: "corosync", about: "corosync.conf and the links", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 13] = [
    command("show", (0, 0), "", "the file", ours),
    command("status", (0, 1), "[ring|quorum|qdevice|qnetd]", "links, quorum or the quorum device", status),
    command("reload", (0, 0), "", "let all nodes read the file again", ours),
    command("get", (1, 1), "<path>", "a value of the file: totem.token", ours),
    command("set", (2, 2), "<path> <value>", "change a value of the file, on all nodes", ours),
    command("edit", (0, 0), "", "change the file in an editor, on all nodes", ours),
    command("diff", (0, MANY), "[--checksum] [<node> ...]", "compare the files of nodes", diff),
    command("push", (0, MANY), "", "give all nodes the file of this one", push),
    command("pull", (1, 1), "<node>", "give all nodes the file of that one", pull),
    command("add-node", (1, 2), "<address> [<name>]", "add a host to the cluster", add_node),
    command("del-node", (1, 1), "<address>", "remove a node from the cluster", remove_node),
    command("link", (0, MANY), "{add|remove|update} ...", "links between nodes", link),
    command("log", (0, 0), "", "the log", log),
];

fn status(shell: &mut Shell, words: &[String]) -> Done {
    match words.get(1).map(String::as_str) {
        Some("quorum") => run(shell, &["quorum", "status"], &[]),
        Some("qdevice" | "qnetd") => run(shell, &["quorum", "device", "status", "--full"], &[]),
        _ => run(shell, &["status", "links"], &[]),
    }
}

/// `diff [--checksum] [<node> ...]`: of all nodes where none is named; of one, compared with this one.
fn diff(shell: &mut Shell, words: &[String]) -> Done {
    let mut nodes = words[1..].to_vec();
    let checksum = difference::wants_checksum(&mut nodes);
    match nodes.len() {
        0 => nodes = shell.host.nodes()?.into_iter().map(|node| node.name).collect(),
        1 if !checksum => nodes.splice(0..0, here(shell)?).for_each(drop),
        _ => {}
    }
    let mut files = Vec::new();
    let mut done = Ok(());
    for node in nodes {
        match shell.host.corosync_conf(&node) {
            Ok(text) => files.push((node, text.into_bytes())),
            Err(problem) => {
                say::error(problem);
                done = Err(Failure::Reported);
            }
        }
    }
    difference::tell(&files, checksum).and(done)
}

fn here(shell: &mut Shell) -> Result<Option<String>, Failure> {
    Ok(shell.host.nodes()?.into_iter().find(|node| node.is_here).map(|node| node.name))
}

/// Some nodes with another file than the others would be no cluster for long.
fn push(shell: &mut Shell, words: &[String]) -> Done {
    if words.len() > 1 {
        say::info("all nodes get the file, not only those that are named");
    }
    run(shell, &["cluster", "sync"], &[])
}

fn pull(shell: &mut Shell, words: &[String]) -> Done {
    say::info(format!("all nodes get the file of {}, not only this one", words[1]));
    run(shell, &["--host", &words[1], "cluster", "sync"], &[])
}

fn add_node(shell: &mut Shell, words: &[String]) -> Done {
    let address = &words[1];
    let name = words.get(2).unwrap_or(address);
    run(shell, &["cluster", "node", "add", name, &format!("addr={address}")], &[])
}

fn remove_node(shell: &mut Shell, words: &[String]) -> Done {
    let nodes = shell.host.nodes()?;
    let node = nodes.iter().find(|node| node.addresses.contains(&words[1]));
    let node = node.ok_or_else(|| format!("no node has the address {}", words[1]))?;
    if !shell.confirm(&format!("{} will be stopped and lose its cluster configuration. Continue?", node.name))
    {
        return Err("nothing is changed".into());
    }
    run(shell, &["cluster", "node", "remove", &node.name], &[])
}
