//! `rhapsody-pcsd hold-units`: keeps a boot from starting the units that the cluster runs on one node.
//!
//! systemd queues all jobs of a boot at once. Two early units run this command, which reads the [`Configured`]
//! units, and takes their start jobs out of the queue. No condition is added, and only a file in `/run` is written. So
//! every later start works, and nothing remains to be undone when the resource, the cluster or this program is gone.

pub mod dependents;
pub mod second_copies;
mod selection;
mod unit;

use super::configured::Configured;
use anyhow::Context;
use rhapsody_engine::systemd;
use rhapsody_host::Paths;
use selection::{Reason, Selection};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use unit::{Unit, show};

/// It runs before the local mounts, and finds the CIB only on the root file system.
const EARLY_UNIT: &str = "rhapsody-hold-early.service";
/// It runs after the local mounts, and before all units with the default dependencies.
pub(super) const LATE_UNIT: &str = "rhapsody-hold.service";
const JOURNAL: &str = "/run/systemd/journal/socket";

pub fn run() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let paths = Paths::from_env();
    let (configured, reading) = Configured::newest(&paths);
    runtime
        .block_on(hold(&paths, configured))
        .and(reading)
        .context("the cluster's units may start outside the cluster")
}

async fn hold(paths: &Paths, configured: Option<Configured>) -> anyhow::Result<()> {
    let Some(configured) = configured.filter(|it| !it.single.is_empty()) else { return Ok(()) };
    // From then on, a queued start may be the cluster's or an administrator's.
    if show(["basic.target"]).await?.iter().any(|target| target.get("ActiveState") == "active") {
        return Ok(());
    }
    let selection = Selection::read(configured).await?;
    let queued = selection.held().filter(|(unit, _)| unit.get("ActiveState") == "inactive" && unit.has_job());
    let queued = BTreeMap::from_iter(queued.map(|(unit, reason)| (unit.id(), reason)));
    if queued.is_empty() {
        return Ok(());
    }
    // The stop replaces the start job. `systemctl cancel`, or a stop in another mode, would also end the jobs of all
    // that requires the unit, which can be the boot's own target.
    let mut arguments = vec!["stop", "--no-block", "--job-mode=ignore-dependencies", "--"];
    arguments.extend(queued.keys());
    systemd::systemctl(&arguments, systemd::ANSWER_TIME).await?;
    queued.iter().for_each(|(unit, reason)| tell_journal(unit, &explain(unit, *reason)));
    let waiting = selection.dependents().into_iter().filter(|it| queued.contains_key(it.unit.as_str()));
    dependents::record(paths, waiting.collect())
}

fn explain(unit: &str, reason: Reason) -> String {
    let why = match reason {
        Reason::Resource => "the cluster runs it",
        Reason::Dependent => {
            "it needs a unit that the cluster runs; it starts once that unit runs on this node"
        }
        Reason::Mount => "only units that wait for the cluster need it",
    };
    format!("{unit} does not start at this boot, because {why}")
}

/// `systemctl status` and `journalctl -u` also show the entries of root that name the unit in `OBJECT_SYSTEMD_UNIT`.
fn tell_journal(unit: &str, text: &str) {
    let entry = format!(
        "MESSAGE={text}\nPRIORITY=5\nSYSLOG_IDENTIFIER=rhapsody-hold\n\
         OBJECT_SYSTEMD_UNIT={unit}\nOBJECT_SYSTEMD_UNIT={LATE_UNIT}\n"
    );
    let send =
        |socket: UnixDatagram| socket.set_nonblocking(true).and(socket.send_to(entry.as_bytes(), JOURNAL));
    if UnixDatagram::unbound().and_then(send).is_err() {
        println!("{text}");
    }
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
    let selection = Selection::read(configured).await?;
    let held = selection.held().map(|(unit, _)| unit).filter(is_in_time);
    Ok(held.filter(|unit| selection.mounts_of(unit).iter().all(is_in_time)).flat_map(Unit::names).collect())
}
