//! A corosync.conf that lists no nodes, or not their names: this machine stands in the list first, and whoever is found joins
//! it. The list is kept, so that the next start knows a node that is down.

use super::setup::{self, Setup};
use super::{Happened, Shell};
use crate::links::interfaces::Local;
use crate::links::place::Place;
use crate::links::search::Searching;
use crate::links::{Secret, interfaces};
use crate::log;
use anyhow::Context;
use rhapsody_conf::{Conf, Found, Node};
use rhapsody_host::{Paths, files};
use rhapsody_node::Input;
use rhapsody_node::config::CorosyncConf;
use std::net::Ipv4Addr;
use std::sync::mpsc::SyncSender;
use std::time::Duration;

/// A node whose own vote is enough waits for others at its first start: they may come up just now.
const LOOK_AROUND: Duration = Duration::from_secs(5);

/// The nodes of a file in force, if they were found.
pub fn listed(text: &str) -> Option<Found> {
    Found::of(&Conf::parse(text).ok()?)
}

pub fn keep(paths: &Paths, found: &Found) -> anyhow::Result<()> {
    let path = paths.found_nodes();
    files::write_whole(&path, found.to_text().as_bytes(), 0o644)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Whether the nodes or their names have to be found. A cluster that release 0.1.0 has run with a nodelist without
/// names has stored the addresses as names, and keeps them.
pub fn is_needed(paths: &Paths, conf: &Conf) -> bool {
    let has_configuration = || {
        let mut files = std::fs::read_dir(paths.cib()).into_iter().flatten().flatten();
        files.any(|file| file.path().extension().is_some_and(|extension| extension == "xml"))
    };
    let is_named_by_address = || {
        !conf.values("nodelist.node.nodeid").is_empty()
            && !paths.found_nodes().exists()
            && has_configuration()
    };
    !conf.searches().is_empty() && !is_named_by_address()
}

/// What this machine starts with.
pub fn stand(paths: &Paths, conf: &Conf, name: Option<&str>) -> anyhow::Result<Setup> {
    setup::refuse_errors(conf)?;
    let kept = files::read_optional(&paths.found_nodes()).context("cannot read the nodes that were found")?;
    let mut found = kept.and_then(|text| listed(&String::from_utf8_lossy(&text))).unwrap_or_default();
    let name = name.map_or_else(setup::host_name, str::to_owned);
    let locals = interfaces::locals().context("cannot read the addresses of this machine")?;
    let (me, places) = match conf.settings().nodes {
        listed if listed.is_empty() => in_network(conf, name, &locals, &mut found)?,
        listed => in_nodelist(conf, &listed, name, &locals, &mut found)?,
    };
    let (id, name) = (me.id, me.name.clone());
    found.stand(me);
    let setup = setup::parse(&conf.with_found(&found).canonical())?;
    Ok(Setup { id, name, places, ..setup })
}

/// This node by its addresses in the networks of `bindnetaddr`. Nodes of other networks are dropped from `found`.
fn in_network(
    conf: &Conf,
    name: String,
    locals: &[Local],
    found: &mut Found,
) -> anyhow::Result<(Node, Vec<Place>)> {
    let before = found.nodes.iter().find(|node| node.name == name);
    let places = conf.searches().into_iter().map(|search| {
        let before = before.and_then(|node| node.address(search.link)?.parse().ok());
        Place::find(search, locals, before)
    });
    let places = places.collect::<anyhow::Result<Vec<Place>>>()?;
    found.nodes.retain(|node| places.iter().all(|place| place.can_hold(node)));
    let id = places.first().map_or(0, |place| conf.derived_id(place.own));
    let addresses = places.iter().map(|place| (place.search.link, place.own.to_string())).collect();
    Ok((Node { id, name, addresses, votes: 1 }, places))
}

/// This node's entry in a nodelist that lacks names. Nodes whose entries have changed are dropped from `found`.
fn in_nodelist(
    conf: &Conf,
    listed: &[Node],
    name: String,
    locals: &[Local],
    found: &mut Found,
) -> anyhow::Result<(Node, Vec<Place>)> {
    let is_entry_of = |entry: &Node, node: &Node| Node { name: node.name.clone(), ..entry.clone() } == *node;
    found.nodes.retain(|node| listed.iter().any(|entry| is_entry_of(entry, node)));
    let address = |entry: &Node| entry.address(0)?.parse::<Ipv4Addr>().ok();
    let is_here =
        |entry: &&Node| address(entry).is_some_and(|own| locals.iter().any(|local| local.address == own));
    // Its interface may not be up yet.
    let was_here = |entry: &&Node| found.nodes.iter().any(|node| node.id == entry.id && node.name == name);
    let entry = listed.iter().find(was_here).or_else(|| listed.iter().find(is_here));
    let (entry, own) = entry
        .and_then(|entry| Some((entry, address(entry)?)))
        .context("this machine is in no nodelist entry: none of the addresses is here")?;
    let name = if entry.address(0) == Some(&entry.name) { name } else { entry.name.clone() };
    let places = conf.searches().into_iter().map(|search| Place { own, prefix: None, search });
    Ok((Node { name, ..entry.clone() }, places.collect()))
}

/// Begins to look for others, where the file says so.
pub fn search(
    paths: &Paths,
    setup: &mut Setup,
    to_loop: &SyncSender<Happened>,
) -> anyhow::Result<Option<Searching>> {
    let Some(mut found) = listed(&setup.text).filter(|_| !setup.places.is_empty()) else { return Ok(None) };
    let to_loop = to_loop.clone();
    let searching = Searching::start(
        setup.id,
        &setup.cluster_name,
        Secret::new(&setup.authkey, setup.encrypted),
        setup.places.clone(),
        found.clone(),
        move |found| drop(to_loop.try_send(Happened::Found(found))),
    )?;
    let conf = Conf::parse(&rhapsody_host::text_file::read_settings(paths.corosync_conf())?)?;
    let has_nodelist = !conf.settings().nodes.is_empty();
    if found.nodes.len() < 2 && setup.quorum.expected_votes < 2 && !has_nodelist {
        log::info("corosync.conf lists no nodes, and one vote is enough: looking for others first");
        found = searching.look_around(LOOK_AROUND);
        let next = setup::parse(&conf.with_found(&found).canonical())?;
        *setup = next.of_the_node_of(setup);
        searching.in_force(Some(found.clone()));
    }
    // Also when nobody is new: this machine may have another address now. With a nodelist `is_needed` looks for the file.
    if (found.nodes.len() > 1 || has_nodelist)
        && let Err(error) = keep(paths, &found)
    {
        log::error(format!("{error:#}"));
    }
    Ok(Some(searching))
}

impl Shell {
    /// Somebody was found, or is gone by the name that it had.
    pub fn found(&mut self, found: Found) -> Option<i32> {
        match self.with_found(found) {
            Ok(corosync) => self.handle(Input::Found(Box::new(corosync?))),
            Err(error) => {
                log::error(format!("cannot use the discovered nodes: {error:#}"));
                None
            }
        }
    }

    /// This node's file with them, newer than the one in force.
    fn with_found(&self, mut found: Found) -> anyhow::Result<Option<CorosyncConf>> {
        let text = rhapsody_host::text_file::read_settings(self.paths.corosync_conf())?;
        let conf = Conf::parse(&text)?;
        if conf.searches().is_empty() {
            return Ok(None);
        }
        found.version = found.version.max((self.setup.version + 1).saturating_sub(conf.config_version()));
        let names: Vec<&str> = found.nodes.iter().map(|node| node.name.as_str()).collect();
        log::info(format!("nodes that found each other: {}", names.join(", ")));
        Ok(Some(setup::parse(&conf.with_found(&found).canonical())?.corosync()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_cluster_that_was_named_by_addresses_keeps_those_names() {
        let root = std::env::temp_dir().join(format!("rhapsody-unnamed-{}", std::process::id()));
        let paths = Paths::below(&root);
        fs::create_dir_all(paths.cib()).unwrap();
        let conf = Conf::parse("nodelist {\nnode {\nnodeid: 1\nring0_addr: 192.0.2.1\n}\n}\n").unwrap();
        assert!(is_needed(&paths, &conf), "a new node");
        fs::write(paths.cib().join("1.xml"), "").unwrap();
        assert!(!is_needed(&paths, &conf), "it has run without looking for names");
        keep(&paths, &Found::default()).unwrap();
        assert!(is_needed(&paths, &conf), "it has run with host names");
        fs::remove_dir_all(root).unwrap();
    }
}
