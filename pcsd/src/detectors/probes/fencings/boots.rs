//! Asks a node whether it has booted. Only its answers count, because a silent node may be off or slow.

use crate::commands::stonith::fence_test::probe::boot_id;
use crate::peers;
use crate::run::Ctx;
use rhapsody_host::{Paths, Process};
use rhapsody_requests::readiness::NodeFencings;
use rhapsody_requests::{CLUSTER_CHECK_FENCINGS, Nothing};
use std::time::{Duration, Instant};

/// The unit of the times in `/proc`.
const TICK_MS: u64 = 10;
/// The timeouts of the one request before a fencing, and of each one after it.
const FIRST_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_PAUSE: Duration = Duration::from_millis(500);
/// No machine boots within this time.
const BOOT_MIN: Duration = Duration::from_secs(2);
/// Some devices report their success a moment before the power goes.
const GRACE: Duration = Duration::from_secs(5);
/// It leaves an administrator the time to switch a node on again.
const WATCH_MAX: Duration = Duration::from_secs(3600);

/// The id and the age of this node's boot. A node of plain processes has no init, so its pcsd stands for that.
pub fn own(paths: &Paths) -> (Option<String>, Option<u64>) {
    let first = Process::of(if paths.is_system() { 1 } else { std::process::id() }).map(|it| it.started);
    let age_ms = || {
        let uptime_s: f64 = std::fs::read_to_string("/proc/uptime").ok()?.split(' ').next()?.parse().ok()?;
        ((uptime_s * 1000.0) as u64).checked_sub(first?.saturating_mul(TICK_MS))
    };
    (if paths.is_system() { boot_id() } else { first.map(|ticks| ticks.to_string()) }, age_ms())
}

/// The boot that the node has at the time of this call.
pub async fn current(ctx: &Ctx, node: &str) -> Option<String> {
    let began = Instant::now();
    let answer = ask(ctx, node, FIRST_TIMEOUT).await?;
    // A late answer may be that of the next boot.
    answer.boot.filter(|_| began.elapsed() < answer.uptime_ms.map_or(BOOT_MIN, Duration::from_millis))
}

/// Whether the boot `before` has outlasted a fencing that has just ended. `None` if the node stays silent.
pub async fn outlasts(ctx: &Ctx, node: &str, before: &str) -> Option<bool> {
    let fenced = Instant::now();
    while fenced.elapsed() < WATCH_MAX {
        // The time of the request counts, because a slow answer may have left the node before the power went.
        let is_due = fenced.elapsed() >= GRACE;
        match ask(ctx, node, POLL_TIMEOUT).await.and_then(|answer| answer.boot) {
            Some(boot) if boot != before => return Some(false),
            Some(_) if is_due => return Some(true),
            _ => tokio::time::sleep(POLL_PAUSE).await,
        }
    }
    None
}

async fn ask(ctx: &Ctx, node: &str, timeout: Duration) -> Option<NodeFencings> {
    let nodes = [node.to_owned()];
    let asked = peers::call_all(&ctx.app, &nodes, CLUSTER_CHECK_FENCINGS, &Nothing {}, &ctx.user, timeout);
    asked.await.pop()?.1.ok()
}
