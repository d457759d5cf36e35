//! The versions of a path, and what a node remembers of them.

use super::Notes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};

/// Beyond these limits, a node forgets the paths that were copied longest ago.
const KEPT_BYTES_MAX: u64 = 64 << 20;
const KEPT_PATHS_MAX: usize = 10_000;

/// Extended attributes by their names. An ACL is text with the names of its accounts, and any other value is base64.
pub type Attributes = BTreeMap<String, String>;
/// The attribute with a file's ACL.
pub const ACL: &str = "system.posix_acl_access";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    #[default]
    Absent,
    /// With the [`digest`] of its contents.
    File(String),
    /// With its text.
    Link(String),
    Directory,
    /// A device, a socket or a FIFO.
    Special,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Version {
    pub content: Content,
    pub bytes: u64,
    pub mode: u32,
    /// A name, or a number that has none. So is the group.
    pub owner: String,
    pub group: String,
    pub modified_ns: i64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: Attributes,
    /// The number of a file with several names. Its node keeps the file itself, so that an undo joins the names again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inode: Option<u64>,
}

/// A path as a node has it now.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Found {
    pub version: Version,
    /// A hash of each line with a setting.
    pub lines: BTreeSet<u64>,
    /// Those of the lines that have this node's name, address or identity.
    pub own_lines: BTreeSet<u64>,
    /// Why the path is changed only by force, as the end of a sentence about it.
    pub caveat: Option<String>,
    /// A process that has the file open for writing.
    #[serde(default)]
    pub writer: Option<String>,
    /// It has other names than this one and that of a kept version.
    #[serde(default)]
    pub has_other_names: bool,
}

/// What a node has at and below the named paths.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Listing {
    pub found: BTreeMap<String, Found>,
    pub index: Index,
    pub notes: Notes,
    /// The directories that lead to the named paths.
    #[serde(default)]
    pub above: BTreeMap<String, Version>,
}

/// The version that a copy has replaced.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Previous {
    /// The number of the copy. A repetition has the same.
    pub copy: u64,
    pub source: String,
    pub version: Version,
    pub copied: Version,
    /// It was replaced by force, so an undo gives it to no other node.
    pub is_own: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Change {
    pub path: String,
    pub from: Version,
    pub to: Version,
    /// An undo has none.
    pub(super) previous: Option<Previous>,
}

/// One node's part of a command.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Work {
    /// The number of this run of the command.
    pub run: u64,
    /// In the order in which they are made.
    pub changes: Vec<Change>,
    /// The paths that are already as on the source.
    pub(super) alike: BTreeMap<String, Version>,
    /// The paths that stay, and get the time of this version once the changes are made.
    #[serde(default)]
    pub times: BTreeMap<String, Version>,
    /// The times that they have now, for an undo.
    #[serde(default)]
    pub(super) previous_times: BTreeMap<String, PreviousTime>,
}

/// The time that a copy has replaced, although it has not replaced the path.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct PreviousTime {
    pub copy: u64,
    pub modified_ns: i64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Kept {
    run: u64,
    /// What the last command has left here. Any other version was edited.
    pub left: Version,
    /// The version that may still be in place, because that command has not finished.
    outgoing: Option<Version>,
    pub previous: Option<Previous>,
    /// The last version that an undo or a repeated copy has replaced.
    displaced: Option<Version>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_time: Option<PreviousTime>,
}

/// What a node remembers of each path that was copied.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Index(pub(super) BTreeMap<String, Kept>);

pub fn digest(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

impl Content {
    pub fn noun(&self) -> &'static str {
        match self {
            Content::Absent => "nothing",
            Content::File(_) => "file",
            Content::Link(_) => "link",
            Content::Directory => "directory",
            Content::Special => "special file",
        }
    }
}

impl Version {
    /// What two versions must share to count as the same. Times are no part of it.
    pub(super) fn identity(&self) -> (&Content, u32, &str, &str, BTreeMap<&String, &String>) {
        (&self.content, self.mode, &self.owner, &self.group, self.copied_attributes().collect())
    }

