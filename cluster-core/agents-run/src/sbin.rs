//! The directory that agents get as `HA_SBIN_DIR`.
//!
//! Agents expect both the cluster's tools (`crm_master`) and the system's programs (`sm-notify`) in it. Our tools
//! are not in /usr/sbin, where Pacemaker's may be, so the directory is made of links to both.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

/// The file that records the state of the source directories when the links were made.
const STAMP: &str = ".sources";

/// Brings `merged` up to date with `sources`, of which later ones take precedence. It is called before each agent,
/// because programs are installed while the cluster runs, and costs a few system calls if nothing has changed.
///
/// The link to a program that was uninstalled stays. It dangles, so the program is missing for agents too.
pub(crate) fn merge(merged: &Path, sources: &[&Path]) -> io::Result<()> {
    let stamp: String = sources.iter().map(|source| stamp_line(source)).collect();
    if fs::read_to_string(merged.join(STAMP)).is_ok_and(|stored| stored == stamp) {
        return Ok(());
    }
    tolerate_existing(fs::create_dir(merged))?;
    // Some agents call the tools as the user of their service.
    fs::set_permissions(merged, fs::Permissions::from_mode(0o755))?;
    for (name, program) in programs_by_name(sources) {
        let link = merged.join(name);
        match fs::read_link(&link) {
            Ok(target) if target == program => continue,
            Ok(_) => fs::remove_file(&link)?,
            // There is no link yet.
            Err(_) => {}
        }
        // `resource debug-start` may do the same at the same time.
        tolerate_existing(symlink(program, link))?;
    }
    fs::write(merged.join(STAMP), stamp)
}

/// The path and modification time of a directory. The time changes when a program is added or removed.
fn stamp_line(source: &Path) -> String {
    let modified = fs::metadata(source).ok().map(|metadata| (metadata.mtime(), metadata.mtime_nsec()));
    format!("{} {modified:?}\n", source.display())
}

/// The path of each file in `sources`, from the last directory that has it. A directory that is missing or unreadable
/// is skipped, so that agents still get the programs of the others.
fn programs_by_name(sources: &[&Path]) -> BTreeMap<OsString, PathBuf> {
    let mut programs = BTreeMap::new();
    for listing in sources.iter().filter_map(|source| fs::read_dir(source).ok()) {
        programs.extend(listing.flatten().map(|entry| (entry.file_name(), entry.path())));
    }
    programs.remove(OsStr::new(STAMP));
    programs
}

fn tolerate_existing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == io::ErrorKind::AlreadyExists { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn our_tools_take_precedence_and_new_programs_appear() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let [system, tools, merged] = ["system", "tools", "merged"].map(|name| root.join(name));
        let install = |directory: &Path, name: &str, text: &str, second: u64| {
            fs::create_dir_all(directory).unwrap();
            fs::write(directory.join(name), text).unwrap();
            // The time is set explicitly, because the file system's timestamps are too coarse for this test.
            let time = std::time::UNIX_EPOCH + std::time::Duration::from_secs(second);
            fs::File::open(directory).unwrap().set_modified(time).unwrap();
            merge(&merged, &[&system, &tools]).unwrap();
        };
        let read = |name| fs::read_to_string(merged.join(name)).unwrap();
        install(&system, "crm_mon", "theirs", 1);
        install(&tools, "crm_mon", "ours", 2);
        install(&system, "sm-notify", "system", 3);
        assert_eq!([read("crm_mon"), read("sm-notify")], ["ours", "system"]);
    }
}
