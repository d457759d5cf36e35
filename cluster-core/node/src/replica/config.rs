//! The replicated configuration, with its version, its rank and its ancestry.

use crate::config::CorosyncConf;
use crate::kept;
use crate::membership::view::ViewId;
use crate::{Cib, Incarnation, NodeId};
use rhapsody_witness::Revision;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// The identity of a configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Stamp {
    pub admin_epoch: u64,
    pub epoch: u64,
    /// The view in which the configuration was made. Of two with the same version, only the later one may have been
    /// acknowledged.
    pub made_in: ViewId,
    /// The digest of the configuration section. It is the same on all nodes, and independent of `num_updates`.
    pub digest: String,
}

impl Stamp {
    /// The `admin_epoch` and the `epoch`.
    pub fn version(&self) -> (u64, u64) {
        (self.admin_epoch, self.epoch)
    }

    pub fn revision(&self) -> Revision {
        Ancestor::of(self).revision()
    }

    /// Compares two stamps; the greater wins. The higher version decides, then the later view, then the smaller digest.
    pub fn rank(&self, other: &Stamp) -> Ordering {
        (self.version(), self.made_in, &other.digest).cmp(&(other.version(), other.made_in, &self.digest))
    }
}

/// The ancestors of a configuration: the last version of each view that changed it, newest last. Within a view every
/// change builds on the one before, so the last stands for all.
///
/// The first entry may be the origin, which identifies the cluster's first quorum. It has the form of an ancestor, so
/// that version 0.2.0 stores it and passes it on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage(Vec<Ancestor>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Ancestor {
    made_in: ViewId,
    version: (u64, u64),
    digest: u64,
}

/// The node that proposed a cluster's first quorate view, and its incarnation.
pub(crate) type Origin = (NodeId, Incarnation);

/// The maximum number of ancestors in a lineage.
const LINEAGE_MAX: usize = 100;

impl Ancestor {
    fn of(stamp: &Stamp) -> Ancestor {
        Ancestor { made_in: stamp.made_in, version: stamp.version(), digest: digest_prefix(&stamp.digest) }
    }

    fn revision(&self) -> Revision {
        Revision { made_in: self.made_in.into(), version: self.version, digest: self.digest }
    }

    fn is_origin(&self) -> bool {
        self.made_in.counter == 0 && self.made_in.proposer != 0
    }

    /// Configurations made outside of any view are unrelated.
    fn shares_view(&self, other: &Ancestor) -> bool {
        self.made_in == other.made_in && self.made_in.counter > 0
    }
}

impl Lineage {
    /// Appends a version. It replaces an earlier one of the same view.
    pub fn push(&mut self, stamp: &Stamp) {
        if self.contains(stamp) {
            return;
        }
        let next = Ancestor::of(stamp);
        if self.0.last().is_some_and(|last| last.shares_view(&next)) {
            self.0.pop();
        }
        self.0.push(next);
        if self.0.len() > LINEAGE_MAX {
            self.0.remove(self.oldest());
        }
    }

    /// The index of the oldest ancestor.
    fn oldest(&self) -> usize {
        usize::from(self.origin().is_some())
    }

    /// `None` before the first quorum, and in a cluster that version 0.2.0 has begun.
    pub(crate) fn origin(&self) -> Option<Origin> {
        self.0.first().filter(|first| first.is_origin()).map(|first| (first.made_in.proposer, first.digest))
    }

    pub(crate) fn set_origin(&mut self, (proposer, digest): Origin) {
        let origin = Ancestor { made_in: ViewId { counter: 0, proposer }, version: (0, 0), digest };
        let replaced = self.oldest().max(usize::from(self.0.len() == LINEAGE_MAX));
        self.0.splice(..replaced, [origin]);
    }

