//! Presents the known hosts that were distributed as records. This module does no I/O.
//!
//! The file's field `records` has the version and checksum of each such host. pcs and Ansible change hosts
//! without updating it. A host that differs from its checksum, or has none, therefore belongs to this node alone.

use super::{Host, HostsFile};
use crate::replication::{Record, Records, Replica};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

const INDEX: &str = "records";
/// The version of a host that is distributed only because no node has a record of it. Any change outranks it.
const FIRST_VERSION: u64 = 1;

#[derive(Serialize, Deserialize)]
struct Entry {
    version: u64,
    checksum: String,
    /// The record's fields besides the token and the addresses. They include the pin as it was distributed, because each
    /// node also learns pins by itself.
    #[serde(flatten)]
    other_fields: Map<String, Value>,
}

type Index = BTreeMap<String, Entry>;

fn index(file: &HostsFile) -> Index {
    file.extensions().get(INDEX).and_then(|index| Index::deserialize(index).ok()).unwrap_or_default()
}

fn set_index(file: &mut HostsFile, index: &Index) {
    if index.is_empty() {
        file.extensions_mut().shift_remove(INDEX);
    } else {
        file.extensions_mut().insert(INDEX.to_owned(), json!(index));
    }
}

pub fn replica(file: &HostsFile) -> Replica {
    let mut replica = Replica::default();
    for (name, Entry { version, checksum, other_fields: mut fields }) in index(file) {
        let value = file.known_hosts.get(&name).map_or(Value::Null, |host| {
            fields.insert("dest_list".to_owned(), json!(host.dest_list));
            fields.insert("token".to_owned(), json!(host.token));
            Value::Object(fields)
        });
        let record = Record { version, value };
        if record.checksum(&name) == checksum {
            replica.records.insert(name, record);
        } else {
            replica.add_edited(name, version);
        }
    }
    replica
}

/// Writes records into the file. A pin stays unless a record brings another one.
pub fn apply(file: &mut HostsFile, records: Records) {
    let mut index = index(file);
    for (name, record) in records {
        let Ok(new) = Option::<Host>::deserialize(&record.value) else { continue };
        let old_pin = file.known_hosts.remove(&name).and_then(|old| old.cert_sha256);
        file.known_hosts.extend(
            new.map(|new| (name.clone(), Host { cert_sha256: new.cert_sha256.clone().or(old_pin), ..new })),
        );
        let mut other_fields = record.value.as_object().cloned().unwrap_or_default();
        other_fields.retain(|field, _| !matches!(field.as_str(), "dest_list" | "token"));
        let entry = Entry { version: record.version, checksum: record.checksum(&name), other_fields };
        index.insert(name, entry);
    }
    set_index(file, &index);
}

/// The records that distribute `changes`, in which `None` removes a host, and all hosts that were never distributed.
pub fn for_changes(file: &HostsFile, changes: &BTreeMap<String, Option<Host>>, now: u64) -> Records {
    let index = index(file);
    let undistributed = file.known_hosts.iter().filter(|(name, _)| !index.contains_key(*name));
    let mut records: Records = undistributed
        .map(|(name, host)| (name.clone(), Record { version: FIRST_VERSION, value: json!(host) }))
        .collect();
    for (name, host) in changes {
        let version = index.get(name).map_or(now, |old| now.max(old.version.saturating_add(1)));
        records.insert(name.clone(), Record { version, value: json!(host) });
    }
    records
}

/// Gives a whole file from another program the versions of `current`, so that the other nodes do not undo its changes.
/// Without `is_deliberate`, the file keeps the versions that it has.
pub fn inherit_versions(file: &mut HostsFile, current: &HostsFile, is_deliberate: bool) {
    let mut versions = index(current);
    if !is_deliberate {
        versions.extend(index(file));
    }
    set_index(file, &versions);
}

pub fn forget_versions(file: &mut HostsFile) {
    set_index(file, &Index::new());
}
