//! Reads and writes the permission list, in the format of pcs's `pcs_settings.conf`.

use super::history::{self, granted_by_both};
use crate::auth;
use crate::replication::documents::Comparison;
use crate::replication::{Record, Records, merge};
use anyhow::Context;
use rhapsody_host::state::{self, Damage, StateFile};
use rhapsody_host::{Paths, files};
use rhapsody_requests::permissions::Entry;
use rhapsody_text::input::{self, Kind};
use serde_json::{Value, json};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The `format_version` of `pcs_settings.conf`, as pcs numbers it.
const FORMAT: u32 = 2;
/// The checksum covers this key.
const KEY: &str = "permissions";
pub const EDITED_FIX: &str =
    "raise its data_version to apply it on all nodes, or move it away to get their list";

/// The permission list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct List {
    pub permissions: Vec<Entry>,
    pub data_version: u64,
}

/// The content of a file.
struct Document {
    /// It has all fields of the file besides its versions and its checksum.
    file: Record,
    /// The file was changed without a new `data_version`. That may be an administrator's edit as well as damage.
    is_edited: bool,
    /// Another program has written it from scratch.
    is_foreign: bool,
}

impl Document {
    fn from_json(mut value: Value) -> Option<Document> {
        let fields =
            value.as_object_mut().filter(|fields| fields.get("permissions").is_some_and(Value::is_object))?;
        let [_, version, checksum] =
            ["format_version", "data_version", "checksum"].map(|name| fields.shift_remove(name));
        let file = Record { version: version.and_then(|version| version.as_u64()).unwrap_or(0), value };
        let is_foreign = checksum.is_none() && !history::is_in(&file.value);
        // pcs raises the version and keeps the old checksum, which then says nothing.
        let checksum = checksum
            .as_ref()
            .and_then(Value::as_str)
            .and_then(|text| text.strip_prefix(&format!("{}:", file.version)));
        let is_edited = checksum.is_some_and(|checksum| checksum != file.checksum(KEY));
        Some(Document { file, is_edited, is_foreign })
    }

    fn parse(bytes: &[u8]) -> anyhow::Result<Document> {
        let text = input::stream(bytes, Kind::Settings)?;
        rhapsody_host::format::check_json(text.as_bytes(), FORMAT)?;
        Document::from_json(serde_json::from_str(&text)?).context("it has no 'permissions'")
    }

    /// The records of a file from another node, for a node that has `own`.
    fn records_beside(&self, own: &Records) -> Records {
        if self.is_foreign && history::has_changes(own) {
            history::from_foreign_file(&self.file, own)
        } else {
            history::from_file(&self.file)
        }
    }
}

/// What this node has.
#[derive(Default)]
struct Stored {
    /// There are none if the file is lost.
    records: Records,
    /// The `data_version` of an edited file, which applies on this node alone until a newer version replaces it.
    edited_at: Option<u64>,
}

fn format(records: &Records) -> String {
    let record = history::to_file(records);
    let mut file = json!({"format_version": FORMAT, "data_version": record.version});
    for (name, value) in record.value.as_object().into_iter().flatten() {
        file[name] = value.clone();
    }
    file["checksum"] = json!(format!("{}:{}", record.version, record.checksum(KEY)));
    format!("{file:#}\n")
}

fn last_records(paths: &Paths) -> Records {
    let copy = std::fs::read(paths.last_permissions()).ok().and_then(|bytes| Document::parse(&bytes).ok());
    copy.filter(|copy| !copy.is_edited).map(|copy| history::from_file(&copy.file)).unwrap_or_default()
}

/// The list applies without its copy too, so a failure is ignored.
fn keep_copy(paths: &Paths, bytes: &[u8]) {
    if std::fs::read(paths.last_permissions()).ok().as_deref() != Some(bytes) {
        let _ = files::write_whole(&paths.last_permissions(), bytes, 0o600);
    }
}

