//! `stonith test --really`: fences a node and waits until it has rejoined.

use super::{Facts, probe, risks, sbd};
use crate::commands::Ctx;
use rhapsody_api::core::{FenceAction, Quorum};
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_conf::{Conf, TieBreaker};
use rhapsody_engine::node_state;
use rhapsody_rest::fencing::{ProbeDevices, TestedNode};
use rhapsody_rest::state::Members;
use std::time::{Duration, Instant};

const WAIT_DEFAULT_S: u64 = 600;
const WAIT_MAX_S: u64 = 86_400;
/// A node must stay online this long, because the CIB may still show its state from before the fencing.
const STABLE: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Whether the cluster keeps quorum if it loses the node `without`.
pub fn keeps_quorum(conf: &Conf, quorum: &Quorum, without: &str) -> bool {
    let Some(lost) = quorum.members.iter().find(|member| member.name == without) else {
        return quorum.quorate;
    };
    let settings = conf.settings();
    let is_member = |id: &u32| quorum.members.iter().any(|member| member.id == *id);
    let ids = settings.nodes.iter().map(|node| node.id);
    let tie_breaker = settings.quorum.auto_tie_breaker.as_ref().and_then(|rule| match rule {
        TieBreaker::Lowest => ids.min(),
        TieBreaker::Highest => ids.max(),
        TieBreaker::Nodes(ids) => ids.iter().copied().find(is_member),
    });
    let votes = quorum.total_votes.saturating_sub(lost.votes);
    let wins_tie =
        2 * votes == quorum.expected_votes && tie_breaker.is_some_and(|id| id != lost.id && is_member(&id));
    quorum.quorate && (votes >= quorum.quorum || wins_tie)
}

/// Returns the reason, if the node must not be fenced for a test.
pub fn refusal(conf: &Conf, quorum: &Quorum, node: Option<&str>) -> Option<String> {
    let Some(node) = node else { return Some("--really needs the name of the node to fence".to_owned()) };
    match quorum.members.iter().find(|member| member.name == node) {
        None => Some(format!("{node} is not an online cluster member")),
        Some(member) if member.local => Some(format!("{node} is this node; run the test on another one")),
        Some(_) => (!keeps_quorum(conf, quorum, node))
            .then(|| format!("the cluster would have no quorum without {node}")),
    }
}

/// Fences the node and waits for it to rejoin. The measured times are stored in `tested`.
pub async fn run(
    ctx: &Ctx,
    facts: &Facts,
    tested: &mut TestedNode,
    wait_s: Option<u64>,
) -> Result<(), String> {
    let (engine, node) = (ctx.app.engine(), tested.node.as_str());
    let level = tested.levels.iter().find(|level| level.works);
    let devices: Vec<_> =
        level.iter().flat_map(|level| &level.devices).filter_map(|used| facts.device(&used.device)).collect();
    let boot = boot_of(ctx, node).await;
    let before = engine.members().await.map_err(|error| error.to_string())?;
    // Check quorum again, because the earlier checks may have taken minutes.
    let quorum = engine.quorum().await.map_err(|error| error.to_string())?;
    let cancelled = || ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned());
    if let Some(reason) = refusal(&facts.conf, &quorum, Some(node)).or_else(cancelled) {
        return Err(reason);
    }

    let began = Instant::now();
    engine.fence(node.to_owned(), FenceAction::Reboot).await.map_err(|error| error.to_string())?;
    let fenced_ms = began.elapsed().as_millis() as u64;
    tested.fenced_after_ms = Some(fenced_ms);
    for device in devices.iter().filter(|device| !sbd::is_watchdog(device)) {
        let acting_ms = fenced_ms.saturating_sub(device.longest_delay_ms(node));
        // Warn if the device took more than three quarters of its timeout.
        if acting_ms > facts.timeout_ms(device) / 4 * 3 {
            ctx.warning(messages::fencing_at_risk("timeout", risks::too_short(facts, device, acting_ms)));
        }
    }

    let wait_s = wait_s.unwrap_or(WAIT_DEFAULT_S).min(WAIT_MAX_S);
    let rejoined = await_rejoin(ctx, node, &before, Duration::from_secs(wait_s)).await.ok_or_else(|| {
        format!(
            "it was fenced, but has not rejoined within {wait_s} s; check its power and its log, and that \
             the cluster starts at boot ('cluster enable')"
        )
    })?;
    tested.rejoined_after_ms = Some((rejoined - began).as_millis() as u64);
    // Rejoining does not prove a reboot: a node that learns that it was declared fenced also leaves and rejoins.
    let cuts_power = devices.iter().any(|device| !device.unfences);
    if cuts_power && boot.is_some() && boot == boot_of(ctx, node).await {
        tested.can_be_fenced = false;
        return Err("the device reported success, but the node did not reboot".to_owned());
    }
    Ok(())
}

async fn boot_of(ctx: &Ctx, node: &str) -> Option<String> {
    probe::query_member(ctx, node, ProbeDevices::default()).await?.boot
}

/// Returns when the node rejoined, once it has stayed online for [`STABLE`]. Returns `None` after the timeout.
async fn await_rejoin(ctx: &Ctx, node: &str, before: &Members, timeout: Duration) -> Option<Instant> {
    let (deadline, mut since) = (Instant::now() + timeout, None::<Instant>);
    while (since.is_some() || Instant::now() < deadline) && !ctx.reports.is_abandoned() {
        let is_back = has_rejoined(ctx, node, before).await == Some(true);
        since = is_back.then(|| since.unwrap_or_else(Instant::now));
        if since.is_some_and(|at| at.elapsed() >= STABLE) {
            return since;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    None
}

async fn has_rejoined(ctx: &Ctx, node: &str, before: &Members) -> Option<bool> {
    let current = ctx.app.engine().members().await.ok()?;
    let incarnation =
        |view: &Members| Some(view.members.iter().find(|m| m.name == node && m.online)?.incarnation);
    let is_new = match incarnation(&current)? {
        // Corosync has no incarnations.
        0 => current.view != before.view,
        new => Some(new) != incarnation(before),
    };
    let cib = Cib::parse(&ctx.app.engine().snapshot().await.ok()?.cib).ok()?;
    Some(
        is_new
            && node_state::all(&cib).any(|(name, state)| name == node && node_state::is_online(&cib, state)),
    )
}
