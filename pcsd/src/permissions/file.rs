//! Reads and writes the permission list, in the format of pcs's `pcs_settings.conf`. The whole file is one replicated
//! record, whose version is its `data_version`.

use super::{FILE_NAME, LEVELS};
use crate::auth;
use crate::replication::documents::Comparison;
use crate::replication::{Record, Records, Replica, merge};
use anyhow::Context;
use rhapsody_host::state::{self, Damage, StateFile};
use rhapsody_host::{Paths, files};
use rhapsody_rest::permissions::Entry;
use rhapsody_text::input::{self, Kind};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The `format_version` of `pcs_settings.conf`, as pcs numbers it.
const FORMAT: u32 = 2;
/// The key of the record.
const KEY: &str = "permissions";
pub const EDITED_FIX: &str =
    "raise its data_version to apply it on all nodes, or move it away to get their list";

/// The permission list. Of two lists, the one with the higher `data_version` wins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct List {
    pub permissions: Vec<Entry>,
    pub data_version: u64,
}

/// The content of a file.
struct Document {
    /// It has all fields of the file besides its versions and its checksum.
    record: Record,
    /// The file was changed without a new `data_version`. That may be an administrator's edit as well as damage.
    is_edited: bool,
}

impl Document {
    /// Without a file, the members of haclient have every level but `full`.
    fn of_missing_file() -> Document {
        let members = json!({"type": "group", "name": auth::GROUP, "allow": ["read", "write", "grant"]});
        let value = json!({"clusters": [], "permissions": {"local_cluster": [members]}});
        Document { record: Record { version: 0, value }, is_edited: false }
    }

    fn from_json(mut value: Value) -> Option<Document> {
        let fields =
            value.as_object_mut().filter(|fields| fields.get("permissions").is_some_and(Value::is_object))?;
        let [_, version, checksum] =
            ["format_version", "data_version", "checksum"].map(|name| fields.shift_remove(name));
        let record = Record { version: version.and_then(|version| version.as_u64()).unwrap_or(0), value };
        // pcs and nodes of 0.3.0 raise the version and keep the old checksum, which then says nothing.
        let checksum = checksum
            .as_ref()
            .and_then(Value::as_str)
            .and_then(|text| text.strip_prefix(&format!("{}:", record.version)));
        Some(Document {
            is_edited: checksum.is_some_and(|checksum| checksum != record.checksum(KEY)),
            record,
        })
    }

    fn parse(bytes: &[u8]) -> anyhow::Result<Document> {
        let text = input::stream(bytes, Kind::Settings)?;
        rhapsody_host::format::check_json(text.as_bytes(), FORMAT)?;
        Document::from_json(serde_json::from_str(&text)?).context("it has no 'permissions'")
    }

    fn replica(&self) -> Replica {
        let mut replica = Replica::default();
        if self.is_edited {
            replica.add_edited(KEY.to_owned(), self.record.version);
        } else {
            replica.records.insert(KEY.to_owned(), self.record.clone());
        }
        replica
    }
}

fn format(record: &Record) -> String {
    let mut file = json!({"format_version": FORMAT, "data_version": record.version});
    for (name, value) in record.value.as_object().into_iter().flatten() {
        file[name] = value.clone();
    }
    file["checksum"] = json!(format!("{}:{}", record.version, record.checksum(KEY)));
    format!("{file:#}\n")
}

/// Entries that cannot be parsed permit nothing.
fn entries(value: &Value) -> Vec<Entry> {
    let entries = value["permissions"]["local_cluster"].as_array().into_iter().flatten();
    entries.filter_map(|entry| Entry::deserialize(entry).ok()).collect()
}

