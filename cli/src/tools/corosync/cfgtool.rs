//! `corosync-cfgtool`: shows this node's links, reloads corosync.conf on all nodes, or stops the cluster on this node.

use super::links::{Link, links_of};
use super::{parse_args, tool_error};
use crate::tools::args::{Arg, Args, NO_LETTER, Opt};
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::store::{Store, unexpected};
use rhapsody_engine::EngineKind;
use rhapsody_host::Paths;
use rhapsody_reports::core::{Member, Request, Response};
use std::fmt::Write;
use std::os::unix::process::CommandExt;
use std::path::Path;

const ORIGINAL: &str = "/usr/sbin/corosync-cfgtool";

const OPTIONS: &[Opt] = &[
    ('s', "status", Arg::No),
    ('b', "brief", Arg::No),
    ('i', "interface", Arg::Yes),
    ('n', "nodes", Arg::No),
    ('R', "reload", Arg::No),
    ('L', "reopen-logs", Arg::No),
    ('a', "address", Arg::Yes),
    ('H', "shutdown", Arg::No),
    (NO_LETTER, "force", Arg::No),
    ('h', "help", Arg::No),
];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Command {
    Status,
    Nodes,
    Reload,
    Address,
    Shutdown,
}

/// The option of each command. If several are given, the first in this list is run, except that `--address` also
/// replaces the two other queries.
const COMMANDS: [(&str, Command); 5] = [
    ("status", Command::Status),
    ("nodes", Command::Nodes),
    ("reload", Command::Reload),
    ("address", Command::Address),
    ("shutdown", Command::Shutdown),
];

const HELP: &str = "\
Usage: corosync-cfgtool -s [-b] [-i LINK]   links of this node
       corosync-cfgtool -n                  nodes and their links
       corosync-cfgtool -R                  reload this node's corosync.conf on all nodes
       corosync-cfgtool -L                  continue in a new logfile after a rotation
       corosync-cfgtool -a NODEID           addresses of a node
       corosync-cfgtool -H --force          stop the cluster on this node";

/// Pacemaker prevents Corosync from shutting down while it runs. Here one process has both roles, so `-H` needs
/// `--force`.
const BUSY: &str = "Could not shutdown (error = CS_ERR_BUSY): the resource manager runs; \
                    'rhapsody cluster stop' stops both on this node, and so does --force";

pub fn run(words: &[String]) -> Outcome {
    let args = parse_args(OPTIONS, words)?;
    let Some((_, command)) = COMMANDS.into_iter().find(|(option, _)| args.has(option)) else {
        if args.has("reopen-logs") {
            reopen_logs()?;
        } else {
            say!("{HELP}");
        }
        return Ok(Exit::Ok);
    };
    let mut store = Store::open("corosync-cfgtool")?;
    match command {
        Command::Reload => reload(&mut store)?,
        Command::Shutdown => shut_down(&args)?,
        Command::Status | Command::Nodes | Command::Address => {
            say_part!("{}", query(&mut store, command, &args)?)
        }
    }
    Ok(Exit::Ok)
}

fn reopen_logs() -> Result<(), Problem> {
    // The core checks the path of its logfile before each line, so it needs no request, and need not run.
    if rhapsody_engine::detect(&Paths::from_env()) == EngineKind::Embedded {
        return Ok(());
    }
    // A link would lead back to this program.
    if Path::new(ORIGINAL).is_symlink() {
        return Err(tool_error(format!("Corosync's own {ORIGINAL} is needed to reopen its logs")));
    }
    let error = std::process::Command::new(ORIGINAL).arg("-L").exec();
    Err(tool_error(format!("cannot run {ORIGINAL}: {error}")))
}

fn reload(store: &mut Store) -> Result<(), Problem> {
    say!("Reloading corosync.conf...");
    store.request(Request::Reload)?;
    say!("Done");
    Ok(())
}

fn shut_down(args: &Args) -> Result<(), Problem> {
    say!("Shutting down corosync");
    if !args.has("force") {
        return Err(tool_error(BUSY));
    }
    // Stop the service, because a core that merely exits is restarted. The command prints its own errors.
    let exit_code = crate::run(["cluster", "stop", "--force"].map(str::to_owned).to_vec());
    if exit_code == 0 { Ok(()) } else { Err(tool_error("")) }
}

/// Returns the output of `--address`, `--nodes` or `--status`.
fn query(store: &mut Store, command: Command, args: &Args) -> Result<String, Problem> {
    let (local_name, members) = match store.request(Request::Members)? {
        Response::Members { local, members, .. } => (local, members),
        other => return Err(unexpected(&other)),
    };
    let Some(local) = members.iter().find(|member| member.name == local_name) else {
        return Err(tool_error(format!("{local_name} is not a member")));
    };
    if let Some(id) = args.value("address") {
        return addresses(&members, id);
    }
    if command == Command::Nodes {
        return Ok(node_status(local, &members));
    }
    let layout = if args.has("brief") { Layout::Brief } else { Layout::Full };
    link_status(local, &members, layout, args.value("interface"))
}

fn addresses(members: &[Member], node_id: &str) -> Result<String, Problem> {
    match members.iter().find(|member| node_id.parse::<u32>() == Ok(member.id)) {
        Some(member) => Ok(format!("{}\n", member.addresses.join(" "))),
        None => Err(tool_error(format!("Could not get node address for nodeid {node_id}"))),
    }
}

