//! The permission list as replicated records, so that it merges for each account. This module does no I/O.
//!
//! Each change of an account is a record with an id of its own. It marks the earlier changes of that account as replaced,
//! as far as its node knows them. Changes that do not know of each other therefore stay side by side, and the account gets
//! only what all of them grant. An account without a change has what the base gives it: the list before the first change,
//! which is merged as a whole.
//!
//! The file has the resulting list where pcs expects it, and the records in its field `history`. If another program
//! preserves that field, a difference between the two is a change that it has made.

use super::{LEVELS, level_includes};
use crate::replication::{Record, Records, merge};
use rhapsody_ops::Permission;
use rhapsody_requests::permissions::Entry;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

const FIELD: &str = "history";
/// The key of the base. Its value has all other fields of the file too.
const BASE: &str = "permissions";
/// The version of this record and the number of changes add up to `data_version`. So that grows with each merge that
/// brings a change, and pcs adopts the result.
const OFFSET: &str = "data_version";
// The versions of a change.
const CURRENT: u64 = 1;
const REPLACED: u64 = 2;
const ID_DIGITS: usize = 16;

#[derive(Serialize, Deserialize)]
struct Change {
    /// A digest, so that a search of the file does not find an account that was removed.
    account: String,
    /// A removal has none.
    entry: Option<Entry>,
}

fn short_digest(text: &str) -> String {
    rhapsody_tls::fingerprint(text.as_bytes())[..ID_DIGITS].to_owned()
}

fn account_of(entry: &Entry) -> String {
    short_digest(&json!([entry.kind, entry.name]).to_string())
}

/// Entries that cannot be parsed permit nothing.
pub fn listed(file: &Value) -> Vec<Entry> {
    let entries = file["permissions"]["local_cluster"].as_array().into_iter().flatten();
    entries.filter_map(|entry| Entry::deserialize(entry).ok()).collect()
}

fn with_list(mut file: Value, entries: &Value) -> Value {
    file["permissions"] = json!({"local_cluster": entries});
    file
}

fn by_account(entries: impl IntoIterator<Item = Entry>) -> BTreeMap<String, Entry> {
    let mut all = BTreeMap::<String, Entry>::new();
    for entry in entries.into_iter().filter(|entry| !entry.allow.is_empty()) {
        all.entry(account_of(&entry))
            .and_modify(|known| known.allow.extend(entry.allow.clone()))
            .or_insert(entry);
    }
    all
}

fn sorted(by_account: BTreeMap<String, Entry>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = by_account.into_values().collect();
    entries.sort_by(|a, b| (&a.kind, &a.name).cmp(&(&b.kind, &b.name)));
    entries
}

/// The levels that one of two entries names, and that both include.
fn common(a: Option<&Entry>, b: Option<&Entry>) -> Option<Entry> {
    let (a, b) = a.zip(b)?;
    let levels =
        LEVELS.iter().zip([Permission::Read, Permission::Write, Permission::Grant, Permission::Full]);
    let is_common = |(name, level): &(&&str, Permission)| {
        a.allow.iter().chain(&b.allow).any(|given| given == **name)
            && [a, b].iter().all(|entry| entry.allow.iter().any(|given| level_includes(given, *level)))
    };
    let allow: Vec<String> = levels.filter(is_common).map(|(name, _)| (*name).to_owned()).collect();
    (!allow.is_empty()).then(|| Entry { allow, ..a.clone() })
}

fn in_both(a: Vec<Entry>, b: Vec<Entry>) -> Vec<Entry> {
    let b = by_account(b);
    sorted(by_account(
        by_account(a).iter().filter_map(|(account, entry)| common(Some(entry), b.get(account))),
    ))
}

/// The tie rule. Different bases of one version mean that files without a history were changed independently.
pub fn granted_by_both(a: &Value, b: &Value) -> Value {
    let joined = merge::all_fields(a, b);
    if a["permissions"] == b["permissions"] {
        joined
    } else {
        with_list(joined, &json!(in_both(listed(a), listed(b))))
    }
}

fn changes(records: &Records) -> impl Iterator<Item = (&String, &Record)> {
    records.iter().filter(|(key, _)| ![BASE, OFFSET].contains(&key.as_str()))
}

fn current_changes(records: &Records) -> impl Iterator<Item = (&String, Change)> {
    changes(records).filter_map(|(id, record)| Some((id, Change::deserialize(&record.value).ok()?)))
}

pub fn has_changes(records: &Records) -> bool {
    changes(records).next().is_some()
}

pub fn is_in(file: &Value) -> bool {
    file[FIELD].is_object()
}

