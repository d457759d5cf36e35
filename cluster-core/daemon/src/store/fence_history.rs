//! The fencing history of format 0, which was read from the journal and survived restarts.
//!
//! At the first start after the upgrade it is copied to `cib/fence-history.json`. Every start adds that file to the
//! history in memory, until `stonith history cleanup` removes the entries.

use crate::log;
use anyhow::Context;
use rhapsody_host::fence_marks::FenceMarks;
use rhapsody_host::{Paths, files, format};
use rhapsody_node::Document;
use rhapsody_node::replica::fencings::{KEPT, SAME_FENCING_S};
use rhapsody_protocol::{Event, EventData, FenceEvent, FenceState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;

/// The entries by the time of their journal event, in milliseconds since 1970.
pub type History = BTreeMap<u64, FenceEvent>;

#[derive(Serialize, Deserialize)]
struct OnDisk {
    format_version: u32,
    events: History,
}

fn path(paths: &Paths) -> PathBuf {
    paths.cib().join("fence-history.json")
}

/// The imported history; imports it first if the stored configuration is still of format 0.
pub fn load(paths: &Paths, node: &str, stored: Option<&Document>) -> anyhow::Result<History> {
    if let Some(history) = read(paths)? {
        return Ok(history);
    }
    // Only format 0 has binary metadata.
    let is_binary = |meta: &[u8]| serde_json::from_slice::<serde::de::IgnoredAny>(meta).is_err();
    if !stored.is_some_and(|document| !document.meta.is_empty() && is_binary(&document.meta)) {
        return Ok(History::new());
    }
    let history = from_journal(paths, node);
    write(paths, history.clone());
    Ok(history)
}

/// Removes the entries of `target` (`None`: all entries).
pub fn clean(paths: &Paths, target: Option<&str>) {
    if let Ok(Some(mut history)) = read(paths) {
        history.retain(|_, event| target.is_some_and(|target| target != event.target));
        write(paths, history);
    }
}

/// Fails only for a newer format: an unreadable history is no reason to keep a node from starting.
pub fn read(paths: &Paths) -> anyhow::Result<Option<History>> {
    let path = path(paths);
    let Ok(Some(bytes)) = files::read_optional(&path) else { return Ok(None) };
    format::check_json(&bytes, format::CURRENT).with_context(|| format!("cannot use {}", path.display()))?;
    Ok(serde_json::from_slice::<OnDisk>(&bytes).ok().map(|file| file.events))
}

fn write(paths: &Paths, events: History) {
    let bytes = serde_json::to_vec(&OnDisk { format_version: format::CURRENT, events });
    let path = path(paths);
    if let Err(error) = bytes.map_err(Into::into).and_then(|bytes| files::write_whole(&path, &bytes, 0o600)) {
        log::warning(format!("cannot write {}: {error}", path.display()));
    }
}

fn from_journal(paths: &Paths, node: &str) -> History {
    let marks = FenceMarks::read(paths);
    let files = super::journal::files(&paths.journal()).into_iter().filter_map(|path| File::open(path).ok());
    let lines = files.flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    let mut history = History::new();
    for event in lines.filter_map(|line| serde_json::from_slice::<Event>(&line).ok()) {
        let Some(entry) = entry(&event, node).filter(|entry| !marks.hides(&entry.target, event.wall_ms))
        else {
            continue;
        };
        // The DC logged both its own result and the notice that all members get.
        let is_same = |other: &FenceEvent| {
            other.target == entry.target
                && other.state == FenceState::Success
                && other.completed.unwrap_or(0) + SAME_FENCING_S >= entry.completed.unwrap_or(0)
        };
        if entry.delegate.is_none() && history.values().any(is_same) {
            continue;
        }
        let key = history.last_key_value().map_or(0, |(last, _)| last + 1).max(event.wall_ms);
        history.insert(key, entry);
        if history.len() > KEPT {
            history.pop_first();
        }
    }
    history
}

/// The entry for an event that ends a fencing operation. Only the DC knew the details; the entries of the other
/// members have no delegate.
fn entry(event: &Event, node: &str) -> Option<FenceEvent> {
    let reboot = || "reboot".to_owned();
    let (target, state, action, delegate, reason) = match event.data() {
        EventData::Fenced { node: target } => (target, FenceState::Success, reboot(), None, None),
        EventData::FenceSucceeded { node: target, action, .. } => {
            (target, FenceState::Success, action, Some(node), None)
        }
        EventData::FenceFailed { node: target, action, reason, .. } => {
            (target, FenceState::Failed, action.unwrap_or_else(reboot), Some(node), reason)
        }
        EventData::FenceDeviceFailed { node: target, reason, .. } => {
            (target, FenceState::Failed, reboot(), Some(node), Some(reason))
        }
        EventData::FenceConfirmed { node: target } => {
            (target, FenceState::Success, "off".to_owned(), Some("a human"), None)
        }
        _ => return None,
    };
    Some(FenceEvent {
        target,
        action,
        state,
        client: "rhapsody-core".to_owned(),
        origin: node.to_owned(),
        delegate: delegate.map(str::to_owned),
        completed: i64::try_from(event.wall_ms / 1000).ok(),
        reason,
    })
}
