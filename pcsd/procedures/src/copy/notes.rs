//! The note that all nodes keep for each copied path: its last copy, and the nodes that may lack it.

use crate::{Ctx, comma_list};
use futures_util::future::join_all;
use rhapsody_reports::conditions::quote;
use rhapsody_requests::copy::CopyFiles;
use rhapsody_text::printable;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Beyond this number, the oldest notes that name no node are dropped.
const NOTES_MAX: usize = 2000;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Note {
    /// Of two notes for a path, the one with the higher stamp is current.
    pub stamp: u64,
    /// The number of the copy, and a digest of the source's versions by which its repetition is recognised.
    pub copy: u64,
    pub fingerprint: String,
    pub source: String,
    pub deletes: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<String>,
    pub is_undone: bool,
    /// The nodes to which the undo was limited.
    pub only: BTreeSet<String>,
    pub lacking: BTreeSet<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Notes(pub(super) BTreeMap<String, Note>);

/// A copy or an undo that has not reached all of its nodes.
#[derive(Debug, PartialEq)]
pub struct Unfinished {
    pub paths: Vec<String>,
    pub nodes: Vec<String>,
    pub source: String,
    pub is_undo: bool,
    /// The command that finishes it.
    pub command: String,
}

/// Formats `rhapsody cluster copy` with these arguments for a shell.
pub fn command_line<'a>(arguments: impl IntoIterator<Item = &'a str>) -> String {
    let words: Vec<String> = arguments.into_iter().map(quote).collect();
    printable::line(&format!("rhapsody cluster copy {}", words.join(" "))).into_owned()
}

/// The command of a request, with these paths and exclusions.
pub(super) fn command_of(request: &CopyFiles, paths: &[String], excluded: &[String]) -> String {
    let to = request.to.join(",");
    let mut words: Vec<&str> = request.undo.then_some("undo").into_iter().collect();
    words.extend(paths.iter().map(String::as_str));
    words.extend(excluded.iter().flat_map(|path| ["--exclude", path]));
    words.extend(request.from.iter().flat_map(|node| ["--from", node]));
    words.extend(["--to", &to].into_iter().filter(|_| !to.is_empty()));
    words.extend(request.delete.then_some("--delete"));
    words.extend(request.force_flags.skip_offline().then_some("--skip-offline"));
    command_line(words)
}

impl Notes {
    /// Takes the newer notes of `other`, and returns whether there were any.
    pub fn merge(&mut self, other: &Notes) -> bool {
        let before = self.clone();
        for (path, note) in &other.0 {
            if self.0.get(path).is_none_or(|own| own.stamp < note.stamp) {
                self.0.insert(path.clone(), note.clone());
            }
        }
        while self.0.len() > NOTES_MAX
            && let Some(oldest) =
                self.0.values().filter(|note| note.lacking.is_empty()).map(|note| note.stamp).min()
        {
            self.0.retain(|_, note| note.stamp != oldest || !note.lacking.is_empty());
        }
        *self != before
    }

    pub fn unfinished(&self, members: &[String]) -> Vec<Unfinished> {
        let mut by_command = BTreeMap::<_, Vec<String>>::new();
        for (path, note) in &self.0 {
            let nodes: Vec<String> = members.iter().filter(|m| note.lacking.contains(*m)).cloned().collect();
            if !nodes.is_empty() {
                let key = (nodes, &note.source, note.is_undone, note.deletes, &note.only, &note.excluded);
                by_command.entry(key).or_default().push(path.clone());
            }
        }
        let mut all = Vec::new();
        for ((nodes, source, is_undo, deletes, only, excluded), paths) in by_command {
            let to = members.iter().filter(|node| nodes.contains(node) || only.contains(*node));
            let to = to.cloned().collect::<Vec<_>>().join(",");
            let mut words: Vec<&str> = is_undo.then_some("undo").into_iter().collect();
            words.extend(paths.iter().map(String::as_str));
            if !is_undo && members.contains(source) {
                words.extend(["--from", source]);
            }
            if !is_undo || !only.is_empty() {
                words.extend(["--to", &to]);
            }
            words.extend(excluded.iter().flat_map(|path| ["--exclude", path]));
            words.extend((deletes && !is_undo).then_some("--delete"));
            let command = command_line(words);
            all.push(Unfinished { paths, nodes, source: source.clone(), is_undo, command });
        }
        all
    }
}

impl Unfinished {
    pub fn text(&self) -> String {
        let (nodes, paths) = (comma_list(&self.nodes), comma_list(&self.paths));
        let text = if self.is_undo {
            format!("The undo of the copy of {paths} is not finished on {nodes}")
        } else {
            format!("The copy of {paths} from {} is not finished on {nodes}", self.source)
        };
        printable::line(&text).into_owned()
    }

    pub fn advice(&self) -> String {
        format!("{}; run '{}'", self.text(), self.command)
    }
}

/// Swaps notes with the others while this node's name a node. So one that was away learns of a copy, or of its end.
pub async fn refresh(ctx: &Ctx) {
    let mut notes = ctx.own_notes();
    if notes.0.values().all(|note| note.lacking.is_empty()) {
        return;
    }
    let members = ctx.listed_nodes();
    if notes.unfinished(&members).is_empty() {
        return;
    }
    let replies = join_all(members.iter().map(|node| ctx.swap_notes(node, &notes))).await;
    if replies.iter().flatten().fold(false, |is_news, theirs| notes.merge(theirs) | is_news) {
        // The next round tries again.
        let _ = ctx.swap_notes(&ctx.own_name().await, &notes).await;
    }
}