fn heading(local: &Member) -> String {
    format!("Local node ID {}, transport knet\n", local.id)
}

#[derive(Clone, Copy)]
enum Layout {
    /// A line for each node.
    Full,
    /// A character for each node.
    Brief,
}

/// The state of one link between this node and a member.
#[derive(Clone, Copy)]
enum LinkState {
    Local,
    Connected,
    Disconnected,
}

impl LinkState {
    fn of_link(local: &Member, member: &Member, link_number: u8) -> LinkState {
        if member.id == local.id {
            LinkState::Local
        } else if links_of(member).get(&link_number).is_some_and(|link| link.is_up) {
            LinkState::Connected
        } else {
            LinkState::Disconnected
        }
    }

    fn word(self) -> &'static str {
        match self {
            LinkState::Local => "localhost",
            LinkState::Connected => "connected",
            LinkState::Disconnected => "disconnected",
        }
    }

    /// Returns the character of Corosync's brief format.
    fn symbol(self) -> char {
        match self {
            LinkState::Local => 'n',
            LinkState::Connected => '3',
            LinkState::Disconnected => '1',
        }
    }
}

/// Formats the state of each link to each member. `interface` selects one link by its number or its local address.
fn link_status(
    local: &Member,
    members: &[Member],
    layout: Layout,
    interface: Option<&str>,
) -> Result<String, Problem> {
    let mut links = links_of(local);
    if let Some(interface) = interface {
        links.retain(|number, link| link.address == interface || number.to_string() == interface);
        if links.is_empty() {
            return Err(tool_error(format!("there is no link {interface}")));
        }
    }
    let mut text = heading(local);
    for (number, link) in links {
        let _ = writeln!(text, "LINK ID {number} udp\n\taddr\t= {}", link.address);
        let state = |member: &Member| LinkState::of_link(local, member, number);
        match layout {
            Layout::Brief => {
                let symbols: String = members.iter().map(|member| state(member).symbol()).collect();
                let _ = writeln!(text, "\tstatus\t= {symbols}");
            }
            Layout::Full => {
                text.push_str("\tstatus:\n");
                for member in members {
                    let _ = writeln!(text, "\t\tnodeid: {:>10}:\t{}", member.id, state(member).word());
                }
            }
        }
    }
    Ok(text)
}

/// Formats each peer, with the links that it has in common with this node.
fn node_status(local: &Member, members: &[Member]) -> String {
    let mut text = heading(local);
    for peer in members.iter().filter(|member| member.id != local.id) {
        let reachability = if peer.online { "reachable" } else { "unreachable" };
        let _ = writeln!(text, "nodeid: {} {reachability}", peer.id);
        let peer_links = links_of(peer);
        for (number, Link { address: from, .. }) in links_of(local) {
            let Some(Link { address: to, .. }) = peer_links.get(&number) else { continue };
            let state = LinkState::of_link(local, peer, number).word();
            let _ = writeln!(text, "   LINK: {number} udp ({from}->{to}) enabled {state}");
        }
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns an online member with two addresses. `links` has the state of each link.
    fn member(id: u32, links: &[bool]) -> Member {
        Member {
            id,
            name: format!("n{id}"),
            addresses: vec![format!("10.0.0.{id}"), format!("10.0.1.{id}")],
            online: true,
            incarnation: 1,
            cannot_persist: false,
            links: links.to_vec(),
            link_numbers: Vec::new(),
        }
    }

    /// Node 1 is the local node, link 1 to node 2 is down, and node 3 is offline.
    fn three_members() -> [Member; 3] {
        [member(1, &[]), member(2, &[true, false]), Member { online: false, ..member(3, &[]) }]
    }

    #[test]
    fn links_have_their_configured_numbers() {
        let members = [member(1, &[true, true]), member(2, &[false, true])]
            .map(|member| Member { link_numbers: vec![0, 2], ..member });
        let links = link_status(&members[0], &members, Layout::Brief, None).unwrap();
        assert!(links.contains("LINK ID 2 udp\n\taddr\t= 10.0.1.1\n\tstatus\t= n3\n"), "{links}");
        let nodes = node_status(&members[0], &members);
        assert!(nodes.contains("LINK: 2 udp (10.0.1.1->10.0.1.2) enabled connected"), "{nodes}");
    }

    // The texts in the following tests are those of Corosync 3.1, which scripts read.

    #[test]
    fn link_status_has_a_line_for_each_node() {
        let members = three_members();
        let expected = "Local node ID 1, transport knet\nLINK ID 1 udp\n\taddr\t= 10.0.1.1\n\tstatus:\n\
                        \t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tdisconnected\n\
                        \t\tnodeid:          3:\tdisconnected\n";
        assert_eq!(link_status(&members[0], &members, Layout::Full, Some("1")).unwrap(), expected);
    }

    #[test]
    fn brief_link_status_has_a_character_for_each_node() {
        let members = three_members();
        let text = link_status(&members[0], &members, Layout::Brief, None).unwrap();
        assert!(text.contains("= 10.0.0.1\n\tstatus\t= n31\nLINK ID 1"), "{text}");
    }

    #[test]
    fn node_status_lists_the_links_of_each_peer() {
        let members = three_members();
        let text = node_status(&members[0], &members);
        let expected = "nodeid: 2 reachable\n   LINK: 0 udp (10.0.0.1->10.0.0.2) enabled connected\n";
        assert!(text.contains(expected), "{text}");
    }
}
