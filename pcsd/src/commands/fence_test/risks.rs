//! Warnings about fencing that passes the test now, but may fail when it is needed.

use super::{Facts, reboot, sbd, verdict};
use indexmap::IndexSet;
use rhapsody_api::core::Quorum;
use rhapsody_api::{Message, messages};
use rhapsody_cib::duration;
use rhapsody_fencing::devices::Device;
use rhapsody_rest::fencing::{ProbeResult, TestedNode};

/// A reboot is about this many requests to the device: status, off, status, on.
const REQUESTS_PER_REBOOT: u64 = 4;
/// A device has cut the power after this many requests.
const REQUESTS_UNTIL_OFF: u64 = 2;
/// An sbd device needs 1.2 times its `msgwait`. This is that factor, in milliseconds for each second.
const MS_PER_MSGWAIT_SECOND: u64 = 1200;
/// The seconds that a suggested `pcmk_delay_base` adds to the computed minimum.
const DELAY_MARGIN_S: u64 = 10;
/// The embedded core's time slots decide a race only with a device that is this fast.
const SLOT_MS: u64 = 1000;

/// Returns the warnings for the nodes that can be fenced, and for the cluster as a whole.
pub fn all(facts: &Facts, quorum: &Quorum, tested: &[TestedNode]) -> Vec<Message> {
    let mut risks = IndexSet::new();
    for TestedNode { node, levels, .. } in tested.iter().filter(|node| node.can_be_fenced) {
        if !reboot::keeps_quorum(&facts.conf, quorum, node) && !ignores_quorum(facts) {
            risks.insert((
                "quorum",
                format!("If {node} fails, the other nodes have no quorum and will not fence it"),
            ));
        }
        if sbd::attribute(facts, node, rhapsody_options::WITNESS_DISK_ATTRIBUTE).is_some() {
            risks.insert((
                "quorum",
                "The quorum device cannot write its disk, and may give no vote after a restart".to_owned(),
            ));
        }
        for used in levels.iter().flat_map(|level| &level.devices) {
            let (id, detail) = (&used.device, &used.detail);
            let Some(device) = facts.device(id).filter(|_| used.works) else {
                risks.insert(("device", format!("'{id}' cannot fence {node}: {detail}")));
                continue;
            };
            for probe in facts.probes_of(id, node) {
                if let Some(problem) = verdict::problem(facts, probe) {
                    risks.insert((
                        "device",
                        format!("'{id}' can fence {node} only from some nodes; {problem}"),
                    ));
                } else if probe.result == ProbeResult::Reachable {
                    risks.insert((
                        "device",
                        format!("'{id}' has no status action, so only --really can check its targets"),
                    ));
                }
            }
            let timeouts =
                timeout(facts, device, node).into_iter().chain(sbd::timeout_risk(facts, device, node));
            risks.extend(timeouts.map(|text| ("timeout", text)));
        }
    }
    risks.extend(race(facts).map(|text| ("race", text)));
    risks.into_iter().map(|(kind, text)| messages::fencing_at_risk(kind, text)).collect()
}

pub fn ignores_quorum(facts: &Facts) -> bool {
    facts.options().choice("no-quorum-policy") == "ignore"
}

/// Returns a delay that the agent applies itself, from the parameter `name`.
fn wait_ms(device: &Device, name: &str) -> u64 {
    device.param(name).and_then(duration::parse_ms).unwrap_or(0)
}

/// Returns a warning if the device is estimated to need longer than its timeout.
pub fn timeout(facts: &Facts, device: &Device, node: &str) -> Option<String> {
    let probe = facts.probes_of(&device.id, node).find(|probe| verdict::problem(facts, probe).is_none())?;
    let acting_ms = probe
        .msgwait_s
        .map_or(probe.elapsed_ms * REQUESTS_PER_REBOOT, |s| u64::from(s) * MS_PER_MSGWAIT_SECOND);
    let needed_ms =
        acting_ms.saturating_add(wait_ms(device, "delay")).saturating_add(wait_ms(device, "power_wait"));
    (needed_ms > facts.timeout_ms(device)).then(|| too_short(facts, device, needed_ms))
}

pub fn too_short(facts: &Facts, device: &Device, needed_ms: u64) -> String {
    let (needed, timeout) = (needed_ms.div_ceil(1000), facts.timeout_ms(device) / 1000);
    let (id, action) = (&device.id, facts.action());
    format!(
        "'{id}' needs about {needed} s to fence, and its timeout is {timeout} s; set pcmk_{action}_timeout={}s",
        needed * 2
    )
}

/// Returns a warning if both sides of a split can fence each other at the same time.
pub fn race(facts: &Facts) -> Option<String> {
    if !facts.options().fencing_enabled() {
        return None;
    }
    if ignores_quorum(facts) {
        return Some("With no-quorum-policy=ignore, each side of a split fences the other".to_owned());
    }
    let [a, b, ..] = &facts.nodes[..] else { return None };
    if !facts.conf.settings().quorum.two_node || priority_decides(facts) {
        return None;
    }
    let first_device =
        |node| facts.device(&facts.levels(node).first()?.first()?.device).filter(|d| !sbd::is_watchdog(d));
    let (device_a, device_b) = (first_device(a)?, first_device(b)?);
    let delays = |device: &Device, node| {
        [device.delay_ms(node, 0), device.longest_delay_ms(node)]
            .map(|ms| ms.saturating_add(wait_ms(device, "delay")))
    };
    let ([min_a, max_a], [min_b, max_b]) = (delays(device_a, a), delays(device_b, b));
    let lead_ms = min_a.saturating_sub(max_b).max(min_b.saturating_sub(max_a));
    let probes = facts.probes_of(&device_a.id, a).chain(facts.probes_of(&device_b.id, b));
    let power_off_ms = REQUESTS_UNTIL_OFF * probes.map(|probe| probe.elapsed_ms).max()?;
    let has_slots = !facts.external_daemons && [max_a, min_b, max_b] == [min_a; 3] && power_off_ms <= SLOT_MS;
    (lead_ms <= power_off_ms && !has_slots).then(|| {
        let (id, delay) = (&device_a.id, max_b.saturating_add(power_off_ms) / 1000 + DELAY_MARGIN_S);
        format!("Fence race: in a split, {a} and {b} can fence each other at the same time. Add a quorum device, or \
                 give '{id}' pcmk_delay_base={a}:{delay}s and no pcmk_delay_max")
    })
}

/// Whether `priority-fencing-delay` can decide a fence race.
fn priority_decides(facts: &Facts) -> bool {
    let cib = &facts.cib;
    facts.options().duration_ms("priority-fencing-delay") > 0
        && cib.descendants(cib.root()).any(|e| cib.attr(e, "name") == Some("priority"))
}
