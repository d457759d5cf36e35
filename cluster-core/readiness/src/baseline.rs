//! The state of the cluster before any failure, after its pending actions have completed.

use crate::durations::Durations;
use crate::fencing::Devices;
use crate::probes::{Obstacle, Probes};
use crate::quorum::Votes;
use crate::services::{Names, Service};
use crate::settle::{self, Broken, State};
use crate::verdict::{MONITORED_DEVICE, POWER_CHECK};
use crate::watchdogs::Watchdogs;
use crate::{Site, acknowledged};
use rhapsody_api::readiness::ResourceProblem;
use rhapsody_cib::{Cib, nvpair, sbd};
use rhapsody_fencing::{devices, power};
use rhapsody_scheduler::observe::Verdict;
use rhapsody_scheduler::simulate::Injections;
use rhapsody_scheduler::{Cluster, unpack};
use std::collections::BTreeMap;

/// The cluster that all predictions start from, and the models of its quorum, fencing and probes.
pub struct Baseline<'a> {
    pub site: &'a Site,
    /// The CIB, whose status section matches `state`.
    pub cib: Cib,
    pub state: State,
    pub services: BTreeMap<String, Service>,
    /// The cluster runs Rhapsody's embedded engine, not Pacemaker.
    pub is_embedded: bool,
    pub votes: Votes,
    pub devices: Devices,
    pub watchdogs: Watchdogs,
    pub durations: Durations,
    pub probes: Probes,
    /// Nodes that get no resources because their watchdog is not armed.
    pub held_back: Names,
    /// The reason for each acknowledged loss or finding, by id.
    pub acknowledged: BTreeMap<String, String>,
    /// One line for each thing that the check could not examine.
    pub unchecked: Vec<String>,
}

impl<'a> Baseline<'a> {
    pub fn new(cib: &Cib, site: &'a Site) -> Baseline<'a> {
        let mut cib = cib.upgraded().into_owned();
        let mut cluster = unpack(&cib, site.now);
        let mut unchecked = missing_inputs(site);
        if !cluster.observed.nodes.iter().any(|node| node.online) {
            unchecked
                .push("the state: the CIB has none, so all nodes count as online and healthy".to_owned());
            start_all_nodes(&mut cib, &cluster, site);
            cluster = unpack(&cib, site.now);
        }
        if drop_instance_numbers(&mut cib, &cluster) {
            cluster = unpack(&cib, site.now);
        }
        let state = State::new(cluster);
        let (cluster, members) = (&state.cluster, state.members());
        let is_embedded = !cluster.config.settings.remote_nodes;
        let has_watchdog_timeout =
            cluster.config.settings.fencing && sbd::watchdog_wait_ms(&cib, site.now).is_some();
        let (devices, watchdogs) =
            (Devices::new(&cib, cluster), Watchdogs::new(site, cluster, has_watchdog_timeout));
        unchecked.extend(unqueried_devices(&cib, cluster, site));
        if is_embedded && cluster.config.settings.fencing && members.len() > 1 {
            unchecked.extend(without_power_check(&cib, &members, site.now));
        }
        let is_held_back = |node: &&String| watchdogs.is_unarmed(node) && devices.waits_for(node);
        let requires_watchdog =
            is_embedded && has_watchdog_timeout && members.iter().any(|node| watchdogs.is_diskless(node));
        let held_back: Names =
            members.iter().filter(|_| requires_watchdog).filter(is_held_back).cloned().collect();
        held_back.iter().for_each(|node| set_attribute(&mut cib, node, "standby", "on"));
        let mut base = Baseline {
            site,
            is_embedded,
            votes: Votes::new(site, cluster, &members),
            durations: Durations::read(&cib, cluster),
            probes: Probes::new(&cib, cluster, site),
            acknowledged: acknowledged::all(&cib),
            services: BTreeMap::new(),
            devices,
            watchdogs,
            held_back,
            unchecked,
            state,
            cib,
        };
        let mut cib = base.cib.clone();
        base.state = settle::run(&base, &mut cib, &Broken::default(), 0);
        base.services = base.state.services(&Broken::default());
        base.cib = cib;
        base
    }

    /// Why a start of the primitive on the node would fail.
    pub fn obstacle(&self, resource: &str, node: &str) -> Option<&Obstacle> {
        self.probes.obstacle(resource, node).or(self.durations.too_slow.get(resource))
    }
}

/// An `unchecked` line for each fence device that the probes could not query.
fn unqueried_devices(cib: &Cib, cluster: &Cluster, site: &Site) -> Vec<String> {
    let nodes = || site.evidence.iter().flat_map(|evidence| evidence.nodes.values());
    let line = |id: &str| {
        let why = nodes().find_map(|node| match node.resources.get(id)? {
            ResourceProblem::Unknown { text } => Some(text),
            _ => None,
        })?;
        // Only Pacemaker's monitor can stand in for a query. The embedded engine does query devices, so a missing
        // result there indicates a problem.
        Some(match monitoring_node(cluster, id).filter(|_| cluster.config.settings.remote_nodes) {
            Some(node) => format!(
                "{MONITORED_DEVICE}the fence device {id}, and its use from other nodes than {node}, where its monitor \
                 succeeds; see 'rhapsody stonith test'"
            ),
            None => format!("the fence device {id}: {why}"),
        })
    };
    devices::elements(cib).filter_map(|device| line(cib.attr(device, "id")?)).collect()
}

/// The node on which a recurring monitor of the device succeeds.
fn monitoring_node<'a>(cluster: &'a Cluster, device: &str) -> Option<&'a str> {
    let Cluster { config, observed, .. } = cluster;
    let state = Some(&observed[config.resource_or_instance(device)?]).filter(|state| !state.failed)?;
    let mut histories = state.histories.iter().filter(|history| state.active.contains(&history.node));
    let history = histories.find(|history| {
        observed
            .records(history)
            .iter()
            .any(|record| record.result == Verdict::Done && record.interval_ms > 0)
    })?;
    Some(config[history.node].name.as_str())
}

