//! Assigns each node's power check to one member, and chooses the devices for it.

use crate::fencer::Reads;
use crate::fencing::agents::Agent;
use crate::fencing::bans;
use crate::fencing::devices::{Check, Device};
use crate::fencing::topology::{Level, levels};
use crate::fencing::wire::FenceAction;
use crate::membership::view::View;
use crate::{Incarnation, NodeId};
use rhapsody_fencing::power;
use std::collections::BTreeMap;

/// The first protocol version with the power check. Older members send too few heartbeats, and would ignore the result.
const VERSION: u16 = 3;

/// A member or a detached node whose power this node checks.
pub(super) struct Watch {
    pub incarnation: Incarnation,
    /// Its fencing levels that consist of power devices, by the devices' ids.
    levels: Vec<Vec<String>>,
    pub outlets: BTreeMap<String, Outlet>,
}

/// The results of one device for one member.
pub(super) struct Outlet {
    pub device: Device,
    /// Only `list` can show that the device covers the member.
    pub needs_list: bool,
    /// Whether it reported the running member as on; `None` before the first verification.
    pub trusted: Option<bool>,
    pub verify_at: u64,
    /// The number of consecutive verifications without a result.
    pub errors: u32,
    /// The start of the last silence that it was asked about, and whether it reported `off`.
    pub last_result: Option<(u64, bool)>,
}

impl Watch {
    /// The first level in which no device has failed its verification; empty if there is none.
    pub fn level(&self) -> &[String] {
        self.levels.get(self.failed_levels()).map_or(&[], Vec::as_slice)
    }

    fn failed_levels(&self) -> usize {
        let has_failed = |id: &String| self.outlets[id].trusted == Some(false);
        self.levels.iter().take_while(|level| level.iter().any(has_failed)).count()
    }

    /// The devices that have yet to be asked about this silence. Any result but `off` ends the check.
    pub fn unqueried(&self, silence: u64) -> impl Iterator<Item = &Outlet> {
        let level = self.level().iter().map(|id| &self.outlets[id]);
        let is_open =
            level.clone().all(|o| o.trusted == Some(true) && o.last_result != Some((silence, false)));
        level.filter(move |outlet| is_open && outlet.last_result != Some((silence, true)))
    }

    pub fn is_off(&self, silence: u64) -> bool {
        let level = self.level();
        !level.is_empty() && level.iter().all(|id| self.outlets[id].last_result == Some((silence, true)))
    }

    /// The devices to verify. Later levels are not queried while an earlier one works.
    pub fn verifiable(&self) -> impl Iterator<Item = &Outlet> {
        self.levels.iter().take(self.failed_levels() + 1).flatten().map(|id| &self.outlets[id])
    }

    /// Keeps what unchanged devices have reported about the same incarnation.
    pub fn inherit(&mut self, old: Watch) {
        for (id, outlet) in old.outlets.into_iter().filter(|_| old.incarnation == self.incarnation) {
            if let Some(new) = self.outlets.get_mut(&id).filter(|new| new.device == outlet.device) {
                *new = outlet;
            }
        }
    }
}

/// This node's watches. All members derive the same assignment: a target goes to the member that would be asked first to
/// fence it. `agents` are those that report a power state.
pub(super) fn assign(cx: &Reads, view: &View, agents: &BTreeMap<String, Agent>) -> BTreeMap<NodeId, Watch> {
    if view.version < VERSION || !power::is_enabled(cx.cib(), cx.wall_s()) {
        return BTreeMap::new();
    }
    let detached = cx.status().nodes.iter().filter(|(_, state)| state.detached && !state.member);
    let mut nodes = view.members.clone();
    nodes.extend(detached.map(|(id, state)| (*id, state.incarnation)));
    let devices = cx.own_devices();
    let members = || view.members.keys().copied();
    let is_banned =
        |device: &Device, node| bans::is_banned(cx.cib(), &device.id, &cx.name(node), cx.wall_s());
    let watch = |target: NodeId| {
        let name = cx.name(target);
        let is_usable = |device: &&Device| {
            agents.contains_key(&device.agent)
                && !device.excludes(&name)
                && power::may_ask(cx.cib(), device, cx.wall_s())
                && nodes.keys().any(|node| cx.device_runs_on(&device.id, *node))
        };
        let usable_devices = |level: Level| -> Option<Vec<&Device>> {
            level
                .iter()
                .map(|member| devices.iter().find(|d| d.id == member.device).filter(is_usable))
                .collect()
        };
        let mut levels: Vec<_> = levels(cx.cib(), &devices, &name, FenceAction::Off)
            .into_iter()
            .filter_map(usable_devices)
            .collect();
        let first = *levels.first()?.first()?;
        let others = || members().filter(|node| *node != target);
        let running_on = others().find(|node| cx.device_runs_on(&first.id, *node));
        running_on
            .or_else(|| others().find(|node| !is_banned(first, *node)))
            .filter(|node| *node == cx.me())?;
        levels.retain(|level| !level.iter().any(|device| is_banned(device, cx.me())));
        let outlet = |device: &Device| Outlet {
            device: device.clone(),
            needs_list: device.check(&name, &agents[&device.agent]) == Check::List,
            trusted: None,
            verify_at: 0,
            errors: 0,
            last_result: None,
        };
        Some(Watch {
            incarnation: nodes[&target],
            outlets: levels.iter().flatten().map(|device| (device.id.clone(), outlet(device))).collect(),
            levels: levels
                .iter()
                .map(|level| level.iter().map(|device| device.id.clone()).collect())
                .collect(),
        })
    };
    nodes
        .keys()
        .filter(|node| **node != cx.me())
        .filter_map(|target| Some((*target, watch(*target)?)))
        .collect()
}
