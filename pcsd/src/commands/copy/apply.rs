//! The steps of a copy on this node.

use super::access::Access;
use super::labels::Labels;
use super::store::Store;
use super::tree::{Place, Present, STAGED, Tree, by_descriptor, open_directory};
use super::{private, writers};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_procedures::copy::{Change, Content, Contents, OPEN_FOR_WRITING, Step, Version, Work, digest};
use rustix::fs::{AtFlags, CWD, FileType, Gid, IFlags, Mode, OFlags, Timespec, Timestamps, Uid};
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write};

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
    };
    // A late request must leave the files of a newer run alone.
    if store.state.staged_run == Some(work.run) {
        private::discard_staged(tree, store);
        // Only an installation changes the index, and the stored one must not name contents that are gone.
        if store.save().is_ok() || step != Step::Install {
            store.sweep();
            private::sweep_kept(tree, store);
        }
        // The staging directory may have been in a copied one.
        if step == Step::Install && result.is_ok() {
            set_times(tree, work);
        }
    }
    result
}

/// A time that cannot be set is no reason to fail a copy that is in place.
fn set_times(tree: &Tree, work: &Work) {
    for (path, version) in &work.times {
        if let Some((place, _)) = tree.read(path).ok().filter(|(_, present)| present.version.is_like(version))
        {
            let _ = rustix::fs::utimensat(
                place.directory(),
                &place.name,
                &times(version),
                AtFlags::SYMLINK_NOFOLLOW,
            );
        }
    }
}

