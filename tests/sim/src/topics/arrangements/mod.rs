//! Adds a group, a clone and a promotable clone with notifications, and constraints between them and other resources.

mod agent;
mod checks;
mod notifications;
mod stops;

pub use agent::apply_success;
pub(crate) use agent::replica_score;
pub(crate) use agent::{after_success, before_operation};
pub(crate) use notifications::{Notifications, on_request};
pub(crate) use stops::LastStop;

use super::Topic;
use crate::plan::Plan;
use crate::rng::Rng;
use crate::world::World;
use crate::xml;
use rhapsody_node::Operation;

const LABEL: &str = "resources in groups and clones";

pub const TOPIC: Topic = Topic { injections: &[LABEL], draw, repair: |_| {} };

/// The members of the group `g`. Each starts after the ones before it, on their node, and stops before them.
pub(crate) const GROUP: [&str; 3] = ["g1", "g2", "g3"];
/// The primitive of a clone with one instance on each node.
pub(crate) const CLONE: &str = "everywhere";
/// The primitive of the promotable clone.
pub(crate) const PROMOTABLE: &str = "database";
/// The node attribute with its promotion score.
pub(crate) const PROMOTION_SCORE: &str = "master-database";
/// The entry in `Machine::active` that marks the promoted instance.
pub(crate) const PROMOTED: &str = "database, promoted";
/// The entry that marks an instance that has crashed, until its stop.
pub(crate) const CRASHED: &str = "database, crashed";

/// The constraints that a run may get. The id of a clone is that of its primitive with `-c`.
const CONSTRAINTS: [&str; 5] = [
    r#"<rsc_order id="k1" first="everywhere-c" then="g"/>"#,
    r#"<rsc_order id="k2" first="database-c" first-action="promote" then="g"/>"#,
    r#"<rsc_colocation id="k3" rsc="g" with-rsc="database-c" with-rsc-role="Promoted" score="INFINITY"/>"#,
    r#"<rsc_order id="k4" first="g" then="r1"/>"#,
    r#"<rsc_colocation id="k5" rsc="r2" with-rsc="g" score="-20"/>"#,
];
/// For runs with slow agents: the group starts after the promotion.
pub const AFTER_PROMOTION: &str =
    "<rsc_order id='k6' first='database-c' first-action='promote' then='g' then-action='start'/>";
/// For runs with slow agents: the group starts after a plain primitive.
pub const AFTER_ANOTHER: &str = "<rsc_order id='k7' first='r3' then='g'/>";

fn draw(plan: &mut Plan, rng: &mut Rng) {
    if !rng.percent(30) {
        return;
    }
    add(plan);
    plan.constraints.extend(CONSTRAINTS.into_iter().filter(|_| rng.percent(30)));
    plan.label(LABEL);
}

/// Adds the group and the clones, without constraints.
pub fn add(plan: &mut Plan) {
    let members: String = GROUP.into_iter().map(plain_primitive).collect();
    plan.extra_resources += &format!(r#"<group id="g">{members}</group>"#);
    plan.extra_resources += &clone_of(CLONE, "", &plain_primitive(CLONE));
    plan.extra_resources += &promotable_clone();
}

/// Makes the group follow the promoted instance.
pub(crate) fn follow_primary(plan: &mut Plan) {
    plan.constraints.extend([CONSTRAINTS[1], CONSTRAINTS[2]]);
}

/// Whether the plan has the group and the clones.
pub(crate) fn is_in(plan: &Plan) -> bool {
    plan.extra_resources.contains("<group")
}

fn plain_primitive(id: &str) -> String {
    xml::dummy(id, "", &[xml::monitor_every(id, "5s"), xml::stop_within(id, "5s")].concat())
}

fn promotable_clone() -> String {
    let meta =
        ["promotable", "notify"].map(|name| xml::nvpair(&format!("{PROMOTABLE}-{name}"), name, "true"));
    let operations = [
        role_monitor("Promoted", "4s"),
        role_monitor("Unpromoted", "5s"),
        xml::stop_within(PROMOTABLE, "5s"),
    ];
    clone_of(PROMOTABLE, &meta.concat(), &xml::dummy(PROMOTABLE, "", &operations.concat()))
}

fn role_monitor(role: &str, interval: &str) -> String {
    let id = format!("{PROMOTABLE}-{role}");
    format!(r#"<op id="{id}" name="monitor" interval="{interval}" timeout="5s" role="{role}"/>"#)
}

fn clone_of(id: &str, meta: &str, primitive: &str) -> String {
    format!(r#"<clone id="{id}-c"><meta_attributes id="{id}-cm">{meta}</meta_attributes>{primitive}</clone>"#)
}

/// Whether the resource may run on several machines.
pub fn is_clone(rsc: &str) -> bool {
    rsc == CLONE || rsc == PROMOTABLE
}

/// Whether the operation may run without quorum because it starts an unpromoted instance. With
/// `no-quorum-policy=demote`, those keep running, and a failed one is recovered.
pub(crate) fn stays_unpromoted(world: &World, operation: &Operation) -> bool {
    world.plan.policy == "demote" && operation.resource.id == PROMOTABLE && operation.task == "start"
}
