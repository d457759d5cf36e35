//! Selects the units that a boot holds.
//!
//! Dropping a job leaves the jobs around it queued. So a unit that requires a held one would start without it, and a
//! mount that a held one pulls in would be mounted beside the active node.

use super::dependents::Dependent;
use super::unit::{STARTS, Unit, show};
use crate::commands::units::configured::Configured;
use crate::detectors::probes::boot::STARTERS;
use indexmap::IndexSet;
use rhapsody_agents_run::units;
use std::collections::{BTreeMap, BTreeSet};

/// Each start of any service pulls the units of these targets in again, so holding one would only delay it.
const BASE_TARGETS: [&str; 2] = ["sysinit.target", "local-fs.target"];
/// What sets the network up is ordered before one of these.
const NETWORK_TARGETS: [&str; 2] = ["network.target", "network-pre.target"];
const REQUIRES: [&str; 2] = ["Requires", "BindsTo"];
const REQUIRED_BY: [&str; 2] = ["RequiredBy", "BoundBy"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reason {
    /// The cluster runs the unit, or a unit of which it is a part.
    Resource,
    /// The unit requires a held one, or is a part of one that does.
    Dependent,
    /// Only held units pull the mount in.
    Mount,
}

pub(super) struct Selection {
    /// The cluster's units and those around them, by their ids.
    known: BTreeMap<String, Unit>,
    held: BTreeMap<String, Reason>,
}

impl Selection {
    pub async fn read(configured: Configured) -> anyhow::Result<Selection> {
        let (mut known, mut seen, mut pending) = (Vec::new(), BTreeSet::new(), configured.single.clone());
        while !pending.is_empty() {
            let mut found = show(pending.iter().map(String::as_str)).await?;
            seen.append(&mut pending);
            let open = found.iter().filter(|unit| !serves_the_machine(unit));
            let around = open.flat_map(|unit| [unit.starters(), unit.parts(), unit.mounts()].concat());
            pending.extend(around.filter(|unit| !seen.contains(unit)));
            known.append(&mut found);
        }
        Ok(Selection::of(&configured, known))
    }

    fn of(configured: &Configured, units: Vec<Unit>) -> Selection {
        let known = units.into_iter().map(|unit| (unit.id().to_owned(), unit)).collect();
        let mut all = Selection { known, held: BTreeMap::new() };
        let is_among =
            |unit: &Unit, names: &BTreeSet<String>| unit.names().iter().any(|it| names.contains(it));
        let is_allowed = |unit: &Unit| !serves_the_machine(unit) && !is_among(unit, &configured.cloned);
        let own = all.known.values().filter(|unit| is_among(unit, &configured.single) && is_allowed(unit));
        all.held = own.map(|unit| (unit.id().to_owned(), Reason::Resource)).collect();
        all.extend(Reason::Resource, Unit::parts, |_, unit| is_allowed(unit));
        let dependents = |unit: &Unit| [unit.units(&REQUIRED_BY), unit.parts()].concat();
        all.extend(Reason::Dependent, dependents, |all, unit| is_allowed(unit) && all.can_wait(unit));
        all.extend(Reason::Mount, Unit::mounts, |all, unit| {
            is_allowed(unit) && all.has_only_held_starters(unit)
        });
        all
    }

    /// Adds the units that `next` gives for a held one and that pass the test, until there are no more.
    fn extend(
        &mut self,
        reason: Reason,
        next: fn(&Unit) -> Vec<String>,
        passes: impl Fn(&Selection, &Unit) -> bool,
    ) {
        loop {
            let mut found = Vec::from_iter(self.held().flat_map(|(unit, _)| next(unit)));
            found.retain(|id| {
                !self.held.contains_key(id) && self.known.get(id).is_some_and(|it| passes(self, it))
            });
            if found.is_empty() {
                return;
            }
            self.held.extend(found.into_iter().map(|id| (id, reason)));
        }
    }

    pub fn held(&self) -> impl Iterator<Item = (&Unit, Reason)> {
        self.held.iter().map(|(id, reason)| (&self.known[id], *reason))
    }

    /// The unit and all that `next` leads to, the nearest first.
    fn reach<'a>(&'a self, unit: &'a Unit, next: impl Fn(&Unit) -> Vec<String>) -> Vec<&'a Unit> {
        let (mut ids, mut done) = (IndexSet::from([unit.id()]), 0);
        while let Some(&id) = ids.get_index(done) {
            ids.extend(next(&self.known[id]).iter().filter_map(|id| self.known.get(id)).map(Unit::id));
            done += 1;
        }
        ids.into_iter().map(|id| &self.known[id]).collect()
    }

    /// The unit and the held units that these properties lead to.
    fn reach_held<'a>(&'a self, unit: &'a Unit, properties: &[&str], reasons: &[Reason]) -> Vec<&'a Unit> {
        let counts = |id: &String| self.held.get(id).is_some_and(|reason| reasons.contains(reason));
        self.reach(unit, |unit| unit.units(properties).into_iter().filter(counts).collect())
    }

    /// The held mounts that the unit pulls in, the outermost first.
    pub fn mounts_of<'a>(&'a self, unit: &'a Unit) -> Vec<&'a Unit> {
        let mut mounts = self.reach_held(unit, &STARTS, &[Reason::Mount]).split_off(1);
        mounts.sort_by_key(|mount| mount.id().len());
        mounts
    }

    /// Whether the boot and the machine can do without the unit.
    fn can_wait(&self, unit: &Unit) -> bool {
        !unit.id().ends_with(".target")
            && !unit.lists(&STARTERS, &["remote-fs.target"])
            && !self.reach(unit, Unit::starters).into_iter().any(serves_the_machine)
    }

    /// A starter that no target leads to does not start at boot.
    fn has_only_held_starters(&self, mount: &Unit) -> bool {
        let is_idle = |unit| !self.reach(unit, Unit::starters).iter().any(|it| it.id().ends_with(".target"));
        mount
            .starters()
            .iter()
            .all(|id| self.held.contains_key(id) || self.known.get(id).is_some_and(is_idle))
    }

    /// The held units that require one of the cluster's, each after those that it requires itself.
    pub fn dependents(&self) -> Vec<Dependent> {
        let describe = |unit| {
            let required = self.reach_held(unit, &REQUIRES, &[Reason::Resource, Reason::Dependent]);
            let needs = required.iter().map(|it| it.id()).filter(|id| self.held[*id] == Reason::Resource);
            let needs = BTreeSet::from_iter(needs.map(str::to_owned));
            let is_held_with = |id: &String| self.held.get(id) == Some(&Reason::Dependent);
            let with_parts = self.reach(unit, |unit| unit.parts().into_iter().filter(is_held_with).collect());
            let mounts = with_parts.iter().flat_map(|unit| self.mounts_of(unit));
            let starts = mounts.chain(with_parts.iter().copied()).map(|it| it.id().to_owned()).collect();
            (required.len(), Dependent { unit: unit.id().to_owned(), needs, starts })
        };
        let units = self.held().filter(|(_, reason)| *reason == Reason::Dependent);
        let mut all =
            Vec::from_iter(units.map(|(unit, _)| describe(unit)).filter(|(_, it)| !it.needs.is_empty()));
        all.sort_by_key(|(depth, _)| *depth);
        all.into_iter().map(|(_, dependent)| dependent).collect()
    }
}

fn serves_the_machine(unit: &Unit) -> bool {
    unit.names().iter().any(|name| units::is_vital(name))
        || unit.lists(&["Before"], &NETWORK_TARGETS)
        || unit.lists(&STARTERS, &BASE_TARGETS)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENABLED: &str = "WantedBy=multi-user.target";

    /// Each unit is its names, and then its properties after semicolons. The first is the cluster's.
    fn select(units: &[&str]) -> Selection {
        let unit = |text: &&str| {
            Unit(format!("Id={}\nNames={}", text.split([' ', ';']).next().unwrap(), text.replace(';', "\n")))
        };
        let units = Vec::from_iter(units.iter().chain(&["multi-user.target"]).map(unit));
        let (single, cloned) = ([units[0].id().to_owned()].into(), ["named.service".to_owned()].into());
        Selection::of(&Configured { single, cloned, ..Configured::default() }, units)
    }

    fn held(units: &[&str]) -> String {
        Vec::from_iter(select(units).held().map(|(unit, _)| unit.id().split('.').next().unwrap())).join(" ")
    }

    #[test]
    fn what_the_machine_needs_is_not_held_under_any_name() {
        for (unit, expected) in [
            ("web.service;WantedBy=multi-user.target;After=network.target", "web"),
            ("login.service ssh.service", ""),
            ("bind9.service named.service", ""),
            ("uplink.service;Before=shutdown.target network.target", ""),
            ("srv.mount;RequiredBy=local-fs.target", ""),
        ] {
            assert_eq!(held(&[unit]), expected, "{unit}");
        }
    }

    #[test]
    fn a_unit_that_requires_a_held_one_is_held_unless_the_boot_or_the_machine_needs_it() {
        let db = "db.service;RequiredBy=app.service app.target app.mount";
        for (others, expected) in [
            (&["app.service;BoundBy=web.service", "web.service"][..], "app db web"),
            (&["app.target"], "db"),
            (&["app.mount;RequiredBy=remote-fs.target"], "db"),
            (
                &["app.service;WantedBy=login.target", "login.target;RequiredBy=ssh.service", "ssh.service"],
                "db",
            ),
        ] {
            assert_eq!(held(&[&[db], others].concat()), expected, "{others:?}");
        }
    }

    #[test]
    fn a_mount_is_held_if_nothing_else_starts_it_at_boot() {
        let (db, backup) = ("db.service;Requires=a-b.mount", format!("backup.service;{ENABLED}"));
        let (outer, shared) =
            ("a.mount;RequiredBy=a-b.mount", "a-b.mount;RequiredBy=db.service backup.service");
        for (others, expected) in [
            (&["a-b.mount;RequiredBy=db.service;Requires=a.mount", outer][..], "a-b a db"),
            (&[shared, "backup.service"], "a-b db"),
            (&[shared, &backup], "db"),
            (&["a-b.mount;RequiredBy=db.service remote-fs.target", "remote-fs.target"], "db"),
        ] {
            assert_eq!(held(&[&[db], others].concat()), expected, "{others:?}");
        }
    }

    #[test]
    fn a_dependent_starts_after_its_requirements_and_with_its_mounts() {
        let all = select(&[
            "db.service;RequiredBy=setup.service",
            "app.service;Requires=setup.service a.mount",
            "setup.service;Requires=db.service;RequiredBy=app.service",
            "a.mount;RequiredBy=app.service",
        ]);
        let found = Vec::from_iter(
            all.dependents().iter().map(|it| format!("{:?} {}", it.needs, it.starts.join(" "))),
        );
        assert_eq!(found, [r#"{"db.service"} setup.service"#, r#"{"db.service"} a.mount app.service"#]);
    }
}
