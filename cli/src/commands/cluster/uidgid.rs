//! `cluster uidgid`: manages the users and groups that may connect to Corosync, with one file for each entry.
//!
//! As in pcs, the files are local to this host. They are read when the cluster starts.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::settings;
use rhapsody_conf::Conf;
use rhapsody_host::text_file;
use std::fs;
use std::path::{Path, PathBuf};

/// A user, a group or both, by name or number. An absent one is empty.
#[derive(Debug, Default, PartialEq, Eq, serde::Serialize)]
struct Entry {
    uid: String,
    gid: String,
}

pub fn list(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let entries = read_entries()?;
    if context.wants_json() {
        return context.json(&Vec::from_iter(entries.iter().map(|(_, entry)| entry)));
    }
    if entries.is_empty() {
        eprintln!("No uidgids configured");
    }
    for (_, entry) in entries {
        context.line(format!("UID/GID: uid={} gid={}", entry.uid, entry.gid));
    }
    Ok(())
}

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let entry = Entry::parse(words)?;
    let directory = settings::corosync_uidgid()
        .ok_or_else(|| Failure::message("this host has no directory for uidgid files"))?;
    if read_entries()?.iter().any(|(_, existing)| *existing == entry) {
        return Err(Failure::Message(format!(
            "uidgid file with uid={} and gid={} already exists",
            entry.uid, entry.gid
        )));
    }
    let path = directory.join(format!("pcs-uidgid-{}-{}", entry.uid, entry.gid));
    let text = format!("uidgid {{\n  uid: {}\ngid: {}\n}}\n", entry.uid, entry.gid);
    if context.options.has("--dry-run") {
        crate::dry_run::show_action(context, format!("'{}' would be written.", path.display()));
        return Ok(());
    }
    text_file::replace(&path, &text)
        .map_err(|error| Failure::Message(format!("unable to write '{}': {error}", path.display())))
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    let entry = Entry::parse(words)?;
    let paths: Vec<PathBuf> = read_entries()?
        .into_iter()
        .filter(|(_, existing)| *existing == entry)
        .map(|(path, _)| path)
        .collect();
    if paths.is_empty() {
        return Err(Failure::Message(format!(
            "no uidgid files with uid={} and gid={} found",
            entry.uid, entry.gid
        )));
    }
    for path in paths {
        if context.options.has("--dry-run") {
            crate::dry_run::show_action(context, format!("'{}' would be removed.", path.display()));
            continue;
        }
        rhapsody_host::files::remove(&path)
            .map_err(|error| Failure::Message(format!("unable to remove '{}': {error}", path.display())))?;
    }
    Ok(())
}

impl Entry {
    /// Returns `None` if the file cannot be read or parsed, or names neither a user nor a group.
    fn read(path: &Path) -> Option<Entry> {
        let conf = Conf::parse(&text_file::read_settings(path).ok()?).ok()?;
        let value = |key| conf.get("uidgid", key).unwrap_or_default().to_owned();
        Some(Entry { uid: value("uid"), gid: value("gid") }).filter(|entry| *entry != Entry::default())
    }

    /// Parses `[uid=USER] [gid=GROUP]`.
    fn parse(words: &[String]) -> Result<Entry, Failure> {
        if words.is_empty() {
            return Err(usage());
        }
        let mut entry = Entry::default();
        for word in words {
            let Some((name, value)) = word.split_once('=') else {
                return Err(Failure::message("uidgid options must be of the form uid=<uid> gid=<gid>"));
            };
            match name {
                "uid" => entry.uid = value.to_owned(),
                "gid" => entry.gid = value.to_owned(),
                _ => {
                    return Err(Failure::Message(format!(
                        "{name} is not a valid key, you must use uid or gid"
                    )));
                }
            }
        }
        if entry == Entry::default() {
            return Err(Failure::message("you must set either uid or gid"));
        }
        check_name(&entry.uid)?;
        check_name(&entry.gid)?;
        Ok(entry)
    }
}

/// Refuses a value that is unsafe in a file's name or content.
fn check_name(name: &str) -> Done {
    let is_name_char = |c: char| c.is_ascii_alphanumeric() || "_-.$".contains(c);
    if !name.chars().all(is_name_char) || name.starts_with('.') {
        return Err(Failure::Message(format!("'{}' is neither a user nor a group", name.escape_debug())));
    }
    Ok(())
}

/// Returns each file with its entry, sorted by file name. The list is empty if the directory does not exist, or if a
/// test has disabled it.
///
/// A file that cannot be read or parsed, or that names no user or group, is skipped without a message. One stray file
/// therefore does not prevent the listing or removal of the others.
fn read_entries() -> Result<Vec<(PathBuf, Entry)>, Failure> {
    let Some(directory) = settings::corosync_uidgid() else { return Ok(Vec::new()) };
    let listing = match fs::read_dir(&directory) {
        Ok(listing) => listing,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => {
            return Err(Failure::Message(format!("unable to read '{}': {error}", directory.display())));
        }
    };
    let mut paths: Vec<PathBuf> = listing.filter_map(|entry| Some(entry.ok()?.path())).collect();
    paths.sort();
    Ok(paths.into_iter().filter_map(|path| Entry::read(&path).map(|entry| (path, entry))).collect())
}
