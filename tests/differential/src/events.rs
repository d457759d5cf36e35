//! Generates a case: a settled cluster after one or two events. A value that is repeated in a list of choices is that
//! much more likely.

use crate::arbitrary::Case;
use crate::cluster::{self, Cluster, FIXED_PARAMETER, Failure, NOW, PromotionScores};
use crate::dice::Dice;
use crate::layout;
use rhapsody_transition::{Action, ActionKind};
use rhapsody_xml::Element;
use std::collections::BTreeSet;

// OCF exit codes.
const SUCCESS: i32 = 0;
const ERROR: i32 = 1;
const NOT_INSTALLED: i32 = 5;
const NOT_CONFIGURED: i32 = 6;
const NOT_RUNNING: i32 = 7;
const FAILED_PROMOTED: i32 = 9;

/// The promotion scores of Stateful, DRBD and PAF.
const PROMOTION_SCORES: [PromotionScores; 3] = [
    PromotionScores { unpromoted: "5", promoted: "10" },
    PromotionScores { unpromoted: "10000", promoted: "10000" },
    PromotionScores { unpromoted: "1000", promoted: "1001" },
];

/// The ids that `layout` gives to the first ping primitive, and to the first promotable one.
const PING_PRIMITIVE: &str = "ping1";
const PROMOTABLE_PRIMITIVE: &str = "data1";

/// How many events are drawn in search of one that is possible.
const ATTEMPTS_MAX: usize = 20;

#[derive(Clone, Copy)]
struct Event {
    name: &'static str,
    /// The relative frequency.
    weight: usize,
    /// Returns `None` if the event is impossible in this cluster.
    apply: fn(&mut Cluster, &Dice) -> Option<()>,
}

const EVENTS: [Event; 13] = [
    Event { name: "failed monitor", weight: 5, apply: fail_monitor },
    Event { name: "ban", weight: 3, apply: ban_resource },
    Event { name: "move", weight: 1, apply: move_resource },
    Event { name: "standby", weight: 2, apply: enter_standby },
    Event { name: "maintenance", weight: 2, apply: enter_maintenance },
    Event { name: "shutdown", weight: 2, apply: request_shutdown },
    Event { name: "lost node", weight: 2, apply: |cluster, dice| lose_node(cluster, dice).map(drop) },
    Event { name: "returning node", weight: 2, apply: return_node },
    Event { name: "changed parameter", weight: 2, apply: change_parameter },
    Event { name: "disabled", weight: 1, apply: disable_resource },
    Event { name: "lost ping", weight: 4, apply: lose_ping },
    Event { name: "lost ticket", weight: 4, apply: lose_ticket },
    Event { name: "changed promotion score", weight: 1, apply: change_promotion_score },
];

pub fn case(seed: u64) -> Case {
    let dice = &Dice::new(seed);
    let (cib, mut features) = layout::generate(dice);
    let mut cluster = Cluster::boot(cib, dice.pick(&PROMOTION_SCORES));
    if dice.one_in(25) {
        features.push("first start");
    } else {
        cluster.settle();
        features.extend(apply_random_event(&mut cluster, dice));
    }
    features.extend(apply_second_event(&mut cluster, dice));
    // Some recoveries take two transitions. To test the second, a third of the cases run the first one here. They use
    // the resulting CIB only if a resource still needs an action, and otherwise the CIB from before.
    let mut cib = cluster.cib.clone();
    if dice.one_in(3) {
        cluster.run(&cluster::transition(&cib), None);
        if cluster::transition(&cluster.cib).iter().any(|action| action.kind == ActionKind::Resource) {
            features.push("second transition");
            cib = cluster.cib;
        }
    }
    Case { cib: cib.doc.to_xml(), features }
}

/// Disturbs the cluster's response to the first event in one of three ways: an action of that transition fails, a second
/// event occurs before it runs, or one occurs after the cluster has settled. A third of the cases are left alone.
/// Returns the name of the event, if there was one.
fn apply_second_event(cluster: &mut Cluster, dice: &Dice) -> Option<&'static str> {
    match dice.below(6) {
        0 | 1 => fail_action(cluster, dice),
        2 => apply_random_event(cluster, dice),
        3 => {
            cluster.settle();
            apply_random_event(cluster, dice)
        }
        _ => None,
    }
}

/// Returns the name of the event, or `None` if no possible one was drawn.
fn apply_random_event(cluster: &mut Cluster, dice: &Dice) -> Option<&'static str> {
    let weighted: Vec<Event> = EVENTS.iter().flat_map(|&event| vec![event; event.weight]).collect();
    for _ in 0..ATTEMPTS_MAX {
        let event = dice.pick(&weighted);
        if (event.apply)(cluster, dice).is_some() {
            return Some(event.name);
        }
    }
    None
}

/// Runs the next transition with one action failing. The kind of action is chosen first, so that rare kinds fail as
/// often as probes do.
fn fail_action(cluster: &mut Cluster, dice: &Dice) -> Option<&'static str> {
    let actions = cluster::transition(&cluster.cib);
    let name = dice.try_pick(actions.iter().filter_map(failure_name).collect::<BTreeSet<_>>())?;
    let action = dice.try_pick(actions.iter().filter(|action| failure_name(action) == Some(name)))?;
    let rc = dice.pick(&[ERROR, ERROR, ERROR, ERROR, ERROR, ERROR, NOT_INSTALLED, NOT_CONFIGURED]);
    cluster.run(&actions, Some(Failure { action: action.id, rc }));
    Some(name)
}

