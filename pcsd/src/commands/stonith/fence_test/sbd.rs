//! Tests of fencing by a watchdog or a shared disk. These agents always report success, so the test checks the target.

use super::{Facts, risks};
use crate::commands;
use crate::run::{Ctx, Done};
use rhapsody_cib::sbd::{self, DISKS_ATTRIBUTE, MISFIT_ATTRIBUTE};
use rhapsody_conf::Conf;
use rhapsody_engine::node_state;
use rhapsody_fencing::devices::Device;
use rhapsody_host::Paths;
use rhapsody_requests::Nothing;
use rhapsody_watchdog::disk::Disk;
use rhapsody_watchdog::sysconfig::{self, Settings};
use rhapsody_watchdog::{ATTRIBUTE, Announcement, LOST_DISKS_ATTRIBUTE, timing};
use std::collections::BTreeMap;

/// corosync-qdevice's default `timeout`.
const QDEVICE_TIMEOUT_MS: u64 = 10_000;

/// A node's armed watchdog.
pub struct Watchdog {
    pub armed: Announcement,
    /// The paths of the disks that the node can read.
    pub disks: Vec<String>,
}

pub fn is_watchdog(device: &Device) -> bool {
    device.agent == sbd::WATCHDOG_AGENT
}

/// Returns the disks of an sbd device, or `None` for another kind. The list is empty if the agent reads them from sbd's
/// configuration.
fn disks_of(device: &Device) -> Option<Vec<String>> {
    let params = device.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    Some(sbd::Device::new(&device.id, &device.agent, params)?.disks)
}

/// Returns a transient attribute of a node.
pub fn attribute<'a>(facts: &'a Facts, node: &str, name: &str) -> Option<&'a str> {
    let (_, state) = node_state::all(&facts.cib).find(|(uname, _)| *uname == node)?;
    node_state::attributes(&facts.cib, state).find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// Collects the watchdogs that the nodes have announced, or else the configuration of their running sbd daemons.
pub async fn watchdogs(ctx: &Ctx, facts: &Facts) -> Done<BTreeMap<String, Watchdog>> {
    let mut by_node: BTreeMap<String, Watchdog> = facts
        .nodes
        .iter()
        .filter_map(|node| Some((node.clone(), announced_watchdog(facts, node)?)))
        .collect();
    let is_used = facts.devices.iter().any(|device| is_watchdog(device) || sbd::is_sbd(&device.agent));
    let is_any_unknown =
        facts.members.iter().any(|node| may_run_daemon(facts, node) && !by_node.contains_key(node));
    if !is_used || !is_any_unknown {
        return Ok(by_node);
    }
    let states = commands::stonith::sbd::status(ctx, Nothing {}).await?;
    for (node, config) in commands::stonith::sbd::config(ctx, Nothing {}).await? {
        if may_run_daemon(facts, &node)
            && states.get(&node).is_some_and(|state| state.running == Some(true))
            && let Some(watchdog) = config.and_then(|config| configured_watchdog(&config, &node))
        {
            by_node.entry(node).or_insert(watchdog);
        }
    }
    Ok(by_node)
}

/// The watchdog that a node has announced in its attributes.
fn announced_watchdog(facts: &Facts, node: &str) -> Option<Watchdog> {
    let armed = Announcement::parse(attribute(facts, node, ATTRIBUTE)?)?;
    let paths = attribute(facts, node, DISKS_ATTRIBUTE).unwrap_or_default();
    let lost = attribute(facts, node, LOST_DISKS_ATTRIBUTE).unwrap_or_default();
    let disks = sysconfig::readable_disks(paths, lost, armed.disks).concat();
    Some(Watchdog { armed, disks })
}

/// The watchdog that an sbd daemon with this configuration file has armed.
fn configured_watchdog(config: &str, node: &str) -> Option<Watchdog> {
    let Settings { timeout_s, disks, slot, .. } = Settings::parse(config).ok()?;
    let armed = Announcement { timeout_s, disks: disks.len(), slot: slot.unwrap_or_else(|| node.to_owned()) };
    Some(Watchdog { armed, disks })
}

/// Whether the sbd daemon, which announces no watchdog, may be running on the node.
fn may_run_daemon(facts: &Facts, node: &str) -> bool {
    facts.external_daemons || attribute(facts, node, DISKS_ATTRIBUTE).is_some()
}