pub fn entries(records: &Records) -> Vec<Entry> {
    let base = records.get(BASE).map(|base| listed(&base.value)).unwrap_or_default();
    if !has_changes(records) {
        return base;
    }
    let mut changed = BTreeMap::<String, Option<Entry>>::new();
    for (_, Change { account, entry }) in current_changes(records) {
        changed
            .entry(account)
            .and_modify(|known| *known = common(known.as_ref(), entry.as_ref()))
            .or_insert(entry);
    }
    let unchanged = base.into_iter().filter(|entry| !changed.contains_key(&account_of(entry)));
    sorted(by_account(unchanged.chain(changed.values().flatten().cloned())))
}

pub fn data_version(records: &Records) -> u64 {
    records.get(OFFSET).map_or(0, |offset| offset.version).saturating_add(changes(records).count() as u64)
}

/// Raises `data_version` to at least `version`.
pub fn raise(records: &mut Records, version: u64) {
    let version = version.max(data_version(records)).saturating_sub(changes(records).count() as u64);
    records.insert(OFFSET.to_owned(), Record { version, value: Value::Null });
}

/// Records a change for each account that differs from `wanted`, and for the `named` one in any case.
///
/// `salt` makes the ids unique. It is empty for a change that is found in a file, so that all nodes give that the same id.
pub fn set(records: &mut Records, wanted: Vec<Entry>, named: Option<&Entry>, salt: &str) {
    let (old, new, named) = (by_account(entries(records)), by_account(wanted), named.map(account_of));
    let levels = |entry: Option<&Entry>| entry.map(|entry| BTreeSet::from_iter(entry.allow.clone()));
    let differing = old.keys().chain(new.keys()).filter(|it| levels(old.get(*it)) != levels(new.get(*it)));
    for account in differing.chain(&named).collect::<BTreeSet<_>>() {
        let earlier = current_changes(records).filter(|(_, change)| change.account == *account);
        let earlier: Vec<String> = earlier.map(|(id, _)| id.clone()).collect();
        let value = json!(Change { account: account.clone(), entry: new.get(account).cloned() });
        let id = short_digest(&json!([salt, earlier, value]).to_string());
        records.extend(earlier.into_iter().map(|id| (id, Record { version: REPLACED, value: Value::Null })));
        records.insert(id, Record { version: CURRENT, value });
    }
}

/// `file` has the file's `data_version`, and its fields besides the versions and the checksum.
pub fn from_file(file: &Record) -> Records {
    let (mut value, mut records) = (file.value.clone(), Records::new());
    let history =
        value.as_object_mut().and_then(|fields| fields.shift_remove(FIELD)).filter(Value::is_object);
    let Some(history) = history else {
        records.insert(BASE.to_owned(), Record { version: file.version, value });
        raise(&mut records, file.version);
        return records;
    };
    let fields = |name: &str| history[name].as_object().cloned().unwrap_or_default().into_iter();
    records.extend(fields("changes").map(|(id, value)| (id, Record { version: CURRENT, value })));
    records.extend(fields("replaced").map(|(id, _)| (id, Record { version: REPLACED, value: Value::Null })));
    records.retain(|id, _| id.len() == ID_DIGITS);
    if let Some(version) = history["base"]["data_version"].as_u64() {
        records
            .insert(BASE.to_owned(), Record { version, value: with_list(value, &history["base"]["list"]) });
    }
    raise(&mut records, file.version);
    set(&mut records, listed(&file.value), None, "");
    records
}

/// The records for a file without a history that another program has made from the list in `own`. It has none if it is
/// older. With the same version, it was changed at the same time.
pub fn from_foreign_file(file: &Record, own: &Records) -> Records {
    let wanted = match file.version.cmp(&data_version(own)) {
        std::cmp::Ordering::Less => return Records::new(),
        std::cmp::Ordering::Equal => in_both(listed(&file.value), entries(own)),
        std::cmp::Ordering::Greater => listed(&file.value),
    };
    let mut records = own.clone();
    set(&mut records, wanted, None, "");
    raise(&mut records, file.version);
    records
}

/// The inverse of [`from_file`].
pub fn to_file(records: &Records) -> Record {
    let (base, version) = (records.get(BASE), data_version(records));
    if let Some(base) = base.filter(|base| base.version == version && !has_changes(records)) {
        return base.clone();
    }
    let select = |version: u64| -> Map<String, Value> {
        let selected = changes(records).filter(|(_, change)| change.version == version);
        selected.map(|(id, change)| (id.clone(), change.value.clone())).collect()
    };
    let mut value =
        with_list(base.map_or(json!({"clusters": []}), |base| base.value.clone()), &json!(entries(records)));
    let base = base.map(
        |base| json!({"data_version": base.version, "list": base.value["permissions"]["local_cluster"]}),
    );
    value[FIELD] = json!({"base": base, "changes": select(CURRENT), "replaced": select(REPLACED)});
    Record { version, value }
}

#[cfg(test)]
mod tests;
