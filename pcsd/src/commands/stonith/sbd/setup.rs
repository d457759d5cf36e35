//! `stonith sbd enable` and `disable`, and sbd on new nodes. Every node is checked before one is changed.

use super::plan::{self, NodeSetup, Plan};
use super::{local_config, safety};
use crate::commands::{conf, runner, services};
use crate::local::daemons::{Daemon, sbd};
use crate::run::{Ctx, Done, Stop};
use rhapsody_conf::Conf;
use rhapsody_ops::options::Options;
use rhapsody_ops::reports::Reports;
use rhapsody_procedures::{Claim, files};
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::cluster::NewNode;
use rhapsody_requests::daemons::{EnableSbd, SbdCheck, sbd_devices};
use rhapsody_requests::fencing::DisableSbd;
use rhapsody_requests::{Nothing, declared};
use rhapsody_watchdog::sysconfig::Settings;
use std::collections::BTreeMap;

/// Configures and enables sbd on all nodes. It takes effect at the next start of the cluster.
pub async fn enable(ctx: &Ctx, mut request: EnableSbd) -> Done {
    let skip_offline = request.ignore_offline_nodes || request.force_flags.skip_offline();
    let command =
        runner::command(ctx, &declared::SBD_ENABLE_SBD, &[], request.force_flags.force(), skip_offline)?;
    // The tie breaker is a change of corosync.conf with a record of its own.
    let mut tie_breaker = command.clone();
    (tie_breaker.kind, tie_breaker.name) = (Claim::Conf, "stonith sbd enable".to_owned());
    conf::read_ledger(ctx, tie_breaker.clone()).await.resume(ctx).await?;
    let before = conf::read(ctx)?;
    let names = conf::names(&before);
    let mut reports = Reports::default();
    let mut plan = plan::build(&request, &names, &mut reports);
    report_and_stop_on_error(ctx, reports)?;
    services::require(ctx, Daemon::Sbd)?;

    let nodes = runner::nodes::query(ctx, &names, skip_offline).await?;
    plan.retain(|node, _| nodes.reached.contains(node));
    if sbd::is_built_in(&ctx.app) {
        keep_existing_files(ctx, &request, &mut plan).await?;
        raise_sbd_watchdog_timeout(ctx, &plan, &before, &mut request.sbd_options).await?;
    }
    check_nodes(ctx, &plan, !request.no_watchdog_validation).await?;

    // The checks are complete. From here on, nodes are changed.
    if !plan::has_disks(&plan) {
        let is_stopped = nodes.running.is_empty();
        let after = safety::with_tie_breaker(ctx, before.clone(), is_stopped).await?;
        if after != before {
            conf::distribute(ctx, conf::read_ledger(ctx, tie_breaker).await, &before, after, skip_offline)
                .await?;
        }
    }
    // Remove `stonith-watchdog-timeout`, which may be too short for the new `SBD_WATCHDOG_TIMEOUT`. It can stay for the
    // embedded core without disks, which waits at least as long as the announced watchdog timeout requires.
    let removes_timeout = !sbd::is_built_in(&ctx.app) || plan::has_disks(&plan);
    let steps = files::Plan::sbd_on(texts(ctx, &plan, &request.sbd_options).await?, removes_timeout);
    let is_running = !nodes.running.is_empty();
    conf::read_ledger(ctx, command).await.admit(ctx).await?.run(ctx, steps, nodes).await?;
    if is_running {
        ctx.warning(messages::cluster_restart_required_to_apply_changes());
    }
    Ok(())
}

/// Reuses the nodes' existing files if the request names no watchdog and no disk.
async fn keep_existing_files(ctx: &Ctx, request: &EnableSbd, plan: &mut Plan) -> Done {
    if request.default_watchdog.is_some() || !request.watchdog_dict.is_empty() || plan::has_disks(plan) {
        return Ok(());
    }
    let nodes: Vec<String> = plan.keys().cloned().collect();
    // A node without a file keeps its planned setup.
    for (node, text) in runner::nodes::read_sbd_files(ctx, &nodes).await {
        let refuse =
            |reason: String| ctx.fail(Report::error(messages::sbd_settings_unsafe(&reason)).on_node(&node));
        let Settings { watchdog, disks, .. } = Settings::parse(&text).map_err(refuse)?;
        plan.insert(node, NodeSetup { watchdog, devices: disks, existing: Some(text) });
    }
    let mut reports = Reports::default();
    plan::check_setups(plan, &mut reports);
    report_and_stop_on_error(ctx, reports)
}

