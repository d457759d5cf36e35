//! Finds the files that are more than their bytes, for a copy and an undo alike. [`super::links`] does so for links.

use super::notes::command_of;
use super::plan::{Listings, Objection, Plan, found};
use super::{ACL, Change, Content, Listing, Version, is_within};
use rhapsody_requests::copy::CopyFiles;
use std::collections::{BTreeMap, BTreeSet};

/// The words by which a refusal says that a file is in use.
pub const OPEN_FOR_WRITING: &str = "is open for writing";
/// The bits of a mode for the group and for others.
const READ: (u32, u32) = (0o040, 0o004);
const SEARCH: (u32, u32) = (0o010, 0o001);

impl Plan {
    pub(super) fn object_to_hazards(&mut self, request: &CopyFiles, source: &str, listings: &Listings) {
        self.object_to_writers(request, listings);
        for (node, listing) in listings {
            let origin = listings.get(source).filter(|_| !request.undo);
            let mut open_directories = BTreeSet::new();
            for change in self.work[node].changes.clone() {
                if let Some((reason, is_forceable)) = loss(&change, listing, origin) {
                    self.object(node, &change.path, &reason, is_forceable);
                }
                if let Some(directory) =
                    origin.and_then(|origin| missing_protection(&change, origin, listing))
                    && open_directories.insert(directory)
                {
                    let reason = format!(
                        "would be readable by more users than on {source}, where {directory} protects it; give that \
                         directory the same owner and mode here, or copy all of it"
                    );
                    self.object(node, &change.path, &reason, false);
                }
            }
            // Names that need no change are otherwise not mentioned.
            if let Some(path) = origin.and_then(|origin| linked_otherwise(origin, listing))
                && !self.objections.iter().any(|objection| objection.node == *node)
            {
                let reason = format!(
                    "has other hard links than on {source}, and a copy does not join or separate them"
                );
                self.object(node, path, &reason, true);
            }
        }
    }

    /// A rename would cut the writer off from its file, and the bytes of such a file need not be consistent.
    fn object_to_writers(&mut self, request: &CopyFiles, listings: &Listings) {
        let mut open = BTreeMap::new();
        for (node, listing) in listings {
            open.extend(
                listing.found.iter().filter_map(|(path, it)| Some((path, (node, it.writer.as_ref()?)))),
            );
        }
        let Some((first, (node, writer))) = open.first_key_value() else { return };
        // The files beside an open one are often data too.
        let is_inside = |path: &str| request.paths.iter().any(|root| root != path && is_within(path, root));
        let mut excluded: BTreeSet<&str> = request.exclude.iter().map(String::as_str).collect();
        for path in open.keys().filter(|path| is_inside(path)) {
            let directory = path.rsplit_once('/').unwrap_or_default().0;
            excluded.insert(if is_inside(directory) { directory } else { path });
        }
        let paths: Vec<String> =
            request.paths.iter().filter(|path| !open.contains_key(path)).cloned().collect();
        let mut reason = format!("{OPEN_FOR_WRITING} by {writer}");
        if open.len() > 1 {
            reason += &format!(", and so are {} more files", open.len() - 1);
        }
        reason += "; stop that program";
        if !paths.is_empty() {
            let command =
                command_of(request, &paths, &Vec::from_iter(excluded.into_iter().map(str::to_owned)));
            reason += &format!(", or leave its files out with '{command}'");
        }
        self.objections.push(Objection {
            node: node.to_string(),
            path: first.to_string(),
            text: format!("{first} {reason}"),
            is_forceable: false,
            is_open_for_writing: true,
        });
    }
}

/// What a change would lose, and whether that can be forced. An undo has no `origin`.
fn loss(change: &Change, listing: &Listing, origin: Option<&Listing>) -> Option<(String, bool)> {
    let Change { path, from, to, .. } = change;
    let original = origin.map(|origin| found(origin, path)).unwrap_or_default();
    let lost = from.copied_attributes().map(|(name, _)| name).find(|name| !to.attributes.contains_key(*name));
    let reason = if found(listing, path).has_other_names {
        "has several names (hard links), and the others would keep the old contents".to_owned()
    } else if original.has_other_names {
        "has several names (hard links) on the source, and would be a file of its own here".to_owned()
    } else {
        let name = lost.filter(|_| origin.is_some() && to.content != Content::Absent)?;
        format!("would lose its attribute {}, which the source lacks", name.escape_debug())
    };
    Some((reason, true))
}

/// A path that both have, and that shares its file with other such paths on one of them only.
fn linked_otherwise<'a>(one: &'a Listing, other: &Listing) -> Option<&'a String> {
    let mut first_names = [BTreeMap::new(), BTreeMap::new()];
    one.found.keys().filter(|path| other.found.contains_key(*path)).find(|path| {
        let [here, there] = [(0, one), (1, other)].map(|(side, listing)| {
            let inode = listing.found[*path].version.inode;
            inode.map_or(*path, |inode| *first_names[side].entry(inode).or_insert(*path))
        });
        here != there
    })
}

/// The users that a directory or a file lets through, if that is not everyone. root is not counted.
struct Gate<'a> {
    owner: &'a str,
    /// The group and the ACL, unless the mode shuts them out.
    group: Option<(&'a str, Option<&'a String>)>,
}

impl Gate<'_> {
    fn of(version: &Version) -> Option<Gate<'_>> {
        let (group, others) = if version.content == Content::Directory { SEARCH } else { READ };
        let admitted = (version.group.as_str(), version.attributes.get(ACL));
        let group = (version.mode & group != 0 && admitted != ("root", None)).then_some(admitted);
        (version.mode & others == 0).then_some(Gate { owner: &version.owner, group })
    }

    fn is_within(&self, other: &Gate) -> bool {
        ["root", other.owner].contains(&self.owner) && (self.group.is_none() || self.group == other.group)
    }
}

/// A directory above the copied paths that keeps users from the file on the source, while nothing would on the target.
fn missing_protection<'a>(change: &Change, origin: &'a Listing, target: &Listing) -> Option<&'a String> {
    change.to.digest()?;
    let leads_there = |(directory, _): &(&String, &Version)| is_within(&change.path, directory);
    let copied = origin.found.iter().map(|(path, found)| (path, &found.version));
    let afterwards = target.above.iter().chain(copied).filter(leads_there);
    let gates: Vec<Gate> = afterwards.filter_map(|(_, version)| Gate::of(version)).collect();
    // The file's owner may read it on both nodes.
    let is_private = Gate::of(&change.to).is_some_and(|gate| gate.group.is_none());
    let is_missing = |(directory, version): &(&String, &Version)| {
        target.above.contains_key(*directory)
            && Gate::of(version).is_some_and(|wanted| !gates.iter().any(|gate| gate.is_within(&wanted)))
    };
    origin.above.iter().filter(leads_there).find(is_missing).filter(|_| !is_private).map(|(path, _)| path)
}
