//! Imports the fencing history of the versions with [storage format](rhapsody_host::format) 0. Those versions rebuilt
//! the history from the journal at each start. Later ones do not, so an upgrade would lose it.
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

/// The action of a fencing whose journal event names none.
const DEFAULT_ACTION: &str = "reboot";

/// The entries by the time of their journal event, in milliseconds since 1970.
pub type History = BTreeMap<u64, FenceEvent>;

#[derive(Serialize, Deserialize)]
struct OnDisk {
    format_version: u32,
    events: History,
}

/// The imported history; imports it first if the stored configuration is still of format 0.
pub fn load(paths: &Paths, node: &str, stored: Option<&Document>) -> anyhow::Result<History> {
    if let Some(history) = read(paths)? {
        return Ok(history);
    }
    if !stored.is_some_and(has_format_0) {
        return Ok(History::new());
    }
    let history = from_journal(paths, node);
    write(paths, history.clone());
    Ok(history)
}

/// Only format 0 has binary metadata; later ones have JSON.
fn has_format_0(document: &Document) -> bool {
    !document.meta.is_empty() && serde_json::from_slice::<serde::de::IgnoredAny>(&document.meta).is_err()
}

/// Removes the entries of `target` (`None`: all entries). A file that cannot be read is left as it is.
pub fn clean(paths: &Paths, target: Option<&str>) {
    if let Ok(Some(mut history)) = read(paths) {
        history.retain(|_, event| target.is_some_and(|target| target != event.target));
        write(paths, history);
    }
}

/// Reads the imported history. Fails only for a newer format: an unreadable history is no reason to keep a node
/// from starting.
pub fn read(paths: &Paths) -> anyhow::Result<Option<History>> {
    let path = paths.imported_fencings();
    let Ok(Some(bytes)) = files::read_optional(&path) else { return Ok(None) };
    format::check_json(&bytes, format::CURRENT).with_context(|| format!("cannot use {}", path.display()))?;
    Ok(serde_json::from_slice::<OnDisk>(&bytes).ok().map(|file| file.events))
}

fn write(paths: &Paths, events: History) {
    let bytes = serde_json::to_vec(&OnDisk { format_version: format::CURRENT, events });
    let path = paths.imported_fencings();
    if let Err(error) = bytes.map_err(Into::into).and_then(|bytes| files::write_whole(&path, &bytes, 0o600)) {
        log::warning(format!("cannot write {}: {error}", path.display()));
    }
}

/// The last [`KEPT`] fencings in the journal, without those that an administrator has cleaned up.
fn from_journal(paths: &Paths, node: &str) -> History {
    let marks = FenceMarks::read(paths);
    let files = super::journal::files(&paths.journal()).into_iter().filter_map(|path| File::open(path).ok());
    let lines = files.flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    let mut history = History::new();
    for event in lines.filter_map(|line| serde_json::from_slice::<Event>(&line).ok()) {
        let Some(entry) = to_entry(&event, node) else { continue };
        if marks.hides(&entry.target, event.wall_ms) || is_duplicate(&entry, &history) {
            continue;
        }
        // Keys must be unique and ascending, even for events of the same millisecond.
        let key = history.last_key_value().map_or(0, |(last, _)| last + 1).max(event.wall_ms);
        history.insert(key, entry);
        if history.len() > KEPT {
            history.pop_first();
        }
    }
    history
}

/// Whether `entry` repeats a successful fencing that `history` already has.
///
/// The journal of the DC has two events for one fencing: its own result, and then the notice that every member gets.
/// The notice is the entry without a delegate. It is a repetition if the same target was fenced at most
/// [`SAME_FENCING_S`] before.
fn is_duplicate(entry: &FenceEvent, history: &History) -> bool {
    entry.delegate.is_none()
        && history.values().any(|earlier| {
            earlier.target == entry.target
                && earlier.state == FenceState::Success
                && earlier.completed.unwrap_or(0) + SAME_FENCING_S >= entry.completed.unwrap_or(0)
        })
}

/// The entry for an event that ends a fencing operation. Only the DC knew the details; the entries of the other
/// members have no delegate.
fn to_entry(event: &Event, local_node: &str) -> Option<FenceEvent> {
    let success = |target| FenceEvent {
        target,
        action: DEFAULT_ACTION.to_owned(),
        state: FenceState::Success,
        client: "rhapsody-core".to_owned(),
        origin: local_node.to_owned(),
        delegate: Some(local_node.to_owned()),
        completed: i64::try_from(event.wall_ms / 1000).ok(),
        reason: None,
    };
    let failure = |target, reason| FenceEvent { state: FenceState::Failed, reason, ..success(target) };
    Some(match event.data() {
        EventData::Fenced { node } => FenceEvent { delegate: None, ..success(node) },
        EventData::FenceSucceeded { node, action, .. } => FenceEvent { action, ..success(node) },
        EventData::FenceFailed { node, action, reason, .. } => {
            let action = action.unwrap_or_else(|| DEFAULT_ACTION.to_owned());
            FenceEvent { action, ..failure(node, reason) }
        }
        EventData::FenceDeviceFailed { node, reason, .. } => failure(node, Some(reason)),
        EventData::FenceConfirmed { node } => {
            FenceEvent { action: "off".to_owned(), delegate: Some("a human".to_owned()), ..success(node) }
        }
        _ => return None,
    })
}
