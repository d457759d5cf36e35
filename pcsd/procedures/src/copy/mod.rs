//! `cluster copy`: gives other nodes the files of one node, or brings their previous versions back.
//!
//! The command lists the paths on each node, and makes a plan. It then notes on all nodes which of them differ, stages
//! the files everywhere, renames them, and corrects the [`Notes`]. Those only inform, so an interrupted copy blocks nothing.
//! Repeating the command makes a new plan from what the nodes have then.

mod hazards;
mod links;
mod notes;
mod plan;
mod run;
#[cfg(test)]
mod tests;
mod versions;

pub use hazards::OPEN_FOR_WRITING;
pub use links::{LinkQuery, Route, Routes};
pub(crate) use notes::refresh;
pub use notes::{Notes, Unfinished, command_line};
pub use run::{Step, preview, run};
pub use versions::{ACL, Attributes};
pub use versions::{Change, Content, Found, Index, Listing, Version, Work, digest};

use crate::runner::Pending;
use rhapsody_reports::Message;
use std::collections::BTreeMap;

/// The contents of files in base64, by their digest.
pub type Contents = BTreeMap<String, String>;
pub type Reply<T> = Result<T, Failure>;

#[derive(Debug, Clone)]
pub enum Failure {
    /// The node has not answered, and may have carried the request out.
    Silent(Box<Message>),
    Refused(String),
}

/// The services' files on each node.
pub trait Copies {
    /// A damaged file has no notes, and is reported by the search for those.
    fn own_notes(&self) -> Notes;
    /// Offers notes to a node, which stores those that are newer than its own, and replies with all that it has.
    fn swap_notes<'a>(&'a self, node: &'a str, notes: &'a Notes) -> Pending<'a, Reply<Notes>>;
    /// The node need not read the `excluded` paths.
    fn list_files<'a>(
        &'a self,
        node: &'a str,
        paths: &'a [String],
        excluded: &'a [String],
    ) -> Pending<'a, Reply<Listing>>;
    fn follow_links<'a>(&'a self, node: &'a str, query: &'a LinkQuery) -> Pending<'a, Reply<Routes>>;
    /// `wanted` has the path for each digest. The node may have that version in place, or as a previous one.
    fn fetch_files<'a>(
        &'a self,
        node: &'a str,
        wanted: &'a BTreeMap<String, String>,
    ) -> Pending<'a, Reply<Contents>>;
    /// A node takes the contents that it is not given from its previous versions.
    fn take_step<'a>(
        &'a self,
        node: &'a str,
        step: Step,
        work: &'a Work,
        contents: &'a Contents,
    ) -> Pending<'a, Reply<()>>;
}

/// Whether `path` is `root`, or is inside it.
pub fn is_within(path: &str, root: &str) -> bool {
    path.strip_prefix(root).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
