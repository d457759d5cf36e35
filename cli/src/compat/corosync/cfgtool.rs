//! `corosync-cfgtool`: shows this node's links, reloads corosync.conf on all nodes, or stops the cluster on this node.

use crate::compat::args::{Arg, Args, Opt};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::store::{Store, unexpected};
use rhapsody_api::core::{Member, Request, Response};
use std::collections::BTreeMap;
use std::fmt::Write;

const OPTIONS: &[Opt] = &[
    ('s', "status", Arg::No),
    ('b', "brief", Arg::No),
    ('i', "interface", Arg::Yes),
    ('n', "nodes", Arg::No),
    ('R', "reload", Arg::No),
    ('a', "address", Arg::Yes),
    ('H', "shutdown", Arg::No),
    ('\0', "force", Arg::No),
    ('h', "help", Arg::No),
];
const HELP: &str = "\
Usage: corosync-cfgtool -s [-b] [-i LINK]   links of this node
       corosync-cfgtool -n                  nodes and their links
       corosync-cfgtool -R                  all nodes take this node's corosync.conf
       corosync-cfgtool -a NODEID           addresses of a node
       corosync-cfgtool -H --force          stop the cluster on this node";

/// Pacemaker prevents Corosync from shutting down while it runs. Here one process has both roles, so `-H` needs
/// `--force`.
const BUSY: &str = "Could not shutdown (error = CS_ERR_BUSY): the resource manager runs; 'rhapsody cluster stop' \
                    stops both on this node, and so does --force";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words).map_err(|problem| Problem::new(Exit::Error, problem.text))?;
    let command =
        ["status", "nodes", "reload", "address", "shutdown"].into_iter().find(|name| args.has(name));
    let Some(command) = command else {
        say!("{HELP}");
        return Ok(Exit::Ok);
    };
    let mut core = Store::open("corosync-cfgtool")?;
    match command {
        "reload" => {
            say!("Reloading corosync.conf...");
            core.request(Request::Reload)?;
            say!("Done");
            return Ok(Exit::Ok);
        }
        "shutdown" => {
            say!("Shutting down corosync");
            if !args.has("force") {
                return Err(Problem::new(Exit::Error, BUSY));
            }
            // Stop the service, because a core that merely exits is restarted.
            let exit_code = crate::run(["cluster", "stop", "--force"].map(str::to_owned).to_vec());
            return if exit_code == 0 { Ok(Exit::Ok) } else { Err(Problem::new(Exit::Error, "")) };
        }
        _ => {}
    }
    let (local, members) = match core.request(Request::Members)? {
        Response::Members { local, members, .. } => (local, members),
        other => return Err(unexpected(&other)),
    };
    let local_member = members.iter().find(|member| member.name == local);
    let local_member =
        local_member.ok_or_else(|| Problem::new(Exit::Error, format!("{local} is no member")))?;
    match args.value("address") {
        Some(id) => {
            let node = members.iter().find(|member| id.parse() == Ok(member.id));
            let node = node.ok_or_else(|| {
                Problem::new(Exit::Error, format!("Could not get node address for nodeid {id}"))
            })?;
            say!("{}", node.addresses.join(" "));
        }
        None if command == "nodes" => say_part!("{}", node_status(local_member, &members)),
        None => {
            let link = args.value("interface");
            let text = link_status(local_member, &members, args.has("brief"), link);
            if link.is_some() && text.lines().count() < 2 {
                let text = format!("there is no link {}", link.unwrap_or_default());
                return Err(Problem::new(Exit::Error, text));
            }
            say_part!("{text}");
        }
    }
    Ok(Exit::Ok)
}

/// Maps each link number of a node to its address and whether it is up.
pub(super) fn links_of(node: &Member) -> BTreeMap<u8, (&str, bool)> {
    let numbers = node.link_numbers.iter().copied().chain(node.link_numbers.len() as u8..);
    let up = node.links.iter().copied().chain(std::iter::repeat(true));
    let links = node.addresses.iter().zip(up).map(|(address, up)| (address.as_str(), up && node.online));
    numbers.zip(links).collect()
}