    /// Whether `stamp` is an ancestor, or an earlier version of an ancestor's view.
    pub fn contains(&self, stamp: &Stamp) -> bool {
        let candidate = Ancestor::of(stamp);
        self.0.iter().any(|ancestor| {
            *ancestor == candidate
                || (ancestor.shares_view(&candidate) && ancestor.version > candidate.version)
        })
    }

    /// Whether both have had the same configuration at the end of one view.
    pub(crate) fn is_related_to(&self, other: &Lineage) -> bool {
        self.0.iter().any(|ancestor| ancestor.made_in.counter > 0 && other.0.contains(ancestor))
    }

    /// The configuration's version at the end of a view.
    pub fn version_in(&self, view: ViewId) -> Option<(u64, u64)> {
        self.0.iter().rev().find(|ancestor| ancestor.made_in <= view).map(|ancestor| ancestor.version)
    }

    /// Like [`version_in`](Self::version_in), but ignores versions that changed nothing else.
    pub(crate) fn last_change_in(&self, view: ViewId) -> Option<(u64, u64)> {
        let mut ancestors = self.0.iter().rev().skip_while(|ancestor| ancestor.made_in > view).peekable();
        let digest = ancestors.peek()?.digest;
        ancestors.take_while(|ancestor| ancestor.digest == digest).last().map(|ancestor| ancestor.version)
    }

    /// The configuration's revision at the end of a view, for the witness.
    pub fn revision_in(&self, view: ViewId) -> Revision {
        self.0
            .iter()
            .rev()
            .find(|ancestor| ancestor.made_in <= view)
            .map(Ancestor::revision)
            .unwrap_or_default()
    }

    /// Whether `stamp` is an ancestor and was the last version of its view. An earlier version may have been rolled
    /// back.
    pub fn has_gone_on_from(&self, stamp: &Stamp) -> bool {
        self.0.contains(&Ancestor::of(stamp))
    }

    /// Whether the holder of `other` only lags behind. That includes a version older than all recorded ancestors, and
    /// the empty configuration of a new node.
    pub fn descends_from(&self, other: &Stamp) -> bool {
        other.version() == (0, 0)
            || self.contains(other)
            || (self.0.len() == LINEAGE_MAX && self.0[self.oldest()].version > other.version())
    }
}

/// The first 64 bits of a hexadecimal digest.
fn digest_prefix(digest: &str) -> u64 {
    u64::from_str_radix(digest.get(..16).unwrap_or("0"), 16).unwrap_or(0)
}

/// The state that is stored with the configuration, because it must survive a power cut.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PersistentState {
    /// The latest quorate view in which the configuration was in force here. Of two copies, the one with the later view
    /// has all acknowledged changes.
    pub since: ViewId,
    /// That view had its quorum from a witness without persistent state, so a later view may have a lower number.
    #[serde(skip_serializing_if = "crate::format::is_default")]
    pub unordered: bool,
    /// This disk has lost a newer configuration. The node must not vote until it has recovered it from a peer.
    pub lost: bool,
    /// This node was added to the cluster and has been in no quorate view yet. Such nodes cannot form a quorum by
    /// themselves.
    #[serde(skip_serializing_if = "crate::format::is_default")]
    pub added: bool,
    /// The nodes that have shared a quorate view with this one. It is empty on a new, erased or restored disk.
    pub holders: BTreeSet<NodeId>,
    /// The corosync.conf that the last quorate view used, without its text.
    #[serde(rename = "layout")]
    pub corosync: Option<CorosyncConf>,
    /// The highest view number that is reserved, and so may have been promised.
    pub views: u64,
    /// The latest view in which the `last_man_standing` set was to change.
    #[serde(rename = "gave_up_in", skip_serializing_if = "crate::format::is_default")]
    pub standing_changed_in: ViewId,
    /// For `auto_tie_breaker`: the latest view in which the tie breaker moved to another node. That node is known only
    /// in memory.
    #[serde(skip_serializing_if = "crate::format::is_default")]
    pub tie_moved_in: ViewId,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub watchdogs: super::watchdogs::Records,
    /// The latest quorate view that a node joined.
    #[serde(skip_serializing_if = "crate::format::is_default")]
    pub came_in: ViewId,
    /// With devices that unfence: the number of the view in which each node was fenced last.
    #[serde(skip_serializing_if = "BTreeMap::is_empty", rename = "shut_out")]
    pub fabric_fenced: BTreeMap<NodeId, u64>,
}