/// The tie rule. Different lists with one version mean that nodes were changed independently. The result has only the
/// levels that both give, so that a permission that was revoked on either node stays revoked.
pub fn granted_by_both(a: &Value, b: &Value) -> Value {
    let mut joined = merge::all_fields(a, b);
    if a["permissions"] == b["permissions"] {
        return joined;
    }
    let grants = |value: &Value| {
        let mut grants = BTreeSet::new();
        for Entry { kind, name, allow } in entries(value) {
            let levels = (0..LEVELS.len()).filter(|level| allow.iter().any(|name| name == LEVELS[*level]));
            grants.extend(levels.map(|level| (kind.clone(), name.clone(), level)));
        }
        grants
    };
    let mut by_account: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for (kind, name, level) in &grants(a) & &grants(b) {
        by_account.entry((kind, name)).or_default().push(LEVELS[level].to_owned());
    }
    let entries = by_account.into_iter().map(|((kind, name), allow)| Entry { kind, name, allow });
    joined["permissions"] = json!({"local_cluster": Vec::from_iter(entries)});
    joined
}

fn path(paths: &Paths) -> std::path::PathBuf {
    paths.pcsd(FILE_NAME)
}

/// Held from reading the file until writing it back.
fn lock() -> MutexGuard<'static, ()> {
    static CHANGING: Mutex<()> = Mutex::new(());
    CHANGING.lock().unwrap_or_else(PoisonError::into_inner)
}

fn load(paths: &Paths) -> Result<Document, Damage> {
    let path = path(paths);
    let check =
        |value| Document::from_json(value).ok_or_else(|| Damage::invalid(&path, "it has no 'permissions'"));
    Ok(StateFile::read_json(&path, FORMAT)
        .and_then(check)
        .into_result()?
        .unwrap_or_else(Document::of_missing_file))
}

/// A damaged file has no record, and takes any.
fn replica(paths: &Paths) -> Result<Replica, Damage> {
    match load(paths) {
        Ok(document) => Ok(document.replica()),
        Err(damage) if damage.is_replaceable() => Ok(Replica::default()),
        Err(damage) => Err(damage),
    }
}

pub fn damage(paths: &Paths) -> Option<Damage> {
    load(paths).err()
}

/// Describes a file that applies on this node alone, because it differs from its checksum.
pub fn edited(paths: &Paths) -> Option<Damage> {
    let reason = "it does not match its checksum, so it applies only on that node";
    load(paths).ok()?.is_edited.then(|| Damage::invalid(&path(paths), reason))
}

pub fn list(paths: &Paths) -> anyhow::Result<List> {
    let Record { version, value } = load(paths)?.record;
    Ok(List { permissions: entries(&value), data_version: version })
}

pub fn offer(paths: &Paths) -> anyhow::Result<Records> {
    Ok(replica(paths)?.records)
}

/// Stores the record of `theirs` if it is new, and returns whether it is.
pub fn merge(paths: &Paths, theirs: &Records) -> anyhow::Result<bool> {
    let _changing = lock();
    let Some(record) = replica(paths)?.news(theirs, granted_by_both).remove(KEY) else { return Ok(false) };
    write_file(paths, format(&record).as_bytes())?;
    tracing::info!("version {} of the permissions is taken from another node", record.version);
    Ok(true)
}

/// The record in a file that another node or pcs has sent.
pub fn parse(bytes: &[u8]) -> anyhow::Result<Records> {
    Ok(Records::from([(KEY.to_owned(), Document::parse(bytes)?.record)]))
}

/// Compares the `text` of another node's file with this node's record.
pub fn compare(text: Option<&str>, offer: &Records) -> Comparison {
    // A node of 0.3.0 presents a damaged file as an empty list of version 0, which no change produces.
    let is_real = |theirs: &Document| theirs.record.version > 0 || !entries(&theirs.record.value).is_empty();
    let theirs = text.and_then(|text| Document::parse(text.as_bytes()).ok()).filter(is_real);
    let theirs = theirs.map(|theirs| theirs.replica()).unwrap_or_default();
    Comparison { update: theirs.news(offer, granted_by_both).get(KEY).map(format), theirs: theirs.records }
}

