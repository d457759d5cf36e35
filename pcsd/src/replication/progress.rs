//! Tracks which nodes lack a change. It is in memory only: a node that cannot store a change finds that out again after
//! a restart.

use super::{Kind, Records};
use crate::peers::Responses;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub struct Progress {
    kinds: [Mutex<OfKind>; Kind::ALL.len()],
}

#[derive(Default)]
struct OfKind {
    peers: BTreeMap<String, Peer>,
    /// Why this node could not store what it has received.
    store_error: Option<String>,
    /// The last exchange has reached all nodes, and nothing has arrived since.
    is_settled: bool,
    /// An exchange is due before its regular time.
    is_requested: bool,
}

struct Peer {
    /// The versions that the node has confirmed. It is assumed to have those that this pcsd had at its first attempt.
    versions: BTreeMap<String, u64>,
    /// Why it lacks a later version.
    failure: Option<String>,
}

impl Progress {
    fn of(&self, kind: Kind) -> MutexGuard<'_, OfKind> {
        self.kinds[kind as usize].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the previous value.
    pub(super) fn set_requested(&self, kind: Kind, is_requested: bool) -> bool {
        std::mem::replace(&mut self.of(kind).is_requested, is_requested)
    }

    pub(super) fn is_settled(&self, kind: Kind) -> bool {
        self.of(kind).is_settled
    }

    pub(super) fn has_store_error(&self, kind: Kind) -> bool {
        self.of(kind).store_error.is_some()
    }

    pub(super) fn unsettle(&self, kind: Kind) {
        self.of(kind).is_settled = false;
    }

    pub(super) fn set_store_error(&self, kind: Kind, error: Option<String>) {
        self.of(kind).store_error = error;
    }

    /// Records how the other nodes have responded to an offer.
    pub(super) fn record(&self, kind: Kind, offer: &Records, responses: &Responses<Records>) {
        let versions = || offer.iter().map(|(key, record)| (key.clone(), record.version)).collect();
        let mut progress = self.of(kind);
        progress.is_settled = responses.iter().all(|(_, response)| response.is_ok());
        progress.peers.retain(|node, _| responses.iter().any(|(name, _)| name == node));
        if responses.is_empty() {
            progress.store_error = None;
        }
        for (node, response) in responses {
            let peer = progress
                .peers
                .entry(node.clone())
                .or_insert_with(|| Peer { versions: versions(), failure: None });
            match response {
                Ok(_) => *peer = Peer { versions: versions(), failure: None },
                Err(error) => {
                    // A revocation has a warning of its own, and may have arrived by another route.
                    let mut tracked =
                        offer.iter().filter(|(_, record)| kind != Kind::Tokens || record.version == 0);
                    let lacks = tracked.any(|(key, record)| peer.versions.get(key) < Some(&record.version));
                    peer.failure = lacks.then(|| error.to_string());
                }
            }
        }
    }

    /// Why this node could not store a change, by the name of each kind.
    pub fn store_errors(&self) -> BTreeMap<String, String> {
        let error = |kind: Kind| Some((kind.name().to_owned(), self.of(kind).store_error.clone()?));
        Kind::ALL.into_iter().filter_map(error).collect()
    }

    /// The other nodes that lack a change of this kind, with the reason.
    pub fn lagging(&self, kind: Kind) -> Vec<(String, String)> {
        self.of(kind)
            .peers
            .iter()
            .filter_map(|(node, peer)| Some((node.clone(), peer.failure.clone()?)))
            .collect()
    }
}
