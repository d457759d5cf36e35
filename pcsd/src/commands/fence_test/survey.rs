//! The queries of `stonith test` as evidence for `cluster check`, within a bounded time.

use super::{Facts, probe, read_cluster, risks, sbd, verdict};
use crate::commands::{Ctx, Done};
use crate::peers;
use rhapsody_readiness::{DeviceEvidence, Evidence, Finding, ResourceProblem, warning};
use rhapsody_rest::CLUSTER_CHECK_DEVICES;
use rhapsody_rest::fencing::{DeviceProbe, ProbeDevices, ProbeResult, Probed};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Fencing is several requests, so a device that needs a third of its timeout for one would not finish.
const TIMEOUT_DIVISOR: u64 = 3;
/// The time for all members together. Members that are not asked by then give no evidence.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(70);
/// The power is off after this many requests.
const REQUESTS_UNTIL_OFF: u64 = 2;

pub async fn query(ctx: &Ctx, request: ProbeDevices) -> Done<Probed> {
    probe::query_devices(ctx, request, TIMEOUT_DIVISOR).await
}

/// Adds the devices' results to the evidence. Members query one after the other, and those whose pcsd does not respond
/// are skipped.
pub async fn run(ctx: &Ctx, evidence: &mut Evidence) -> Done {
    let mut facts = read_cluster(ctx).await?;
    if !facts.options().fencing_enabled() {
        return Ok(());
    }
    let (deadline, here) = (Instant::now() + SURVEY_TIMEOUT, crate::cluster_files::own_name(&ctx.app));
    for member in facts.members.clone() {
        let request = probe::request_for(&facts, &member, &facts.nodes);
        if request.targets.is_empty() || evidence.silent.contains(&member) {
            continue;
        }
        let querying = async {
            if member == here {
                return query(ctx, request).await.ok();
            }
            let names = [member.clone()];
            let responses =
                peers::call_all(&ctx.app, &names, CLUSTER_CHECK_DEVICES, &request, &ctx.user, SURVEY_TIMEOUT);
            responses.await.into_iter().next()?.1.ok()
        };
        let Ok(response) = timeout_at(deadline, querying).await else { break };
        facts.probes.extend(response.into_iter().flat_map(|response| response.probes));
    }
    let skipped = facts.devices.iter().filter(|device| !sbd::is_watchdog(device) && !facts.may_query(device));
    let mut unknown: Vec<_> =
        skipped.map(|device| (device.id.clone(), probe::MAY_DISTURB_MONITOR.to_owned())).collect();
    facts.probes.retain(|probe| {
        let ProbeResult::Failed(reason) = &probe.result else { return true };
        let Some(cause) = reason.strip_prefix(probe::NOT_ASKED) else { return true };
        unknown.push((probe.device.clone(), cause.to_owned()));
        false
    });
    let unknown = unknown.into_iter().map(|(device, text)| (device, ResourceProblem::Unknown { text }));
    evidence.nodes.entry(here).and_modify(|local| local.resources.extend(unknown));
    let to_evidence = |probe: &DeviceProbe| DeviceEvidence {
        device: probe.device.clone(),
        target: probe.target.clone(),
        from: probe.from.clone(),
        problem: verdict::problem(&facts, probe),
        fencing_ms: probe.msgwait_s.map_or(REQUESTS_UNTIL_OFF * probe.elapsed_ms, |s| u64::from(s) * 1000),
    };
    (evidence.devices, evidence.findings) =
        (facts.probes.iter().map(to_evidence).collect(), findings(&facts));
    Ok(())
}

fn findings(facts: &Facts) -> Vec<Finding> {
    let fix = "rhapsody stonith test";
    let mut warnings: Vec<Finding> =
        risks::race(facts).map(|text| warning("fence-race", text, fix)).into_iter().collect();
    for probe in &facts.probes {
        let Some(device) = facts.device(&probe.device).filter(|device| !sbd::is_watchdog(device)) else {
            continue;
        };
        let id = &device.id;
        let too_slow = risks::timeout(facts, device, &probe.target);
        warnings.extend(too_slow.map(|text| warning(format!("fence-timeout@{id}"), text, fix)));
        if probe.result == ProbeResult::Reachable && device.unfences && facts.conf.settings().quorum.two_node
        {
            let text = format!(
                "{id} fences storage and has no status action, so in a split both nodes can run the services"
            );
            warnings.push(warning(
                format!("storage-fencing@{id}"),
                text,
                "use power fencing, or add a quorum device",
            ));
        }
    }
    warnings
}
