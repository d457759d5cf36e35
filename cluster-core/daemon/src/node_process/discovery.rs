//! Completes a corosync.conf that lists no nodes, or lacks their names. The list begins with this machine, and
//! discovered nodes are added. It is stored, so that the next start also knows the nodes that are down.

use super::setup::{self, Setup};
use super::{LoopEvent, Shell};
use crate::links::interfaces::LocalAddress;
use crate::links::network::DiscoveryNetwork;
use crate::links::search::Discovery;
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

/// At its first start, a node that has quorum alone waits this long for others, which may be starting at the same
/// time.
const FIRST_START_WAIT: Duration = Duration::from_secs(5);

/// The nodes in the text of a corosync.conf, if they were discovered instead of configured.
pub fn discovered_nodes(text: &str) -> Option<Found> {
    Found::of(&Conf::parse(text).ok()?)
}

/// Writes the list of discovered nodes to the disk.
pub fn store(paths: &Paths, found: &Found) -> anyhow::Result<()> {
    let path = paths.found_nodes();
    files::write_whole(&path, found.to_text().as_bytes(), 0o644)
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Whether the nodes or their names have to be discovered, because corosync.conf lacks them.
///
/// There is one exception. With a nodelist that has no names, release 0.1.0 named each node by its address, and those
/// names are in the CIB. Discovery would rename the nodes, so such a cluster does without it. It is recognised by a
/// nodelist and a stored CIB, but no stored list of discovered nodes.
pub fn is_needed(paths: &Paths, conf: &Conf) -> bool {
    let is_named_by_address = || {
        !conf.values("nodelist.node.nodeid").is_empty()
            && !paths.found_nodes().exists()
            && has_stored_cib(paths)
    };
    !conf.searches().is_empty() && !is_named_by_address()
}

fn has_stored_cib(paths: &Paths) -> bool {
    let mut entries = std::fs::read_dir(paths.cib()).into_iter().flatten().flatten();
    entries.any(|entry| entry.path().extension().is_some_and(|extension| extension == "xml"))
}

/// This machine as a node, and the networks in which it looks for the others.
struct LocalNode {
    node: Node,
    networks: Vec<DiscoveryNetwork>,
}

/// Builds the initial setup from this machine and the nodes that were discovered earlier. The node's `name` defaults
/// to the host name. A stored list that cannot be parsed counts as empty, and its nodes are discovered again.
pub fn initial_setup(paths: &Paths, conf: &Conf, name: Option<&str>) -> anyhow::Result<Setup> {
    setup::refuse_errors(conf)?;
    let stored =
        files::read_optional(&paths.found_nodes()).context("cannot read the nodes that were found")?;
    let mut found =
        stored.and_then(|text| discovered_nodes(&String::from_utf8_lossy(&text))).unwrap_or_default();
    let name = name.map_or_else(setup::host_name, str::to_owned);
    let locals = interfaces::locals().context("cannot read the addresses of this machine")?;
    let nodelist = conf.settings().nodes;
    let LocalNode { node, networks } = if nodelist.is_empty() {
        identify_by_network(conf, name, &locals, &mut found)?
    } else {
        identify_by_nodelist(conf, &nodelist, name, &locals, &mut found)?
    };
    let (id, name) = (node.id, node.name.clone());
    found.stand(node);
    let setup = setup_with(conf, &found)?;
    Ok(Setup { id, name, networks, ..setup })
}

/// The settings of a corosync.conf, completed with the discovered nodes.
fn setup_with(conf: &Conf, found: &Found) -> anyhow::Result<Setup> {
    setup::parse(&conf.with_found(found).canonical())
}

/// Identifies this node by its addresses in the networks of `bindnetaddr`. Drops the nodes of other networks from
/// `found`.
fn identify_by_network(
    conf: &Conf,
    name: String,
    locals: &[LocalAddress],
    found: &mut Found,
) -> anyhow::Result<LocalNode> {
    let previous_entry = found.nodes.iter().find(|node| node.name == name);
    let networks = conf.searches().into_iter().map(|search| {
        let previous_address = previous_entry.and_then(|node| node.address(search.link)?.parse().ok());
        DiscoveryNetwork::find(search, locals, previous_address)
    });
    let networks = networks.collect::<anyhow::Result<Vec<DiscoveryNetwork>>>()?;
    found.nodes.retain(|node| networks.iter().all(|network| network.can_hold(node)));
    let id = networks.first().map_or(0, |network| conf.derived_id(network.local_address));
    let addresses =
        networks.iter().map(|network| (network.search.link, network.local_address.to_string())).collect();
    Ok(LocalNode { node: Node { id, name, addresses, votes: 1 }, networks })
}

/// Finds this node's entry in a nodelist that lacks names. Drops the nodes whose entries have changed from `found`.
fn identify_by_nodelist(
    conf: &Conf,
    nodelist: &[Node],
    name: String,
    locals: &[LocalAddress],
    found: &mut Found,
) -> anyhow::Result<LocalNode> {
    found.nodes.retain(|node| nodelist.iter().any(|entry| differs_only_in_name(entry, node)));
    let is_local = |entry: &&Node| {
        first_address(entry).is_some_and(|address| locals.iter().any(|local| local.address == address))
    };
    // The entry of the last start comes first, because its interface may not be up yet.
    let was_local = |entry: &&Node| found.nodes.iter().any(|node| node.id == entry.id && node.name == name);
    let entry = nodelist.iter().find(was_local).or_else(|| nodelist.iter().find(is_local));
    let (entry, local_address) = entry
        .and_then(|entry| Some((entry, first_address(entry)?)))
        .context("this machine is in no nodelist entry: none of the addresses is here")?;
    // An entry without a `name` is named by its address.
    let is_unnamed = entry.address(0) == Some(&entry.name);
    let name = if is_unnamed { name } else { entry.name.clone() };
    let networks =
        conf.searches().into_iter().map(|search| DiscoveryNetwork { local_address, prefix: None, search });
    Ok(LocalNode { node: Node { name, ..entry.clone() }, networks: networks.collect() })
}

fn differs_only_in_name(entry: &Node, node: &Node) -> bool {
    Node { name: node.name.clone(), ..entry.clone() } == *node
}

/// The `ring0_addr` of an entry, if it is an IPv4 address.
fn first_address(entry: &Node) -> Option<Ipv4Addr> {
    entry.address(0)?.parse().ok()
}

/// Starts the discovery of other nodes, if corosync.conf needs it. A node that would have quorum alone first waits
/// for others, and adds them to `setup`. A failure to store the list is only logged.
pub fn search(
    paths: &Paths,
    setup: &mut Setup,
    to_loop: &SyncSender<LoopEvent>,
) -> anyhow::Result<Option<Discovery>> {
    let Some(mut found) = discovered_nodes(&setup.text).filter(|_| !setup.networks.is_empty()) else {
        return Ok(None);
    };
    let to_loop = to_loop.clone();
    let discovery = Discovery::start(
        setup.id,
        &setup.cluster_name,
        Secret::new(&setup.authkey, setup.encrypted),
        setup.networks.clone(),
        found.clone(),
        move |found| drop(to_loop.try_send(LoopEvent::Found(found))),
    )?;
    let conf = Conf::parse(&rhapsody_host::text_file::read_settings(paths.corosync_conf())?)?;
    let has_nodelist = !conf.settings().nodes.is_empty();
    let has_quorum_alone = found.nodes.len() < 2 && setup.quorum.expected_votes < 2;
    if has_quorum_alone && !has_nodelist {
        log::info("corosync.conf lists no nodes, and one vote is enough: looking for others first");
        found = discovery.wait_for_other_node(FIRST_START_WAIT);
        let next = setup_with(&conf, &found)?;
        *setup = next.with_identity_of(setup);
        discovery.set_in_force(Some(found.clone()));
    }
    // The list is stored even if no node is new, because this machine's address may have changed. With a nodelist it
    // is stored even for a lone node: without the stored list, `is_needed` would take this cluster for one of release
    // 0.1.0 at the next start.
    if (found.nodes.len() > 1 || has_nodelist)
        && let Err(error) = store(paths, &found)
    {
        log::error(format!("{error:#}"));
    }
    Ok(Some(discovery))
}

impl Shell {
    /// Handles a new list of discovered nodes. Returns an exit code if this process must end.
    pub fn handle_found(&mut self, found: Found) -> Option<i32> {
        match self.corosync_conf_with(found) {
            Ok(Some(corosync)) => self.handle(Input::Found(Box::new(corosync))),
            Ok(None) => None,
            Err(error) => {
                log::error(format!("cannot use the discovered nodes: {error:#}"));
                None
            }
        }
    }

    /// This node's corosync.conf with the discovered nodes, and with a higher version than the one in force. `None` if
    /// the file no longer uses discovery.
    fn corosync_conf_with(&self, mut found: Found) -> anyhow::Result<Option<CorosyncConf>> {
        let text = rhapsody_host::text_file::read_settings(self.paths.corosync_conf())?;
        let conf = Conf::parse(&text)?;
        if conf.searches().is_empty() {
            return Ok(None);
        }
        // The version of the completed file is the `config_version` on disk plus the version of the list. The latter is
        // raised as far as necessary for that sum to exceed the version in force.
        found.version = found.version.max((self.setup.version + 1).saturating_sub(conf.config_version()));
        let names: Vec<&str> = found.nodes.iter().map(|node| node.name.as_str()).collect();
        log::info(format!("nodes that found each other: {}", names.join(", ")));
        Ok(Some(setup_with(&conf, &found)?.corosync()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn a_cluster_that_was_named_by_addresses_keeps_those_names() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        fs::create_dir_all(paths.cib()).unwrap();
        let conf = Conf::parse("nodelist {\nnode {\nnodeid: 1\nring0_addr: 192.0.2.1\n}\n}\n").unwrap();
        assert!(is_needed(&paths, &conf), "a new node");
        fs::write(paths.cib().join("1.xml"), "").unwrap();
        assert!(!is_needed(&paths, &conf), "it has run without looking for names");
        store(&paths, &Found::default()).unwrap();
        assert!(is_needed(&paths, &conf), "it has run with host names");
    }
}