/// The name of the event in which `action` fails, or `None` if `fail_action` leaves such actions alone.
fn failure_name(action: &Action) -> Option<&'static str> {
    if action.kind != ActionKind::Resource {
        return None;
    }
    if action.is_probe() {
        return Some("failed probe");
    }
    match action.task.as_str() {
        "start" => Some("failed start"),
        "stop" => Some("failed stop"),
        "promote" => Some("failed promote"),
        "demote" => Some("failed demote"),
        "migrate_to" => Some("failed migrate_to"),
        "migrate_from" => Some("failed migrate_from"),
        "reload" | "reload-agent" => Some("failed reload"),
        _ => None,
    }
}

fn fail_monitor(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let monitor = dice.try_pick(&cluster.monitors)?.clone();
    let codes = if monitor.target_rc() == SUCCESS {
        [NOT_RUNNING, NOT_RUNNING, ERROR, ERROR]
    } else {
        // For the monitor of a promoted instance, `SUCCESS` means that it is no longer promoted.
        [NOT_RUNNING, ERROR, FAILED_PROMOTED, SUCCESS]
    };
    cluster.perform(&monitor, dice.pick(&codes));
    Some(())
}

fn ban_resource(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let node = pick_busy_node(cluster, dice)?;
    add_location(cluster, dice, &node, "-INFINITY")
}

fn move_resource(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let node = dice.try_pick(cluster.online_nodes())?;
    add_location(cluster, dice, &node, "INFINITY")
}

fn enter_standby(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    set_on_busy_node(cluster, dice, "standby", "on")
}

fn enter_maintenance(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    match dice.below(4) {
        0 => cluster.cib.set_property("maintenance-mode", "true"),
        1 => cluster.cib.set_meta(resource, "maintenance", "true"),
        2 => cluster.cib.set_meta(resource, "is-managed", "false"),
        _ => set_on_busy_node(cluster, dice, "maintenance", "true")?,
    }
    Some(())
}

fn request_shutdown(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    set_on_busy_node(cluster, dice, "shutdown", &NOW.to_string())
}

/// Returns the lost node. The last node that is online is never lost.
fn lose_node(cluster: &mut Cluster, dice: &Dice) -> Option<String> {
    let node = pick_busy_node(cluster, dice).filter(|_| cluster.online_nodes().len() > 1)?;
    cluster.lose(&node);
    Some(node)
}

fn return_node(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let node = lose_node(cluster, dice)?;
    cluster.settle();
    cluster.join(&node);
    Some(())
}

/// Changes either the parameter that needs a restart, or one that can be reloaded.
fn change_parameter(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    let primitive = dice.try_pick(cluster.cib.elements_in(resource, "primitive"))?;
    cluster.cib.set_pair(primitive, "instance_attributes", dice.pick(&[FIXED_PARAMETER, "fake"]), "changed");
    Some(())
}

fn disable_resource(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    cluster.cib.set_meta(resource, "target-role", "Stopped");
    Some(())
}

fn lose_ping(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    cluster.cib.doc.by_id(PING_PRIMITIVE)?;
    set_on_busy_node(cluster, dice, "pingd", "0")
}

fn lose_ticket(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    if cluster.cib.elements("rsc_ticket").is_empty() {
        return None;
    }
    let (name, value) = dice.pick(&[("granted", "false"), ("granted", "false"), ("standby", "true")]);
    cluster.set_ticket(name, value);
    Some(())
}

fn change_promotion_score(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    cluster.cib.doc.by_id(PROMOTABLE_PRIMITIVE)?;
    let score = dice.pick(&["", "-1", "-INFINITY", "20000"]);
    set_on_busy_node(cluster, dice, &format!("master-{PROMOTABLE_PRIMITIVE}"), score)
}

/// Adds a location for a random resource. That of a promotable clone is mostly for its promoted role.
fn add_location(cluster: &mut Cluster, dice: &Dice, node: &str, score: &str) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    let cib = &mut cluster.cib;
    let is_promotable =
        cib.elements_in(resource, "nvpair").iter().any(|&pair| cib.attr(pair, "name") == "promotable");
    let role = if is_promotable && !dice.one_in(3) { "Promoted" } else { "" };
    let id = cib.id(resource);
    cib.add_constraint("location", &[("rsc", &id), ("role", role), ("node", node), ("score", score)]);
    Some(())
}

fn set_on_busy_node(cluster: &mut Cluster, dice: &Dice, name: &str, value: &str) -> Option<()> {
    let node = pick_busy_node(cluster, dice)?;
    cluster.set_attribute(&node, name, value);
    Some(())
}

/// Chooses a node, weighted by the number of monitors that it runs.
fn pick_busy_node(cluster: &Cluster, dice: &Dice) -> Option<String> {
    let monitor_nodes = cluster.monitors.iter().filter_map(|monitor| monitor.node.clone());
    dice.try_pick(monitor_nodes.chain(cluster.online_nodes()))
}

/// Chooses a resource that a constraint can name: a top-level one other than the fence device, or a group's member.
fn pick_resource(cluster: &Cluster, dice: &Dice) -> Option<Element> {
    let cib = &cluster.cib;
    let top_level = cib.doc.children(cib.section("resources"));
    let resource = dice.try_pick(top_level.filter(|&resource| cib.attr(resource, "class") != "stonith"))?;
    if cib.doc.name(resource) == "group" && dice.one_in(2) {
        dice.try_pick(cib.elements_in(resource, "primitive"))
    } else {
        Some(resource)
    }
}