    /// XFS shows root each ACL a second time, with this node's numeric ids. That attribute comes and goes with the ACL.
    pub fn is_acl_alias(attribute: &str) -> bool {
        attribute.starts_with("trusted.SGI_ACL_")
    }

    /// A version that 0.5.0 has stored may include the aliases.
    pub fn copied_attributes(&self) -> impl DoubleEndedIterator<Item = (&String, &String)> {
        self.attributes.iter().filter(|(name, _)| !Version::is_acl_alias(name))
    }

    /// The same version for another node.
    pub(super) fn portable(&self) -> Version {
        Version { inode: None, ..self.clone() }
    }

    pub fn is_like(&self, other: &Version) -> bool {
        self.identity() == other.identity()
    }

    pub fn digest(&self) -> Option<&String> {
        if let Content::File(digest) = &self.content { Some(digest) } else { None }
    }
}

impl Kept {
    pub fn is_edited(&self, now: &Version) -> bool {
        ![&self.left].into_iter().chain(&self.outgoing).any(|version| version.is_like(now))
    }

    fn versions(&self) -> impl Iterator<Item = &Version> {
        self.previous.iter().map(|previous| &previous.version).chain(&self.displaced)
    }
}

impl Index {
    /// Records the work. The node stores the result before it renames anything.
    pub fn begin(&mut self, work: &Work) {
        for (path, version) in &work.alike {
            let kept = self.0.entry(path.clone()).or_default();
            (kept.run, kept.left, kept.outgoing) = (work.run, version.clone(), None);
        }
        for (path, time) in &work.previous_times {
            let kept = &mut self.0.entry(path.clone()).or_default().previous_time;
            if kept.as_ref().is_none_or(|kept| kept.copy != time.copy) {
                *kept = Some(time.clone());
            }
        }
        for Change { path, from, to, previous } in &work.changes {
            let kept = self.0.entry(path.clone()).or_default();
            let copy_of = |previous: &Option<Previous>| previous.as_ref().map(|previous| previous.copy);
            if previous.is_some() && copy_of(previous) != copy_of(&kept.previous) {
                kept.previous.clone_from(previous);
            } else if from.digest().is_some() && !kept.versions().any(|version| version.is_like(from)) {
                kept.displaced = Some(from.clone());
            }
            // A node's own version counts as an edit again when an undo brings it back.
            let is_own = previous.is_none() && kept.previous.as_ref().is_some_and(|previous| previous.is_own);
            let left = if is_own { from } else { to };
            (kept.run, kept.left, kept.outgoing) = (work.run, left.clone(), Some(from.clone()));
        }
        let bytes = |index: &Index| index.0.values().flat_map(Kept::versions).map(|kept| kept.bytes).sum();
        while (self.0.len() > KEPT_PATHS_MAX || KEPT_BYTES_MAX < bytes(self))
            && let Some(oldest) = self.0.values().map(|kept| kept.run).filter(|run| *run != work.run).min()
        {
            self.0.retain(|_, kept| kept.run != oldest);
        }
    }

    /// Records that all changes of the work are made.
    pub fn finish(&mut self, work: &Work) {
        self.0.values_mut().filter(|kept| kept.run == work.run).for_each(|kept| kept.outgoing = None);
        for undone in work.changes.iter().filter(|change| change.previous.is_none()) {
            if let Some(previous) = self.0.get_mut(&undone.path).and_then(|kept| kept.previous.as_mut()) {
                previous.version.inode = None;
            }
        }
    }

    /// The files with several names that the node must keep.
    pub fn inodes(&self) -> BTreeSet<u64> {
        self.0.values().filter_map(|kept| kept.previous.as_ref()?.version.inode).collect()
    }

    /// The digests of the contents that the node must keep.
    pub fn digests(&self) -> BTreeSet<&String> {
        self.0.values().flat_map(Kept::versions).filter_map(Version::digest).collect()
    }

    pub fn within(mut self, roots: &[String]) -> Index {
        self.0.retain(|path, _| roots.iter().any(|root| super::is_within(path, root)));
        self
    }
}