fn check(tree: &Tree, work: &Work) -> Result<(), String> {
    let mut directories = BTreeSet::new();
    for Change { path, to, .. } in &work.changes {
        let (place, parent) = (tree.locate(path)?, path.rsplit_once('/').unwrap_or_default().0);
        if to.content != Content::Directory && tree.is_mount_point(path) {
            return Err(format!("{path} is a mount point"));
        }
        let is_locked = |file: &File| {
            rustix::fs::ioctl_getflags(file)
                .is_ok_and(|flags| flags.intersects(IFlags::IMMUTABLE | IFlags::APPEND))
        };
        if is_locked(place.directory()) || tree.read(path)?.1.file.as_ref().is_some_and(is_locked) {
            return Err(format!("{path} or its directory is immutable or append-only; see 'lsattr'"));
        }
        if to.content == Content::Absent {
            continue;
        }
        if !place.has_parent && !directories.contains(parent) {
            return Err(format!("{parent} does not exist; create it, or copy that directory"));
        }
        Access::of(path, to)?;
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

fn staged_name(work: &Work, number: usize) -> String {
    format!("{}-{number}", work.run)
}

fn stage(tree: &Tree, store: &mut Store, work: &Work, contents: &Contents) -> Result<(), String> {
    private::discard_staged(tree, store);
    store.sweep();
    store.state.staged_run = Some(work.run);
    store.save()?;
    check(tree, work)?;
    let labels = Labels::default();
    for (number, change) in work.changes.iter().enumerate() {
        let Change { path, to, .. } = change;
        let failed = |error: io::Error| format!("cannot stage {path}: {error}");
        let (place, present) = read_expected(tree, change)?;
        if present.version.digest().is_some() {
            store.keep(&present.bytes)?;
        }
        if let Some(inode) = present.version.inode {
            private::keep(store, &place, inode).map_err(failed)?;
        }
        // This also shows that the file system can be written, for the changes that stage nothing.
        let (staging, name) =
            (private::open(store, &place, STAGED).map_err(failed)?, staged_name(work, number));
        if private::stage_kept(store, &place, to, &name).map_err(failed)? {
            continue;
        }
        let label = |kind| labels.set_staged(&by_descriptor(&staging).join(&name), kind, path, &place);
        match &to.content {
            Content::File(wanted) => {
                let sent = contents.get(wanted).and_then(|text| BASE64_STANDARD.decode(text).ok());
                let bytes = sent.filter(|bytes| digest(bytes) == *wanted).or_else(|| store.contents(wanted));
                let bytes =
                    bytes.ok_or_else(|| format!("the previous version of {path} is no longer kept"))?;
                let file = write_unnamed(&place, &bytes).map_err(failed)?;
                let linked =
                    rustix::fs::linkat(CWD, by_descriptor(&file), &staging, &name, AtFlags::SYMLINK_FOLLOW);
                linked.map_err(|error| failed(error.into()))?;
                label(FileType::RegularFile).map_err(failed)?;
                set_access(&file, &Access::of(path, to)?, to).map_err(failed)?;
            }
            Content::Link(text) => {
                make_link(&staging, &name, text, &Access::of(path, to)?, to).map_err(failed)?;
                label(FileType::Symlink).and_then(|()| staging.sync_all()).map_err(failed)?;
            }
            // A directory is changed in place. This one shows that the file system takes its attributes.
            Content::Directory if !to.attributes.is_empty() => {
                let trial = rustix::fs::mkdirat(&staging, &name, Mode::RWXU)
                    .and_then(|()| open_directory(&staging, &name));
                Access::of(path, to)?.set(&trial.map_err(|error| failed(error.into()))?).map_err(failed)?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// The file is made in its own directory, so that it inherits from that, as for a quota.
fn write_unnamed(place: &Place, bytes: &[u8]) -> io::Result<File> {
    let flags = OFlags::TMPFILE | OFlags::WRONLY | OFlags::CLOEXEC;
    let mut file = File::from(rustix::fs::openat(place.directory(), ".", flags, Mode::RUSR | Mode::WUSR)?);
    file.write_all(bytes)?;
    Ok(file)
}

/// The time is kept, so that a later copy can tell which node's file is newer.
fn times(version: &Version) -> Timestamps {
    let (seconds, rest) =
        (version.modified_ns.div_euclid(NANOSECONDS), version.modified_ns.rem_euclid(NANOSECONDS));
    let time = Timespec { tv_sec: seconds, tv_nsec: rest as _ };
    Timestamps { last_access: time, last_modification: time }
}

fn set_access(file: &File, access: &Access, version: &Version) -> io::Result<()> {
    access.set(file)?;
    rustix::fs::futimens(file, &times(version))?;
    file.sync_all()
}

fn make_link(staging: &File, name: &str, text: &str, access: &Access, version: &Version) -> io::Result<()> {
    rustix::fs::symlinkat(text, staging, name)?;
    rustix::fs::chownat(
        staging,
        name,
        Some(Uid::from_raw(access.uid)),
        Some(Gid::from_raw(access.gid)),
        AtFlags::SYMLINK_NOFOLLOW,
    )?;
    rustix::fs::utimensat(staging, name, &times(version), AtFlags::SYMLINK_NOFOLLOW)?;
    Ok(())
}

fn install(tree: &Tree, store: &mut Store, work: &Work) -> Result<(), String> {
    let (mut is_done, mut replaced) = (true, BTreeMap::new());
    for change in &work.changes {
        let (_, present) = read_expected(tree, change)?;
        if !present.version.is_like(&change.to) {
            is_done = false;
            replaced.extend(present.id.map(|id| (id, &change.path)));
        }
    }
    // A service may have started since the listing.
    if let Some((id, writer)) = writers::find(&replaced.keys().copied().collect())?.pop_first() {
        return Err(format!("{} {OPEN_FOR_WRITING} by {writer}, so nothing was changed here", replaced[&id]));
    }
    if store.state.staged_run != Some(work.run) {
        return if is_done { Ok(()) } else { Err("another copy has removed the staged files".to_owned()) };
    }
    store.state.index.begin(work);
    store.save()?;
    let labels = Labels::default();
    for (number, change) in work.changes.iter().enumerate() {
        let Change { path, to, .. } = change;
        let (place, present) = read_expected(tree, change)?;
        if !present.version.is_like(to) {
            let access = (to.content == Content::Directory).then(|| Access::of(path, to)).transpose()?;
            let changed =
                put_in_place(store, &place, &present, change, &staged_name(work, number), access, &labels);
            changed.map_err(|error| format!("cannot change {path}: {error}"))?;
        }
    }
    store.state.index.finish(work);
    Ok(())
}

/// Only a directory has `access`. Anything else has got that when it was staged.
fn put_in_place(
    store: &mut Store,
    place: &Place,
    present: &Present,
    Change { path, to, .. }: &Change,
    staged: &str,
    access: Option<Access>,
    labels: &Labels,
) -> io::Result<()> {
    let (directory, name) = (place.directory(), place.name.as_str());
    let is_directory = present.version.content == Content::Directory;
    match (&to.content, access) {
        _ if !place.has_parent => return Err(Errno::NOENT.into()),
        (Content::Absent, _) if is_directory => rustix::fs::unlinkat(directory, name, AtFlags::REMOVEDIR)?,
        (Content::Absent, _) => rustix::fs::unlinkat(directory, name, AtFlags::empty())?,
        (_, Some(access)) => {
            if !is_directory {
                rustix::fs::mkdirat(directory, name, Mode::RWXU)?;
                labels.set_new_directory(&open_directory(directory, name)?, path, place)?;
            }
            set_access(&open_directory(directory, name)?, &access, to)?;
        }
        _ => rustix::fs::renameat(private::open(store, place, STAGED)?, staged, directory, name)?,
    }
    directory.sync_all()
}

#[cfg(test)]
mod tests;