/// The `unchecked` line for the members whose power state no fence device reports.
fn without_power_check(cib: &Cib, members: &Names, now: i64) -> Option<String> {
    let is_covered = |node: &&String| power::covers(cib, &devices::devices(cib, node, now), node, now);
    let nodes: Vec<&str> = members.iter().filter(|node| !is_covered(node)).map(String::as_str).collect();
    (!nodes.is_empty()).then(|| {
        format!(
            "{POWER_CHECK}{} in a silence: no fence device is asked, so a power cut gets the full wait",
            nodes.join(", ")
        )
    })
}

fn missing_inputs(site: &Site) -> Vec<String> {
    let mut unchecked = Vec::new();
    if site.corosync.is_none() {
        unchecked.push(
            "votes, links and the witness: without corosync.conf, each node counts as one vote; see --corosync_conf".to_owned(),
        );
    }
    match &site.evidence {
        None => unchecked.push(
            "agents, files and fence devices: the nodes were not probed; run the check on a node, as root"
                .to_owned(),
        ),
        Some(evidence) => unchecked.extend(
            evidence.silent.iter().map(|node| format!("agents and files on {node}: its pcsd did not answer")),
        ),
    }
    unchecked
}

/// Removes the instance numbers from the histories of anonymous clones. `simulate` writes them with numbers, but
/// further results are recorded without one, as on a real node. Returns whether anything changed.
fn drop_instance_numbers(cib: &mut Cib, cluster: &Cluster) -> bool {
    let (config, mut has_changed) = (&cluster.config, false);
    for primitive in config.units().filter(|&primitive| !config[primitive].unique) {
        let name = config[primitive].name.as_str();
        for history in &cluster.observed[primitive].histories {
            let has_unnumbered_id = |element| cib.attr(element, "id") == Some(name);
            let is_id_in_use = || {
                cib.parent(history.element)
                    .is_some_and(|resources| cib.children(resources).any(has_unnumbered_id))
            };
            if !has_unnumbered_id(history.element) && !is_id_in_use() {
                cib.set_attr(history.element, "id", name);
                has_changed = true;
            }
        }
    }
    has_changed
}

/// Replaces the status by one in which all nodes are online and quorate.
fn start_all_nodes(cib: &mut Cib, cluster: &Cluster, site: &Site) {
    let configured =
        cluster.config.nodes.iter().filter(|node| !node.is_remote()).map(|node| node.name.to_string());
    let listed = site.corosync.iter().flat_map(|conf| &conf.nodes).map(|peer| peer.name.clone());
    let nodes_up = configured.chain(listed).collect::<Names>().into_iter().collect();
    let status = cib.status_mut();
    let states: Vec<_> = cib.children_named(status, "node_state").collect();
    states.into_iter().for_each(|state| cib.remove(state));
    let injections = Injections { quorum: Some("1".to_owned()), nodes_up, ..Injections::default() };
    // An injection fails only for an unknown node, and `nodes_up` adds unknown nodes.
    let _ = injections.apply(cib, cluster, site.now);
}

/// Sets a transient attribute.
pub fn set_attribute(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(state) = cib.node_state(node) else { return };
    let owner =
        cib.child(state, "transient_attributes").unwrap_or_else(|| cib.append(state, "transient_attributes"));
    let set =
        cib.child(owner, "instance_attributes").unwrap_or_else(|| cib.append(owner, "instance_attributes"));
    nvpair::set(cib, set, name, value);
}
