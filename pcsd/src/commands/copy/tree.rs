//! Reads the paths of a copy. Each is opened one name at a time, and no link is followed.

use super::access;
use super::limits::{Forbidden, Identity};
use super::writers::{self, FileId};
use rhapsody_host::Paths;
use rhapsody_procedures::copy::{Content, Found, Version, digest};
use rhapsody_requests::copy::{BYTES_MAX, PATHS_MAX};
use rustix::fs::{IFlags, Mode, OFlags};
use rustix::io::Errno;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// The name of the directory of staged files.
pub const STAGED: &str = ".rhapsody-staged";
/// The name of the directory of replaced files that have other names.
pub const KEPT: &str = ".rhapsody-kept";
/// This bounds the directories that are open at once, and the size of a request.
const PATH_BYTES_MAX: usize = 512;

pub struct Tree {
    root: PathBuf,
    forbidden: Forbidden,
    /// The files that have one of their names in [`KEPT`].
    pub kept_inodes: BTreeSet<u64>,
}

/// The place of a path.
pub struct Place {
    /// The directories that lead to it, as far as they exist, each with its path.
    pub directories: Vec<(String, File)>,
    /// Whether its own directory exists.
    pub has_parent: bool,
    pub name: String,
}

/// What a path has.
#[derive(Default)]
pub struct Present {
    pub version: Version,
    pub bytes: Vec<u8>,
    /// It is open for a file and for a directory.
    pub file: Option<File>,
    /// Only a regular file has one.
    pub id: Option<FileId>,
    /// The number of its hard links, unless it is a directory.
    names: u64,
}

/// A path that leads to an open file, whatever has happened to its name.
pub fn by_descriptor(file: &File) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()))
}

pub fn open_directory(parent: &File, name: &str) -> Result<File, Errno> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    rustix::fs::openat(parent, name, flags, Mode::empty()).map(File::from)
}

pub fn unreadable(path: &str, error: impl std::fmt::Display) -> String {
    format!("cannot read {path}: {error}")
}

impl Place {
    /// The innermost directory that exists.
    pub fn directory(&self) -> &File {
        &self.directories[self.directories.len() - 1].1
    }

    pub fn read(&self) -> io::Result<Present> {
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let handle = match rustix::fs::openat(self.directory(), &self.name, flags, Mode::empty()) {
            _ if !self.has_parent => return Ok(Present::default()),
            Err(Errno::NOENT) => return Ok(Present::default()),
            opened => File::from(opened?),
        };
        let (metadata, mut present) = (handle.metadata()?, Present::default());
        // Opening a device or a FIFO could have an effect, so the type is checked first.
        if metadata.is_file() || metadata.is_dir() {
            present.file = Some(File::open(by_descriptor(&handle))?);
        }
        let version = &mut present.version;
        version.content = match &present.file {
            Some(_) if metadata.is_dir() => Content::Directory,
            Some(file) => {
                if file.take(BYTES_MAX + 1).read_to_end(&mut present.bytes)? as u64 > BYTES_MAX {
                    return Err(io::Error::other(too_much()));
                }
                Content::File(digest(&present.bytes))
            }
            None if metadata.is_symlink() => Content::Link(
                rustix::fs::readlinkat(&handle, "", Vec::new())?.into_string().map_err(io::Error::other)?,
            ),
            None => Content::Special,
        };
        (version.bytes, version.mode) = (present.bytes.len() as u64, metadata.mode() & 0o7777);
        (version.owner, version.group) =
            (access::user_name(metadata.uid())?, access::group_name(metadata.gid())?);
        version.attributes =
            present.file.as_ref().map(access::read_attributes).transpose()?.unwrap_or_default();
        present.id = metadata.is_file().then(|| (metadata.dev(), metadata.ino()));
        present.names = if metadata.is_dir() { 1 } else { metadata.nlink() };
        version.inode = (present.names > 1).then(|| metadata.ino());
        version.modified_ns =
            metadata.mtime().saturating_mul(1_000_000_000).saturating_add(metadata.mtime_nsec());
        Ok(present)
    }
}

fn too_much() -> String {
    format!("a copy takes at most {} MiB in {PATHS_MAX} files and directories", BYTES_MAX >> 20)
}

/// Whether it has flags as `chattr` sets them, or is a link with attributes. A copy keeps neither.
fn has_odd_attributes(place: &Place, present: &Present) -> bool {
    let deliberate = IFlags::IMMUTABLE | IFlags::APPEND | IFlags::NODUMP | IFlags::SYNC;
    match &present.file {
        Some(file) => rustix::fs::ioctl_getflags(file).is_ok_and(|flags| flags.intersects(deliberate)),
        None => {
            let path = by_descriptor(place.directory()).join(&place.name);
            !access::attribute_names(|buffer| rustix::fs::llistxattr(path, buffer))
                .is_ok_and(|names| names.is_empty())
        }
    }
}

impl Tree {
    pub fn new(paths: &Paths, forbidden: Forbidden) -> Tree {
        Tree { root: paths.at("/"), forbidden, kept_inodes: BTreeSet::new() }
    }

    pub fn is_mount_point(&self, path: &str) -> bool {
        self.forbidden.is_mount_point(&self.real_path(path))
    }

    pub fn is_forbidden(&self, path: &str) -> bool {
        self.forbidden.covering(&self.real_path(path)).is_some()
    }

