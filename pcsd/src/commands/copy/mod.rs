//! `cluster copy` in pcsd: the commands, and the requests that its procedure sends to each node.

mod access;
mod apply;
mod labels;
mod limits;
mod links;
mod policy;
mod private;
mod store;
mod tree;
mod writers;

use super::readiness::planned;
use super::remote_node;
use crate::app::App;
use crate::commands::calls::{CLUSTER_COPY_PART, Json, expecting};
use crate::detectors::spares;
use crate::local::cluster_files;
use crate::peers::PeerError;
use crate::run::{Ctx, Done, on_nodes};
use futures_util::future::join_all;
use rhapsody_cib::Cib;
use rhapsody_procedures::copy::{
    self, Contents, Copies, Failure, LinkQuery, Listing, Notes, Reply, Routes, Step, Work,
};
use rhapsody_procedures::runner::Pending;
use rhapsody_readiness::Layout;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_requests::copy::{Copied, CopyFiles};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use store::Store;
use tree::Tree;

const TIMEOUT: Duration = Duration::from_secs(60);
const NOTES_TIMEOUT: Duration = Duration::from_secs(5);

/// A request to one node.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    Notes(Notes),
    /// The services that use any of these paths.
    Users(Vec<String>),
    Files(FileRequest),
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileRequest {
    /// The paths, and those that are excluded.
    Examine(Vec<String>, Vec<String>),
    FollowLinks(LinkQuery),
    Fetch(BTreeMap<String, String>),
    Step(Step, Work, Contents),
}

#[derive(Serialize)]
#[serde(untagged)]
pub enum Response {
    Notes(Notes),
    Users(Vec<String>),
    Listing(Box<Listing>),
    Routes(Routes),
    Contents(Contents),
    Done,
}

pub async fn plan(ctx: &Ctx, request: CopyFiles) -> Done<Copied> {
    let nodes = covered_nodes(ctx, &request).await?;
    Ok(complete(ctx, &nodes, copy::preview(ctx, &request).await?).await)
}

pub async fn run(ctx: &Ctx, request: CopyFiles) -> Done<Copied> {
    let nodes = covered_nodes(ctx, &request).await?;
    let copied = copy::run(ctx, &request).await?;
    ctx.unlock_cluster();
    // Otherwise the status would count the ended proofs until the next probes.
    if copied.changed && ctx.app.engine().is_running() {
        planned::probe(ctx).await;
    }
    Ok(complete(ctx, &nodes, copied).await)
}

/// Returns the nodes of corosync.conf, and says that no others are covered.
async fn covered_nodes(ctx: &Ctx, request: &CopyFiles) -> Done<Vec<String>> {
    let nodes = ctx.nodes()?;
    if request.to.is_empty() || request.to.iter().chain(&request.from).any(|node| !nodes.contains(node)) {
        remote_node::name_as_left_out(ctx, "change their files yourself").await;
    }
    Ok(nodes)
}

/// Whether the request would change no file.
pub async fn is_done(ctx: &Ctx, request: CopyFiles) -> Done<bool> {
    Ok(!copy::preview(ctx, &request).await?.changed)
}

/// Adds what the procedure does not know.
async fn complete(ctx: &Ctx, nodes: &[String], mut copied: Copied) -> Copied {
    for kept in copied.changes.iter_mut().filter_map(|change| change.kept_as.as_mut()) {
        *kept = store::directory(&ctx.app.paths).join(&*kept).display().to_string();
    }
    let paths: BTreeSet<String> = copied.changes.iter().map(|change| change.path.clone()).collect();
    let asked = nodes.iter().filter(|node| !paths.is_empty() && !copied.away.contains(node));
    let replies: Vec<Reply<Vec<String>>> =
        join_all(asked.map(|node| ask(ctx, node, Part::Users(paths.iter().cloned().collect())))).await;
    copied.services = replies.into_iter().flatten().flatten().collect::<BTreeSet<_>>().into_iter().collect();
    copied
}

async fn ask<T: DeserializeOwned>(ctx: &Ctx, node: &str, part: Part) -> Reply<T> {
    let timeout = ctx.request_timeout(if matches!(part, Part::Notes(_)) { NOTES_TIMEOUT } else { TIMEOUT });
    let nodes = [node.to_owned()];
    // The call on this node has no limit of its own, and a file system can hang.
    let asking =
        on_nodes::run::<_, Result<T, String>>(ctx, &nodes, expecting(CLUSTER_COPY_PART), part, timeout);
    let response = tokio::time::timeout(timeout, asking).await.ok().and_then(|mut all| all.pop());
    match response.map_or(Err(PeerError::TimedOut(timeout)), |(_, response)| response) {
        Ok(result) => result.map_err(Failure::Refused),
        Err(error) if error.is_unknown_to_any_pcsd(CLUSTER_COPY_PART.name) => {
            Err(Failure::Refused("its pcsd cannot copy files; upgrade it, or leave it out with --to".into()))
        }
        Err(error) if error.is_silence() => Err(Failure::Silent(error.message("cluster copy").into())),
        Err(error) => Err(Failure::Refused(error.to_string())),
    }
}

