//! The steps of a copy on this node.
//!
//! A rename cannot leave its mount, and a service may read any name beside its files. So files are staged in a private
//! directory: in the store if that is on their mount, and otherwise at the top of that mount.

use super::store::Store;
use super::tree::{Place, Present, SELINUX_LABEL, STAGED, Tree, by_descriptor, open_directory};
use crate::auth::accounts;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_procedures::copy::{Change, Content, Contents, Step, Version, Work, digest};
use rustix::fs::{AtFlags, CWD, Gid, Mode, OFlags, Timespec, Timestamps, Uid, XattrFlags};
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt};

const NANOSECONDS: i64 = 1_000_000_000;

pub fn fetch(tree: &Tree, store: &Store, wanted: BTreeMap<String, String>) -> Result<Contents, String> {
    let mut contents = Contents::new();
    for (name, path) in wanted {
        let bytes = match store.contents(&name) {
            Some(bytes) => bytes,
            None => tree.read(&path)?.1.bytes,
        };
        if digest(&bytes) != name {
            return Err(format!("{path} has changed meanwhile, or its previous version is no longer kept"));
        }
        contents.insert(name, BASE64_STANDARD.encode(bytes));
    }
    Ok(contents)
}

pub fn take(
    tree: &Tree,
    store: &mut Store,
    step: Step,
    work: &Work,
    contents: &Contents,
) -> Result<(), String> {
    let result = match step {
        Step::Check => return check(tree, work),
        Step::Stage => match stage(tree, store, work, contents) {
            Ok(()) => return Ok(()),
            failed => failed,
        },
        Step::Install => install(tree, store, work),
        Step::Discard => Ok(()),
        _ => return Err("this pcsd does not know the step".to_owned()),
    };
    // A late request must leave the files of a newer run alone.
    if store.state.staged_run == Some(work.run) {
        discard(tree, store);
        // Only an installation changes the index, and the stored one must not name contents that are gone.
        if store.save().is_ok() || step != Step::Install {
            store.sweep();
        }
    }
    result
}

/// The ids for a version's owner and group. A number stands only for an id that has no name here either.
fn ids(path: &str, version: &Version) -> Result<(u32, u32), String> {
    let Version { owner, group, .. } = version;
    let uid = accounts::user_ids(owner).map(|(uid, _)| uid);
    let uid = uid.or_else(|| owner.parse().ok().filter(|uid| accounts::name_of(*uid).is_none()));
    let gid = accounts::group_id(group);
    let gid = gid.or_else(|| group.parse().ok().filter(|gid| accounts::group_name(*gid).is_none()));
    let lacks =
        |kind: &str, name: &str| format!("{path} needs the {kind} '{name}', which this node does not have");
    let is_valid = |id: &u32| *id != u32::MAX;
    Ok((
        uid.filter(is_valid).ok_or_else(|| lacks("user", owner))?,
        gid.filter(is_valid).ok_or_else(|| lacks("group", group))?,
    ))
}

fn check(tree: &Tree, work: &Work) -> Result<(), String> {
    let mut directories = BTreeSet::new();
    for Change { path, to, .. } in &work.changes {
        let (place, parent) = (tree.locate(path)?, path.rsplit_once('/').unwrap_or_default().0);
        if to.content != Content::Directory && tree.is_mount_point(path) {
            return Err(format!("{path} is a mount point"));
        }
        if to.content == Content::Absent {
            continue;
        }
        if !place.has_parent && !directories.contains(parent) {
            return Err(format!("{parent} does not exist; create it, or copy that directory"));
        }
        ids(path, to)?;
        directories.extend((to.content == Content::Directory).then_some(path.as_str()));
    }
    Ok(())
}

/// Reads a path, which must be as the plan has seen it, or have its change already.
fn read_expected(tree: &Tree, Change { path, from, to, .. }: &Change) -> Result<(Place, Present), String> {
    let (place, present) = tree.read(path)?;
    if !present.version.is_like(from) && !present.version.is_like(to) {
        return Err(format!("{path} has changed during the copy, and is left as it is"));
    }
    Ok((place, present))
}

