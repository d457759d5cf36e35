//! Generates a case: a settled cluster after one or two events.

use crate::arbitrary::Case;
use crate::cluster::{self, Cluster, FIXED_PARAMETER, NOW};
use crate::dice::Dice;
use crate::layout;
use rhapsody_transition::{Action, ActionKind};
use rhapsody_xml::Element;
use std::collections::BTreeSet;

/// An event's name, its relative frequency, and the function that applies it. That returns `None` if the event is
/// impossible in this cluster.
type Event = (&'static str, usize, fn(&mut Cluster, &Dice) -> Option<()>);

// OCF exit codes.
const SUCCESS: i32 = 0;
const ERROR: i32 = 1;
const NOT_INSTALLED: i32 = 5;
const NOT_CONFIGURED: i32 = 6;
const NOT_RUNNING: i32 = 7;
const FAILED_PROMOTED: i32 = 9;

/// How many events are drawn in search of one that is possible.
const ATTEMPTS_MAX: usize = 20;

const EVENTS: [Event; 13] = [
    ("failed monitor", 5, fail_monitor),
    ("ban", 3, |cluster, dice| add_location(cluster, dice, &busy_node(cluster, dice)?, "-INFINITY")),
    ("move", 1, |cluster, dice| add_location(cluster, dice, &dice.any(cluster.online())?, "INFINITY")),
    ("standby", 2, |cluster, dice| set_on_node(cluster, dice, "standby", "on")),
    ("maintenance", 2, maintenance),
    ("shutdown", 2, |cluster, dice| set_on_node(cluster, dice, "shutdown", &NOW.to_string())),
    ("lost node", 2, |cluster, dice| lose_node(cluster, dice).map(drop)),
    ("returning node", 2, return_node),
    ("changed parameter", 2, change_parameter),
    ("disabled", 1, disable),
    ("lost ping", 4, lose_ping),
    ("lost ticket", 4, lose_ticket),
    ("changed promotion score", 1, change_promotion_score),
];

pub fn case(seed: u64) -> Case {
    let dice = &Dice::new(seed);
    let (cib, mut features) = layout::generate(dice);
    // The promotion scores of Stateful, DRBD and PAF.
    let mut cluster = Cluster::boot(cib, dice.pick(&[["5", "10"], ["10000", "10000"], ["1000", "1001"]]));
    if dice.one_in(25) {
        features.push("first start");
    } else {
        cluster.settle();
        features.extend(apply_random_event(&mut cluster, dice));
    }
    match dice.below(6) {
        0 | 1 => features.extend(fail_action(&mut cluster, dice)),
        2 => features.extend(apply_random_event(&mut cluster, dice)),
        3 => {
            cluster.settle();
            features.extend(apply_random_event(&mut cluster, dice));
        }
        _ => {}
    }
    // Some recoveries take a second transition.
    let mut cib = cluster.cib.clone();
    if dice.one_in(3) {
        cluster.run(&cluster::transition(&cib), None);
        if cluster::transition(&cluster.cib).iter().any(|action| action.kind == ActionKind::Resource) {
            features.push("second transition");
            cib = cluster.cib;
        }
    }
    Case { cib: cib.0.to_xml(), features }
}

fn apply_random_event(cluster: &mut Cluster, dice: &Dice) -> Option<&'static str> {
    let weighted: Vec<Event> = EVENTS.iter().flat_map(|&event| vec![event; event.1]).collect();
    (0..ATTEMPTS_MAX)
        .map(|_| dice.pick(&weighted))
        .find_map(|(name, _, apply)| apply(cluster, dice).map(|()| name))
}

/// Runs the next transition with one action failing. The kind of action is chosen first, so that rare kinds fail as
/// often as probes do.
fn fail_action(cluster: &mut Cluster, dice: &Dice) -> Option<&'static str> {
    let name = |action: &Action| match action.task.as_str() {
        _ if action.kind != ActionKind::Resource => None,
        _ if action.is_probe() => Some("failed probe"),
        "start" => Some("failed start"),
        "stop" => Some("failed stop"),
        "promote" => Some("failed promote"),
        "demote" => Some("failed demote"),
        "migrate_to" => Some("failed migrate_to"),
        "migrate_from" => Some("failed migrate_from"),
        "reload" | "reload-agent" => Some("failed reload"),
        _ => None,
    };
    let actions = cluster::transition(&cluster.cib);
    let kind = dice.any(actions.iter().filter_map(name).collect::<BTreeSet<_>>())?;
    let action = dice.any(actions.iter().filter(|action| name(action) == Some(kind)))?;
    let rc = dice.pick(&[ERROR, ERROR, ERROR, ERROR, ERROR, ERROR, NOT_INSTALLED, NOT_CONFIGURED]);
    cluster.run(&actions, Some((action.id, rc)));
    Some(kind)
}