/// The metadata that is stored on disk with the XML.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Meta {
    pub stamp: Stamp,
    pub lineage: Lineage,
    #[serde(rename = "beside")]
    pub persistent: PersistentState,
}

/// The digest of the `<configuration>` section (and nothing else of the CIB).
pub fn digest(cib: &Cib) -> String {
    let text = cib.configuration().map(|e| cib.compact(e)).unwrap_or_default();
    format!("{:032x}", fingerprint(text.as_bytes()))
}

/// FNV-1a with 128 bits. It detects differences, and is not cryptographic.
fn fingerprint(bytes: &[u8]) -> u128 {
    bytes.iter().fold(0x6c62272e07bb014262b821756295c58d, |hash, byte| {
        (hash ^ u128::from(*byte)).wrapping_mul(0x0000000001000000000000000000013b)
    })
}

/// A configuration with its identity.
#[derive(Debug, Clone)]
pub struct Configuration {
    pub cib: Cib,
    pub stamp: Stamp,
    pub lineage: Lineage,
}

/// The released name of [`Configuration`].
pub type Held = Configuration;
/// The released name of [`PersistentState`].
pub type Beside = PersistentState;

impl Configuration {
    /// Computes the identity of a configuration. `before` is the lineage of the one that it was made from.
    pub fn new(mut cib: Cib, made_in: ViewId, before: Option<&Lineage>) -> Configuration {
        strip(&mut cib);
        cib.release_unused();
        let version = cib.version();
        let stamp =
            Stamp { admin_epoch: version.admin_epoch, epoch: version.epoch, made_in, digest: digest(&cib) };
        let mut lineage = before.cloned().unwrap_or_default();
        lineage.push(&stamp);
        Configuration { cib, stamp, lineage }
    }

    /// The form in which the configuration is written to disk.
    pub fn document(&self, persistent: &PersistentState) -> crate::Document {
        let meta =
            Meta { stamp: self.stamp.clone(), lineage: self.lineage.clone(), persistent: persistent.clone() };
        crate::Document {
            xml: self.cib.to_xml(),
            meta: kept::write(&meta),
            admin_epoch: self.stamp.admin_epoch,
            epoch: self.stamp.epoch,
        }
    }

    /// Parses a document from disk. A file without metadata, made manually or by another tool, is accepted as it is.
    pub fn load(document: &crate::Document) -> Result<(Configuration, PersistentState), String> {
        let cib = Cib::parse(&document.xml).map_err(|e| e.to_string())?;
        let meta: Meta = kept::read(&document.meta).unwrap_or_default();
        Ok((Configuration::new(cib, meta.stamp.made_in, Some(&meta.lineage)), meta.persistent))
    }
}