/// The kernel compares the mounts of a rename before it rejects these names.
fn is_same_mount(one: &File, other: &File) -> bool {
    let device = |file: &File| file.metadata().map(|metadata| metadata.dev()).ok();
    device(one) == device(other) && rustix::fs::renameat(one, ".", other, ".") != Err(Errno::XDEV)
}

/// The directory that holds the staging directory for a place, and its path unless it is the store.
fn staging_parent(store: &Store, place: &Place) -> io::Result<(Option<String>, File)> {
    let own = File::open(&store.directory)?;
    if is_same_mount(&own, place.directory()) {
        return Ok((None, own));
    }
    let top = place.directories.iter().find(|(_, directory)| is_same_mount(directory, place.directory()));
    let (path, top) = top.ok_or(Errno::XDEV)?;
    Ok((Some(path.clone()), top.try_clone()?))
}

fn open_staging(store: &Store, place: &Place) -> io::Result<File> {
    let (_, parent) = staging_parent(store, place)?;
    match rustix::fs::mkdirat(&parent, STAGED, Mode::RWXU) {
        Ok(()) | Err(Errno::EXIST) => {}
        Err(error) => return Err(error.into()),
    }
    let staging = open_directory(&parent, STAGED)?;
    let metadata = staging.metadata()?;
    // Other users may be able to write to the top of a mount.
    if metadata.uid() != rustix::process::geteuid().as_raw() || metadata.mode() & 0o077 != 0 {
        return Err(io::Error::other(format!("{STAGED} at the top of its file system is not private")));
    }
    Ok(staging)
}

fn discard(tree: &Tree, store: &mut Store) {
    let outside = std::mem::take(&mut store.state.staged_in);
    for place in outside.iter().flat_map(|path| tree.open_way(path)).filter(|place| place.has_parent) {
        let _ = std::fs::remove_dir_all(by_descriptor(place.directory()).join(STAGED));
    }
    let _ = std::fs::remove_dir_all(store.directory.join(STAGED));
    store.state.staged_run = None;
}

fn staged_name(work: &Work, number: usize) -> String {
    format!("{}-{number}", work.run)
}

fn stage(tree: &Tree, store: &mut Store, work: &Work, contents: &Contents) -> Result<(), String> {
    discard(tree, store);
    store.sweep();
    store.state.staged_run = Some(work.run);
    store.save()?;
    check(tree, work)?;
    for (number, change) in work.changes.iter().enumerate() {
        let Change { path, to, .. } = change;
        let failed = |error: io::Error| format!("cannot stage {path}: {error}");
        let (place, present) = read_expected(tree, change)?;
        if present.version.digest().is_some() {
            store.keep(&present.bytes)?;
        }
        if let (Some(top), _) = staging_parent(store, &place).map_err(failed)?
            && store.state.staged_in.insert(format!("{top}/{STAGED}"))
        {
            store.save()?;
        }
        // This also shows that the file system can be written, for the changes that stage nothing.
        let (staging, name) = (open_staging(store, &place).map_err(failed)?, staged_name(work, number));
        match &to.content {
            Content::File(wanted) => {
                let sent = contents.get(wanted).and_then(|text| BASE64_STANDARD.decode(text).ok());
                let bytes = sent.filter(|bytes| digest(bytes) == *wanted).or_else(|| store.contents(wanted));
                let bytes =
                    bytes.ok_or_else(|| format!("the previous version of {path} is no longer kept"))?;
                let file = write_unnamed(&place, &present, &bytes).map_err(failed)?;
                set_access(&file, ids(path, to)?, to).map_err(failed)?;
                let linked =
                    rustix::fs::linkat(CWD, by_descriptor(&file), &staging, &name, AtFlags::SYMLINK_FOLLOW);
                linked.map_err(|error| failed(error.into()))?;
            }
            Content::Link(text) => make_link(&staging, &name, text, ids(path, to)?, to).map_err(failed)?,
            _ => {}
        }
    }
    Ok(())
}

