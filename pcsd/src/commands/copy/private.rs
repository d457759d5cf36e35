//! The private directories for staged files, and for the replaced files that have other names.
//!
//! Neither a rename nor a hard link can leave its mount, and a service may read any name beside its files. So these
//! directories are in the store if that is on the files' mount, and otherwise at the top of that mount.

use super::store::Store;
use super::tree::{KEPT, Place, STAGED, Tree, by_descriptor, open_directory};
use rhapsody_procedures::copy::Version;
use rustix::fs::{AtFlags, Mode};
use rustix::io::Errno;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;

/// The kernel compares the mounts of a rename before it rejects these names.
fn is_same_mount(one: &File, other: &File) -> bool {
    let device = |file: &File| file.metadata().map(|metadata| metadata.dev()).ok();
    device(one) == device(other) && rustix::fs::renameat(one, ".", other, ".") != Err(Errno::XDEV)
}

/// The directory that holds the private ones for a place, and its path unless it is the store.
fn parent(store: &Store, place: &Place) -> io::Result<(Option<String>, File)> {
    let own = File::open(&store.directory)?;
    if is_same_mount(&own, place.directory()) {
        return Ok((None, own));
    }
    let top = place.directories.iter().find(|(_, directory)| is_same_mount(directory, place.directory()));
    let (path, top) = top.ok_or(Errno::XDEV)?;
    Ok((Some(path.clone()), top.try_clone()?))
}

fn open_existing(parent: &File, name: &str) -> io::Result<File> {
    let directory = open_directory(parent, name)?;
    let metadata = directory.metadata()?;
    // Other users may be able to write to the top of a mount.
    if metadata.uid() != rustix::process::geteuid().as_raw() || metadata.mode() & 0o077 != 0 {
        return Err(io::Error::other(format!("{name} at the top of its file system is not private")));
    }
    Ok(directory)
}

/// Opens or creates [`STAGED`] or [`KEPT`] for a place. The store notes it first, so that it is found again.
pub fn open(store: &mut Store, place: &Place, name: &str) -> io::Result<File> {
    let (top, parent) = parent(store, place)?;
    let noted = if name == STAGED { &mut store.state.staged_in } else { &mut store.state.kept_in };
    if top.is_some_and(|top| noted.insert(format!("{top}/{name}"))) {
        store.save().map_err(io::Error::other)?;
    }
    match rustix::fs::mkdirat(&parent, name, Mode::RWXU) {
        Ok(()) | Err(Errno::EXIST) => open_existing(&parent, name),
        Err(error) => Err(error.into()),
    }
}

pub fn discard_staged(tree: &Tree, store: &mut Store) {
    let outside = std::mem::take(&mut store.state.staged_in);
    for place in outside.iter().flat_map(|path| tree.open_way(path)).filter(|place| place.has_parent) {
        let _ = std::fs::remove_dir_all(by_descriptor(place.directory()).join(STAGED));
    }
    let _ = std::fs::remove_dir_all(store.directory.join(STAGED));
    store.state.staged_run = None;
}

/// Keeps the file at a place itself, by one more name.
pub fn keep(store: &mut Store, place: &Place, inode: u64) -> io::Result<()> {
    let kept = open(store, place, KEPT)?;
    match rustix::fs::linkat(place.directory(), &place.name, &kept, inode.to_string(), AtFlags::empty()) {
        Ok(()) | Err(Errno::EXIST) => kept.sync_all(),
        Err(error) => Err(error.into()),
    }
}

/// Stages the kept file of a version. Returns false if there is none, or if it was edited by another of its names.
pub fn stage_kept(store: &mut Store, place: &Place, version: &Version, staged: &str) -> io::Result<bool> {
    let Some(inode) = version.inode else { return Ok(false) };
    let directories = vec![(String::new(), open(store, place, KEPT)?)];
    let kept = Place { directories, has_parent: true, name: inode.to_string() };
    if !kept.read().is_ok_and(|present| present.version.is_like(version)) {
        return Ok(false);
    }
    rustix::fs::linkat(kept.directory(), &kept.name, open(store, place, STAGED)?, staged, AtFlags::empty())?;
    Ok(true)
}

/// Removes the kept files that the index does not name.
pub fn sweep_kept(tree: &Tree, store: &Store) {
    let needed = store.state.index.inodes();
    let places =
        store.state.kept_in.iter().flat_map(|path| tree.open_way(path)).filter(|place| place.has_parent);
    for parent in places.flat_map(|place| place.directory().try_clone()).chain(File::open(&store.directory)) {
        let Ok(kept) = open_existing(&parent, KEPT) else { continue };
        for entry in by_descriptor(&kept).read_dir().into_iter().flatten().flatten() {
            if !entry.file_name().to_string_lossy().parse::<u64>().is_ok_and(|inode| needed.contains(&inode))
            {
                let _ = std::fs::remove_file(entry.path());
            }
        }
        // This fails while it has entries.
        let _ = rustix::fs::unlinkat(&parent, KEPT, AtFlags::REMOVEDIR);
    }
}
