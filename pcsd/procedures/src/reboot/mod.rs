//! `cluster reboot`. Its commands only write the state to the CIB; the pcsd of each node then runs that node's steps.

pub(super) mod continuity;
pub(super) mod order;
mod steps;
pub(super) mod supervisor;

pub(super) use steps::take_step;
pub(super) use supervisor::Supervisor;

use crate::admission::{self, Claims};
use crate::consent::Consent;
use crate::gate::Known;
use crate::records::{self, Drain, REBOOT};
use crate::returning::Hold;
use crate::view::{NO_NODE, View};
use crate::{
    Claim, CopyAtRisk, Ctx, Done, Stop, drain, gate, returning, timeout, update_cib, validate_watch,
};
use rhapsody_cib::Cib;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::rolling::{CommandEnded, NodeReboot, RebootRequest, RebootStep, RollingReboot};

/// The error of the user's command is cut to this length, because it is stored in the CIB.
const ERROR_CHARS_MAX: usize = 500;

/// Plans a rolling reboot and, unless it is a dry run, starts it. Returns the plan.
pub async fn start(ctx: &Ctx, request: RebootRequest) -> Done<Vec<NodeReboot>> {
    let view = ctx.view().await?;
    require_no_reboot(ctx, &view.cib)?;
    let force = request.force_flags.force();
    let consent = Consent::from_flags(&request.force_flags.0);
    let nodes = select_nodes(ctx, &view, &request.nodes, force, consent)?;
    if let Some(reason) = outside_leader(&view).filter(|_| !force) {
        return Err(ctx.fail(Report::error(messages::rolling_reboot_refused(reason)).forceable("FORCE")));
    }
    if let Some((node, obstacle)) = ctx.reboot_obstacle(&nodes).await {
        return Err(refuse(ctx, format!("{node} cannot reboot itself: {obstacle}")));
    }
    let watch_s = validate_watch(ctx, request.watch_s)?;
    check_copies(ctx, &view, &nodes, force).await?;

    if !request.dry_run {
        ctx.probe().await;
    }
    let site = ctx.site().await;
    let last = request.last;
    let prepare =
        move || (order::plan(&view, &site, nodes, last.as_deref(), force), Known::of(&view, &site, None));
    let (plan, known) = ctx.compute(prepare).await?;
    let order::Plan { steps: plan, handovers } =
        plan.map_err(|refused| drain::refuse(ctx, &refused.node, refused.refusal))?;
    if request.dry_run {
        gate::handover::warn_of_unsupported(ctx, &handovers);
        return Ok(plan);
    }

    let mut run = RollingReboot::default();
    run.by = ctx.user();
    run.since = ctx.now();
    run.force = force;
    run.accepts = consent.to_flags();
    run.nodes = plan.iter().map(|step| step.node.clone()).collect();
    run.runs_command = request.runs_command;
    run.timeout_s = timeout(request.wait_timeout).as_secs();
    run.watch_s = watch_s;
    run.known_problems = Some(known.0);
    run.mark = Some(run.since);
    // A second request must not replace the attribute of a rolling reboot that has begun meanwhile.
    let _lock = ctx.lock_briefly("the beginning of a rolling reboot").await;
    require_no_reboot(ctx, &ctx.view().await?.cib)?;
    continuity::mark_nodes(ctx, run.since).await?;
    update_cib(ctx, |cib| require_no_reboot(ctx, cib).map(|()| store(cib, run.clone(), ctx.now()))).await?;
    Ok(plan)
}

/// The plan goes by promotion scores, and a copy without a disk can have one. A resync ends by itself, and the gate waits
/// for that.
async fn check_copies(ctx: &Ctx, view: &View, nodes: &[String], force: bool) -> Done {
    for node in nodes {
        for copy in ctx.copies_at_risk(view, node).await {
            match copy {
                CopyAtRisk::Only(reason) if !force => {
                    let message =
                        messages::rolling_reboot_refused(format!("{reason}; see 'rhapsody volume list'"));
                    return Err(ctx.fail(Report::error(message).forceable("FORCE")));
                }
                _ if force => ctx.warning(messages::only_good_copy(copy.reason())),
                _ => ctx.warning(messages::service_at_risk(format!(
                    "The drain of {node} is refused as long as {}",
                    copy.reason()
                ))),
            }
        }
    }
    Ok(())
}