/// The file is made in its own directory, so that it gets the default ACL and the security label of that.
fn write_unnamed(place: &Place, replaced: &Present, bytes: &[u8]) -> io::Result<File> {
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    let mut file = File::from(rustix::fs::openat(place.directory(), ".", flags, Mode::RUSR | Mode::WUSR)?);
    file.write_all(bytes)?;
    let mut label = [0; 1024];
    if let Some(old) = &replaced.file
        && let Ok(length) = rustix::fs::fgetxattr(old, SELINUX_LABEL, &mut label[..])
    {
        match rustix::fs::fsetxattr(&file, SELINUX_LABEL, &label[..length], XattrFlags::empty()) {
            Ok(()) | Err(Errno::OPNOTSUPP) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(file)
}

/// The time is kept, so that a later copy can tell which node's file is newer.
fn times(version: &Version) -> Timestamps {
    let (seconds, rest) =
        (version.modified_ns.div_euclid(NANOSECONDS), version.modified_ns.rem_euclid(NANOSECONDS));
    let time = Timespec { tv_sec: seconds, tv_nsec: rest as _ };
    Timestamps { last_access: time, last_modification: time }
}

/// The owner comes first, because its change clears the set-user-ID bit.
fn set_access(file: &File, (uid, gid): (u32, u32), version: &Version) -> io::Result<()> {
    std::os::unix::fs::fchown(file, Some(uid), Some(gid))?;
    file.set_permissions(Permissions::from_mode(version.mode))?;
    rustix::fs::futimens(file, &times(version))?;
    file.sync_all()
}

fn make_link(
    staging: &File,
    name: &str,
    text: &str,
    (uid, gid): (u32, u32),
    version: &Version,
) -> io::Result<()> {
    rustix::fs::symlinkat(text, staging, name)?;
    rustix::fs::chownat(
        staging,
        name,
        Some(Uid::from_raw(uid)),
        Some(Gid::from_raw(gid)),
        AtFlags::SYMLINK_NOFOLLOW,
    )?;
    rustix::fs::utimensat(staging, name, &times(version), AtFlags::SYMLINK_NOFOLLOW)?;
    staging.sync_all()
}

fn install(tree: &Tree, store: &mut Store, work: &Work) -> Result<(), String> {
    let mut is_done = true;
    for change in &work.changes {
        is_done &= read_expected(tree, change)?.1.version.is_like(&change.to);
    }
    if store.state.staged_run != Some(work.run) {
        return if is_done { Ok(()) } else { Err("another copy has removed the staged files".to_owned()) };
    }
    store.state.index.begin(work);
    store.save()?;
    for (number, change) in work.changes.iter().enumerate() {
        let Change { path, to, .. } = change;
        let (place, present) = read_expected(tree, change)?;
        if !present.version.is_like(to) {
            let ids = if to.content == Content::Directory { ids(path, to)? } else { (0, 0) };
            let changed = put_in_place(store, &place, &present, to, &staged_name(work, number), ids);
            changed.map_err(|error| format!("cannot change {path}: {error}"))?;
        }
    }
    store.state.index.finish(work);
    Ok(())
}

/// `ids` are those of a directory. Anything else has got them when it was staged.
fn put_in_place(
    store: &Store,
    place: &Place,
    present: &Present,
    to: &Version,
    staged: &str,
    ids: (u32, u32),
) -> io::Result<()> {
    let (directory, name) = (place.directory(), place.name.as_str());
    let is_directory = present.version.content == Content::Directory;
    match to.content {
        _ if !place.has_parent => return Err(Errno::NOENT.into()),
        Content::Absent if is_directory => rustix::fs::unlinkat(directory, name, AtFlags::REMOVEDIR)?,
        Content::Absent => rustix::fs::unlinkat(directory, name, AtFlags::empty())?,
        Content::Directory => {
            if !is_directory {
                rustix::fs::mkdirat(directory, name, Mode::RWXU)?;
            }
            set_access(&open_directory(directory, name)?, ids, to)?;
        }
        _ => rustix::fs::renameat(open_staging(store, place)?, staged, directory, name)?,
    }
    directory.sync_all()
}

#[cfg(test)]
mod tests;