/// Held from reading the file until writing it back.
fn lock() -> MutexGuard<'static, ()> {
    static CHANGING: Mutex<()> = Mutex::new(());
    CHANGING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// On a host that has never had a list, the members of haclient have every level but `full`.
fn default_records() -> Records {
    let members = json!({"type": "group", "name": auth::GROUP, "allow": ["read", "write", "grant"]});
    let value = json!({"clusters": [], "permissions": {"local_cluster": [members]}});
    history::from_file(&Record { version: 0, value })
}

fn load(paths: &Paths) -> Result<Stored, Damage> {
    let path = paths.permissions();
    let check =
        |value| Document::from_json(value).ok_or_else(|| Damage::invalid(&path, "it has no 'permissions'"));
    let Some(Document { file, is_edited, is_foreign }) =
        StateFile::read_json(&path, FORMAT).and_then(check).into_result()?
    else {
        let records = if paths.last_permissions().exists() { Records::new() } else { default_records() };
        return Ok(Stored { records, edited_at: None });
    };
    let records = match is_foreign.then(|| last_records(paths)).filter(history::has_changes) {
        Some(mut last) => {
            history::set(&mut last, history::listed(&file.value), None, "");
            history::raise(&mut last, file.version);
            last
        }
        None => history::from_file(&file),
    };
    Ok(Stored { records, edited_at: is_edited.then_some(file.version) })
}

/// A damaged file has no records, and takes any.
fn load_unless_damaged(paths: &Paths) -> Result<Stored, Damage> {
    load(paths).or_else(|damage| if damage.is_replaceable() { Ok(Stored::default()) } else { Err(damage) })
}

impl Stored {
    /// The records after a merge, if they are others.
    fn merged(&self, theirs: &Records) -> Option<Records> {
        let merged = match self.edited_at {
            Some(version) => (history::data_version(theirs) > version).then(|| theirs.clone())?,
            None => merge::merge([&self.records, theirs], granted_by_both),
        };
        (merged != self.records || self.edited_at.is_some()).then_some(merged)
    }

    fn intact_records(self) -> Records {
        if self.edited_at.is_some() { Records::new() } else { self.records }
    }
}

pub fn damage(paths: &Paths) -> Option<Damage> {
    load(paths).err()
}

/// Describes a file that applies on this node alone, because it differs from its checksum.
pub fn edited(paths: &Paths) -> Option<Damage> {
    let reason = "it does not match its checksum, so it applies only on that node";
    load(paths).ok()?.edited_at.map(|_| Damage::invalid(&paths.permissions(), reason))
}

pub fn list(paths: &Paths) -> anyhow::Result<List> {
    let records = load(paths)?.records;
    Ok(List { permissions: history::entries(&records), data_version: history::data_version(&records) })
}

pub fn offer(paths: &Paths) -> anyhow::Result<Records> {
    let _changing = lock();
    let records = load_unless_damaged(paths)?.intact_records();
    // An older release or another program may have written the file.
    if !records.is_empty() && paths.permissions().exists() {
        keep_copy(paths, format(&records).as_bytes());
    }
    Ok(records)
}

/// Stores what is new in `theirs`, and returns whether there is any.
pub fn merge(paths: &Paths, theirs: &Records) -> anyhow::Result<bool> {
    let _changing = lock();
    let Some(records) = load_unless_damaged(paths)?.merged(theirs) else { return Ok(false) };
    store(paths, &records)?;
    tracing::info!(
        "version {} of the permissions is taken from another node",
        history::data_version(&records)
    );
    Ok(true)
}

/// The records in a file that another node or pcs has sent to a node that has `own`.
pub fn parse(bytes: &[u8], own: &Records) -> anyhow::Result<Records> {
    Ok(Document::parse(bytes)?.records_beside(own))
}

