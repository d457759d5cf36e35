//! The SELinux labels of what a copy creates. They never travel between nodes.
//!
//! The kernel's own choice would depend on pcsd's domain and on the staging directory, and not on the final path.

use super::access::SELINUX_LABEL;
use super::policy::Policy;
use super::tree::{Place, by_descriptor};
use rustix::fs::{FileType, XattrFlags};
use rustix::io::Errno;
use std::cell::OnceCell;
use std::fs::File;
use std::io;
use std::path::Path;

type Label = Vec<u8>;

const LABEL_BYTES_MAX: usize = 4096;

/// It loads the policy when that is first needed.
#[derive(Default)]
pub struct Labels(OnceCell<Option<Policy>>);

impl Labels {
    /// Labels a staged file or link like the one that it replaces, or else for its place.
    pub fn set_staged(&self, staged: &Path, kind: FileType, path: &str, place: &Place) -> io::Result<()> {
        let old = by_descriptor(place.directory()).join(&place.name);
        let replaces = place.has_parent
            && rustix::fs::lstat(&old).is_ok_and(|old| FileType::from_raw_mode(old.st_mode) == kind);
        let mut kept = if replaces { read(&old)? } else { None };
        // Version 0.5.0 has left its links with the label of the staging directory.
        if kind == FileType::Symlink && kept == read(staged)? {
            kept = None;
        }
        write(staged, if kept.is_some() { kept } else { self.of_place(kind, path, place)? })
    }

    pub fn set_new_directory(&self, directory: &File, path: &str, place: &Place) -> io::Result<()> {
        write(&by_descriptor(directory).join("."), self.of_place(FileType::Directory, path, place)?)
    }

    /// The policy decides only where it sets the path apart from its directory. So a directory that was labelled with
    /// `chcon` passes its label on.
    fn of_place(&self, kind: FileType, path: &str, place: &Place) -> io::Result<Option<Label>> {
        let Some(inherited) = read(&by_descriptor(place.directory()).join("."))? else { return Ok(None) };
        let directory = place.directories[1..].last().map_or("/", |(path, _)| path);
        let own = self.0.get_or_init(Policy::load).as_ref().and_then(|policy| {
            policy
                .label(path, kind)
                .filter(|label| policy.label(directory, FileType::Directory).as_ref() != Some(label))
        });
        Ok(own.or(Some(inherited)))
    }
}

fn read(path: &Path) -> io::Result<Option<Label>> {
    let mut label = [0; LABEL_BYTES_MAX];
    match rustix::fs::lgetxattr(path, SELINUX_LABEL, &mut label[..]) {
        Ok(length) => Ok(Some(label[..length].to_vec())),
        Err(Errno::NODATA | Errno::OPNOTSUPP) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

fn write(path: &Path, label: Option<Label>) -> io::Result<()> {
    let present = read(path)?;
    let Some(label) = label.filter(|label| present.as_ref() != Some(label)) else { return Ok(()) };
    match rustix::fs::lsetxattr(path, SELINUX_LABEL, &label, XattrFlags::empty()) {
        // Some mounts have one label for all files.
        Ok(()) | Err(Errno::OPNOTSUPP) => Ok(()),
        Err(error) => Err(io::Error::other(format!("its SELinux label cannot be set: {error}"))),
    }
}
