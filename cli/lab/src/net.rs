//! The lab's network segment: a bridge, a veth pair for each node, and the nftables rules that drop frames.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::bounded::{tool, tool_with_input};
use crate::enter;
use crate::programs;
use crate::state::{BRIDGE, CLIENT, State};

/// The last byte of the client's address.
pub const CLIENT_HOST: u8 = 250;
/// The last byte of a node's address is this plus the node's number.
const NODE_HOST_BASE: u8 = 10;
/// Nodes use host parts up to 42, which leaves the rest of the segment for service addresses.
pub const NODES_MAX: u8 = 32;

pub fn address(host: u8) -> String {
    format!("10.77.0.{host}")
}

pub fn host_of(number: u8) -> u8 {
    NODE_HOST_BASE + number
}

pub fn make_bridge(state: &State) -> Result<()> {
    run_ip(
        state,
        BRIDGE,
        "link set lo up\n\
         link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0\n\
         link set br0 up\n",
    )
    .context("cannot make the segment")
}

/// Connects a node or the client to the bridge, and assigns its addresses.
pub fn wire(state: &State, name: &str) -> Result<()> {
    // A path, because versions of `ip` differ in whether a number counts in their PID namespace or in /proc.
    let namespace = format!("/proc/{}/ns/net", state.holder(name)?.pid);
    let (host, link) = match name {
        CLIENT => (CLIENT_HOST, true),
        _ => {
            let node = state.node(name)?;
            (host_of(node.number), node.link)
        }
    };
    let port = port(name);
    unplug(state, name);
    let up = if link { "up" } else { "down" };
    // The MAC address is fixed, so that the neighbours' caches remain valid across a reboot.
    run_ip(
        state,
        BRIDGE,
        &format!(
            "link add {port} type veth peer name eth0 address 02:00:0a:4d:00:{host:02x} netns {namespace}\n\
             link set {port} master br0\n\
             link set {port} {up}\n"
        ),
    )
    .with_context(|| format!("cannot connect {name}"))?;
    run_ip(
        state,
        name,
        &format!(
            "link set lo up\n\
             addr add {}/24 brd + dev eth0\n\
             link set eth0 up\n",
            address(host)
        ),
    )
    .with_context(|| format!("cannot give {name} its address"))?;
    // Ignore errors, because the kernel may lack IPv6.
    let _ = run_ip(state, name, &format!("addr add fd00:77::{host}/64 dev eth0 nodad\n"));
    Ok(())
}

/// Sets the bridge's end of a link up or down, so that the node's interface gains or loses its carrier.
pub fn set_link(state: &State, name: &str, up: bool) -> Result<()> {
    let to = if up { "up" } else { "down" };
    run_ip(state, BRIDGE, &format!("link set {} {to}\n", port(name)))
        .with_context(|| format!("cannot take the link of {name} {to}"))
}

/// Deletes a node's bridge port now. The kernel would remove it only some time after the node's last process exits.
pub fn unplug(state: &State, name: &str) {
    let _ = run_ip(state, BRIDGE, &format!("link del {}\n", port(name)));
}

fn port(name: &str) -> String {
    format!("v-{name}")
}

/// Atomically replaces the nftables rules with those for the cuts and pauses in `state`.
pub fn apply_rules(state: &State) -> Result<()> {
    let rules = rules(state);
    if rules.is_empty() && programs::check_nft().is_err() {
        return Ok(()); // without nft, no earlier rules can exist either
    }
    programs::check_nft()?;
    let mut command = enter::raw(state, BRIDGE)?;
    command.args(["nft", "-f", "-"]);
    let table = format!(
        "table bridge lab\ndelete table bridge lab\ntable bridge lab {{\n\
         chain segment {{\ntype filter hook forward priority 0; policy accept;\n{rules}}}\n}}\n"
    );
    tool_with_input(&mut command, table.as_bytes()).context("cannot change what the segment drops")
}