/// Compares the `text` of another node's file with this node's records.
pub fn compare(text: Option<&str>, offer: &Records) -> Comparison {
    // No change produces an empty list of version 0, so that stands for a missing file.
    let is_real =
        |theirs: &Document| theirs.file.version > 0 || !history::listed(&theirs.file.value).is_empty();
    let theirs = text.and_then(|text| Document::parse(text.as_bytes()).ok()).filter(is_real);
    let theirs = theirs.map_or_else(Stored::default, |theirs| Stored {
        records: theirs.records_beside(offer),
        edited_at: theirs.is_edited.then_some(theirs.file.version),
    });
    Comparison { update: theirs.merged(offer).as_ref().map(format), theirs: theirs.intact_records() }
}

/// Makes the list that of a file which another program has written, whatever its `data_version` is.
///
/// In place of a damaged file, it is taken as it is.
pub fn import(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let new = Document::parse(bytes)?.file;
    let _changing = lock();
    let Stored { records, edited_at } = match load(paths) {
        Err(damage) if damage.is_replaceable() => return write_file(paths, bytes),
        old => old?,
    };
    // It must also remove the accounts of a lost file, which the other nodes still have.
    let mut records = if records.is_empty() { last_records(paths) } else { records };
    history::set(&mut records, history::listed(&new.value), None, &auth::tokens::random_hex()?);
    history::raise(&mut records, new.version.max(edited_at.map_or(0, |version| version.saturating_add(1))));
    store(paths, &records)
}

/// Edits the entries, and raises the version. The account of `named` counts as changed in any case, because another node
/// may have given it more.
pub fn change(
    paths: &Paths,
    named: Option<&Entry>,
    edit: impl FnOnce(&mut Vec<Entry>),
) -> anyhow::Result<()> {
    let _changing = lock();
    let mut records = load(paths)?.records;
    let (mut permissions, version) = (history::entries(&records), history::data_version(&records));
    edit(&mut permissions);
    history::set(&mut records, permissions, named, &auth::tokens::random_hex()?);
    history::raise(&mut records, version.saturating_add(1));
    store(paths, &records)
}

/// Takes a file without a merge, as from a backup or from the cluster that this host joins.
pub fn overwrite(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let _changing = lock();
    files::write_whole(&paths.permissions(), bytes, 0o644)
        .with_context(|| format!("cannot write {}", paths.permissions().display()))?;
    keep_copy(paths, bytes);
    Ok(())
}

/// Lets the default apply once the file is removed.
pub fn forget(paths: &Paths) {
    let _ = files::remove(&paths.last_permissions());
}

fn store(paths: &Paths, records: &Records) -> anyhow::Result<()> {
    let text = format(records);
    write_file(paths, text.as_bytes())?;
    keep_copy(paths, text.as_bytes());
    Ok(())
}