impl Copies for Ctx {
    fn own_notes(&self) -> Notes {
        store::load_notes(&self.app.paths)
    }

    fn swap_notes<'a>(&'a self, node: &'a str, notes: &'a Notes) -> Pending<'a, Reply<Notes>> {
        Box::pin(ask(self, node, Part::Notes(notes.clone())))
    }

    fn list_files<'a>(
        &'a self,
        node: &'a str,
        paths: &'a [String],
        excluded: &'a [String],
    ) -> Pending<'a, Reply<Listing>> {
        Box::pin(ask(self, node, Part::Files(FileRequest::Examine(paths.to_vec(), excluded.to_vec()))))
    }

    fn follow_links<'a>(&'a self, node: &'a str, query: &'a LinkQuery) -> Pending<'a, Reply<Routes>> {
        Box::pin(ask(self, node, Part::Files(FileRequest::FollowLinks(query.clone()))))
    }

    fn fetch_files<'a>(
        &'a self,
        node: &'a str,
        wanted: &'a BTreeMap<String, String>,
    ) -> Pending<'a, Reply<Contents>> {
        Box::pin(ask(self, node, Part::Files(FileRequest::Fetch(wanted.clone()))))
    }

    fn take_step<'a>(
        &'a self,
        node: &'a str,
        step: Step,
        work: &'a Work,
        contents: &'a Contents,
    ) -> Pending<'a, Reply<()>> {
        Box::pin(ask(self, node, Part::Files(FileRequest::Step(step, work.clone(), contents.clone()))))
    }
}

pub async fn handle_request(ctx: &Ctx, request: Json<Part>) -> Done<Json<Result<Response, String>>> {
    let app = ctx.app.clone();
    let has_notes = matches!(request.json, Part::Notes(_));
    let cib = if has_notes { Ok(None) } else { cib_text(&app).await };
    let answer = move |part: Part| -> Result<Response, String> {
        let parse = |text: String| Cib::parse(&text).map_err(|error| format!("cannot read the CIB: {error}"));
        let cib = cib?.map(parse).transpose()?;
        match part {
            Part::Notes(notes) => {
                let (notes, has_changed) = store::offer_notes(&app.paths, &notes)?;
                if has_changed {
                    app.readiness.clear_prediction();
                }
                Ok(Response::Notes(notes))
            }
            Part::Users(paths) => {
                Ok(Response::Users(cib.iter().flat_map(|cib| spares::users_of(&app, cib, &paths)).collect()))
            }
            Part::Files(request) => {
                let now = rhapsody_host::unix_seconds() as i64;
                handle_files(&app, &cib.map(|cib| Layout::new(&cib, now)).unwrap_or_default(), request)
            }
        }
    };
    on_nodes::serve(ctx, request, answer).await
}

/// The CIB names the storage that the cluster manages, also while this node is stopped.
async fn cib_text(app: &App) -> Result<Option<String>, String> {
    match app.engine().snapshot().await {
        Ok(snapshot) => Ok(Some(snapshot.cib.to_string())),
        Err(_) => app.engine().stored_cib().map_err(|error| format!("cannot read the CIB: {error:#}")),
    }
}

fn handle_files(app: &App, layout: &Layout, request: FileRequest) -> Result<Response, String> {
    let mut tree = Tree::new(&app.paths, limits::Forbidden::of_node(app, &layout.moving_paths));
    let mut store = Store::open(&app.paths)?;
    tree.kept_inodes = store.state.index.inodes();
    let list = |paths: &[String], excluded: &[String]| -> Result<Listing, String> {
        let identity = limits::Identity::of_node(app, &layout.moving_addresses);
        let mut listing = Listing::default();
        (listing.found, listing.above) = (tree.list(paths, excluded, &identity)?, tree.above(paths)?);
        listing.index = store.state.index.clone().within(paths);
        listing.notes = store::load_notes(&app.paths);
        Ok(listing)
    };
    match request {
        FileRequest::Examine(paths, excluded) => Ok(Response::Listing(list(&paths, &excluded)?.into())),
        FileRequest::FollowLinks(query) => Ok(Response::Routes(links::follow(&tree, &query)?)),
        FileRequest::Fetch(wanted) => Ok(Response::Contents(apply::fetch(&tree, &store, wanted)?)),
        FileRequest::Step(step, work, contents) => {
            apply::take(&tree, &mut store, step, &work, &contents).map(|()| Response::Done)
        }
    }
}

fn unfinished(app: &App) -> Vec<copy::Unfinished> {
    let notes = store::load_notes(&app.paths);
    if notes == Notes::default() { Vec::new() } else { notes.unfinished(&cluster_files::node_names(app)) }
}

/// Names the nodes that a copy has not reached.
pub fn warnings(app: &App) -> Vec<Condition> {
    let condition = |copy: &copy::Unfinished| {
        let found = Kind::CopyUnfinished.says(copy.text()).item(&copy.paths[0]).on_all(&copy.nodes);
        found.sequel(Advice::after("; run", &copy.command)).fix(Advice::bare(&copy.command))
    };
    unfinished(app).iter().map(condition).collect()
}
