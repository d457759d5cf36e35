//! The disk states of DRBD, from `drbdsetup status`.

use super::{Comparison, Parameters, Reading, run};
use std::collections::BTreeMap;
use tokio::process::Command;

const UP_TO_DATE: &str = "UpToDate";
/// Our name for a volume that is diskless by its configuration, and not through a failure.
const CLIENT: &str = "Client";
/// DRBD 8.4 has one peer, and gives it this name.
const ONLY_PEER: &str = "peer";

pub async fn query(parameters: &Parameters) -> Result<Reading, String> {
    let mut command = Command::new("drbdsetup");
    command.args(["status", "--verbose", parameters.require("drbd_resource")?]);
    parse(&run(&mut command, "").await?, &rustix::system::uname().nodename().to_string_lossy())
}

/// This node or one of its peers.
#[derive(Default)]
struct Node<'a> {
    name: &'a str,
    /// The whole word `node-id:N`, which cannot be mistaken for a name.
    id: Option<&'a str>,
    is_cut_off: bool,
    disks: Vec<String>,
}

pub fn parse(status: &str, host: &str) -> Result<Reading, String> {
    let (mut own, mut others) = (Node::default(), Vec::new());
    for line in status.lines() {
        // The first level of indentation has the own volumes and the peers. A peer's name can be an address.
        let first = line.strip_prefix("  ").and_then(|rest| rest.split(' ').next()).unwrap_or_default();
        if !first.is_empty() && !first.starts_with("volume:") && !first.starts_with("disk:") {
            others.push(Node { name: first, ..Node::default() });
        }
        let node = others.last_mut().unwrap_or(&mut own);
        for word in line.split_whitespace() {
            match word.split_once(':') {
                Some(("node-id", _)) => node.id = Some(word),
                Some(("connection", state)) => node.is_cut_off = state != "Connected",
                Some(("disk" | "peer-disk", state)) => node.disks.push(state.to_owned()),
                Some(("client" | "peer-client", "yes")) => {
                    if let Some(state) = node.disks.last_mut().filter(|state| *state == "Diskless") {
                        *state = CLIENT.to_owned();
                    }
                }
                _ => {}
            }
        }
    }
    if own.disks.is_empty() {
        return Err("drbdsetup has shown no disk".to_owned());
    }
    let mut peers = BTreeMap::new();
    for peer in others.iter().filter(|peer| !peer.is_cut_off && !peer.disks.is_empty()) {
        peers.extend(peer.id.into_iter().chain([peer.name]).map(|key| (key.to_owned(), peer.disks.clone())));
    }
    Ok(Reading::Disks { host: host.to_owned(), id: own.id.map(str::to_owned), own: own.disks, peers })
}

/// A secondary that is cut off still calls its own disk up to date, so the primary's view of it must agree. `seen` is
/// that view.
pub fn compare(
    seen: Option<&Vec<String>>,
    own: &[String],
    peers: &BTreeMap<String, Vec<String>>,
) -> Comparison {
    // A client has no data that could be old, and needs no connection to a primary that is a client too.
    if own.iter().all(|state| state == CLIENT) {
        let is_complete =
            |disks: &Vec<String>| disks.len() == own.len() && disks.iter().all(|state| state == UP_TO_DATE);
        return if peers.values().any(is_complete) {
            Comparison::CaughtUp
        } else {
            Comparison::Behind("is diskless, and has no peer that is up to date".to_owned())
        };
    }
    let Some(seen) = seen else { return Comparison::Behind("is not connected to its primary".to_owned()) };
    match seen.iter().chain(own).find(|state| ![UP_TO_DATE, CLIENT].contains(&state.as_str())) {
        None => Comparison::CaughtUp,
        Some(state) => Comparison::Behind(format!("has a disk in the state {state}")),
    }
}

/// Finds a node among the peers of another. Only a pcsd of 0.4.0 gives no ids, and needs the host name.
pub fn find<'a>(
    peers: &'a BTreeMap<String, Vec<String>>,
    id: Option<&str>,
    host: &str,
) -> Option<&'a Vec<String>> {
    let has_ids = peers.keys().any(|key| key.starts_with("node-id:"));
    match id.filter(|_| has_ids) {
        Some(id) => peers.get(id),
        None => peers.get(ONLY_PEER).or(peers.get(host)),
    }
}
