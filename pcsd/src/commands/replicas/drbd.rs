//! The disk states of DRBD, from `drbdsetup status`.

use super::{Comparison, Parameters, Reading};
use rhapsody_inspect::drbd::state::{CLIENT, State, UP_TO_DATE};
use std::collections::BTreeMap;
use tokio::process::Command;

/// DRBD 8.4 has one peer, and gives it this name.
const ONLY_PEER: &str = "peer";

pub(super) async fn query(parameters: &Parameters) -> Result<Reading, String> {
    let mut command = Command::new("drbdsetup");
    command.args(["status", "--verbose", parameters.require("drbd_resource")?]);
    parse(
        &rhapsody_inspect::drbd::run(&mut command, "", super::QUERY_TIMEOUT).await?,
        &rhapsody_inspect::drbd::host_name(),
    )
}

pub fn parse(status: &str, host: &str) -> Result<Reading, String> {
    Ok(reading(&State::parse(status)?, host))
}

pub fn reading(State { own, peers: others }: &State, host: &str) -> Reading {
    let mut peers = BTreeMap::new();
    for peer in others.iter().filter(|peer| !peer.is_cut_off() && !peer.disks.is_empty()) {
        peers.extend(peer.id.iter().chain([&peer.name]).map(|key| (key.clone(), peer.disks.clone())));
    }
    Reading::Disks { host: host.to_owned(), id: own.id.clone(), own: own.disks.clone(), peers }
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

/// Finds a node among the peers of another. DRBD 8.4 has no ids.
pub fn find<'a>(peers: &'a BTreeMap<String, Vec<String>>, id: Option<&str>) -> Option<&'a Vec<String>> {
    let has_ids = peers.keys().any(|key| key.starts_with("node-id:"));
    peers.get(id.filter(|_| has_ids).unwrap_or(ONLY_PEER))
}
