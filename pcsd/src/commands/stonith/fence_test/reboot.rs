//! `stonith test --really`: fences a node and waits until it has rejoined.

use super::{Facts, probe, risks, sbd};
use crate::commands::quorum::view::QuorumView;
use crate::detectors::probes::fencings::{Seen, fence_for_test};
use crate::run::Ctx;
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_engine::node_state;
use rhapsody_fencing::devices::Device;
use rhapsody_reports::core::Quorum;
use rhapsody_requests::fencing::{ProbeDevices, TestedNode};
use rhapsody_requests::state::Members;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// How long to wait for the node to rejoin, unless the request says otherwise.
const WAIT_DEFAULT_S: u64 = 600;
const WAIT_MAX_S: u64 = 86_400;
/// A node must stay online this long, because the CIB may still show its state from before the fencing.
const STABLE_PERIOD: Duration = Duration::from_secs(2);
/// The node's pcsd may answer this much later than the node has to rejoin.
const ANSWER_MARGIN: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Whether the cluster keeps quorum if it loses the node `without`.
pub fn keeps_quorum(conf: &Conf, quorum: &Quorum, without: &str) -> bool {
    QuorumView::from(quorum).keeps_quorum(conf, &[without.to_owned()])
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
    let engine = ctx.app.engine();
    let node = tested.node.as_str();
    let devices = first_working_level(facts, tested);
    let boot_before = boot_id_of(ctx, node).await;
    let before = engine.members().await.map_err(|error| error.to_string())?;
    // Check quorum again, because the earlier checks may have taken minutes.
    let quorum = engine.quorum().await.map_err(|error| error.to_string())?;
    if let Some(reason) = refusal(&facts.conf, &quorum, Some(node)) {
        return Err(reason);
    }
    if ctx.reports.is_abandoned() {
        return Err("the command was cancelled".to_owned());
    }

    let began = Instant::now();
    let observation =
        fence_for_test(&ctx.app, node, boot_before.clone()).await.map_err(|error| error.to_string())?;
    let fenced_ms = began.elapsed().as_millis() as u64;
    tested.fenced_after_ms = Some(fenced_ms);
    warn_of_slow_devices(ctx, facts, &devices, node, fenced_ms);

    let wait_s = wait_s.unwrap_or(WAIT_DEFAULT_S).min(WAIT_MAX_S);
    let wait = Duration::from_secs(wait_s);
    let rejoin = async {
        let rejoined = await_rejoin(ctx, node, &before, wait).await.ok_or_else(|| {
            format!(
                "it was fenced, but has not rejoined within {wait_s} s; check its power and its log, and that \
                 the cluster starts at boot ('cluster enable')"
            )
        })?;
        tested.rejoined_after_ms = Some((rejoined - began).as_millis() as u64);
        Ok::<(), String>(())
    };
    // Rejoining does not prove a reboot: a node that learns that it was declared fenced also leaves and rejoins.
    let reboot = async {
        match await_observation(ctx, observation, wait + ANSWER_MARGIN).await {
            Some(Seen::KeptRunning) => {
                tested.can_be_fenced = false;
                Err("the device reported success, but the node did not reboot".to_owned())
            }
            None if boot_before.is_some() => {
                Err("its rhapsody-pcsd has not answered since, so it is unknown whether it has rebooted"
                    .to_owned())
            }
            // A node without a pcsd has had a warning, and stays untested for `cluster check`.
            _ => Ok(()),
        }
    };
    tokio::try_join!(rejoin, reboot).map(drop)
}

async fn await_observation(
    ctx: &Ctx,
    mut observation: JoinHandle<Option<Seen>>,
    timeout: Duration,
) -> Option<Seen> {
    let deadline = Instant::now() + timeout;
    while Instant::now() < deadline && !ctx.reports.is_abandoned() {
        if let Ok(seen) = tokio::time::timeout(POLL_INTERVAL, &mut observation).await {
            return seen.ok()?;
        }
    }
    None
}

/// The devices of the first fencing level that has passed the test.
fn first_working_level<'a>(facts: &'a Facts, tested: &TestedNode) -> Vec<&'a Device> {
    let Some(level) = tested.levels.iter().find(|level| level.works) else { return Vec::new() };
    level.devices.iter().filter_map(|used| facts.device(&used.device)).collect()
}

/// Warns of each device that took more than three quarters of its timeout, not counting its delay.
fn warn_of_slow_devices(ctx: &Ctx, facts: &Facts, devices: &[&Device], node: &str, fenced_ms: u64) {
    for device in devices.iter().filter(|device| !sbd::is_watchdog(device)) {
        let acting_ms = fenced_ms.saturating_sub(device.longest_delay_ms(node));
        if acting_ms > facts.timeout_ms(device) / 4 * 3 {
            let text = risks::describe_short_timeout(facts, device, acting_ms);
            ctx.warning(risks::Kind::Timeout.message(text));
        }
    }
}

/// Fetches a node's [`probe::boot_id`], with a request that queries no device.
async fn boot_id_of(ctx: &Ctx, node: &str) -> Option<String> {
    probe::query_member(ctx, node, ProbeDevices::default()).await?.boot
}

/// Returns when the node rejoined, once it has stayed online for [`STABLE_PERIOD`]. Returns `None` after the timeout.
async fn await_rejoin(ctx: &Ctx, node: &str, before: &Members, timeout: Duration) -> Option<Instant> {
    let deadline = Instant::now() + timeout;
    let mut online_since: Option<Instant> = None;
    while (online_since.is_some() || Instant::now() < deadline) && !ctx.reports.is_abandoned() {
        if has_rejoined(ctx, node, before).await {
            let since = *online_since.get_or_insert_with(Instant::now);
            if since.elapsed() >= STABLE_PERIOD {
                return Some(since);
            }
        } else {
            online_since = None;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    None
}

/// Whether the node has become a member again since the view `before`, and is online in the CIB.
async fn has_rejoined(ctx: &Ctx, node: &str, before: &Members) -> bool {
    let Ok(current) = ctx.app.engine().members().await else { return false };
    let is_new = match online_incarnation(&current, node) {
        None => return false,
        // Corosync has no incarnations.
        Some(0) => current.view != before.view,
        incarnation => incarnation != online_incarnation(before, node),
    };
    let Ok(snapshot) = ctx.app.engine().snapshot().await else { return false };
    let Ok(cib) = Cib::parse(&snapshot.cib) else { return false };
    is_new && node_state::all(&cib).any(|(name, state)| name == node && node_state::is_online(&cib, state))
}

fn online_incarnation(view: &Members, node: &str) -> Option<u64> {
    view.members.iter().find(|member| member.name == node && member.online).map(|member| member.incarnation)
}
