//! Whether two hosts that describe the same cluster are in it together. Twins have equal names, and may have copied
//! their UUID, keys and certificates. So only a host's word about the very machine at a peer's address counts.

use super::{Answer, Survey};
use crate::client::identity::Identity;
use crate::client::{Live, LiveError};
use rhapsody_requests::{HOST_PEERS, Nothing};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(10);

impl Survey {
    /// Each two answers that describe the same cluster, and whose hosts are new enough to confirm a peer.
    pub fn lookalikes(&self) -> Vec<(&Answer, &Answer)> {
        let able: Vec<(&Answer, Identity)> = self
            .answers
            .iter()
            .filter(|it| it.summary.instance.is_some())
            .filter_map(|it| Some((it, Identity::of(&it.summary)?)))
            .collect();
        pairs(&able)
            .filter(|(one, other)| one.1.is_same(&other.1))
            .map(|(one, other)| (one.0, other.0))
            .collect()
    }

    /// Asks the [lookalikes](Survey::lookalikes). It is no part of each survey, because a node that is down delays it.
    pub fn ask_for_peers(&mut self, connect: impl Fn(&str) -> Result<Live, LiveError>) {
        let mut hosts: Vec<&String> =
            self.lookalikes().into_iter().flat_map(|(one, other)| [&one.host, &other.host]).collect();
        hosts.sort();
        hosts.dedup();
        let ask = |name: &String| {
            let host = connect(name).ok()?;
            let request =
                move || HOST_PEERS.answer(host.run_for(HOST_PEERS, &Nothing {}, TIMEOUT).ok()?.result).ok();
            Some((name.clone(), std::thread::spawn(request)))
        };
        let requests: Vec<_> = hosts.into_iter().filter_map(ask).collect();
        // A host without an answer confirms nobody.
        self.peers =
            requests.into_iter().filter_map(|(name, request)| Some((name, request.join().ok()??))).collect();
    }

    /// Whether each finds the other among its peers. A clone may find its originals, but they do not find it.
    pub fn are_together(&self, one: &Answer, other: &Answer) -> bool {
        let is_one_machine = one.summary.instance.is_some() && one.summary.instance == other.summary.instance;
        is_one_machine || (self.finds(one, other) && self.finds(other, one))
    }

    /// Whether two [lookalikes](Survey::lookalikes) are certainly in different clusters.
    pub fn are_apart(&self, one: &Answer, other: &Answer) -> bool {
        let claim_one_node = one.summary.node.is_some() && one.summary.node == other.summary.node;
        !self.are_together(one, other)
            && (claim_one_node || self.denies(one, other) || self.denies(other, one))
    }

    /// Two hosts that are [apart](Survey::are_apart).
    pub fn twins(&self) -> Option<(&Answer, &Answer)> {
        self.lookalikes().into_iter().find(|(one, other)| self.are_apart(one, other))
    }

    fn finds(&self, host: &Answer, other: &Answer) -> bool {
        let peers = self.peers.get(&host.host).into_iter().flat_map(|peers| peers.values());
        peers.flatten().any(|found| Some(found) == other.summary.instance.as_ref())
    }

    /// Whether the host has found another machine in each place where the other one could be.
    fn denies(&self, host: &Answer, other: &Answer) -> bool {
        let Some(peers) = self.peers.get(&host.host) else { return false };
        let places = other.summary.node.as_ref().map_or(&other.summary.nodes[..], std::slice::from_ref);
        let is_taken = |node: &String| peers.get(node).is_some_and(Option::is_some);
        !self.finds(host, other) && !places.is_empty() && places.iter().all(is_taken)
    }
}

/// Each two items, once.
pub fn pairs<T>(items: &[T]) -> impl Iterator<Item = (&T, &T)> {
    items.iter().enumerate().flat_map(|(at, one)| items[at + 1..].iter().map(move |other| (one, other)))
}
