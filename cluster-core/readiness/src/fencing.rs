//! Predicts whether the remaining nodes can fence a node, and how long that takes.

use crate::baseline::Baseline;
use crate::services::Names;
use crate::settle::Broken;
use crate::text::quote;
use rhapsody_api::readiness::{DeviceEvidence, LossCause};
use rhapsody_cib::{Cib, ClusterOptions, Element, duration, sbd};
use rhapsody_fencing::agents::Agent;
use rhapsody_fencing::devices::{self, Check, Device};
use rhapsody_fencing::{FenceAction, bans, topology};
use rhapsody_scheduler::Cluster;
use rhapsody_watchdog::timing;
use std::collections::BTreeMap;

/// The enabled devices as each cluster node would run them.
pub struct Devices {
    by_node: BTreeMap<String, Vec<Device>>,
    /// Pairs of a device and a node that it is banned from.
    banned: Vec<(String, String)>,
    /// The ids of all devices, including disabled ones.
    configured: Vec<String>,
    pub action: FenceAction,
}

/// The reason why a device cannot fence, and the suggested fix.
#[derive(Clone, PartialEq, Eq)]
pub struct Problem {
    pub text: String,
    pub fix: String,
}

fn problem<T>(text: String, fix: impl Into<String>) -> Result<T, Problem> {
    Err(Problem { text, fix: fix.into() })
}

impl Devices {
    pub fn new(cib: &Cib, cluster: &Cluster) -> Devices {
        let (config, now) = (&cluster.config, cluster.now);
        let configured: Vec<String> =
            devices::elements(cib).filter_map(|e| cib.attr(e, "id").map(str::to_owned)).collect();
        let names = || config.nodes.iter().filter(|node| !node.is_remote()).map(|node| node.name.to_string());
        // The following searches run once per node, so they use a copy that has only the fencing configuration.
        let subset = fencing_subset(cib, &configured);
        let by_node = names().map(|node| (node.clone(), devices::devices(&subset, &node, now))).collect();
        let pairs = configured.iter().flat_map(|id| names().map(move |node| (id.clone(), node)));
        let banned = pairs.filter(|(id, node)| bans::is_banned(&subset, id, node, now)).collect();
        Devices { by_node, banned, configured, action: FenceAction::read(config.settings.fencing_action) }
    }

    /// The enabled devices, with the parameters that they have on an arbitrary node.
    pub fn enabled(&self) -> &[Device] {
        self.by_node.values().next().map_or(&[], Vec::as_slice)
    }

    fn device_on(&self, node: &str, id: &str) -> Option<&Device> {
        self.by_node.get(node)?.iter().find(|device| device.id == id)
    }

    /// The fencing levels for `target`. Rules can give a device a different host list on each node, so a device
    /// counts if any of its variants covers the target.
    pub fn levels(&self, cib: &Cib, target: &str) -> Vec<Vec<String>> {
        let widest = |device: &Device| {
            let mut variants = self.by_node.keys().filter_map(|node| self.device_on(node, &device.id));
            variants.find(|variant| !variant.excludes(target)).unwrap_or(device).clone()
        };
        let devices: Vec<Device> = self.enabled().iter().map(widest).collect();
        let levels = topology::levels(cib, &devices, target, self.action);
        levels.into_iter().map(|level| level.into_iter().map(|member| member.device).collect()).collect()
    }

    /// Whether the wait for a watchdog is meant to fence this node.
    pub fn waits_for(&self, node: &str) -> bool {
        self.enabled().iter().any(|device| device.agent == sbd::WATCHDOG_AGENT && !device.excludes(node))
    }
}

