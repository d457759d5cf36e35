//! `cluster reboot`. Its commands only write the state to the CIB; the pcsd of each node then runs that node's steps.

pub mod machine;
pub(super) mod order;
mod steps;

pub(super) use steps::{History, take_step};

use super::records::{self, DRAIN, REBOOT};
use super::view::View;
use super::{now, own_name, returning, timeout};
use crate::auth::User;
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop, cib};
use crate::peers;
use rhapsody_api::messages;
use rhapsody_cib::Cib;
use rhapsody_rest::rolling::{CommandEnded, NodeReboot, RebootRequest, RebootStep, RollingReboot};
use rhapsody_rest::{CLUSTER_REBOOT_OBSTACLE, Nothing};
use std::time::Duration;

const NODE_TIMEOUT: Duration = Duration::from_secs(20);
const ERROR_CHARS_MAX: usize = 500;

fn refuse(ctx: &Ctx, reason: impl std::fmt::Display) -> Stop {
    ctx.stop(messages::rolling_reboot_refused(reason))
}

pub async fn start(ctx: &Ctx, request: RebootRequest) -> Done<Vec<NodeReboot>> {
    planned::authorize(ctx).await?;
    let (view, force) = (View::read(ctx).await?, request.force_flags.force());
    require_no_reboot(ctx, &view.cib)?;
    request.nodes.iter().try_for_each(|node| view.require_member(ctx, node))?;
    let is_wanted = |node: &&str| request.nodes.is_empty() || request.nodes.iter().any(|name| name == node);
    let nodes: Vec<String> = view.members().filter(is_wanted).map(str::to_owned).collect();
    if view.members().count() < 2 {
        return Err(refuse(ctx, "a rolling reboot needs at least two nodes"));
    }
    // Refuse a node that is already out, because its return would end a standby that an administrator has set.
    let is_out = |node: &&String| !view.is_online(node) || view.node(node).is_some_and(|state| state.standby);
    let out = nodes.iter().find(is_out).map(|node| format!("{node} is out"));
    if let Some(reason) = view.other_node_out("", force).or(out) {
        return Err(refuse(
            ctx,
            format!("{reason}; return it first, or name the other nodes and use --force"),
        ));
    }
    require_nodes_can_reboot(ctx, &nodes).await?;
    let (site, last) = (planned::site(ctx).await, request.last);
    let plan = simulate(ctx, move || Ok(order::plan(&view, &site, nodes, last.as_deref(), force))).await?;
    let plan = plan.map_err(|(node, refusal)| refusal.report(ctx, &node))?;
    if request.dry_run {
        return Ok(plan);
    }
    let mut run = RollingReboot::default();
    (run.by, run.since, run.force) = (ctx.user.name.clone(), now(), force);
    run.nodes = plan.iter().map(|step| step.node.clone()).collect();
    (run.runs_command, run.timeout_s) = (request.runs_command, timeout(request.wait_timeout).as_secs());
    View::update(ctx, |cib| require_no_reboot(ctx, cib).map(|()| store(cib, run.clone()))).await?;
    Ok(plan)
}

fn require_no_reboot(ctx: &Ctx, cib: &Cib) -> Done {
    let Some(run) = records::reboot(cib).filter(|run| run.node().is_some()) else { return Ok(()) };
    Err(refuse(
        ctx,
        format!("another rolling reboot is not finished ({}); resume or cancel it", run.progress()),
    ))
}

async fn require_nodes_can_reboot(ctx: &Ctx, nodes: &[String]) -> Done {
    let here = own_name(&ctx.app).await;
    let (local, others): (Vec<String>, Vec<String>) = nodes.iter().cloned().partition(|node| *node == here);
    let (call, user) = (CLUSTER_REBOOT_OBSTACLE, User::superuser());
    let of_peers = peers::call_all(&ctx.app, &others, call, &Nothing {}, &user, NODE_TIMEOUT).await;
    let local = local.into_iter().map(|node| (node, Ok(machine::obstacle(&ctx.app))));
    for (node, response) in local.chain(of_peers) {
        let no_response =
            |error| Some(format!("its rhapsody-pcsd is stopped or older than this one ({error})"));
        if let Some(reason) = response.unwrap_or_else(no_response) {
            return Err(refuse(ctx, format!("{node} cannot reboot itself: {reason}")));
        }
    }
    Ok(())
}

