//! Compares where the links lead once a plan is carried out.

use super::notes::command_of;
use super::plan::{Listings, Plan};
use super::run::roots;
use super::{Content, is_within};
use rhapsody_requests::copy::CopyFiles;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Asks a node to follow links as if it had made its changes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct LinkQuery {
    /// Each link, and whether the entries of a directory behind it count.
    pub links: BTreeMap<String, bool>,
    pub changes: BTreeMap<String, Content>,
    /// The copied paths.
    pub roots: Vec<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Route {
    /// Each path on the way, with what it has. A directory whose entries count has their digest, like a file.
    pub steps: Vec<(String, Content)>,
    /// Whether it leads anywhere before the changes.
    pub works_now: bool,
}

/// A link into a place that is never copied has no route.
pub type Routes = BTreeMap<String, Route>;

impl Route {
    pub fn new(steps: Vec<(String, Content)>, works_now: bool) -> Route {
        Route { steps, works_now }
    }

    pub fn end(&self) -> &Content {
        self.steps.last().map_or(&Content::Absent, |(_, content)| content)
    }
}

impl Plan {
    /// The query for each node, if there are links.
    pub(super) fn link_queries(
        &self,
        request: &CopyFiles,
        source: &str,
        listings: &Listings,
    ) -> BTreeMap<String, LinkQuery> {
        let is_link = |content: &Content| matches!(content, Content::Link(_));
        // A directory behind a link that stays as it is often has logs or modules, which may differ.
        let mut links = BTreeMap::new();
        if !request.undo {
            let originals = listings[source].found.iter().filter(|(_, it)| is_link(&it.version.content));
            links.extend(originals.map(|(path, _)| (path.clone(), request.paths.contains(path))));
        }
        if request.undo {
            links.extend(self.staying_copies(request).map(|path| (path.clone(), false)));
        }
        let changes = self.work.values().flat_map(|work| &work.changes);
        links.extend(changes.filter(|it| is_link(&it.to.content)).map(|it| (it.path.clone(), !request.undo)));
        let asked = self.work.iter().filter(|_| !links.is_empty());
        let queries = asked.map(|(node, work)| {
            let changes = work.changes.iter().map(|it| (it.path.clone(), it.to.content.clone())).collect();
            (node.clone(), LinkQuery { links: links.clone(), changes, roots: request.paths.clone() })
        });
        queries.collect()
    }

    /// The paths that were copied with those of an undo or later, and stay. A link among them may need what the undo removes.
    fn staying_copies<'a>(&'a self, request: &'a CopyFiles) -> impl Iterator<Item = &'a String> {
        let undone = self.pending.0.values().map(|note| note.copy).min().unwrap_or_default();
        let later = self.known.0.iter().filter(move |(_, note)| !note.is_undone && note.copy >= undone);
        later.map(|(path, _)| path).filter(|path| !request.paths.iter().any(|root| is_within(path, root)))
    }

    pub(super) fn object_to_links(
        &mut self,
        request: &CopyFiles,
        source: &str,
        all: &BTreeMap<String, Routes>,
    ) {
        let originals = all.get(source).filter(|_| !request.undo);
        let (mut wrong, mut needed) = (Vec::new(), request.paths.clone());
        for (node, routes) in all {
            for (link, route) in routes {
                let original = originals.and_then(|routes| routes.get(link));
                let is_changed = self.work[node].changes.iter().any(|change| change.path == *link);
                let (is_missing, Some((end, _))) = (*route.end() == Content::Absent, route.steps.last())
                else {
                    continue;
                };
                if let Some(original) = original.filter(|original| original.end() != route.end()) {
                    let steps = original.steps.iter().filter(|step| !route.steps.contains(step));
                    needed.extend(
                        steps.filter(|(_, content)| *content != Content::Absent).map(|it| it.0.clone()),
                    );
                    let state =
                        if is_missing { "be missing".to_owned() } else { format!("differ from {source}") };
                    wrong.push((node, link, format!("leads to {end}, which would {state}")));
                } else if is_missing && is_changed && route.works_now {
                    self.object(node, link, &format!("would lead to {end}, which is missing"), true);
                } else if is_missing && route.works_now && request.undo {
                    let reason =
                        format!("leads to {end}, which would be missing; name that link in the undo too");
                    self.object(node, link, &reason, true);
                }
            }
        }
        let mut excluded = request.exclude.clone();
        excluded.retain(|path| !needed.iter().any(|other| is_within(other, path)));
        let paths =
            roots(&needed).ok().filter(|paths| *paths != request.paths || excluded != request.exclude);
        let advice = paths.map(|paths| format!("; run '{}'", command_of(request, &paths, &excluded)));
        for (node, link, reason) in wrong {
            self.object(node, link, &format!("{reason}{}", advice.as_deref().unwrap_or_default()), true);
        }
    }
}