fn is_up(node: &Member, link: u8) -> bool {
    links_of(node).get(&link).is_some_and(|(_, up)| *up)
}

/// Formats the status of the links. `wanted` selects one link by its number or its local address.
fn link_status(local_member: &Member, members: &[Member], brief: bool, wanted: Option<&str>) -> String {
    let mut text = format!("Local node ID {}, transport knet\n", local_member.id);
    for (link, (address, _)) in links_of(local_member) {
        if wanted.is_some_and(|wanted| wanted != address && wanted != link.to_string()) {
            continue;
        }
        let _ = write!(text, "LINK ID {link} udp\n\taddr\t= {address}\n\tstatus");
        if brief {
            text.push_str("\t= ");
        } else {
            text.push_str(":\n");
        }
        for node in members {
            // The letters are those of Corosync's brief format.
            let (word, letter) = match (node.id == local_member.id, is_up(node, link)) {
                (true, _) => ("localhost", 'n'),
                (_, true) => ("connected", '3'),
                (_, false) => ("disconnected", '1'),
            };
            if brief {
                text.push(letter);
            } else {
                let _ = writeln!(text, "\t\tnodeid: {:>10}:\t{word}", node.id);
            }
        }
        if brief {
            text.push('\n');
        }
    }
    text
}

fn node_status(local_member: &Member, members: &[Member]) -> String {
    let mut text = format!("Local node ID {}, transport knet\n", local_member.id);
    for node in members.iter().filter(|node| node.id != local_member.id) {
        let _ =
            writeln!(text, "nodeid: {} {}", node.id, if node.online { "reachable" } else { "unreachable" });
        let remote = links_of(node);
        for (link, (local_address, _)) in links_of(local_member) {
            let Some((remote, up)) = remote.get(&link) else { continue };
            let state = if *up { "connected" } else { "disconnected" };
            let _ = writeln!(text, "   LINK: {link} udp ({local_address}->{remote}) enabled {state}");
        }
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u32, online: bool, links: &[bool]) -> Member {
        Member {
            id,
            name: format!("n{id}"),
            addresses: vec![format!("10.0.0.{id}"), format!("10.0.1.{id}")],
            online,
            incarnation: 1,
            cannot_persist: false,
            links: links.to_vec(),
            link_numbers: Vec::new(),
        }
    }

    #[test]
    fn links_have_their_configured_numbers() {
        let member = |id, links: &[bool]| Member { link_numbers: vec![0, 2], ..member(id, true, links) };
        let members = [member(1, &[true, true]), member(2, &[false, true])];
        let seen = link_status(&members[0], &members, true, None);
        assert!(seen.contains("LINK ID 2 udp\n\taddr\t= 10.0.1.1\n\tstatus\t= n3\n"), "{seen}");
        assert!(
            node_status(&members[0], &members).contains("LINK: 2 udp (10.0.1.1->10.0.1.2) enabled connected")
        );
    }

    /// The texts are those of Corosync 3.1, which scripts read.
    #[test]
    fn link_status_has_corosyncs_format() {
        let members = [member(1, true, &[]), member(2, true, &[true, false]), member(3, false, &[])];
        let seen = link_status(&members[0], &members, false, Some("1"));
        let expected = "Local node ID 1, transport knet\nLINK ID 1 udp\n\taddr\t= 10.0.1.1\n\tstatus:\n\
                        \t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tdisconnected\n\
                        \t\tnodeid:          3:\tdisconnected\n";
        assert_eq!(seen, expected);
        assert!(
            link_status(&members[0], &members, true, None).contains("= 10.0.0.1\n\tstatus\t= n31\nLINK ID 1")
        );
        let text = node_status(&members[0], &members);
        assert!(
            text.contains("nodeid: 2 reachable\n   LINK: 0 udp (10.0.0.1->10.0.0.2) enabled connected\n"),
            "{text}"
        );
    }
}