/// The longest `msgwait` in the headers of an sbd device's disks.
pub fn msgwait_s(paths: &Paths, device: &Device) -> Option<u32> {
    let mut disks = disks_of(device)?;
    if disks.is_empty() {
        disks = Settings::read(paths).ok()?.disks;
    }
    disks.iter().filter_map(|path| Some(Disk::open(path).ok()?.header().ok()?.timeouts.msgwait_s)).max()
}

fn watchdog_of<'a>(facts: &'a Facts, node: &str) -> Result<&'a Watchdog, String> {
    facts
        .watchdogs
        .get(node)
        .ok_or_else(|| format!("{node} reports no armed watchdog; see 'stonith sbd status'"))
}

/// Checks that waiting for the node's watchdog fences it. Returns the description of the result.
pub fn check_wait(facts: &Facts, node: &str) -> Result<String, String> {
    let configured_ms =
        sbd::watchdog_wait_ms(&facts.cib, facts.now).ok_or("stonith-watchdog-timeout is not set")?;
    let armed = &watchdog_of(facts, node)?.armed;
    if !armed.is_diskless() {
        return Err(format!("{node} keeps running while it can read its sbd disks"));
    }
    if facts.conf.settings().quorum.two_node || risks::ignores_quorum(facts) {
        return Err("with two_node or no-quorum-policy=ignore, both sides of a split keep running".to_owned());
    }
    let wait_ms = if !facts.external_daemons {
        // A node that is cut off may keep the quorum device's vote until its lease ends.
        let witness = facts.conf.witness();
        let lease_ms = witness.map_or(0, |witness| witness.lease_ms().max(facts.conf.settings().token_ms));
        configured_ms.max(timing::wait_ms(armed.timeout_s) + lease_ms)
    } else if configured_ms == 0 {
        // Without a positive `stonith-watchdog-timeout`, Pacemaker waits twice the watchdog's timeout.
        2 * u64::from(armed.timeout_s) * 1000
    } else {
        timing::check_wait(configured_ms, armed.timeout_s)?;
        configured_ms
    };
    Ok(format!(
        "armed with a timeout of {} s; the others wait {:.1} s",
        armed.timeout_s,
        wait_ms as f64 / 1000.0
    ))
}

/// Checks that the node reads the disks and the slot that an sbd device writes. Other devices pass.
pub fn check_disk(facts: &Facts, device: &Device, node: &str) -> Result<(), String> {
    let Some(written) = disks_of(device) else { return Ok(()) };
    let Watchdog { armed, disks } = watchdog_of(facts, node)?;
    let shared = written.iter().filter(|disk| disks.contains(disk)).count();
    if disks.is_empty() || !(written.is_empty() || armed.receives(written.len(), shared)) {
        return Err(format!("{node} does not read enough of its disks"));
    }
    let slot = super::verdict::port(device, node);
    if !armed.slot.eq_ignore_ascii_case(&slot) {
        return Err(format!("{node} reads the slot '{}', not '{slot}'; set pcmk_host_map", armed.slot));
    }
    Ok(())
}

/// Returns a warning if the node's watchdog timeout does not suit the disks' `msgwait` or the cluster's recovery time.
pub fn timeout_risk(facts: &Facts, device: &Device, node: &str) -> Option<String> {
    let timeout_s = facts.watchdogs.get(node)?.armed.timeout_s;
    let problem = if let Some(misfit) = attribute(facts, node, MISFIT_ATTRIBUTE) {
        misfit.to_owned()
    } else if is_watchdog(device) && facts.external_daemons {
        timing::check_recovery(timeout_s, facts.conf.settings().token_ms, qdevice_vote_ms(&facts.conf))
            .err()?
    } else {
        let msgwait_s = facts.probes_of(&device.id, node).find_map(|probe| probe.msgwait_s)?;
        timing::check_msgwait(msgwait_s, timeout_s).err()?
    };
    Some(format!("On {node}, {problem}"))
}

/// How long qnetd waits before it drops a silent node: 1.2 times the quorum device's `timeout`, or 0 without a device.
fn qdevice_vote_ms(conf: &Conf) -> u64 {
    let Some(device) = conf.root().sections("quorum").flat_map(|quorum| quorum.sections("device")).last()
    else {
        return 0;
    };
    let timeout_ms: u64 = device.get("timeout").and_then(|ms| ms.parse().ok()).unwrap_or(QDEVICE_TIMEOUT_MS);
    timeout_ms.saturating_mul(6) / 5
}
