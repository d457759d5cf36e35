//! `node return`: ends a standby. The next node may be drained once this node's instances are back.

use super::follow::{Outcome, Pace, Progress, follow};
use super::records::{self, DRAIN, Drain, REASONS};
use super::view::{Instance, View};
use super::{background, own_name, start_state, timeout};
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

pub async fn command(ctx: &Ctx, params: NodeReturn) -> Done {
    let (time, here) = (timeout(params.wait_timeout), own_name(&ctx.app).await);
    let (pace, node) = (Pace::within(time), params.node.unwrap_or_else(|| here.clone()));
    let (view, force) = (View::read(&background(&ctx.app)).await, params.force_flags.force());
    if view.is_ok() {
        planned::authorize(ctx).await?;
    }
    // Start the cluster on the node if needed, since it may not be enabled at boot.
    if !force
        && view.map_or(node == here, |view| {
            view.members().any(|member| member == node) && !view.is_online(&node)
        })
    {
        let nodes = Vec::from_iter((node != here).then(|| node.clone()));
        lifecycle::start(ctx, Where { nodes, wait: Wait::For(time), ..Where::default() }).await?;
    }
    planned::authorize(ctx).await?;
    View::read(ctx).await?.require_member(ctx, &node)?;
    if force {
        let edit = |cib: &mut Cib| {
            end_standby(cib, &node);
            records::set(cib, &node, DRAIN, "");
            Ok(())
        };
        return View::update(ctx, edit).await;
    }
    run(ctx, &node, pace).await?;
    ctx.info(messages::node_returned(&node));
    Ok(())
}

pub(super) fn end_standby(cib: &mut Cib, node: &str) {
    records::set(cib, node, "standby", "");
    records::set(cib, node, REASONS[0].1, "");
}

/// Waits for the node to join, ends its standby, and waits for its instances.
pub(super) async fn run(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    loop {
        let view = View::read(ctx).await?;
        // Wait until the start state is applied, because it would put the node in standby again.
        let has_joined = view.node(node).is_some_and(|state| state.attr(start_state::ATTRIBUTE).is_none());
        let is_ready = has_joined && view.is_online(node) && view.cluster.observed.quorate;
        if is_ready && view.change(ctx, |cib| end_standby(cib, node)).await? {
            return complete(ctx, node, pace).await;
        }
        if Instant::now() >= pace.deadline {
            return Err(
                ctx.stop(messages::node_return_failed(node, "it has not joined a partition with quorum"))
            );
        }
        tokio::time::sleep(pace.poll).await;
    }
}

/// Waits for a node whose standby has ended, and then removes the record of its drain.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    loop {
        let reason = match follow(ctx, pace, |view| progress(view, node)).await? {
            Outcome::Failed(reason) | Outcome::TimedOut(reason) => reason,
            Outcome::Reached => match lagging(ctx, node).await? {
                None => break,
                Some(reason) if Instant::now() >= pace.deadline => reason,
                Some(_) => {
                    tokio::time::sleep(pace.poll).await;
                    continue;
                }
            },
        };
        return Err(ctx.stop(messages::node_return_failed(node, reason)));
    }
    let edit = |cib: &mut Cib| {
        if !records::is_on(cib, node, "standby") {
            records::set(cib, node, DRAIN, "");
        }
        Ok(())
    };
    View::update(ctx, edit).await
}

/// Returns the finding about a lagging replica on the node. Some agents give a replica a promotion score although it
/// lags, and report the lag elsewhere.
async fn lagging(ctx: &Ctx, node: &str) -> Done<Option<String>> {
    let (view, site, suffix) = (View::read(ctx).await?, planned::site(ctx).await, format!("@{node}"));
    let findings = simulate(ctx, move || Ok(rhapsody_readiness::findings(&view.cib, &site))).await?;
    let mut unacknowledged = findings.into_iter().filter(|finding| finding.acknowledged.is_none());
    Ok(unacknowledged
        .find(|finding| finding.id.starts_with("replica-behind@") && finding.id.ends_with(&suffix))
        .map(|finding| finding.text))
}

/// Evaluates whether the node's clone instances run again, and its replicas have caught up.
pub(super) fn progress(view: &View, node: &str) -> Progress {
    let (config, record) = (&view.cluster.config, records::read::<Drain>(&view.cib, node, DRAIN));
    if records::is_on(&view.cib, node, "standby") {
        return Progress::Failed("it was put in standby again".to_owned());
    }
    if !view.is_online(node) {
        return Progress::Waiting("it is offline".to_owned());
    }
    if view.node(node).is_some_and(|state| state.maintenance) {
        return Progress::Failed(format!(
            "it is in maintenance; end that with 'rhapsody node unmaintenance {node}'"
        ));
    }
    let Some(record) = record else { return Progress::Reached(Duration::ZERO) };
    let instances: Vec<Instance> = view.instances().collect();
    let runs_here = |id: &str| instances.iter().any(|instance| instance.id == id && instance.node == node);
    let mut failures = view.failures().into_iter();
    if let Some((id, ..)) =
        failures.find(|(id, at, time)| at == node && *time >= record.reason.since && !runs_here(id))
    {
        return Progress::Stuck(view.describe_failure(&id, node));
    }
    let mut hold = Duration::ZERO;
    for (id, before) in &record.clones {
        let primitive = view.services().find(|&primitive| config[primitive].name == *id);
        let Some(primitive) =
            primitive.filter(|&primitive| config[primitive].target_role != Some(Role::Stopped))
        else {
            continue;
        };
        let same = || instances.iter().filter(|instance| instance.id == id);
        if !runs_here(id) && same().count() < before.running {
            return Progress::Waiting(format!("{id} does not run on it"));
        }
        if !config.is_promotable(primitive) {
            continue;
        }
        // Some agents give only one replica a score at a time, and that may now be another one.
        let promotable: Vec<&Instance> =
            same().filter(|instance| instance.promoted || instance.score >= before.score).collect();
        if promotable.iter().all(|instance| instance.node != node) && promotable.len() < before.promotable {
            return Progress::Waiting(format!("the replica of {id} has not caught up"));
        }
        hold = hold.max(view.score_time(primitive));
    }
    Progress::Reached(hold)
}