/// A copy without the status, and without the resources and constraints that have nothing to do with these devices.
fn fencing_subset(cib: &Cib, devices: &[String]) -> Cib {
    let mut subset = Cib::empty();
    let configuration = subset.configuration_mut();
    subset.clear(configuration);
    let is_about_devices = |e| {
        cib.descendants(e).chain([e]).any(|e| {
            cib.name(e) == "template"
                || cib.attr(e, "id").is_some_and(|id| devices.iter().any(|device| device == id))
        })
    };
    let has_references = cib
        .resources()
        .into_iter()
        .flat_map(|parent| cib.descendants(parent))
        .any(|e| cib.has_attr(e, "id-ref"));
    for section in cib.configuration().into_iter().flat_map(|parent| cib.children(parent)) {
        let copy = subset.append(configuration, cib.name(section));
        let is_needed = |e: &Element| match cib.name(section) {
            "resources" => has_references || is_about_devices(*e),
            "constraints" => cib.name(*e) == "rsc_location",
            _ => true,
        };
        for child in cib.children(section).filter(is_needed) {
            subset.copy_before(copy, None, cib, child);
        }
    }
    subset
}

/// Another node for which an agent would get the same address and port. `devices_of` gives a node's devices.
pub fn same_machine<'a>(
    device: &Device,
    node: &str,
    nodes: &'a [String],
    devices_of: impl Fn(&str) -> Vec<Device>,
) -> Option<&'a String> {
    let agent_input = |device: &Device, node: &str| {
        let mut params = device.call("status", Some(node), &Agent::default());
        params.remove("nodename");
        // Without a port, the agent selects the machine by `nodename`.
        let has_port = !matches!(device.param("pcmk_host_argument"), Some("none" | "nodename"));
        (has_port && device.check(node, &Agent::default()) == Check::Yes)
            .then(|| (device.agent.clone(), params))
    };
    let node_input = agent_input(device, node)?;
    let is_same = |other: &&String| {
        devices_of(other).iter().any(|device| agent_input(device, other).as_ref() == Some(&node_input))
    };
    nodes.iter().filter(|other| *other != node).find(is_same)
}

/// One attempt to fence a node.
pub struct Attempt<'a> {
    pub base: &'a Baseline<'a>,
    pub target: &'a str,
    /// The nodes that may run an agent.
    pub members: &'a Names,
    pub broken: &'a Broken,
}