fn fail_monitor(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let monitor = dice.any(&cluster.monitors)?.clone();
    let codes = if monitor.target_rc() == SUCCESS {
        [NOT_RUNNING, NOT_RUNNING, ERROR, ERROR]
    } else {
        [NOT_RUNNING, ERROR, FAILED_PROMOTED, SUCCESS]
    };
    cluster.perform(&monitor, dice.pick(&codes));
    Some(())
}

/// Chooses a node, weighted by the number of monitors that it runs.
fn busy_node(cluster: &Cluster, dice: &Dice) -> Option<String> {
    dice.any(cluster.monitors.iter().filter_map(|monitor| monitor.node.clone()).chain(cluster.online()))
}

/// Chooses a resource that a constraint can name.
fn pick_resource(cluster: &Cluster, dice: &Dice) -> Option<Element> {
    let cib = &cluster.cib;
    let top = cib.0.children(cib.section("resources")).filter(|&e| cib.attr(e, "class") != "stonith");
    let top = dice.any(top)?;
    if cib.0.name(top) == "group" && dice.one_in(2) {
        dice.any(cib.below(top, "primitive"))
    } else {
        Some(top)
    }
}

fn add_location(cluster: &mut Cluster, dice: &Dice, node: &str, score: &str) -> Option<()> {
    let (resource, cib) = (pick_resource(cluster, dice)?, &mut cluster.cib);
    let is_promotable = cib.below(resource, "nvpair").iter().any(|&e| cib.attr(e, "name") == "promotable");
    let role = if is_promotable && !dice.one_in(3) { "Promoted" } else { "" };
    cib.constraint(
        "location",
        &[("rsc", &cib.id(resource)), ("role", role), ("node", node), ("score", score)],
    );
    Some(())
}

fn set_on_node(cluster: &mut Cluster, dice: &Dice, name: &str, value: &str) -> Option<()> {
    cluster.set_attribute(&busy_node(cluster, dice)?, name, value);
    Some(())
}

fn maintenance(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    match dice.below(4) {
        0 => cluster.cib.property("maintenance-mode", "true"),
        1 => cluster.cib.meta(resource, "maintenance", "true"),
        2 => cluster.cib.meta(resource, "is-managed", "false"),
        _ => set_on_node(cluster, dice, "maintenance", "true")?,
    }
    Some(())
}

fn lose_node(cluster: &mut Cluster, dice: &Dice) -> Option<String> {
    let node = busy_node(cluster, dice).filter(|_| cluster.online().len() > 1)?;
    cluster.lose(&node);
    Some(node)
}

fn return_node(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let node = lose_node(cluster, dice)?;
    cluster.settle();
    cluster.join(&node);
    Some(())
}

fn change_parameter(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let primitive = dice.any(cluster.cib.below(pick_resource(cluster, dice)?, "primitive"))?;
    cluster.cib.pair(primitive, "instance_attributes", dice.pick(&[FIXED_PARAMETER, "fake"]), "changed");
    Some(())
}

fn disable(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    let resource = pick_resource(cluster, dice)?;
    cluster.cib.meta(resource, "target-role", "Stopped");
    Some(())
}

fn lose_ping(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    cluster.cib.0.by_id("ping1")?;
    set_on_node(cluster, dice, "pingd", "0")
}

fn lose_ticket(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    cluster.cib.all("rsc_ticket").first()?;
    let (name, value) = dice.pick(&[("granted", "false"), ("granted", "false"), ("standby", "true")]);
    cluster.set_ticket(name, value);
    Some(())
}

fn change_promotion_score(cluster: &mut Cluster, dice: &Dice) -> Option<()> {
    cluster.cib.0.by_id("data1")?;
    set_on_node(cluster, dice, "master-data1", dice.pick(&["", "-1", "-INFINITY", "20000"]))
}
