//! A run with a copy of three files and its undo. Each node has them in memory, with the shipped index and notes.

use super::faults::Fault;
use super::runner::{Pcsd, ROUND_TRIP_MS, index};
use super::site::{self, Site, sleep, with};
use super::{Report, administrator, checks};
use crate::machine::node_name;
use crate::rng::Rng;
use crate::world::{Event, World};
use rhapsody_procedures::Claim;
use rhapsody_procedures::copy::{
    self, Content, Contents, Copies, Failure, Found, Index, LinkQuery, Listing, Notes, Reply, Routes, Step,
    Version, Work,
};
use rhapsody_procedures::runner::Pending;
use rhapsody_reports::messages;
use rhapsody_requests::copy::CopyFiles;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const ROOT: &str = "/etc/web";
const NAMES: [&str; 3] = ["a", "b", "c"];
/// Longer than two rounds of the swap of notes.
const SWAP_MS: u64 = 25_000;
const ADVICE_ROUNDS: usize = 3;

/// A digest stands for the contents too.
#[derive(Default)]
pub struct Disk {
    files: BTreeMap<String, Version>,
    kept: BTreeSet<String>,
    index: Index,
    notes: Notes,
    staged: Option<u64>,
    /// The run that this node has failed to stage.
    unstaged: Option<u64>,
}

/// Runs a copy and its undo, with one fault at one of their requests. The report has no procedure of its own.
pub fn run_copy(seed: u64, bug: Option<&'static str>, log: bool) -> Report {
    let mut rng = Rng::new(seed ^ super::SEED_SALT);
    let mut world = World::new(seed, super::plan(seed, Claim::Conf, &mut rng), log);
    // Each of the two commands has six requests for each node, and one fetch.
    let fault = (rng.below(12 * world.plan.nodes as u64 + 2), *rng.pick(&Fault::ALL));
    world.prompt_starts = true;
    world.at(0, Event::Check);
    Report::of(Claim::Conf, site::run(Site::new(world, rng, fault, bug), work()))
}

fn put(site: &mut Site, m: usize, age: &str, modified_ns: i64) {
    for name in NAMES {
        let mut version = Version::default();
        (version.content, version.modified_ns) = (Content::File(format!("{age} {name}")), modified_ns);
        site.hosts[m].copies.files.insert(format!("{ROOT}/{name}"), version);
    }
}

/// The nodes that do not have all files in this version.
fn lacking(site: &Site, age: &str) -> Vec<String> {
    let has_all = |m: &usize| {
        site.hosts[*m].copies.files.values().all(|file| file.digest().is_some_and(|it| it.starts_with(age)))
    };
    (0..site.hosts.len()).filter(|m| !has_all(m)).map(node_name).collect()
}

async fn work() {
    administrator::settle().await;
    let source = with(|site| {
        (0..site.hosts.len()).for_each(|m| put(site, m, "old", 1));
        let source = site.rng.index(site.hosts.len());
        put(site, source, "new", 2);
        source
    });
    for (is_undo, age) in [(false, "new"), (true, "old")] {
        let mut request = CopyFiles::default();
        (request.paths, request.undo) = (NAMES.map(|name| format!("{ROOT}/{name}")).to_vec(), is_undo);
        request.from = (!is_undo).then(|| node_name(source));
        if with(|site| site.rng.percent(50)) {
            request.force_flags = vec!["SKIP_OFFLINE_NODES"].into();
        }
        let before = with(|site| lacking(site, age));
        with(|site| site.faults.is_armed = true);
        give(&request).await;
        with(|site| site.faults.is_armed = false);
        with(|site| differences_are_named(site, age, &before));
        with(checks::no_service_is_down_in_silence);
        if with(|site| checks::members(site).len() < site.hosts.len()) {
            // A second command has removed a node, which the other runs follow up.
            return;
        }

        // The command is also repeated after a success, which must not cost the previous versions.
        for _ in 0..ADVICE_ROUNDS {
            give(&request).await;
            if with(|site| lacking(site, age).is_empty()) {
                break;
            }
        }
        if !with(|site| named(site, 0..site.hosts.len()).is_empty()) {
            sleep(SWAP_MS).await;
        }
        with(|site| {
            let (lacking, named) = (lacking(site, age), named(site, 0..site.hosts.len()));
            if !lacking.is_empty() || !named.is_empty() {
                site.fail(format!("P7: {lacking:?} lack the {age} files, and the status names {named:?}"));
            }
        });
    }
}

