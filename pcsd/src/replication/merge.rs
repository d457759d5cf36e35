//! Versioned records, their checksums, and their merge. This module does no I/O.

use serde_json::Value;
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// One version of a secret, a token, a known host or a change of the permissions.
#[derive(Clone, PartialEq, Hash)]
#[cfg_attr(test, derive(Debug))]
pub struct Record {
    pub version: u64,
    /// Null for a deletion, which is recorded because a node that was off would otherwise bring the value back.
    pub value: Value,
}

/// Records by their key.
pub type Records = BTreeMap<String, Record>;

/// Settles two different values of the same version. It must be commutative and associative, so that all nodes reach the
/// same value.
pub type Tie = fn(&Value, &Value) -> Value;

impl Record {
    /// Covers the key and the version too, so that damage cannot make an old value win.
    pub fn checksum(&self, key: &str) -> String {
        rhapsody_tls::fingerprint(format!("{key}\n{}\n{}", self.version, canonical(&self.value)).as_bytes())
    }

    fn join(&self, other: &Record, tie: Tie) -> Record {
        match self.version.cmp(&other.version) {
            Ordering::Less => other.clone(),
            Ordering::Equal if self != other => {
                Record { version: self.version, value: tie(&self.value, &other.value) }
            }
            _ => self.clone(),
        }
    }
}

/// Merges lists of records: for each key, the highest version wins. Their order does not matter.
pub fn merge<'a>(lists: impl IntoIterator<Item = &'a Records>, tie: Tie) -> Records {
    let mut merged = Records::new();
    for (key, record) in lists.into_iter().flatten() {
        let joined = merged.get(key).map_or_else(|| record.clone(), |known| known.join(record, tie));
        merged.insert(key.clone(), joined);
    }
    merged
}

/// What one node has of one kind of records.
#[derive(Clone, Default)]
pub struct Replica {
    /// The records that match their checksums. Only these are offered to other nodes.
    pub records: Records,
    /// For each other record, the lowest version that may replace it.
    withheld: BTreeMap<String, u64>,
}

impl Replica {
    pub fn of(records: Records) -> Replica {
        Replica { records, withheld: BTreeMap::new() }
    }

    /// Notes a record whose value is lost. The same version restores it, and an older one does not.
    pub fn add_damaged(&mut self, key: String, version: u64) {
        self.withheld.insert(key, version);
    }

    /// Notes a record that an administrator or another program has changed. It applies on this node alone, until a newer
    /// version replaces it.
    pub fn add_edited(&mut self, key: String, version: u64) {
        self.withheld.insert(key, version.saturating_add(1));
    }

    /// The records that this node has to store after it has received `theirs`.
    pub fn news(&self, theirs: &Records, tie: Tie) -> Records {
        let mut merged = merge([&self.records, theirs], tie);
        merged.retain(|key, record| {
            self.records.get(key) != Some(record)
                && self.withheld.get(key).is_none_or(|lowest| record.version >= *lowest)
        });
        merged
    }
}

/// The tie rule for values that must not be mixed. Which one wins is arbitrary, but the same on all nodes.
pub fn either(a: &Value, b: &Value) -> Value {
    if canonical(a) > canonical(b) { a.clone() } else { b.clone() }
}

/// The tie rule that keeps the fields of both objects, because an older node drops those that it does not know.
pub fn all_fields(a: &Value, b: &Value) -> Value {
    let (Value::Object(fields), Value::Object(others)) = (a, b) else { return either(a, b) };
    let mut fields = fields.clone();
    for (name, other) in others {
        let joined = fields.get(name).map_or_else(|| other.clone(), |value| all_fields(value, other));
        fields.insert(name.clone(), joined);
    }
    Value::Object(fields)
}

fn canonical(value: &Value) -> String {
    let mut value = value.clone();
    value.sort_all_objects();
    value.to_string()
}