fn write_file(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let is_only_copy = !load(paths).is_ok_and(|old| old.edited_at.is_none());
    let (path, write) =
        (paths.permissions(), if is_only_copy { state::replace_keeping_old } else { files::write_whole });
    write(&path, bytes, 0o644).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns the file to send to another node. If there is none yet, it has the default list.
pub fn text(paths: &Paths) -> anyhow::Result<String> {
    let Stored { records, edited_at } = load(paths)?;
    anyhow::ensure!(!records.is_empty(), "{} is missing", paths.permissions().display());
    // An edited file keeps its wrong checksum, so that no other node adopts it.
    Ok(if edited_at.is_some() { std::fs::read_to_string(paths.permissions())? } else { format(&records) })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(kind: &str, name: &str, allow: &[&str]) -> Entry {
        Entry {
            kind: kind.into(),
            name: name.into(),
            allow: allow.iter().map(|level| (*level).to_owned()).collect(),
        }
    }

    fn records(version: u64, entries: &[Entry]) -> Records {
        let file =
            json!({"data_version": version, "clusters": [], "permissions": {"local_cluster": entries}});
        parse(file.to_string().as_bytes(), &Records::new()).unwrap()
    }

    fn host() -> (tempfile::TempDir, Paths) {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        (temp, paths)
    }

    #[test]
    fn a_damaged_file_is_not_offered_and_the_default_of_another_node_replaces_it() {
        let (_temp, paths) = host();
        let default = offer(&paths).unwrap();
        for damaged in ["", "{", "[]"] {
            files::write_whole(&paths.permissions(), damaged.as_bytes(), 0o644).unwrap();
            assert!(text(&paths).is_err() && list(&paths).is_err() && offer(&paths).unwrap().is_empty());
            assert!(merge(&paths, &default).unwrap());
            assert_eq!(offer(&paths).unwrap(), default);
        }
        let damaged_on_older_node = format(&records(0, &[]));
        assert!(compare(Some(&damaged_on_older_node), &default).theirs.is_empty());
    }

    #[test]
    fn one_entry_is_changed_and_the_rest_stays() {
        let (_temp, paths) = host();
        let (staff, joe) =
            (entry("group", "haclient", &["read", "write", "grant"]), entry("user", "joe", &["read"]));
        assert_eq!(list(&paths).unwrap().permissions, std::slice::from_ref(&staff));
        change(&paths, None, |entries| entries.insert(0, joe.clone())).unwrap();
        assert_eq!(list(&paths).unwrap().permissions, [staff, joe.clone()], "the default entry is kept");
        change(&paths, None, |entries| entries[0].allow.clear()).unwrap();
        assert_eq!(list(&paths).unwrap(), List { permissions: vec![joe], data_version: 2 });
    }

    #[test]
    fn a_lost_file_grants_nothing_and_a_foreign_one_replaces_the_list() {
        let (_temp, paths) = host();
        change(&paths, None, |entries| *entries = vec![entry("user", "joe", &["write"])]).unwrap();
        let of_others = offer(&paths).unwrap();
        std::fs::remove_file(paths.permissions()).unwrap();
        assert!(list(&paths).unwrap().permissions.is_empty() && offer(&paths).unwrap().is_empty());
        assert!(merge(&paths, &of_others).unwrap());

        let ann = [entry("user", "ann", &["read"])];
        let foreign = json!({"data_version": 1, "permissions": {"local_cluster": ann}}).to_string();
        assert!(compare(Some(&foreign), &of_others).theirs.is_empty(), "it is older, on another node");
        std::fs::write(paths.permissions(), foreign).unwrap();
        merge(&paths, &of_others).unwrap();
        assert_eq!(list(&paths).unwrap().permissions, ann);
    }

    #[test]
    fn revoked_permissions_do_not_survive_a_merge() {
        let (reads, ann) = ([entry("user", "joe", &["read"])], entry("user", "ann", &["read"]));
        let revoked = records(4, &reads);
        let old = records(3, &[entry("user", "joe", &["full"]), ann.clone()]);
        let other = records(4, &[entry("user", "joe", &["full", "read"]), ann]);
        for lists in [[&old, &revoked, &old], [&revoked, &other, &old], [&other, &old, &revoked]] {
            assert_eq!(merge::merge(lists, granted_by_both), revoked);
        }
    }

    #[test]
    fn an_edit_stays_on_its_node_until_its_version_is_raised() {
        let (_temp, paths) = host();
        let of_others = records(4, &[entry("user", "joe", &["read"])]);
        merge(&paths, &of_others).unwrap();
        let edited_text = text(&paths).unwrap().replace("joe", "ann");
        std::fs::write(paths.permissions(), &edited_text).unwrap();
        assert!(!merge(&paths, &of_others).unwrap() && edited(&paths).is_some());
        assert_eq!(list(&paths).unwrap().permissions[0].name, "ann");
        assert!(
            offer(&paths).unwrap().is_empty() && compare(Some(&edited_text), &of_others).theirs.is_empty()
        );
        // This is also how pcs changes the file.
        std::fs::write(
            paths.permissions(),
            edited_text.replace("\"data_version\": 4", "\"data_version\": 5"),
        )
        .unwrap();
        assert_eq!(offer(&paths).unwrap(), records(5, &[entry("user", "ann", &["read"])]));
    }
}