fn rules(state: &State) -> String {
    let mut rules = String::new();
    for (from, to) in &state.cuts {
        let (from, to) = (port(from), port(to));
        let _ = writeln!(rules, "iifname \"{from}\" oifname \"{to}\" drop");
    }
    for (name, _) in state.nodes.iter().filter(|(_, n)| n.paused) {
        let port = port(name);
        let _ = writeln!(rules, "iifname \"{port}\" drop\noifname \"{port}\" drop");
    }
    rules
}

/// Translates a partition such as `n1,n2 / n3` into directed cuts between all members of different groups. A name that
/// is in no group, such as the client, stays connected to all.
pub fn partition(state: &State, text: &str) -> Result<Vec<(String, String)>> {
    let mut group_of: BTreeMap<&str, usize> = BTreeMap::new();
    let groups: Vec<&str> = text.split('/').collect();
    if groups.len() < 2 {
        bail!("{text:?} is one group; write at least two, as in: n1,n2 / n3");
    }
    for (number, group) in groups.iter().enumerate() {
        let names: Vec<&str> =
            group.split(|c: char| c == ',' || c.is_whitespace()).filter(|n| !n.is_empty()).collect();
        if names.is_empty() {
            bail!("a group of {text:?} is empty; write for example: n1,n2 / n3");
        }
        for name in names {
            if name != CLIENT {
                state.node(name)?;
            }
            if group_of.insert(name, number).is_some() {
                bail!("{name} is named twice in {text:?}");
            }
        }
    }
    let mut cuts = Vec::new();
    for (a, group_a) in &group_of {
        for (b, group_b) in &group_of {
            if group_a != group_b {
                cuts.push(((*a).to_owned(), (*b).to_owned()));
            }
        }
    }
    Ok(cuts)
}

/// Runs `ip` commands, one on each line, in the namespace of `name`.
fn run_ip(state: &State, name: &str, lines: &str) -> Result<()> {
    let mut command: Command = enter::raw(state, name)?;
    command.args(["ip", "-batch", "-"]);
    match lines.trim_end().split_once('\n') {
        // Pass a single command as arguments, so that an error message includes it.
        None => {
            let mut command = enter::raw(state, name)?;
            command.arg("ip").args(lines.split_whitespace());
            tool(&mut command)
        }
        Some(_) => tool_with_input(&mut command, lines.as_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::NodeState;
    use std::path::PathBuf;

    fn state(nodes: u8) -> State {
        let node = |number| {
            let node = NodeState {
                watchdog_expired: false,
                number,
                address: address(host_of(number)),
                init: None,
                link: true,
                paused: false,
            };
            (format!("n{number}"), node)
        };
        State {
            watchdog: false,
            name: "t".into(),
            program: PathBuf::new(),
            rootless: false,
            bare: true,
            systemd: false,
            token_ms: None,
            private: Vec::new(),
            disks: PathBuf::new(),
            supervisor: None,
            bridge: None,
            client: None,
            nodes: (1..=nodes).map(node).collect(),
            cuts: Vec::new(),
        }
    }

    fn check(words: &str) -> Result<String> {
        let cuts = partition(&state(4), words)?;
        Ok(cuts.iter().map(|(a, b)| format!("{a}>{b}")).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn partitions_cut_both_ways_between_groups() {
        assert_eq!(check("n1 / n2").unwrap(), "n1>n2 n2>n1");
        assert_eq!(check("n1,n2 / n3").unwrap(), "n1>n3 n2>n3 n3>n1 n3>n2", "n4 and the client see all");
        assert_eq!(check("n1/n2/client").unwrap().split(' ').count(), 6);
        for (bad, word) in
            [("n1,n2", "two"), ("n1 /", "empty"), ("n1 / n9", "no node n9"), ("n1 / n1", "twice")]
        {
            let text = check(bad).unwrap_err().to_string();
            assert!(text.contains(word), "{text}");
        }
    }

    #[test]
    fn rules_name_ports() {
        let mut s = state(2);
        assert_eq!(rules(&s), "");
        s.cuts = vec![("n1".into(), "n2".into())];
        s.node_mut("n2").unwrap().paused = true;
        assert_eq!(
            rules(&s),
            "iifname \"v-n1\" oifname \"v-n2\" drop\niifname \"v-n2\" drop\noifname \"v-n2\" drop\n"
        );
    }
}