/// Returns the reason, if a service has replicas that the gate cannot see. The next node might then reboot before the
/// last one has caught up.
pub(super) fn outside_leader(view: &View) -> Option<String> {
    let check = rhapsody_readiness::leaders::followed(&view.cib, &view.cluster).pop()?.check;
    Some(format!(
        "the cluster can neither switch over the leader that {check} follows, nor wait for its replicas; drain, \
         reboot and return one node after the other, with the leader last"
    ))
}

/// Continues a rolling reboot that has stopped.
pub async fn resume(ctx: &Ctx) -> Done {
    if let Some(mark) = records::unfinished_reboot(&ctx.view().await?.cib).and_then(|run| run.mark) {
        continuity::mark_nodes(ctx, mark).await?;
    }
    let resume = |run: &mut RollingReboot, node: &str, cib: &mut Cib| {
        if run.stopped.take().is_some() {
            run.since = ctx.now();
        }
        // The command must not run on a node that was returned meanwhile.
        if run.step == RebootStep::Command && !records::is_on(cib, node, "standby") {
            run.step = RebootStep::Drain;
        }
        Ok(())
    };
    edit_unfinished(ctx, resume).await
}

/// Ends the rolling reboot early.
pub async fn cancel(ctx: &Ctx) -> Done {
    let run = records::unfinished_reboot(&ctx.view().await?.cib).unwrap_or_default();
    let hold = Hold::prepare(ctx, run.node().unwrap_or_default()).await?;
    let cancel = |run: &mut RollingReboot, node: &str, cib: &mut Cib| {
        let record = drain::active_drain(cib, node).filter(|_| records::claim(cib, node).is_none());
        let view = View::new(cib.clone(), ctx.now());
        // Leave the node drained during its command, which may still run or may have left the node half patched.
        let warning = if run.step == RebootStep::Command {
            Some(messages::node_stays_drained(node))
        } else if let Some(id) = record.as_ref().and_then(|record| unheld_role(&view, node, record)) {
            Some(messages::service_at_risk(format!(
                "{node} stays in standby, because {id} has no primary on another node; once it has one, run \
                 'rhapsody node return {node}'"
            )))
        } else {
            if record.is_some() {
                returning::begin(cib, node, &hold);
            }
            None
        };
        run.step = RebootStep::Cancelled;
        run.stopped = None;
        Ok(warning)
    };
    if let Some(warning) = edit_unfinished(ctx, cancel).await? {
        ctx.warning(warning);
    }
    Ok(())
}

/// A primitive whose role no [`Hold`] could keep off the returning node, because it is on its way or has failed.
fn unheld_role<'a>(view: &'a View, node: &str, record: &'a Drain) -> Option<&'a str> {
    let has_primary = |id: &str| {
        view.instances().any(|instance| instance.promoted && instance.id == id && instance.node != node)
    };
    drain::undo::promotables(view, record).find(|id| !has_primary(id))
}

/// Lets the drained node reboot after the user's command, or stops the rolling reboot if that command has failed.
pub async fn command_ended(ctx: &Ctx, request: CommandEnded) -> Done {
    let record_result = |run: &mut RollingReboot, node: &str, _: &mut Cib| {
        if run.step != RebootStep::Command || run.stopped.is_some() || node != request.node {
            let reason = format!("the rolling reboot waits for no such command: {}", run.progress());
            return Err(refuse(ctx, reason));
        }
        match &request.error {
            Some(error) => run.stopped = Some(error.escape_debug().take(ERROR_CHARS_MAX).collect()),
            None => run.step = RebootStep::Reboot,
        }
        Ok(())
    };
    edit_unfinished(ctx, record_result).await
}

fn refuse(ctx: &Ctx, reason: impl std::fmt::Display) -> Stop {
    ctx.stop(messages::rolling_reboot_refused(reason))
}

fn require_no_reboot(ctx: &Ctx, cib: &Cib) -> Done {
    let Some(run) = records::unfinished_reboot(cib) else { return Ok(()) };
    let reason = format!("another rolling reboot is not finished ({}); resume or cancel it", run.progress());
    Err(refuse(ctx, reason))
}

