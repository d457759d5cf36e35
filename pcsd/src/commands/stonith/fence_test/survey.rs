//! The queries of `stonith test` as evidence for `cluster check`, within a bounded time.

use super::{Facts, probe, read_cluster, risks, sbd, verdict};
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use rhapsody_readiness::{DeviceEvidence, Evidence, ResourceProblem};
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_requests::CLUSTER_CHECK_DEVICES;
use rhapsody_requests::fencing::{DeviceProbe, ProbeDevices, ProbeResult, Probed};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// A query gets this fraction of the device's timeout. Fencing takes several requests, so a slower device would not
/// finish.
const TIMEOUT_DIVISOR: u64 = 3;
/// The time for all members together. Members that are not asked by then give no evidence.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(70);
/// The advice for the warnings that `stonith test` explains in full.
const RUN_TEST: &str = "rhapsody stonith test";

/// Runs this node's queries for a survey.
pub async fn query(ctx: &Ctx, request: ProbeDevices) -> Done<Probed> {
    probe::query_devices(ctx, request, TIMEOUT_DIVISOR).await
}

/// Queries the fence devices from the members, and adds the results to the evidence.
pub async fn run(ctx: &Ctx, evidence: &mut Evidence) -> Done {
    let mut facts = read_cluster(ctx).await?;
    if !facts.options().fencing_enabled() {
        return Ok(());
    }
    let here = cluster_files::own_name(&ctx.app);
    query_members(ctx, &mut facts, &here, &evidence.silent).await;
    let not_queried = take_not_queried(&mut facts);
    if let Some(local) = evidence.nodes.get_mut(&here) {
        local.resources.extend(not_queried);
    }
    evidence.devices = facts.probes.iter().map(|probe| device_evidence(&facts, probe)).collect();
    evidence.findings = findings(&facts);
    Ok(())
}

/// Has one member after the other run its queries, except those whose pcsd is known to be `silent`.
async fn query_members(ctx: &Ctx, facts: &mut Facts, here: &str, silent: &[String]) {
    let deadline = Instant::now() + SURVEY_TIMEOUT;
    for member in facts.members.clone() {
        let request = probe::request_for(facts, &member, &facts.nodes);
        if request.targets.is_empty() || silent.contains(&member) {
            continue;
        }
        match timeout_at(deadline, query_member(ctx, here, &member, request)).await {
            Ok(Some(response)) => facts.probes.extend(response.probes),
            Ok(None) => {}
            Err(_elapsed) => break,
        }
    }
}

/// Returns `None` if the member fails or does not respond.
async fn query_member(ctx: &Ctx, here: &str, member: &str, request: ProbeDevices) -> Option<Probed> {
    if member == here {
        return query(ctx, request).await.ok();
    }
    let names = [member.to_owned()];
    let responses =
        peers::call_all(&ctx.app, &names, CLUSTER_CHECK_DEVICES, &request, &ctx.user, SURVEY_TIMEOUT).await;
    let (_, response) = responses.into_iter().next()?;
    response.ok()
}

/// Returns the devices that were skipped or whose query did not run, each with the reason. Such a query proves nothing,
/// so it is removed from the probes.
fn take_not_queried(facts: &mut Facts) -> Vec<(String, ResourceProblem)> {
    let skipped = facts.devices.iter().filter(|device| !sbd::is_watchdog(device) && !facts.may_query(device));
    let mut devices: Vec<_> = skipped
        .map(|device| (device.id.clone(), ResourceProblem::unknown(probe::MAY_DISTURB_MONITOR)))
        .collect();
    facts.probes.retain(|probe| {
        let Some(cause) = &probe.not_asked else { return true };
        devices.push((probe.device.clone(), ResourceProblem::unknown(cause)));
        false
    });
    devices
}

fn device_evidence(facts: &Facts, probe: &DeviceProbe) -> DeviceEvidence {
    DeviceEvidence {
        device: probe.device.clone(),
        target: probe.target.clone(),
        from: probe.from.clone(),
        problem: verdict::problem(facts, probe),
        fencing_ms: match probe.msgwait_s {
            Some(msgwait_s) => u64::from(msgwait_s) * 1000,
            None => risks::REQUESTS_UNTIL_OFF * probe.elapsed_ms,
        },
    }
}

/// Warns of a fence race, of timeouts that are too short, and of storage fencing that cannot decide a split.
fn findings(facts: &Facts) -> Vec<Condition> {
    let mut warnings = Vec::new();
    if let Some(text) = risks::race_warning(facts) {
        warnings.push(Kind::FenceRace.says(text).fix(Advice::bare(RUN_TEST)));
    }
    for probe in &facts.probes {
        let Some(device) = facts.device(&probe.device).filter(|device| !sbd::is_watchdog(device)) else {
            continue;
        };
        if let Some(text) = risks::timeout_warning(facts, device, &probe.target) {
            warnings.push(Kind::FenceTimeout.says(text).item(&device.id).fix(Advice::bare(RUN_TEST)));
        }
        let has_no_status = probe.result == ProbeResult::Reachable;
        if has_no_status && device.unfences && facts.conf.settings().quorum.two_node {
            warnings.push(storage_fencing_warning(&device.id));
        }
    }
    warnings
}

fn storage_fencing_warning(id: &str) -> Condition {
    let text = format!(
        "{id} fences storage and has no status action, so in a split both nodes can run the services"
    );
    Kind::StorageFencing.says(text).item(id).fix("use power fencing, or add a quorum device")
}