/// The nodes that the status of these machines names.
fn named(site: &Site, machines: std::ops::Range<usize>) -> Vec<String> {
    let members: Vec<String> = (0..site.hosts.len()).map(node_name).collect();
    machines.flat_map(|m| site.hosts[m].copies.notes.unfinished(&members)).flat_map(|it| it.nodes).collect()
}

/// P1. `before` are the nodes that lacked the files before the command. If it has changed nothing, its error is enough.
fn differences_are_named(site: &mut Site, age: &str, before: &[String]) {
    let (lacking, named) = (lacking(site, age), named(site, 0..site.hosts.len()));
    if lacking != before && lacking.iter().any(|node| !named.contains(node)) {
        site.fail(format!("P1: {lacking:?} lack the {age} files, and the status names {named:?}"));
    }
}

/// Gives the command on any member, and waits for the cluster.
async fn give(request: &CopyFiles) {
    let request = request.clone();
    with(|site| {
        let members = checks::members(site);
        let m = *site.rng.pick(&members);
        let (token, number) = (Arc::new(()), site.commands.len() as u64);
        site.commands.push(Arc::downgrade(&token));
        let pcsd = Pcsd::new(m, site.hosts[m].generation, Some(number));
        let command = async move {
            let (_token, Some(_lock)) = (token, pcsd.lock().await) else { return };
            let result = copy::run(&pcsd, &request).await.map(|copied| copied.changes.len());
            with(|site| site.world.log_line(m, || format!("COMMAND {number} ends: {result:?}")));
        };
        site.spawn(m, Box::pin(command));
    });
    administrator::settle().await;
}

fn silent<T>() -> Reply<T> {
    Err(Failure::Silent(messages::node_communication_error_timed_out("cluster copy", 60).into()))
}

fn refused<T>(reason: &str) -> Reply<T> {
    Err(Failure::Refused(reason.to_owned()))
}

/// Waits for a node, and gives `act` its disk and whether that has room.
async fn on_node<T>(node: &str, act: impl FnOnce(&mut Disk, bool) -> Reply<T>) -> Reply<T> {
    sleep(with(|site| site.rng.between(1, 2 * ROUND_TRIP_MS))).await;
    with(|site| {
        let (m, now) = (index(node), site.world.now);
        if !site.responds(m) {
            return silent();
        }
        let host = &mut site.hosts[m];
        act(&mut host.copies, now >= host.is_full_until)
    })
}

fn stage(disk: &mut Disk, work: &Work, contents: &Contents) -> Reply<()> {
    let mut needed = work.changes.iter().filter_map(|change| change.to.digest());
    if !needed.all(|digest| contents.contains_key(digest) || disk.kept.contains(digest)) {
        return refused("the previous version is no longer kept");
    }
    disk.kept.extend(work.changes.iter().filter_map(|change| change.from.digest().cloned()));
    disk.staged = Some(work.run);
    Ok(())
}

/// The files are renamed one at a time, so that a fault can come between two of them.
async fn install(node: &str, work: &Work) -> Reply<()> {
    let begin = |disk: &mut Disk, has_room: bool| match disk.staged {
        Some(run) if run == work.run && has_room => {
            disk.index.begin(work);
            Ok(())
        }
        None if work.changes.iter().all(|change| disk.files[&change.path].is_like(&change.to)) => Ok(()),
        _ => refused("nothing is staged, or the disk is full"),
    };
    on_node(node, begin).await?;
    for change in &work.changes {
        on_node(node, |disk, _| Ok(disk.files.insert(change.path.clone(), change.to.clone()))).await?;
    }
    let finish = |disk: &mut Disk, _| {
        disk.index.finish(work);
        (disk.kept, disk.staged) = (disk.index.digests().into_iter().cloned().collect(), None);
        Ok(())
    };
    on_node(node, finish).await
}

