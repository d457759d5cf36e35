//! Reads, writes and merges the permission list, in the format of pcs's `pcs_settings.conf`.

use super::FILE_NAME;
use crate::auth;
use anyhow::Context;
use rhapsody_host::{Paths, files};
use rhapsody_rest::permissions::Entry;
use rhapsody_text::input::{self, Kind};
use serde_json::{Value, json};

/// The `format_version` of `pcs_settings.conf`, as pcs numbers it.
const FORMAT: u32 = 2;

/// The permission list. Of two lists, the one with the higher `data_version` wins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct List {
    pub permissions: Vec<Entry>,
    pub data_version: u64,
}

impl List {
    /// Returns the list that all nodes should adopt, which is the one with the highest `data_version`, or `None` if
    /// `lists` is empty.
    ///
    /// Different lists with that version mean that nodes were changed independently. The result then has only the levels
    /// that all of them give, so that a permission that was revoked on any node stays revoked.
    pub fn agreed(lists: Vec<List>) -> Option<List> {
        let newest = lists.iter().map(|list| list.data_version).max()?;
        let mut lists = lists.into_iter().filter(|list| list.data_version == newest);
        let mut agreed = lists.next()?;
        let differing: Vec<List> = lists.filter(|list| *list != agreed).collect();
        for other in &differing {
            // The intersection is a new list, which must win over those that it comes from.
            agreed.data_version = newest + 1;
            agreed.intersect(other);
        }
        Some(agreed)
    }

    /// Removes the levels that `other` does not give, and the entries that then have none.
    fn intersect(&mut self, other: &List) {
        self.permissions.retain_mut(|entry| {
            let counterpart = other.permissions.iter().find(|other| is_same_account(other, entry));
            entry.allow.retain(|level| counterpart.is_some_and(|other| other.allow.contains(level)));
            !entry.allow.is_empty()
        });
    }
}

/// Whether two entries are for the same user or group.
fn is_same_account(a: &Entry, b: &Entry) -> bool {
    a.kind == b.kind && a.name == b.name
}

fn path(paths: &Paths) -> std::path::PathBuf {
    paths.pcsd(FILE_NAME)
}

/// Reads the list. Entries that cannot be parsed permit nothing. Without a file, the members of haclient have every
/// level but `full`.
pub fn list(paths: &Paths) -> anyhow::Result<List> {
    let path = path(paths);
    let Some(bytes) =
        files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?
    else {
        let allow = ["read", "write", "grant"].map(str::to_owned).to_vec();
        let members = Entry { kind: "group".to_owned(), name: auth::GROUP.to_owned(), allow };
        return Ok(List { permissions: vec![members], data_version: 0 });
    };
    check_format(paths, &bytes)?;
    Ok(parse(&bytes))
}

/// Refuses a file in a newer format. A damaged file passes.
fn check_format(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let checked = rhapsody_host::format::check_json(bytes, FORMAT);
    checked.map(drop).with_context(|| format!("cannot use {}", path(paths).display()))
}

/// Never fails, so that damage can only take permissions away. An invalid entry is skipped, and a file that is not JSON
/// gives an empty list with version 0.
fn parse(bytes: &[u8]) -> List {
    let value: Value = serde_json::from_slice(bytes).unwrap_or(Value::Null);
    let entries = value["permissions"]["local_cluster"].as_array().cloned().unwrap_or_default();
    let permissions = entries.into_iter().filter_map(|entry| serde_json::from_value(entry).ok()).collect();
    List { permissions, data_version: value["data_version"].as_u64().unwrap_or(0) }
}

/// Applies a file that another program has written. Such programs do not maintain `data_version`, so if the
/// permissions differ from the current ones, it is raised above the current version. Otherwise the other nodes would
/// bring the previous list back.
pub fn import(paths: &Paths, bytes: &[u8]) -> anyhow::Result<()> {
    let text = input::stream(bytes, Kind::Settings)?;
    rhapsody_host::format::check_json(text.as_bytes(), FORMAT)?;
    let file: Value = serde_json::from_str(&text)?;
    anyhow::ensure!(file["permissions"].is_object(), "it has no 'permissions'");
    let (mut new, old) = (parse(text.as_bytes()), list(paths)?);
    let raised = old.data_version.saturating_add(u64::from(new.permissions != old.permissions));
    new.data_version = new.data_version.max(raised);
    write(paths, &new).map(drop)
}

