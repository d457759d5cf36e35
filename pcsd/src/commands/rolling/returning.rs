//! `node return`: ends a standby. The next node may be drained once this node's instances are back.

use super::follow::{Pace, Progress, follow};
use super::records::{self, DRAIN, Drain, Instances, STANDBY_REASON};
use super::view::{Instance, View};
use super::{REPLICA_BEHIND, background_ctx, own_name, start_state, timeout, update_cib};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, lifecycle};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, Role};
use rhapsody_rest::cluster::Where;
use rhapsody_rest::rolling::NodeReturn;
use rhapsody_rest::wait::Wait;
use std::time::Duration;
use tokio::time::Instant;

/// Starts the cluster on the node if needed, and returns the node. `--force` only ends the standby and removes the record
/// of the drain.
pub async fn command(ctx: &Ctx, params: NodeReturn) -> Done {
    let wait = timeout(params.wait_timeout);
    let here = own_name(&ctx.app).await;
    let pace = Pace::within(wait);
    let node = params.node.unwrap_or_else(|| here.clone());
    let force = params.force_flags.force();

    // The CIB cannot be read while the cluster is stopped on this node. The ACLs are then checked after the start.
    let view = View::read(&background_ctx(&ctx.app)).await;
    if view.is_ok() {
        planned::authorize(ctx).await?;
    }
    // After a reboot the cluster is stopped, unless it is enabled at boot.
    let is_stopped = match view {
        Ok(view) => view.members().any(|member| member == node) && !view.is_online(&node),
        Err(_) => node == here,
    };
    if is_stopped && !force {
        // An empty list selects the local node.
        let nodes = if node == here { Vec::new() } else { vec![node.clone()] };
        lifecycle::start(ctx, Where { nodes, wait: Wait::For(wait), ..Where::default() }).await?;
    }

    planned::authorize(ctx).await?;
    View::read(ctx).await?.require_member(ctx, &node)?;
    if force {
        let edit = |cib: &mut Cib| {
            end_standby(cib, &node);
            records::set(cib, &node, DRAIN, "");
            Ok(())
        };
        return update_cib(ctx, edit).await;
    }
    run(ctx, &node, pace).await?;
    ctx.info(messages::node_returned(&node));
    Ok(())
}

/// Removes the node's `standby` attribute and its recorded reason.
pub(super) fn end_standby(cib: &mut Cib, node: &str) {
    records::set(cib, node, "standby", "");
    records::set(cib, node, STANDBY_REASON, "");
}

/// Waits for the node to join, ends its standby, and waits for its instances.
pub(super) async fn run(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    loop {
        let view = View::read(ctx).await?;
        // Wait until the start state is applied, because it would put the node in standby again.
        let has_joined = view.node(node).is_some_and(|state| state.attr(start_state::ATTRIBUTE).is_none());
        let is_ready = has_joined && view.is_online(node) && view.cluster.observed.quorate;
        if is_ready && view.update_if_unchanged(ctx, |cib| end_standby(cib, node)).await? {
            return complete(ctx, node, pace).await;
        }
        if Instant::now() >= pace.deadline {
            let reason = "it has not joined a partition with quorum";
            return Err(ctx.stop(messages::node_return_failed(node, reason)));
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// Waits for a node whose standby has ended, and then removes the record of its drain.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    if let Some(reason) = await_instances(ctx, node, pace).await? {
        return Err(ctx.stop(messages::node_return_failed(node, reason)));
    }
    let edit = |cib: &mut Cib| {
        if !records::is_on(cib, node, "standby") {
            records::set(cib, node, DRAIN, "");
        }
        Ok(())
    };
    update_cib(ctx, edit).await
}

/// Waits until the node's instances run and none of its replicas lags. Returns the reason if that does not happen.
async fn await_instances(ctx: &Ctx, node: &str, pace: Pace) -> Done<Option<String>> {
    loop {
        let outcome = follow(ctx, pace, |view| progress(view, node)).await?;
        if let Some(reason) = outcome.into_failure() {
            return Ok(Some(reason));
        }
        let lag = replica_lag(ctx, node).await?;
        if lag.is_none() || Instant::now() >= pace.deadline {
            return Ok(lag);
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// Returns the finding about a lagging replica on the node. Some agents give a replica a promotion score although it
/// lags, and report the lag elsewhere.
async fn replica_lag(ctx: &Ctx, node: &str) -> Done<Option<String>> {
    let (view, site) = (View::read(ctx).await?, planned::site(ctx).await);
    let findings = simulate(ctx, move || Ok(rhapsody_readiness::findings(&view.cib, &site))).await?;
    let suffix = format!("@{node}");
    let lag = findings.into_iter().find(|finding| {
        finding.acknowledged.is_none()
            && finding.id.starts_with(REPLICA_BEHIND)
            && finding.id.ends_with(&suffix)
    });
    Ok(lag.map(|finding| finding.text))
}

/// Evaluates whether the node's clone instances run again, and its replicas have caught up.
pub(super) fn progress(view: &View, node: &str) -> Progress {
    if records::is_on(&view.cib, node, "standby") {
        return Progress::Failed("it was put in standby again".to_owned());
    }
    if !view.is_online(node) {
        return Progress::Waiting("it is offline".to_owned());
    }
    if view.node(node).is_some_and(|state| state.maintenance) {
        let reason = format!("it is in maintenance; end that with 'rhapsody node unmaintenance {node}'");
        return Progress::Failed(reason);
    }
    match records::read::<Drain>(&view.cib, node, DRAIN) {
        Some(record) => progress_of_instances(view, node, &record),
        None => Progress::Reached(Duration::ZERO),
    }
}

/// Compares the instances with those that the drain has recorded.
fn progress_of_instances(view: &View, node: &str, record: &Drain) -> Progress {
    let config = &view.cluster.config;
    let instances: Vec<Instance> = view.instances().collect();
    let runs_on_node = |id: &str| instances.iter().any(|instance| instance.id == id && instance.node == node);
    let unrecovered = view.failures().into_iter().find(|failure| {
        failure.node == node && failure.time >= record.reason.since && !runs_on_node(&failure.id)
    });
    if let Some(failure) = unrecovered {
        return Progress::Stuck(view.describe_failure(&failure));
    }

    let mut hold = Duration::ZERO;
    for (id, before) in &record.clones {
        // The clone may have been removed or disabled since the drain.
        let Some(primitive) = view.services().find(|&primitive| config[primitive].name == *id) else {
            continue;
        };
        if config[primitive].target_role == Some(Role::Stopped) {
            continue;
        }
        let siblings: Vec<&Instance> = instances.iter().filter(|instance| instance.id == id).collect();
        if !runs_on_node(id) && siblings.len() < before.running {
            return Progress::Waiting(format!("{id} does not run on it"));
        }
        if config.is_promotable(primitive) {
            if !has_caught_up(&siblings, node, before) {
                return Progress::Waiting(format!("the replica of {id} has not caught up"));
            }
            hold = hold.max(view.score_refresh_time(primitive));
        }
    }
    Progress::Reached(hold)
}

/// Whether the node's replica is promotable, or as many replicas as before the drain are. Some agents give only one
/// replica a score at a time, and that may now be another one.
fn has_caught_up(replicas: &[&Instance], node: &str, before: &Instances) -> bool {
    let promotable = || replicas.iter().filter(|replica| replica.promoted || replica.score >= before.score);
    promotable().any(|replica| replica.node == node) || promotable().count() >= before.promotable
}
