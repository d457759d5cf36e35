//! Records sample messages of each release that this one supports, and checks that this version still decodes all of them.

use rhapsody_node::config::CorosyncConf;
use rhapsody_node::wire::Message;
use rhapsody_node::{Config, Heartbeat, Peer, format};
use rhapsody_sim::plan::{Plan, Sent};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::mpsc::channel;

fn file(version: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("testdata/spoken/{version}.json"))
}

/// Longer messages are not recorded, because they only repeat the same structures.
const RECORD_BYTES_MAX: usize = 3500;

/// The fields of the reliable channel's packets that are needed to reassemble messages.
#[derive(Deserialize)]
struct Packet {
    f: u64,
    t: u64,
    s: u64,
    d: Option<Segment>,
}

#[derive(Deserialize)]
struct Segment {
    n: u64,
    l: bool,
    b: serde_bytes::ByteBuf,
}

/// Captures all reassembled messages and all heartbeats of a run.
fn capture(seed: u64) -> (Vec<Vec<u8>>, Vec<Vec<u8>>) {
    let (listener, sent) = channel();
    rhapsody_sim::run(seed, Plan { listener: Some(listener), ..Plan::new(seed) }, false);
    let mut beats = Vec::new();
    let mut segments = BTreeMap::new();
    for Sent { beat, bytes } in sent {
        if beat {
            beats.push(bytes);
        } else if let Some(Packet { f, t, s, d: Some(segment) }) = format::read(&bytes) {
            segments.insert((f, t, s, segment.n), segment);
        }
    }
    let mut messages = vec![Vec::new()];
    for segment in segments.into_values() {
        messages.last_mut().unwrap().extend(segment.b.into_vec());
        if segment.l {
            messages.push(Vec::new());
        }
    }
    (messages, beats)
}

/// Decodes a message to JSON. JSON has no tuple keys, so a status with a fencing history is skipped; that history is
/// recorded in the message that reports it.
fn message(bytes: &[u8]) -> Option<Value> {
    serde_json::from_slice(&Message::read(bytes)?.to_json()).ok()
}

/// Decodes a heartbeat to JSON: the connectivity rows that a receiver learns from it.
fn beat(bytes: &[u8]) -> Option<Value> {
    let peer = |id| Peer { id, name: format!("n{id}"), votes: 1 };
    let mut heartbeat = Heartbeat::new(&Config {
        id: 99,
        cluster_name: "sim".to_owned(),
        incarnation: 1,
        corosync: CorosyncConf {
            nodes: (1..=5).map(peer).collect(),
            token_ms: 1000,
            ..CorosyncConf::default()
        },
        version: String::new(),
        have_watchdog: false,
        speaks: format::SPEAKS,
        cores: 1,
        bug: None,
    });
    // The sender's id is in the enclosing packet, so any id will do here.
    heartbeat.receive(1, 5, bytes);
    let mut rows = heartbeat.changed(1)?.rows;
    rows.remove(&99);
    (!rows.is_empty()).then(|| serde_json::to_value(rows).ok())?
}

fn read(kind: &str, bytes: &[u8]) -> Option<Value> {
    if kind == "beat" { beat(bytes) } else { message(bytes) }
}

/// The maps whose keys are names of nodes, resources and the like, and not of fields.
const MAPS: [&str; 8] =
    ["attributes", "cleaned", "members", "ops", "params", "parts", "resources", "tickets"];

/// Collects the names of all fields and variants in a value, each with the name of its parent.
fn names(value: &Value, parent: &str, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(map) => map.iter().for_each(|(name, value)| {
            let name = if MAPS.contains(&parent) { "" } else { name };
            found.insert(format!("{parent}/{name}"));
            names(value, name, found);
        }),
        Value::Array(list) => list.iter().for_each(|value| names(value, parent, found)),
        // A variant without fields.
        Value::String(text) if text.starts_with(|c: char| c.is_ascii_uppercase()) => {
            found.insert(format!("{parent}={text}"));
        }
        _ => {}
    }
}