/// Whether `file` has a higher `data_version` than `other`.
pub fn is_newer(file: &[u8], other: &[u8]) -> bool {
    parse(file).data_version > parse(other).data_version
}

/// Replaces the entry of one user or group, or removes it if it has no levels. Returns the new file.
pub fn change(paths: &Paths, entry: Entry) -> anyhow::Result<String> {
    let mut list = list(paths)?;
    list.permissions.retain(|old| !is_same_account(old, &entry));
    if !entry.allow.is_empty() {
        list.permissions.push(entry);
    }
    list.permissions.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
    list.data_version += 1;
    write(paths, &list)
}

/// Writes the list, and returns the new file.
pub fn write(paths: &Paths, list: &List) -> anyhow::Result<String> {
    let text = format_file(paths, list)?;
    let path = path(paths);
    files::write_whole(&path, text.as_bytes(), 0o644)
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(text)
}

/// Returns the file to send to another node. If there is none yet, it has the default list.
pub fn text(paths: &Paths) -> anyhow::Result<String> {
    format_file(paths, &list(paths)?)
}

/// Formats the list as pcs does, and preserves the other fields of the existing file.
fn format_file(paths: &Paths, list: &List) -> anyhow::Result<String> {
    let old = files::read_optional(&path(paths))?.unwrap_or_default();
    check_format(paths, &old)?;
    let old = serde_json::from_slice(&old).ok().filter(Value::is_object);
    let mut file = old.unwrap_or_else(|| json!({"clusters": []}));
    file["format_version"] = json!(FORMAT);
    file["data_version"] = json!(list.data_version);
    file["permissions"] = json!({ "local_cluster": list.permissions });
    Ok(serde_json::to_string_pretty(&file)? + "\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_no_object_is_replaced() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        files::write_whole(&path(&paths), b"[]", 0o644).unwrap();
        assert!(text(&paths).unwrap().contains("local_cluster"));
    }

    #[test]
    fn one_entry_is_changed_and_the_rest_stays() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let entry = |kind: &str, name: &str, allow: &[&str]| Entry {
            kind: kind.into(),
            name: name.into(),
            allow: allow.iter().map(|level| (*level).to_owned()).collect(),
        };
        let staff = entry("group", "haclient", &["read", "write", "grant"]);
        assert_eq!(list(&paths).unwrap().permissions, std::slice::from_ref(&staff));
        change(&paths, entry("user", "joe", &["read"])).unwrap();
        assert_eq!(
            list(&paths).unwrap().permissions,
            [staff.clone(), entry("user", "joe", &["read"])],
            "the default entry is kept"
        );
        change(&paths, entry("user", "joe", &["full"])).unwrap();
        let text = change(&paths, entry("group", "haclient", &[])).unwrap();
        assert_eq!(list(&paths).unwrap().permissions, [entry("user", "joe", &["full"])]);
        assert!(text.contains("\"data_version\": 3"), "{text}");
    }

    #[test]
    fn revoked_permissions_do_not_survive_a_merge() {
        let list = |data_version: u64, entries: &[(&str, &[&str])]| List {
            permissions: entries
                .iter()
                .map(|(name, allow)| Entry {
                    kind: "user".into(),
                    name: (*name).into(),
                    allow: allow.iter().map(|level| (*level).to_owned()).collect(),
                })
                .collect(),
            data_version,
        };
        let revoked = list(4, &[("joe", &["read"])]);
        let old = list(3, &[("joe", &["full"]), ("ann", &["read"])]);
        let agreed = |lists: &[&List]| List::agreed(lists.iter().map(|list| (*list).clone()).collect());
        assert_eq!(agreed(&[&old, &revoked, &old]), Some(revoked.clone()), "the newest");
        assert_eq!(agreed(&[]), None);
        let other = list(4, &[("joe", &["full", "read"]), ("ann", &["read"])]);
        let both = Some(list(5, &[("joe", &["read"])]));
        assert_eq!(agreed(&[&revoked, &other, &old]), both);
        assert_eq!(agreed(&[&other, &revoked]), both, "the order does not matter");
    }
}
