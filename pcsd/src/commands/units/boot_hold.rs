//! `rhapsody-pcsd hold-units`: keeps a boot from starting the units that the cluster runs on one node.
//!
//! systemd queues all jobs of a boot at once. Two early units run this command, which reads the [`Configured`]
//! units, and takes their start jobs out of the queue. Nothing is written and no condition is added. So
//! every later start works, and nothing remains to be undone when the resource, the cluster or this program is gone.

use super::configured::Configured;
use crate::detectors::probes::boot::{STARTERS, property, units_in};
use anyhow::Context;
use rhapsody_agents_run::units;
use rhapsody_engine::systemd;
use rhapsody_host::Paths;
use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// It runs before the local mounts, and finds the CIB only on the root file system.
const EARLY_UNIT: &str = "rhapsody-hold-early.service";
/// It runs after the local mounts, and before all units with the default dependencies.
pub(super) const LATE_UNIT: &str = "rhapsody-hold.service";
/// The units that a unit starts.
const STARTS: [&str; 4] = ["Wants", "Requires", "BindsTo", "Upholds"];
/// The units that stop with a unit.
const STOPS: [&str; 3] = ["ConsistsOf", "BoundBy", "RequiredBy"];
/// Each start of any service pulls the units of these targets in again, so holding one would only delay it.
const BASE_TARGETS: [&str; 2] = ["sysinit.target", "local-fs.target"];
/// What sets the network up is ordered before one of these.
const NETWORK_TARGETS: [&str; 2] = ["network.target", "network-pre.target"];

/// The `systemctl show` properties of a unit.
struct Unit(String);

impl Unit {
    fn get(&self, name: &str) -> &str {
        property(&self.0, name).unwrap_or_default()
    }

    /// Its name and its aliases.
    fn names(&self) -> Vec<String> {
        units_in(&self.0, &["Names"])
    }

    fn lists(&self, properties: &[&str], units: &[&str]) -> bool {
        units_in(&self.0, properties).iter().any(|unit| units.contains(&unit.as_str()))
    }

    fn may_be_held(&self, cloned: &BTreeSet<String>) -> bool {
        !self.names().iter().any(|name| units::is_vital(name) || cloned.contains(name))
            && !self.lists(&["Before"], &NETWORK_TARGETS)
            && !self.lists(&STARTERS, &BASE_TARGETS)
    }

    /// The units that start and stop with it, and so belong to the resource, as the clusters of postgresql.service do.
    fn parts(&self) -> Vec<String> {
        let (stopped, mut started) = (units_in(&self.0, &STOPS), units_in(&self.0, &STARTS));
        started.retain(|unit| stopped.contains(unit));
        started
    }
}

impl Configured {
    async fn units_to_hold(self) -> anyhow::Result<Vec<Unit>> {
        let (mut held, mut seen, mut pending) = (Vec::new(), BTreeSet::new(), self.single);
        while !pending.is_empty() {
            let mut found = show(pending.iter().map(String::as_str)).await?;
            seen.append(&mut pending);
            found.retain(|unit| unit.may_be_held(&self.cloned));
            pending.extend(found.iter().flat_map(Unit::parts).filter(|part| !seen.contains(part)));
            held.append(&mut found);
        }
        Ok(held)
    }
}

async fn show<'a>(names: impl IntoIterator<Item = &'a str>) -> anyhow::Result<Vec<Unit>> {
    let states = ["Id", "Names", "LoadState", "ActiveState", "Job", "Before", "After"];
    let option = format!("--property={}", [&states[..], &STARTS, &STOPS, &STARTERS].concat().join(","));
    let mut arguments = vec!["show", &option, "--"];
    for name in names {
        arguments.push(name);
    }
    let output = systemd::systemctl(&arguments, systemd::ANSWER_TIME).await?;
    Ok(output.trim().split("\n\n").map(|block| Unit(block.to_owned())).collect())
}