/// Returns the requested nodes, or all cluster nodes if none is requested. Fails if a node is out of service.
fn select_nodes(
    ctx: &Ctx,
    view: &View,
    requested: &[String],
    force: bool,
    consent: Consent,
) -> Done<Vec<String>> {
    requested.iter().try_for_each(|node| view.require_member(ctx, node))?;
    if view.members().count() < 2 {
        return Err(refuse(ctx, "a rolling reboot needs at least two nodes"));
    }
    let is_selected = |node: &&str| requested.is_empty() || requested.iter().any(|name| name == node);
    let nodes: Vec<String> = view.members().filter(is_selected).map(str::to_owned).collect();

    let objections = admission::objections(ctx, &Claims::new(Claim::Reboot, &nodes), view, |_| true);
    if let Some(refusal) = objections.iter().find(|objection| objection.refuses(force)) {
        let report = Report::error(messages::rolling_reboot_refused(&refusal.reason));
        return Err(ctx.fail(if refusal.refuses(true) { report } else { report.forceable("FORCE") }));
    }
    admission::warn(ctx, objections);

    // Even with `force`, no selected node may be out: its return would end a standby that an administrator has set.
    let is_out = |node: &&String| !view.is_online(node) || view.node(node).is_some_and(|state| state.standby);
    if let Some(node) = nodes.iter().find(is_out) {
        let (state, flag) =
            if view.is_online(node) { ("in standby", "--accept-standby") } else { ("offline", "--force") };
        return Err(refuse(
            ctx,
            format!("{node} is {state}; return it first, or name the other nodes and use {flag}"),
        ));
    }
    if let Some(reason) = view.other_node_out(NO_NODE, force, consent) {
        let is_standby = view.other_node_out(NO_NODE, force, Consent { standby: true, ..consent }).is_none();
        let advice =
            if is_standby { "" } else { "; return it first, or name the other nodes and use --force" };
        return Err(refuse(ctx, format!("{reason}{advice}")));
    }
    Ok(nodes)
}

/// Edits the unfinished rolling reboot for a user. The closure also receives its current node.
async fn edit_unfinished<T>(
    ctx: &Ctx,
    edit: impl Fn(&mut RollingReboot, &str, &mut Cib) -> Done<T>,
) -> Done<T> {
    let edit_cib = |cib: &mut Cib| {
        let old = records::reboot(cib).unwrap_or_default();
        let node = old.node().ok_or_else(|| refuse(ctx, "no rolling reboot is under way"))?;
        let mut run = old.clone();
        let result = edit(&mut run, node, cib)?;
        if run != old {
            store(cib, run, ctx.now());
        }
        Ok(result)
    };
    update_cib(ctx, edit_cib).await
}

/// Edits the rolling reboot unless it differs from `old`, for example after a cancellation. Returns the new state.
async fn edit_if_unchanged(
    ctx: &Ctx,
    old: &RollingReboot,
    edit: impl Fn(&mut RollingReboot, &mut Cib),
) -> Done<Option<RollingReboot>> {
    let edit_cib = |cib: &mut Cib| {
        let Some(mut run) = records::reboot(cib).filter(|run| run == old) else { return Ok(None) };
        edit(&mut run, cib);
        store(cib, run, ctx.now());
        Ok(records::reboot(cib))
    };
    let new = update_cib(ctx, edit_cib).await?;
    if let Some(run) = &new {
        tracing::info!("rolling reboot: {}", run.progress());
    }
    Ok(new)
}

/// Writes the state to the first node of the rolling reboot that still exists, and removes it from all others.
fn store(cib: &mut Cib, mut run: RollingReboot, now: i64) {
    run.step_since = now;
    run.known_problems = run.node().and(run.known_problems.clone());
    let configured: Vec<String> = records::nodes(cib).map(|(node, _)| node.to_owned()).collect();
    let holder = run.nodes.iter().find(|node| configured.contains(node));
    for node in configured.iter().filter(|node| Some(*node) != holder) {
        records::set(cib, node, REBOOT, "");
    }
    if let Some(holder) = holder {
        records::write(cib, holder, REBOOT, &run);
    }
}