/// Raises `SBD_WATCHDOG_TIMEOUT` if it is too short for diskless sbd. A too short value in the request is refused
/// instead.
async fn raise_sbd_watchdog_timeout(ctx: &Ctx, plan: &Plan, conf: &Conf, options: &mut Options) -> Done {
    let template = local_config(ctx, Nothing {}).await?.unwrap_or_default();
    let needed_s = safety::timeout_min_s(conf);
    for (node, setup) in plan {
        let settings_with = |options: &Options| Settings::parse(&setup.config(node, options, &template));
        let is_too_short = |settings: Settings| settings.disks.is_empty() && settings.timeout_s < needed_s;
        if settings_with(options).is_ok_and(is_too_short) {
            options.entry("SBD_WATCHDOG_TIMEOUT".to_owned()).or_insert(needed_s.to_string());
        }
        safety::check_settings(ctx, settings_with(options), conf)?;
    }
    Ok(())
}

/// Turns watchdog fencing off, and disables sbd on all nodes from the next start of the cluster.
pub async fn disable(ctx: &Ctx, request: DisableSbd) -> Done {
    let skip_offline = request.ignore_offline_nodes || request.force_flags.skip_offline();
    let names = ctx.nodes()?;
    let command =
        runner::command(ctx, &declared::SBD_DISABLE_SBD, &[], request.force_flags.force(), skip_offline)?;
    let admitted = conf::read_ledger(ctx, command).await.admit(ctx).await?;
    let nodes = runner::nodes::query(ctx, &names, skip_offline).await?;
    admitted.run(ctx, files::Plan::sbd_off(&names), nodes).await?;
    ctx.warning(messages::cluster_restart_required_to_apply_changes());
    Ok(())
}

/// Returns the files of new nodes, which match this node's. There are none if this node does not use sbd.
pub async fn plan_new_nodes(
    ctx: &Ctx,
    nodes: &[NewNode],
    check_watchdogs: bool,
) -> Done<BTreeMap<String, String>> {
    let local_variables = safety::variables_if_enabled(ctx).await?;
    let (mut plan, mut reports) = (Plan::new(), Reports::default());
    for NewNode { name, watchdog, devices, .. } in nodes {
        let setup = NodeSetup::new(watchdog.as_ref(), devices.as_ref());
        if let Some(variables) = &local_variables {
            let cluster_has_disks = !sbd_devices(variables).is_empty();
            setup.check(name, cluster_has_disks, &mut reports);
            plan.insert(name.clone(), setup);
        } else if watchdog.is_some() || !setup.devices.is_empty() {
            let option = if watchdog.is_some() { "watchdog" } else { "device" };
            reports.error(messages::sbd_not_used_cannot_set_sbd_options(name, option));
        }
    }
    report_and_stop_on_error(ctx, reports)?;
    check_nodes(ctx, &plan, check_watchdogs).await?;
    texts(ctx, &plan, &Options::default()).await
}

/// The file of each node. All are derived from this node's, so that the timeouts agree.
async fn texts(ctx: &Ctx, plan: &Plan, options: &Options) -> Done<BTreeMap<String, String>> {
    if plan.is_empty() {
        return Ok(BTreeMap::new());
    }
    let template = local_config(ctx, Nothing {}).await?.unwrap_or_default();
    Ok(plan.iter().map(|(node, setup)| (node.clone(), setup.config(node, options, &template))).collect())
}

/// Checks that each node has sbd and its disks, and with `check_watchdogs` its watchdog.
async fn check_nodes(ctx: &Ctx, plan: &Plan, check_watchdogs: bool) -> Done {
    let nodes: Vec<String> = plan.keys().cloned().collect();
    let devices_of = |node: &str| {
        let NodeSetup { watchdog, devices, .. } = &plan[node];
        (if check_watchdogs { watchdog.clone() } else { String::new() }, devices.clone())
    };
    let mut reports = Reports::default();
    for (node, response) in runner::nodes::check_sbd(ctx, &nodes, devices_of).await? {
        for problem in problems(&response) {
            reports.add(Report::error(problem).on_node(&node));
        }
    }
    report_and_stop_on_error(ctx, reports)
}

/// The problems that a node's response to `check_sbd` shows.
fn problems(response: &str) -> Vec<Message> {
    let Ok(check) = serde_json::from_str::<SbdCheck>(response) else {
        return vec![messages::invalid_response_format("check_sbd")];
    };
    let mut problems = Vec::new();
    if !check.sbd.installed {
        problems.push(messages::service_not_installed(&["sbd"]));
    }
    if let Some(watchdog) = check.watchdog.filter(|watchdog| !watchdog.is_supported) {
        problems.push(if watchdog.exist {
            messages::sbd_watchdog_not_supported(&watchdog.path)
        } else {
            messages::watchdog_not_found(&watchdog.path)
        });
    }
    for disk in check.device_list.iter().filter(|disk| !disk.block_device) {
        problems.push(if disk.exist {
            messages::sbd_device_is_not_block_device(&disk.path)
        } else {
            messages::sbd_device_does_not_exist(&disk.path)
        });
    }
    problems
}

fn report_and_stop_on_error(ctx: &Ctx, reports: Reports) -> Done {
    let failed = reports.failed();
    ctx.report_all(reports.into_list());
    if failed { Err(Stop) } else { Ok(()) }
}