impl Attempt<'_> {
    /// The milliseconds until the first working fencing level has succeeded, or the causes if none works.
    pub fn run(&self) -> Result<u64, Vec<LossCause>> {
        let (devices, target) = (&self.base.devices, self.target);
        let mut problems = Vec::new();
        for level in devices.levels(&self.base.cib, target).iter().filter(|level| !level.is_empty()) {
            match level.iter().map(|id| self.time_by_device(id)).sum::<Result<u64, Problem>>() {
                Ok(ms) => return Ok(ms),
                Err(problem) => problems.push(problem),
            }
        }
        if problems.is_empty() {
            problems.extend(devices.configured.iter().filter_map(|id| self.time_by_device(id).err()));
        }
        if problems.is_empty() && self.base.watchdogs.is_diskless(target) {
            problems.extend(self.time_by_watchdog().err());
        }
        if problems.is_empty() {
            let text = "there is no fence device and no watchdog".to_owned();
            problems.push(Problem {
                text,
                fix: format!("rhapsody stonith create ID AGENT pcmk_host_list={}", quote(target)),
            });
        }
        problems.dedup();
        let cause = |Problem { text, fix }| LossCause {
            resource: None,
            node: None,
            code: "fencing".to_owned(),
            text: format!("{target} cannot be fenced: {text}"),
            fix: Some(fix),
        };
        Err(problems.into_iter().map(cause).collect())
    }

    /// The milliseconds that the device `id` needs to fence the target, or the reason why it cannot.
    pub fn time_by_device(&self, id: &str) -> Result<u64, Problem> {
        let (devices, target) = (&self.base.devices, self.target);
        if self.broken.devices.contains(id) {
            return problem(format!("the fence device {id} has failed"), "rhapsody stonith level add");
        }
        let variants = self.members.iter().filter_map(|node| Some((node, devices.device_on(node, id)?)));
        let variants: Vec<(&String, &Device)> = variants.collect();
        let Some(device) = devices.enabled().iter().find(|device| device.id == id) else {
            return match devices.configured.iter().any(|configured| configured == id) {
                true => problem(
                    format!("the fence device {id} is disabled"),
                    format!("rhapsody stonith enable {id}"),
                ),
                false => problem(
                    format!("its fencing level names {id}, which does not exist"),
                    "rhapsody stonith level verify",
                ),
            };
        };
        if device.excludes(target) && variants.iter().all(|(_, device)| device.excludes(target)) {
            let name =
                if device.param("pcmk_host_list").is_some() { "pcmk_host_list" } else { "pcmk_host_map" };
            let entry =
                if name == "pcmk_host_map" { format!(";{target}:PORT") } else { format!(" {target}") };
            return problem(
                format!("it is not in the {name} of the fence device {id}"),
                format!(
                    "rhapsody stonith update {id} {name}={}",
                    quote(&format!("{}{entry}", device.param(name).unwrap_or_default()))
                ),
            );
        }
        if device.agent == sbd::WATCHDOG_AGENT {
            return self.time_by_watchdog();
        }
        let is_allowed = |node: &str| !devices.banned.iter().any(|(device, at)| device == id && at == node);
        let delegates: Vec<&String> = variants
            .iter()
            .filter(|(node, variant)| is_allowed(node) && !variant.excludes(target))
            .map(|(node, _)| *node)
            .collect();
        if delegates.is_empty() {
            return problem(
                format!("the fence device {id} is banned from all remaining nodes"),
                format!("remove a ban that 'rhapsody constraint ref {id}' lists"),
            );
        }
        let configured_delays_ms =
            ["delay", "power_wait"].iter().filter_map(|name| duration::parse_ms(device.param(name)?));
        let (pill_ms, probed_ms) = (self.time_by_pill(device)?, self.time_by_probe_results(id, &delegates)?);
        let (agent_ms, action) =
            (configured_delays_ms.fold(probed_ms, u64::saturating_add), devices.action.as_str());
        let timeout_ms =
            device.timeout_ms(action, self.base.state.cluster.config.settings.fencing_timeout_ms);
        if timeout_ms > 0 && agent_ms > timeout_ms {
            let (needed_s, timeout_s) = (agent_ms.div_ceil(1000), timeout_ms / 1000);
            return problem(
                format!("the fence device {id} needs {needed_s} s, and its timeout is {timeout_s} s"),
                format!("rhapsody stonith update {id} pcmk_{action}_timeout={}s", needed_s.saturating_mul(2)),
            );
        }
        Ok(device.longest_delay_ms(target).saturating_add(agent_ms.max(pill_ms)))
    }

    /// The time that a device needs according to the probes. The device counts as failing if a delegate found a
    /// problem, no delegate found it working, and all delegates responded.
    fn time_by_probe_results(&self, id: &str, delegates: &[&String]) -> Result<u64, Problem> {
        let base = self.base;
        let is_relevant = |result: &&DeviceEvidence| {
            result.device == id && result.target == self.target && delegates.contains(&&result.from)
        };
        let evidence = base.site.evidence.iter().filter(|_| base.probes.current.contains(id));
        let results: Vec<&DeviceEvidence> =
            evidence.flat_map(|evidence| &evidence.devices).filter(is_relevant).collect();
        if let Some(result) = results.iter().find(|result| result.problem.is_none()) {
            return Ok(result.fencing_ms);
        }
        match results.first().and_then(|result| result.problem.as_ref()) {
            Some(why) if !delegates.iter().any(|node| base.site.is_silent(node)) => problem(
                format!("the fence device {id} fails: {why}"),
                format!("rhapsody stonith test {}", quote(self.target)),
            ),
            _ => Ok(base.durations.longest_ms(id, "start")),
        }
    }

    fn unarmed<T>(&self) -> Result<T, Problem> {
        problem("its watchdog is not armed".to_owned(), "rhapsody stonith sbd enable")
    }

    /// The milliseconds until the target's watchdog is known to have reset it, or the reason why it would not.
    fn time_by_watchdog(&self) -> Result<u64, Problem> {
        let base = self.base;
        let Some(configured_ms) = sbd::watchdog_wait_ms(&base.cib, base.site.now) else {
            let fix = "rhapsody property set stonith-watchdog-timeout=-1";
            return problem("stonith-watchdog-timeout is not set".to_owned(), fix);
        };
        let Some(watchdog) = base.watchdogs.get(self.target) else {
            return if base.watchdogs.is_unarmed(self.target) { self.unarmed() } else { Ok(configured_ms) };
        };
        let timeout_s = watchdog.armed.timeout_s;
        if !base.is_embedded {
            return Ok(if configured_ms > 0 { configured_ms } else { timing::msgwait_ms(timeout_s) });
        }
        if !watchdog.armed.is_diskless() {
            let text = "its watchdog is fed while it can read its sbd disks".to_owned();
            return problem(text, "rhapsody stonith create ID fence_sbd devices=DISK");
        }
        let ignores_quorum =
            ClusterOptions::at(&base.cib, base.site.now).choice("no-quorum-policy") == "ignore";
        if ignores_quorum || (base.site.corosync.is_some() && base.votes.options().is_two_node()) {
            let text = "a watchdog does not fence with two_node or no-quorum-policy=ignore".to_owned();
            return problem(text, "rhapsody quorum device add model net host=HOST algorithm=ffsplit");
        }
        let lease_ms =
            base.votes.witness().map_or(0, |witness| witness.lease_ms.max(base.votes.corosync().token_ms));
        Ok(configured_ms.max(timing::wait_ms(timeout_s) + lease_ms))
    }

    /// The wait for an sbd poison pill to take effect; 0 for other devices.
    fn time_by_pill(&self, device: &Device) -> Result<u64, Problem> {
        let parameters = device.params.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let Some(sbd::Device { disks, .. }) = sbd::Device::new(&device.id, &device.agent, parameters) else {
            return Ok(0);
        };
        let Some(watchdog) = self.base.watchdogs.get(self.target) else {
            return if self.base.watchdogs.is_unarmed(self.target) { self.unarmed() } else { Ok(0) };
        };
        let (armed, failed) = (&watchdog.armed, &self.broken.disks);
        let disk_count = if disks.is_empty() { armed.disks } else { disks.len() };
        let usable_disks = |node: &str| {
            let watchdog = self.base.watchdogs.get(node)?;
            let is_usable = |disk: &&String| watchdog.disks.contains(disk) && !failed.contains(*disk);
            Some(if disks.is_empty() {
                watchdog.readable_disks(failed)
            } else {
                disks.iter().filter(is_usable).count()
            })
        };
        let can_write = |node: &String| {
            usable_disks(node).is_none_or(|count| count >= rhapsody_watchdog::majority(disk_count))
        };
        if armed.is_diskless() || !self.members.iter().any(can_write) {
            let text = format!("too few sbd disks of the fence device {} can be used", device.id);
            return problem(text, "rhapsody stonith sbd status --full");
        }
        let slot = device.call("status", Some(self.target), &Agent::default());
        if let Some(slot) =
            slot.get("plug").or(slot.get("port")).filter(|slot| !armed.slot.eq_ignore_ascii_case(slot))
        {
            // The suggested map must keep the entries of the other nodes.
            let entries = device.param("pcmk_host_map").unwrap_or_default().split([';', ' ', '\t']);
            let is_other = |entry: &&str| {
                entry.split([':', '=']).next().is_some_and(|host| !["", self.target].contains(&host))
            };
            let target_entry = format!("{}:{}", self.target, armed.slot);
            let map = entries.filter(is_other).chain([target_entry.as_str()]).collect::<Vec<_>>().join(";");
            return problem(
                format!("it reads the sbd slot '{}', and {} writes to '{slot}'", armed.slot, device.id),
                format!("rhapsody stonith update {} pcmk_host_map={}", device.id, quote(&map)),
            );
        }
        Ok(match self.base.is_embedded {
            true => timing::pill_wait_ms(armed.timeout_s),
            false => timing::msgwait_ms(armed.timeout_s),
        })
    }
}
