//! Reads the paths of a copy. Each is opened one name at a time, and no link is followed.

use super::limits::{Forbidden, Identity};
use crate::auth::accounts;
use rhapsody_host::Paths;
use rhapsody_procedures::copy::{Content, Found, Version, digest};
use rhapsody_rest::copy::{BYTES_MAX, PATHS_MAX};
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// The name of the directory of staged files.
pub const STAGED: &str = ".rhapsody-staged";
pub const SELINUX_LABEL: &str = "security.selinux";
/// This bounds the directories that are open at once, and the size of a request.
const PATH_BYTES_MAX: usize = 512;

pub struct Tree {
    root: PathBuf,
    forbidden: Forbidden,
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
        version.owner = accounts::name_of(metadata.uid()).unwrap_or_else(|| metadata.uid().to_string());
        version.group = accounts::group_name(metadata.gid()).unwrap_or_else(|| metadata.gid().to_string());
        version.modified_ns =
            metadata.mtime().saturating_mul(1_000_000_000).saturating_add(metadata.mtime_nsec());
        Ok(present)
    }
}

fn too_much() -> String {
    format!("a copy takes at most {} MiB in {PATHS_MAX} files and directories", BYTES_MAX >> 20)
}

/// Whether the file has an ACL, capabilities or the like. Each node sets its own security labels.
fn has_attributes(file: &File) -> bool {
    let mut names = [0; 4096];
    let length = match rustix::fs::flistxattr(file, &mut names[..]) {
        Ok(length) => length,
        Err(error) => return error == Errno::RANGE,
    };
    let ignored = ["", SELINUX_LABEL, "security.ima", "security.evm"].map(str::as_bytes);
    names[..length].split(|byte| *byte == 0).any(|name| !ignored.contains(&name))
}

impl Tree {
    pub fn new(paths: &Paths, forbidden: Forbidden) -> Tree {
        Tree { root: paths.at("/"), forbidden }
    }

    pub fn is_mount_point(&self, path: &str) -> bool {
        self.forbidden.is_mount_point(&self.root.join(path.trim_start_matches('/')))
    }

    /// Refuses a path that is forbidden, or whose way has a link.
    pub fn locate(&self, path: &str) -> Result<Place, String> {
        let relative = path.strip_prefix('/').unwrap_or_default();
        if path.len() > PATH_BYTES_MAX {
            return Err(format!("{path} is longer than {PATH_BYTES_MAX} bytes"));
        }
        if relative.split('/').any(|name| matches!(name, "" | "." | ".." | STAGED)) {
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

    /// Everything at and below the paths.
    pub fn list(&self, roots: &[String], identity: &Identity) -> Result<BTreeMap<String, Found>, String> {
        let (mut pending, mut all, mut total) = (roots.to_vec(), BTreeMap::new(), 0);
        while let Some(path) = pending.pop() {
            let (_, Present { version, bytes, file }) = self.read(&path)?;
            if let Some(directory) = file.as_ref().filter(|_| version.content == Content::Directory) {
                let entries =
                    by_descriptor(directory).read_dir().map_err(|error| unreadable(&path, error))?;
                for entry in entries.take(PATHS_MAX + 1) {
                    let name = entry.map_err(|error| unreadable(&path, error))?.file_name();
                    let name = name.to_str().ok_or_else(|| format!("{path} has a name that is not UTF-8"))?;
                    pending.extend((name != STAGED).then(|| format!("{path}/{name}")));
                }
            }
            total += version.bytes;
            if total > BYTES_MAX || all.len() + pending.len() >= PATHS_MAX {
                return Err(format!("{} holds too much: {}", roots.join(" with "), too_much()));
            }
            if version.content != Content::Absent {
                let mut found = Found::default();
                found.version = version;
                if file.as_ref().is_some_and(has_attributes) {
                    found.caveat =
                        Some("has an ACL or other attributes, which a copy does not keep".to_owned());
                }
                identity.describe(&path, &bytes, &mut found);
                all.insert(path, found);
            }
        }
        Ok(all)
    }
}