/// Selects a small set of short messages that covers every field and variant in `all`.
fn examples(kind: &str, mut all: Vec<Vec<u8>>) -> Vec<Value> {
    all.sort_by_key(Vec::len);
    all.dedup();
    all.retain(|bytes| {
        // In a debug build, simulated nodes of a later version send fields that this version does not have.
        let later = bytes.windows(5).any(|word| word == b"later");
        bytes.len() <= RECORD_BYTES_MAX && !later
    });
    let mut covered = BTreeSet::new();
    let mut chosen = Vec::new();
    for bytes in all {
        let Some(decoded) = read(kind, &bytes) else { continue };
        let mut found = BTreeSet::new();
        names(&decoded, "", &mut found);
        if !found.is_subset(&covered) {
            covered.extend(found.iter().cloned());
            chosen.push((bytes, decoded, found));
        }
    }
    let mut kept: Vec<Value> = Vec::new();
    for (at, (bytes, decoded, found)) in chosen.iter().enumerate() {
        let later: BTreeSet<&String> = chosen[at + 1..].iter().flat_map(|(.., found)| found).collect();
        if !found.iter().all(|name| later.contains(name)) {
            let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            kept.push(json!({"kind": kind, "says": decoded, "bytes": hex}));
        }
    }
    kept
}

/// Run once for each version that is released: `RHAPSODY_RECORD=1 tests/tools/cargo-with-clippy test --test sim wire_format`.
#[test]
fn this_version_is_on_record() {
    let path = file(env!("CARGO_PKG_VERSION"));
    if std::env::var_os("RHAPSODY_RECORD").is_some() {
        let (mut messages, mut beats) = (Vec::new(), Vec::new());
        for seed in 1..=100 {
            let (more, beat) = capture(seed);
            messages.extend(more);
            beats.extend(beat);
        }
        let record = [examples("message", messages), examples("beat", beats)].concat();
        let lines: Vec<String> = record.iter().map(Value::to_string).collect();
        std::fs::write(&path, format!("[\n{}\n]\n", lines.join(",\n"))).unwrap();
    }
    assert!(path.exists(), "{} is missing: see above", path.display());
}

/// Checks that every recorded value is still decoded in the same way. New fields are allowed. A field may be missing
/// only if its recorded value is empty.
fn is_compatible(then: &Value, now: &Value) -> Result<(), String> {
    static NOTHING: Value = Value::Null;
    // Empty and default values may be omitted.
    let empty = |value: &Value| match value {
        Value::Null | Value::Bool(false) => true,
        Value::Number(number) => number.as_u64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(list) => list.is_empty(),
        Value::Object(map) => map.is_empty(),
        Value::Bool(true) => false,
    };
    match (then, now) {
        (Value::Object(then), Value::Object(now)) => then.iter().try_for_each(|(name, value)| {
            let now = now.get(name).unwrap_or(&NOTHING);
            is_compatible(value, now).map_err(|at| format!("{name}/{at}"))
        }),
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            then.iter().zip(now).try_for_each(|(then, now)| is_compatible(then, now))
        }
        _ if then == now || (empty(then) && empty(now)) => Ok(()),
        _ => Err(format!(": {then} has become {now}")),
    }
}

fn bytes_of(sample: &Value) -> Vec<u8> {
    let hex = sample["bytes"].as_str().unwrap();
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

#[test]
fn messages_of_earlier_versions_are_understood() {
    for entry in std::fs::read_dir(file("x").parent().unwrap()).unwrap() {
        let path = entry.unwrap().path();
        let record: Vec<Value> = serde_json::from_str(&std::fs::read_to_string(&path).unwrap()).unwrap();
        assert!(!record.is_empty());
        for sample in record {
            let (kind, bytes) = (sample["kind"].as_str().unwrap(), bytes_of(&sample));
            let now =
                read(kind, &bytes).unwrap_or_else(|| panic!("{}: unreadable: {sample}", path.display()));
            is_compatible(&sample["says"], &now)
                .unwrap_or_else(|at| panic!("{}: {kind} {at}", path.display()));
        }
    }
}