impl Pcsd {
    /// Only the requests of a command meet the fault.
    async fn request<T, F: Future<Output = Reply<T>>>(&self, name: &str, act: impl Fn() -> F) -> Reply<T> {
        if self.client.is_none() { act().await } else { self.effect(name, act, silent).await }
    }

    /// P4, P5, and P8: no node renames before all have staged.
    fn check_step(&self, step: Step, work: &Work) {
        use rhapsody_procedures::runner::Files;
        let has_lock = self.has_lock();
        with(|site| {
            if step == Step::Install && site.hosts.iter().any(|host| host.copies.unstaged == Some(work.run)) {
                site.fail("P8: a node renames, although another has not staged".to_owned());
            } else if matches!(step, Step::Stage | Step::Install) && !has_lock {
                site.fail(format!("P5: {step:?} without the lock"));
            }
        });
    }
}

impl Copies for Pcsd {
    fn own_notes(&self) -> Notes {
        with(|site| site.hosts[self.m].copies.notes.clone())
    }

    fn swap_notes<'a>(&'a self, node: &'a str, notes: &'a Notes) -> Pending<'a, Reply<Notes>> {
        let swap = move |disk: &mut Disk, has_room: bool| {
            if !has_room && disk.notes.clone().merge(notes) {
                return refused("the disk is full");
            }
            disk.notes.merge(notes);
            Ok(disk.notes.clone())
        };
        Box::pin(self.request("Notes", move || on_node(node, swap)))
    }

    fn list_files<'a>(
        &'a self,
        node: &'a str,
        _: &'a [String],
        _: &'a [String],
    ) -> Pending<'a, Reply<Listing>> {
        let list = |disk: &mut Disk, _| {
            let mut listing = Listing::default();
            listing.found.entry(ROOT.to_owned()).or_default().version.content = Content::Directory;
            for (path, version) in &disk.files {
                let found = Found { version: version.clone(), ..Default::default() };
                listing.found.insert(path.clone(), found);
            }
            (listing.index, listing.notes) = (disk.index.clone(), disk.notes.clone());
            Ok(listing)
        };
        Box::pin(self.request("List", move || on_node(node, list)))
    }

    fn fetch_files<'a>(
        &'a self,
        node: &'a str,
        wanted: &'a BTreeMap<String, String>,
    ) -> Pending<'a, Reply<Contents>> {
        let fetch = move |disk: &mut Disk, _| {
            let has = |(digest, path): (&String, &String)| {
                disk.kept.contains(digest) || disk.files[path].digest() == Some(digest)
            };
            if wanted.iter().all(has) { Ok(wanted.clone()) } else { refused("a version is gone") }
        };
        Box::pin(self.request("Fetch", move || on_node(node, fetch)))
    }

    fn take_step<'a>(
        &'a self,
        node: &'a str,
        step: Step,
        work: &'a Work,
        contents: &'a Contents,
    ) -> Pending<'a, Reply<()>> {
        let act = move || async move {
            match step {
                Step::Stage => {
                    let with_room = |disk: &mut Disk, has_room| {
                        if has_room { stage(disk, work, contents) } else { refused("the disk is full") }
                    };
                    let staged = on_node(node, with_room).await;
                    with(|site| {
                        site.hosts[index(node)].copies.unstaged = staged.is_err().then_some(work.run)
                    });
                    staged
                }
                Step::Install => install(node, work).await,
                Step::Discard => {
                    on_node(node, |disk, _| Ok(disk.staged.take_if(|run| *run == work.run))).await.map(drop)
                }
                _ => on_node(node, |_, _| Ok(())).await,
            }
        };
        Box::pin(async move {
            self.check_step(step, work);
            self.request(&format!("{step:?}"), act).await
        })
    }

    fn follow_links<'a>(&'a self, _node: &'a str, _query: &'a LinkQuery) -> Pending<'a, Reply<Routes>> {
        Box::pin(async { Ok(Routes::new()) })
    }
}
