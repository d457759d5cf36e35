//! Checks that the systemd units of awaited resources stay up after the cluster has reported them as started.

use super::Finding;
use super::placement::Placement;
use crate::commands::resource::Roles;
use crate::commands::units::stay_up::{self, UnitOnNode};
use crate::commands::units::unit_of;
use crate::run::Ctx;
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::{Awaited, Wish};
use rhapsody_ops::resource::tree;
use rhapsody_reports::messages;

/// A systemd unit that the cluster reports as running on one node.
pub struct RunningUnit {
    /// The index of the awaited resource that the unit belongs to, which is also that of its finding.
    finding_index: usize,
    primitive_id: String,
    node: String,
    unit: String,
}

/// Lists the running units of the managed primitives of those awaited resources that should run.
pub fn running(awaited: &[Awaited], cib: &Cib) -> Vec<RunningUnit> {
    if tree::primitives(cib).into_iter().all(|primitive| unit_of(cib, primitive).is_none()) {
        return Vec::new();
    }
    let placement = Placement::new(cib);
    let mut units = Vec::new();
    for (finding_index, Awaited { resource, wish }) in awaited.iter().enumerate() {
        if *wish == Wish::Stopped {
            continue;
        }
        for id in placement.primitives(resource).into_iter().filter(|id| placement.is_managed(id)) {
            let Some(unit) = tree::find(cib, &id).and_then(|primitive| unit_of(cib, primitive)) else {
                continue;
            };
            for node in placement.healthy(&id, Roles::Any) {
                units.push(RunningUnit {
                    finding_index,
                    primitive_id: id.clone(),
                    node,
                    unit: unit.to_owned(),
                });
            }
        }
    }
    units
}

/// Watches the units, and turns a resource's finding into a failure if its unit ends.
pub async fn watch(ctx: &Ctx, mut running: Vec<RunningUnit>, findings: &mut [Finding]) {
    running.retain(|unit| findings[unit.finding_index].reason.is_none());
    let watched = running
        .iter()
        .map(|RunningUnit { node, unit, .. }| UnitOnNode { node: node.clone(), unit: unit.clone() })
        .collect();
    let ended = stay_up::watch(ctx, watched).await;
    for RunningUnit { finding_index, primitive_id: id, node, unit } in running {
        let key = UnitOnNode { node: node.clone(), unit: unit.clone() };
        let Some(how_it_ended) = ended.get(&key) else { continue };
        let reason = format!("the unit {unit} {how_it_ended} on {node}; see 'rhapsody resource why {id}'");
        findings[finding_index] =
            Finding { location: messages::resource_does_not_run_after_start(&id), reason: Some(reason) };
    }
}
