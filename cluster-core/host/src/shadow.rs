//! Locates shadow CIBs: in `CIB_shadow_dir` if that is set, in Pacemaker's directory for root, and otherwise in
//! `~/.cib`. Up to 0.4.0, root's were in `~/.cib` too.

use crate::{Paths, cib_copy, files};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

const FILE_PREFIX: &str = "shadow.";

/// The directory that the user has chosen.
pub fn named_directory() -> Option<PathBuf> {
    env::var_os("CIB_shadow_dir").filter(|directory| !directory.is_empty()).map(PathBuf::from)
}

/// The directory for new shadow CIBs, and one that may have older ones.
fn directories() -> (PathBuf, Option<PathBuf>) {
    let paths = Paths::from_env();
    let in_home = env::var_os("HOME").map_or(".".into(), |home| Path::new(&home).join(".cib"));
    match named_directory() {
        Some(directory) => (directory, None),
        None if paths.is_administrator(rustix::process::geteuid().as_raw()) => {
            (paths.pacemaker_cib(), Some(in_home))
        }
        None => (in_home, None),
    }
}

/// The path that a shadow CIB has, or would get.
pub fn path(name: &str) -> PathBuf {
    let (directory, former) = directories();
    let file = |directory: PathBuf| directory.join(format!("{FILE_PREFIX}{name}"));
    former.map(file).filter(|path| path.exists()).unwrap_or_else(|| file(directory))
}

/// The path for a shadow CIB that is about to be written from scratch. An older one of that name moves there. A
/// directory that the user has named is not created, because it may be mistyped.
pub fn prepare(name: &str) -> io::Result<PathBuf> {
    let (directory, former) = directories();
    if former.is_some() {
        cib_copy::create_directory(&Paths::from_env())?;
    } else if named_directory().is_none() {
        files::private_folder(&directory)?;
    }
    let (old, new) = (path(name), directory.join(format!("{FILE_PREFIX}{name}")));
    if old.canonicalize().ok() != new.canonicalize().ok() {
        fs::copy(&old, &new)?;
        fs::remove_file(old)?;
    }
    Ok(new)
}

pub fn names() -> BTreeSet<String> {
    let (directory, former) = directories();
    let entries = former.into_iter().chain([directory]).flat_map(fs::read_dir).flatten().flatten();
    entries
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_prefix(FILE_PREFIX)?.to_owned()))
        .collect()
}
