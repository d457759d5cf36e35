//! Makes a node's link lose packets, for `lab link --loss` and `--mtu`.
//!
//! Each node has its own nftables table on the bridge, which outlasts partitions and the node's reboots.

use anyhow::{Context, Result};

use crate::net::bridge_port;
use crate::state::{BRIDGE, State};
use crate::{bounded, enter, plain, programs};

/// nftables gives the length of an IPv6 packet without its header.
const IPV6_HEADER_BYTES: u16 = 40;

/// What a link drops, in both directions.
#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Impairment {
    /// Lose this share of the packets in each direction
    #[arg(long, value_name = "PERCENT", group = "fault", value_parser = clap::value_parser!(u8).range(..=100))]
    loss: Option<u8>,
    /// Silently drop longer packets, except those of TCP, which a tunnel usually makes shorter
    #[arg(long, value_name = "BYTES", group = "fault", value_parser = clap::value_parser!(u16).range(68..))]
    mtu: Option<u16>,
    /// Affect only this UDP port; the cluster's link 0 has 5405, and link 1 has 5406
    #[arg(long, requires = "fault", conflicts_with = "to")]
    port: Option<u16>,
}

impl Impairment {
    /// Atomically replaces the node's earlier impairment.
    pub fn apply(&self, state: &State, node: &str) -> Result<()> {
        plain::refuse(state, "a cable")?;
        state.node(node)?;
        programs::check_nft()?;
        let (table, rules) = (table(node), self.rules(node));
        // The first line creates the table if it is missing, so that its deletion cannot fail.
        let script = format!(
            "{table}\ndelete {table}\n{table} {{\nchain cable {{\n\
             type filter hook forward priority 0; policy accept;\n{rules}}}\n}}\n"
        );
        run_nft(state, &script).with_context(|| format!("cannot make the link of {node} drop packets"))
    }

    fn rules(&self, node: &str) -> String {
        let mut conditions = Vec::new();
        if let Some(percent @ 1..) = self.loss {
            conditions.push(format!("numgen random mod 100 <= {}", percent - 1));
        }
        if let Some(mtu) = self.mtu {
            let protocol = if self.port.is_some() { "" } else { " meta l4proto != tcp" };
            conditions.push(format!("ip length > {mtu}{protocol}"));
            conditions.push(format!("ip6 length > {}{protocol}", mtu - IPV6_HEADER_BYTES));
        }
        let only = self.port.map(|port| format!("udp dport {port}")).unwrap_or_default();
        let mut rules = String::new();
        for condition in conditions {
            for direction in ["iifname", "oifname"] {
                rules += &format!("{direction} \"{}\" {only} {condition} drop\n", bridge_port(node));
            }
        }
        rules
    }
}

/// Ends the node's impairment.
pub fn remove(state: &State, node: &str) {
    // This fails if there is none, or no nft to have made one.
    let _ = run_nft(state, &format!("delete {}\n", table(node)));
}

fn table(node: &str) -> String {
    format!("table bridge link_{node}")
}

fn run_nft(state: &State, script: &str) -> Result<()> {
    bounded::run_tool_with_input(enter::nsenter(state, BRIDGE)?.args(["nft", "-f", "-"]), script.as_bytes())
}