pub fn run() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let (configured, reading) = Configured::newest(&Paths::from_env());
    runtime
        .block_on(hold(configured))
        .and(reading)
        .context("the cluster's units may start outside the cluster")
}

async fn hold(configured: Option<Configured>) -> anyhow::Result<()> {
    let Some(configured) = configured.filter(|it| !it.single.is_empty()) else { return Ok(()) };
    // From then on, a queued start may be the cluster's or an administrator's.
    if show(["basic.target"]).await?.iter().any(|target| target.get("ActiveState") == "active") {
        return Ok(());
    }
    let units = configured.units_to_hold().await?;
    let is_queued = |unit: &&Unit| unit.get("ActiveState") == "inactive" && !unit.get("Job").is_empty();
    let queued: BTreeSet<&str> = units.iter().filter(is_queued).map(|unit| unit.get("Id")).collect();
    if queued.is_empty() {
        return Ok(());
    }
    // The stop replaces the start job. `systemctl cancel`, or a stop in another mode, would also end the jobs of all
    // that requires the unit, which can be the boot's own target.
    let mut arguments = vec!["stop", "--no-block", "--job-mode=ignore-dependencies", "--"];
    arguments.extend(&queued);
    systemd::systemctl(&arguments, systemd::ANSWER_TIME).await?;
    queued
        .iter()
        .for_each(|unit| println!("{unit} does not start at this boot, because the cluster runs it"));
    Ok(())
}

/// All names of the units that the next boot is sure to hold. `single` has the units of uncloned resources, which the
/// stored configuration may still lack for a moment.
pub async fn held_units(paths: &Paths, single: Vec<String>) -> anyhow::Result<BTreeSet<String>> {
    let own = paths.clone();
    let (configured, reading) = tokio::task::spawn_blocking(move || Configured::newest(&own)).await?;
    reading?;
    let Some(mut configured) = configured else { return Ok(BTreeSet::new()) };
    configured.single.extend(single);
    let holders = show([EARLY_UNIT, LATE_UNIT]).await?;
    let runs = |name: &str| {
        let is_wanted = |unit: &Unit| unit.get("LoadState") == "loaded" && !unit.get("WantedBy").is_empty();
        holders.iter().any(|unit| unit.get("Id") == name && is_wanted(unit))
    };
    let device = |path: &Path| path.metadata().ok().map(|it| it.dev());
    let is_on_root = |path: &Path| device(path).is_none_or(|it| Some(it) == device(Path::new("/")));
    let mut later_targets = Vec::new();
    if runs(LATE_UNIT) {
        later_targets.extend(["sysinit.target", "basic.target"]);
    }
    if runs(EARLY_UNIT) && is_on_root(&paths.cib()) && is_on_root(&paths.pacemaker_cib()) {
        later_targets.extend(["local-fs-pre.target", "local-fs.target"]);
    }
    // A target starts no process itself.
    let is_in_time = |unit: &&Unit| {
        unit.lists(&["After"], &later_targets) || (runs(LATE_UNIT) && unit.get("Id").ends_with(".target"))
    };
    Ok(configured.units_to_hold().await?.iter().filter(is_in_time).flat_map(Unit::names).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_machine_needs_is_not_held_under_any_name() {
        let cloned = BTreeSet::from(["named.service".to_owned()]);
        for (properties, expected) in [
            ("Names=web.service\nWantedBy=multi-user.target\nAfter=network.target", true),
            ("Names=login.service ssh.service", false),
            ("Names=bind9.service named.service", false),
            ("Names=uplink.service\nBefore=shutdown.target network.target", false),
            ("Names=srv.mount\nRequiredBy=local-fs.target", false),
        ] {
            assert_eq!(Unit(properties.to_owned()).may_be_held(&cloned), expected, "{properties}");
        }
    }

    #[test]
    fn a_part_both_starts_and_stops_with_its_unit() {
        let unit = Unit("Wants=db@1.service dns.service\nConsistsOf=db@1.service backup.service".to_owned());
        assert_eq!(unit.parts(), ["db@1.service"]);
    }
}
