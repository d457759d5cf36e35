//! The disk states of DRBD, from `drbdsetup status`.

use super::{Comparison, Parameters, Reading, run};
use std::collections::BTreeMap;
use tokio::process::Command;

const UP_TO_DATE: &str = "UpToDate";
/// DRBD 8.4 has one peer, and gives it this name. DRBD 9 gives host names.
const ONLY_PEER: &str = "peer";

pub async fn query(parameters: &Parameters) -> Result<Reading, String> {
    let status = run(Command::new("drbdsetup").args(["status", parameters.get("drbd_resource", "")])).await?;
    parse(&status, &rustix::system::uname().nodename().to_string_lossy())
}

pub fn parse(status: &str, host: &str) -> Result<Reading, String> {
    let (mut own, mut peers) = (Vec::new(), BTreeMap::<String, Vec<String>>::new());
    let mut peer = "";
    // The first line names the resource. A later one that begins with a bare word names a peer.
    for line in status.lines().skip(1) {
        for (index, word) in line.split_whitespace().enumerate() {
            match word.split_once(':') {
                None if index == 0 => peer = word,
                Some(("disk", state)) => own.push(state.to_owned()),
                Some(("peer-disk", state)) => {
                    peers.entry(peer.to_owned()).or_default().push(state.to_owned())
                }
                _ => {}
            }
        }
    }
    if own.is_empty() {
        return Err("drbdsetup has shown no disk".to_owned());
    }
    Ok(Reading::Disks { host: host.to_owned(), own, peers })
}

/// A secondary that is cut off still calls its own disk up to date, so the primary's view of it must agree.
pub fn compare(peers_of_primary: &BTreeMap<String, Vec<String>>, host: &str, own: &[String]) -> Comparison {
    let Some(seen) = peers_of_primary.get(host).or(peers_of_primary.get(ONLY_PEER)) else {
        return Comparison::Behind("is not connected to its primary".to_owned());
    };
    match seen.iter().chain(own).find(|state| *state != UP_TO_DATE) {
        None => Comparison::CaughtUp,
        Some(state) => Comparison::Behind(format!("has a disk in the state {state}")),
    }
}
