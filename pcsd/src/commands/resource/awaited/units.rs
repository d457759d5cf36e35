//! Checks that the systemd units of awaited resources stay up after the cluster has reported them as started.

use super::Finding;
use super::placement::Placement;
use crate::commands::Ctx;
use crate::commands::units::{stay_up, unit_of};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_ops::awaited::{Awaited, Wish};
use rhapsody_ops::resource::tree;

pub struct RunningUnit {
    /// The index of the awaited resource that it belongs to.
    awaited: usize,
    id: String,
    /// The node, and the name of the unit.
    place: (String, String),
}

pub fn running(awaited: &[Awaited], cib: &Cib) -> Vec<RunningUnit> {
    if tree::primitives(cib).into_iter().all(|primitive| unit_of(cib, primitive).is_none()) {
        return Vec::new();
    }
    let (now, mut found) = (Placement::new(cib), Vec::new());
    for (index, one) in awaited.iter().enumerate().filter(|(_, one)| one.wish != Wish::Stopped) {
        for id in now.primitives(&one.resource).into_iter().filter(|id| now.is_managed(id)) {
            let Some(unit) = tree::find(cib, &id).and_then(|primitive| unit_of(cib, primitive)) else {
                continue;
            };
            let on = |node| RunningUnit { awaited: index, id: id.clone(), place: (node, unit.to_owned()) };
            found.extend(now.healthy(&id, false).into_iter().map(on));
        }
    }
    found
}

/// Watches the units, and turns a resource's finding into a failure if its unit ends.
pub async fn watch(ctx: &Ctx, mut running: Vec<RunningUnit>, findings: &mut [Finding]) {
    running.retain(|unit| findings[unit.awaited].reason.is_none());
    let ended = stay_up::ended(ctx, running.iter().map(|unit| unit.place.clone()).collect()).await;
    for RunningUnit { awaited, id, place } in running {
        let Some(how) = ended.get(&place) else { continue };
        let (node, unit) = place;
        findings[awaited] = Finding {
            place: messages::resource_does_not_run_after_start(&id),
            reason: Some(format!("the unit {unit} {how} on {node}; see 'rhapsody resource why {id}'")),
        };
    }
}
