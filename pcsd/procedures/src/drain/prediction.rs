//! Predicts whether a node may be drained, and describes the cluster before that in the drain's record.

use super::Request;
use crate::comma_list;
use crate::gate::{self, Known, Refusal, Watch};
use crate::records::{self, DRAIN, Drain, DrainStart, Instances};
use crate::roles::Roles;
use crate::settling::recently_failed;
use crate::view::{Instance, View};
use rhapsody_readiness::{Site, leaders, outlook, text};
use rhapsody_scheduler::Cluster;
use rhapsody_status::effects;
use std::collections::{BTreeMap, BTreeSet};

/// Checks that the cluster survives without the node, and returns the drain's record, without its reason and start.
///
/// `force` accepts a node that is in standby already, a leader, and services that would stay down. It never accepts the
/// loss of quorum or of another node, or a node whose resources a standby would not stop.
pub fn check(view: &View, site: &Site, node: &str, force: bool) -> Result<Drain, Refusal> {
    if let Some(reason) = standby_obstacle(view, node) {
        return Err(Refusal::absolute(reason));
    }
    let earlier_drain = records::read::<Drain>(&view.cib, node, DRAIN);
    let is_in_standby = records::is_on(&view.cib, node, "standby");
    if is_in_standby && earlier_drain.is_none() && !force {
        let reason = format!("{node} is in standby already, and its return would end that");
        return Err(Refusal::forceable(reason));
    }
    let prediction = gate::readiness::without(view, site, node)?;
    let led = leaders::followed(&view.cib, &view.cluster).into_iter().find(|it| it.leaders.contains(node));
    if let Some(followed) = led.filter(|_| !force) {
        return Err(Refusal::forceable(format!(
            "it is the leader that {} follows; switch over first, with the program that elects the leader",
            followed.check
        )));
    }
    let lost = text::unacknowledged(&prediction);
    if !lost.is_empty() && !force {
        let reason = format!("{} would stay down ({})", comma_list(lost), text::main_causes(&prediction));
        return Err(Refusal::forceable(reason));
    }
    let cut_off = stranded_connections(view, site, node);
    if !cut_off.is_empty() && !force {
        let names = comma_list(cut_off);
        return Err(Refusal::forceable(format!("no other node can take over the connection to {names}")));
    }

    let mut clones = count_clone_instances(view, node);
    // If the node is drained again before it has returned, its return must still wait for the earlier instances.
    if let Some(earlier_drain) = earlier_drain {
        clones.extend(earlier_drain.clones);
    }
    let accepted = prediction.acknowledged.into_keys().chain(prediction.lost).chain(cut_off);
    Ok(Drain {
        // A failed drain ends the standby unless it is complete. A standby that existed before must stay, so such a
        // drain counts as complete from the start.
        complete: is_in_standby,
        down: view.down_services().into_iter().chain(accepted).collect(),
        clones,
        ..Drain::default()
    })
}

/// The services that have failed recently, and that a standby of the node does not touch. Their next failure is not the
/// drain's.
pub(crate) fn unsteady_elsewhere(view: &View, node: &str) -> BTreeSet<String> {
    let mut unsteady = recently_failed(view);
    if !unsteady.is_empty() {
        let mut drained = view.cib.clone();
        records::set(&mut drained, node, "standby", "on");
        let [before, after] = [&view.cib, &drained].map(|cib| effects::of(cib, view.now).ok());
        let is_untouched = |id: &String| {
            before
                .as_ref()
                .zip(after.as_ref())
                .is_some_and(|(before, after)| before.touched.get(id) == after.touched.get(id))
        };
        unsteady.retain(|id| !view.is_active_on(id, node) && is_untouched(id));
    }
    unsteady
}

/// The remote nodes whose connections the node holds, and which its standby would take offline.
fn stranded_connections(view: &View, site: &Site, node: &str) -> Vec<String> {
    let is_held = |it: &Instance| it.node == node && view.cluster.config[it.primitive].connects.is_some();
    let mut held: Vec<String> = view.instances().filter(is_held).map(|it| it.id.to_owned()).collect();
    if !held.is_empty() {
        let mut drained = view.cib.clone();
        records::set(&mut drained, node, "standby", "on");
        let down = View::new(outlook(&drained, site).cib, view.now).down_services();
        held.retain(|id| down.contains(id));
    }
    held
}

/// Records the services that leave the node, and the problems that the cluster has with and without it.
pub(crate) fn describe_start(view: &View, site: &Site, request: &Request, record: &Drain) -> DrainStart {
    let node = request.node.as_str();
    let mut drained = view.cib.clone();
    records::set(&mut drained, node, "standby", "on");
    // The other instances of a clone have been running all along.
    let moves = |instance: &Instance| {
        instance.node == node
            && (instance.promoted || view.cluster.config.clone_of(instance.primitive).is_none())
            && !record.down.contains(instance.id)
    };
    let moved = view.instances().filter(moves).map(|instance| instance.id.to_owned()).collect();
    DrainStart {
        is_for_reboot: request.is_for_reboot,
        force: request.force,
        known: Known::of(view, site, Some(&drained)),
        watch: Watch::new(view, moved, Some(node), request.watch_s),
        is_second_watch: false,
        homes: view.placements().into_iter().filter(|placement| placement.node == node).collect(),
        roles: Some(Roles::new(view, |instance| instance.node == node)),
    }
}

/// Returns the reason, if a standby would not stop the resources on the node.
fn standby_obstacle(view: &View, node: &str) -> Option<String> {
    let Cluster { config, observed, .. } = &view.cluster;
    let state = view.node(node)?;
    let unmanaged = state.active.iter().filter(|&&primitive| !observed[primitive].managed);
    let unmanaged: BTreeSet<&str> = unmanaged.map(|&primitive| config[primitive].name.as_str()).collect();
    if config.settings.maintenance {
        Some("the cluster is in maintenance mode".to_owned())
    } else if state.maintenance {
        Some(format!("{node} is in maintenance"))
    } else if unmanaged.is_empty() {
        None
    } else {
        Some(format!("the cluster does not manage {}", comma_list(unmanaged)))
    }
}

/// Counts the instances of each clone that runs on the node, so that its return can wait for them.
fn count_clone_instances(view: &View, node: &str) -> BTreeMap<String, Instances> {
    let instances: Vec<Instance> = view
        .instances()
        .filter(|instance| view.cluster.config.clone_of(instance.primitive).is_some())
        .collect();
    let count = |local: &Instance| {
        let siblings = || instances.iter().filter(|instance| instance.id == local.id);
        // Derive the promotion score from which a replica counts as caught up when the node returns. Agents give
        // healthy replicas similar scores, and one that lags a far lower one. So the threshold is half of the lowest
        // positive score before the drain, and at least 1.
        let lowest = siblings().map(|instance| instance.score).filter(|score| *score > 0).min();
        let score = (lowest.unwrap_or(0) / 2).max(1);
        let promotable = siblings().filter(|instance| instance.promoted || instance.score >= score).count();
        (local.id.to_owned(), Instances { running: siblings().count(), promotable, score })
    };
    instances.iter().filter(|instance| instance.node == node).map(count).collect()
}