    pub fn real_path(&self, path: &str) -> PathBuf {
        self.root.join(path.trim_start_matches('/'))
    }

    /// Refuses a path that is forbidden, or whose way has a link.
    pub fn locate(&self, path: &str) -> Result<Place, String> {
        let relative = path.strip_prefix('/').unwrap_or_default();
        if path.len() > PATH_BYTES_MAX {
            return Err(format!("{path} is longer than {PATH_BYTES_MAX} bytes"));
        }
        if relative.split('/').any(|name| matches!(name, "" | "." | ".." | STAGED | KEPT)) {
            return Err(format!("{path} is no path that can be copied"));
        }
        if let Some(objection) = self.forbidden.objection(&self.root.join(relative)) {
            return Err(format!("{path} {objection}"));
        }
        self.open_way(path)
    }

    /// As [`Tree::locate`], for a path that this node has made up itself.
    pub fn open_way(&self, path: &str) -> Result<Place, String> {
        let (parent, name) = path.rsplit_once('/').unwrap_or_default();
        let root = File::open(&self.root).map_err(|error| unreadable("/", error))?;
        let mut place =
            Place { directories: vec![(String::new(), root)], has_parent: true, name: name.to_owned() };
        let mut way = String::new();
        for name in parent.split('/').skip(1) {
            way = format!("{way}/{name}");
            match open_directory(place.directory(), name) {
                Ok(directory) => {
                    self.refuse_own(&way, &directory)?;
                    place.directories.push((way.clone(), directory));
                }
                Err(Errno::NOENT) => return Ok(Place { has_parent: false, ..place }),
                Err(Errno::NOTDIR | Errno::LOOP) => {
                    return Err(format!(
                        "{way} is a link or a file, so {path} is not reached; name the real path"
                    ));
                }
                Err(error) => return Err(unreadable(&way, error)),
            }
        }
        Ok(place)
    }

    fn refuse_own(&self, path: &str, directory: &File) -> Result<(), String> {
        if self.forbidden.is_own_directory(&directory.metadata().map_err(|error| unreadable(path, error))?) {
            return Err(format!("{path} belongs to the cluster's own state, and is never copied"));
        }
        Ok(())
    }

    pub fn read(&self, path: &str) -> Result<(Place, Present), String> {
        let place = self.locate(path)?;
        let present = place.read().map_err(|error| unreadable(path, error))?;
        present.file.iter().try_for_each(|file| self.refuse_own(path, file))?;
        Ok((place, present))
    }

    /// The directories that lead to the paths.
    pub fn above(&self, roots: &[String]) -> Result<BTreeMap<String, Version>, String> {
        let mut all = BTreeMap::new();
        for root in roots {
            for (path, directory) in self.locate(root)?.directories.into_iter().skip(1) {
                let place = Place {
                    directories: vec![(path.clone(), directory)],
                    has_parent: true,
                    name: ".".to_owned(),
                };
                let version = place.read().map_err(|error| unreadable(&path, error))?.version;
                all.insert(path, version);
            }
        }
        Ok(all)
    }

    /// Everything at and below the paths.
    pub fn list(
        &self,
        roots: &[String],
        excluded: &[String],
        identity: &Identity,
    ) -> Result<BTreeMap<String, Found>, String> {
        let (mut pending, mut all, mut ids, mut total) =
            (roots.to_vec(), BTreeMap::new(), BTreeMap::new(), 0);
        while let Some(path) = pending.pop() {
            let (place, present) = self.read(&path)?;
            let Present { version, bytes, file, id, names } = &present;
            if let Some(directory) = file.as_ref().filter(|_| version.content == Content::Directory) {
                pending
                    .extend(entries(&path, directory)?.into_iter().filter(|path| !excluded.contains(path)));
            }
            total += version.bytes + version.attributes.values().map(|value| value.len() as u64).sum::<u64>();
            if total > BYTES_MAX || all.len() + pending.len() >= PATHS_MAX {
                return Err(format!("{} holds too much: {}", roots.join(" with "), too_much()));
            }
            if version.content != Content::Absent {
                let mut found = Found { version: version.clone(), ..Default::default() };
                let is_kept = version.inode.is_some_and(|inode| self.kept_inodes.contains(&inode));
                found.has_other_names = *names > 1 + u64::from(is_kept);
                if has_odd_attributes(&place, &present) {
                    found.caveat = Some("has flags or attributes that a copy does not keep".to_owned());
                }
                identity.describe(&path, bytes, &mut found);
                ids.extend(id.map(|id| (path.clone(), id)));
                all.insert(path, found);
            }
        }
        let writers = writers::find(&ids.values().copied().collect())?;
        for (path, found) in &mut all {
            found.writer = ids.get(path).and_then(|id| writers.get(id)).cloned();
        }
        Ok(all)
    }
}

/// The paths in a directory.
fn entries(path: &str, directory: &File) -> Result<Vec<String>, String> {
    let mut paths = Vec::new();
    for entry in by_descriptor(directory).read_dir().map_err(|error| unreadable(path, error))? {
        let name = entry.map_err(|error| unreadable(path, error))?.file_name();
        let name = name.to_str().ok_or_else(|| format!("the name {name:?} in {path} is not UTF-8"))?;
        paths.extend((![STAGED, KEPT].contains(&name)).then(|| format!("{path}/{name}")));
        if paths.len() > PATHS_MAX {
            return Err(format!("{path} holds too much: {}", too_much()));
        }
    }
    Ok(paths)
}