/// Replaces the state, which is stored on the first node of the rolling reboot.
fn store(cib: &mut Cib, mut run: RollingReboot) {
    (run.step_since, run.epoch) = (now(), cib.version().epoch + 1);
    let nodes: Vec<String> = records::nodes(cib).map(|(node, _)| node.to_owned()).collect();
    let holder = run.nodes.iter().find(|node| nodes.contains(node));
    nodes.iter().filter(|node| Some(*node) != holder).for_each(|node| records::set(cib, node, REBOOT, ""));
    holder.into_iter().for_each(|node| records::write(cib, node, REBOOT, &run));
}

pub async fn status(ctx: &Ctx, _: Nothing) -> Done<Option<RollingReboot>> {
    Ok(records::reboot(&cib::current(ctx).await?))
}

/// Edits the unfinished rolling reboot. The closure also receives its current node.
async fn edit<T>(ctx: &Ctx, edit: impl Fn(&mut RollingReboot, &str, &mut Cib) -> Done<T>) -> Done<T> {
    planned::authorize(ctx).await?;
    let edit = |cib: &mut Cib| {
        let old = records::reboot(cib).unwrap_or_default();
        let node = old.node().ok_or_else(|| refuse(ctx, "no rolling reboot is under way"))?;
        let mut run = old.clone();
        let result = edit(&mut run, node, cib)?;
        if run != old {
            store(cib, run);
        }
        Ok(result)
    };
    View::update(ctx, edit).await
}

pub async fn resume(ctx: &Ctx, _: Nothing) -> Done {
    let resume = |run: &mut RollingReboot, node: &str, cib: &mut Cib| {
        if run.stopped.take().is_some() {
            run.since = now();
        }
        // The command must not run on a node that was returned meanwhile.
        if run.step == RebootStep::Command && !records::is_on(cib, node, "standby") {
            run.step = RebootStep::Drain;
        }
        Ok(())
    };
    edit(ctx, resume).await
}

pub async fn cancel(ctx: &Ctx, _: Nothing) -> Done {
    let cancel = |run: &mut RollingReboot, node: &str, cib: &mut Cib| {
        // Leave the node drained during its command, which may still run or may have left the node half patched.
        let stays = std::mem::replace(&mut run.step, RebootStep::Cancelled) == RebootStep::Command;
        if !stays {
            release(cib, node);
        }
        run.stopped = None;
        Ok(stays.then(|| node.to_owned()))
    };
    if let Some(node) = edit(ctx, cancel).await? {
        ctx.warning(messages::node_stays_drained(&node));
    }
    Ok(())
}

/// Ends the standby of a node, if a rolling reboot has drained it.
fn release(cib: &mut Cib, node: &str) {
    let record = records::read::<records::Drain>(cib, node, DRAIN);
    if record.is_some_and(|record| record.reason.reason.as_deref() == Some(steps::REASON)) {
        returning::end_standby(cib, node);
    }
}

pub async fn command_ended(ctx: &Ctx, request: CommandEnded) -> Done {
    let ended = |run: &mut RollingReboot, node: &str, _: &mut Cib| {
        if run.step != RebootStep::Command || run.stopped.is_some() || node != request.node {
            return Err(refuse(
                ctx,
                format!("the rolling reboot waits for no such command: {}", run.progress()),
            ));
        }
        match &request.error {
            Some(error) => run.stopped = Some(error.escape_debug().take(ERROR_CHARS_MAX).collect()),
            None => run.step = RebootStep::Reboot,
        }
        Ok(())
    };
    edit(ctx, ended).await
}