/// Applies a file that another program has written. Such programs do not maintain `data_version`, so if the
/// permissions differ from the current ones, it is raised above the current version. Otherwise the other nodes would
/// bring the previous list back.
///
/// In place of a damaged file, it is taken as it is.
pub fn import(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let new = Document::parse(bytes)?.record;
    let _changing = lock();
    let old = match load(paths) {
        Err(damage) if damage.is_replaceable() => return write_file(paths, bytes),
        old => old?,
    };
    let permissions = entries(&new.value);
    let has_changed = old.is_edited || permissions != entries(&old.record.value);
    let data_version = new.version.max(old.record.version.saturating_add(u64::from(has_changed)));
    write_list(paths, old, &List { permissions, data_version })
}

/// Edits the entries, and raises the version.
pub fn change(paths: &Paths, edit: impl FnOnce(&mut Vec<Entry>)) -> anyhow::Result<()> {
    let _changing = lock();
    let old = load(paths)?;
    let mut permissions = entries(&old.record.value);
    edit(&mut permissions);
    permissions.retain(|entry| !entry.allow.is_empty());
    permissions.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
    let data_version = old.record.version.saturating_add(1);
    write_list(paths, old, &List { permissions, data_version })
}

/// Preserves the other fields of the old file.
fn write_list(paths: &Paths, old: Document, list: &List) -> anyhow::Result<()> {
    let mut value = old.record.value;
    value["permissions"] = json!({ "local_cluster": list.permissions });
    write_file(paths, format(&Record { version: list.data_version, value }).as_bytes())
}

fn write_file(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let is_only_copy = !load(paths).is_ok_and(|old| !old.is_edited);
    let (path, write) =
        (path(paths), if is_only_copy { state::replace_keeping_old } else { files::write_whole });
    write(&path, bytes, 0o644).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns the file to send to another node. If there is none yet, it has the default list.
pub fn text(paths: &Paths) -> anyhow::Result<String> {
    let document = load(paths)?;
    // An edited file keeps its wrong checksum, so that no other node adopts it.
    Ok(if document.is_edited { std::fs::read_to_string(path(paths))? } else { format(&document.record) })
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
        parse(file.to_string().as_bytes()).unwrap()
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
            files::write_whole(&path(&paths), damaged.as_bytes(), 0o644).unwrap();
            assert!(text(&paths).is_err() && list(&paths).is_err() && offer(&paths).unwrap().is_empty());
            assert!(merge(&paths, &default).unwrap());
            assert_eq!(offer(&paths).unwrap(), default);
        }
        let damaged_on_older_node = format(&records(0, &[])[KEY]);
        assert!(compare(Some(&damaged_on_older_node), &default).theirs.is_empty());
    }

    #[test]
    fn one_entry_is_changed_and_the_rest_stays() {
        let (_temp, paths) = host();
        let (staff, joe) =
            (entry("group", "haclient", &["read", "write", "grant"]), entry("user", "joe", &["read"]));
        assert_eq!(list(&paths).unwrap().permissions, std::slice::from_ref(&staff));
        change(&paths, |entries| entries.insert(0, joe.clone())).unwrap();
        assert_eq!(list(&paths).unwrap().permissions, [staff, joe.clone()], "the default entry is kept");
        change(&paths, |entries| entries[0].allow.clear()).unwrap();
        assert_eq!(list(&paths).unwrap(), List { permissions: vec![joe], data_version: 2 });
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
        std::fs::write(path(&paths), &edited_text).unwrap();
        assert!(!merge(&paths, &of_others).unwrap() && edited(&paths).is_some());
        assert_eq!(list(&paths).unwrap().permissions[0].name, "ann");
        assert!(
            offer(&paths).unwrap().is_empty() && compare(Some(&edited_text), &of_others).theirs.is_empty()
        );
        // This is also how pcs and a node of 0.3.0 change the file.
        std::fs::write(path(&paths), edited_text.replace("\"data_version\": 4", "\"data_version\": 5"))
            .unwrap();
        assert_eq!(offer(&paths).unwrap(), records(5, &[entry("user", "ann", &["read"])]));
    }
}