/// Removes the status, which is not part of the configuration, and resets `num_updates`.
fn strip(cib: &mut Cib) {
    let mut version = cib.version();
    version.num_updates = 0;
    cib.set_version(version);
    if let Some(status) = cib.status() {
        cib.clear(status);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamp(epoch: u64, view: u64, digest: &str) -> Stamp {
        Stamp { admin_epoch: 0, epoch, made_in: ViewId { counter: view, proposer: 1 }, digest: digest.into() }
    }

    #[test]
    fn a_restored_backup_counts_as_data_loss() {
        let meta: Meta = kept::read(rhapsody_cib::stored::RESTORED_META).unwrap();
        assert_eq!(meta.persistent, PersistentState { lost: true, ..PersistentState::default() });
    }

    #[test]
    fn the_higher_version_wins_then_the_later_view_then_the_smallest_digest() {
        assert_eq!(stamp(2, 1, "b").rank(&stamp(1, 9, "a")), Ordering::Greater);
        assert_eq!(stamp(2, 1, "a").rank(&stamp(2, 2, "b")), Ordering::Less);
        assert_eq!(stamp(2, 1, "a").rank(&stamp(2, 1, "b")), Ordering::Greater);
        assert_eq!(stamp(2, 1, "a").rank(&stamp(2, 1, "a")), Ordering::Equal);
    }

    #[test]
    fn lineage_distinguishes_lag_from_conflict() {
        let digest = |n: u64| format!("{n:032x}").chars().rev().collect::<String>();
        let mut lineage = Lineage::default();
        for n in 1..=20 {
            lineage.push(&stamp(n, n / 10, &digest(n)));
        }
        assert!(lineage.descends_from(&stamp(7, 0, &digest(7))));
        assert!(!lineage.descends_from(&stamp(7, 0, &digest(8))), "it was made outside of any view");
        assert!(lineage.descends_from(&stamp(0, 0, "x")));
        assert!(lineage.descends_from(&stamp(12, 1, &digest(12))));
        assert!(!lineage.descends_from(&stamp(12, 7, &digest(12))), "it was made in another view");
        assert!(!lineage.descends_from(&stamp(20, 2, &digest(8))), "it was withdrawn");
        // Many changes in one view do not displace older ancestors.
        for n in 21..=900 {
            lineage.push(&stamp(n, 3, &digest(n)));
        }
        assert!(lineage.descends_from(&stamp(14, 1, &digest(14))));
        assert!(!lineage.descends_from(&stamp(21, 7, "rival")));
        for n in 901..=1000 {
            lineage.push(&stamp(n, n, &digest(n)));
        }
        assert!(lineage.descends_from(&stamp(3, 0, "gone")));
    }

    #[test]
    fn removed_resources_leave_no_memory_behind() {
        let mut configuration = Configuration::new(Cib::empty(), ViewId::default(), None);
        for n in 0..2000 {
            let resources = configuration.cib.resources_mut();
            configuration.cib.clear(resources);
            let resource = configuration.cib.append(resources, "primitive");
            configuration.cib.set_attr(resource, "id", &format!("a-resource-with-a-long-name-{n}"));
            configuration = Configuration::new(configuration.cib, ViewId::default(), None);
        }
        assert!(configuration.cib.memory() < 20_000, "{}", configuration.cib.memory());
    }

    #[test]
    fn the_origin_outlasts_all_ancestors() {
        let mut lineage = Lineage::default();
        lineage.push(&stamp(1, 1, "a"));
        lineage.set_origin((2, 70));
        lineage.set_origin((3, 77));
        (2..300).for_each(|n| lineage.push(&stamp(n, n, "b")));
        assert_eq!((lineage.origin(), lineage.0.len()), (Some((3, 77)), LINEAGE_MAX));
        assert!(lineage.descends_from(&stamp(5, 5, "trimmed")));
    }

    #[test]
    fn a_document_round_trips() {
        let mut cib = Cib::empty();
        cib.set_version(rhapsody_cib::Version::new(1, 7, 3));
        let configuration = Configuration::new(cib, ViewId { counter: 4, proposer: 2 }, None);
        let persistent =
            PersistentState { lost: true, holders: [1, 3].into(), views: 20, ..PersistentState::default() };
        let document = configuration.document(&persistent);
        let (loaded, loaded_state) = Configuration::load(&document).unwrap();
        assert_eq!(
            (loaded.stamp, loaded.lineage),
            (configuration.stamp.clone(), configuration.lineage.clone())
        );
        assert_eq!(loaded_state, persistent);
        assert!(Configuration::load(&crate::Document { xml: "<a/>".into(), ..document }).is_err());
    }
}
