//! `stonith sbd enable` and `disable`, and sbd on new nodes. Every node is checked before one is changed.

use super::plan::{self, NodeSetup, Plan};
use super::{local_config, safety};
use crate::commands::conf::{self, push};
use crate::commands::services::{self, all_succeeded};
use crate::commands::{Ctx, Done, Stop};
use crate::daemons::{Daemon, sbd};
use crate::peers::{self, PeerRequest};
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::Conf;
use rhapsody_ops::options::Options;
use rhapsody_ops::reports::Reports;
use rhapsody_rest::Nothing;
use rhapsody_rest::cluster::NewNode;
use rhapsody_rest::daemons::{EnableSbd, SbdCheck, ServiceAction, sbd_devices};
use rhapsody_rest::fencing::DisableSbd;
use rhapsody_watchdog::sysconfig::Settings;
use serde_json::json;

/// Configures and enables sbd on all nodes. It takes effect at the next start of the cluster.
pub async fn enable(ctx: &Ctx, mut request: EnableSbd) -> Done {
    let skip_offline = request.ignore_offline_nodes || request.force_flags.skip_offline();
    let before = conf::read(ctx)?;
    let names = push::names(&before);
    let mut reports = Reports::default();
    let mut plan = plan::build(&request, &names, &mut reports);
    report_and_stop_on_error(ctx, reports)?;
    services::require(ctx, Daemon::Sbd)?;

    let nodes = push::query_nodes(ctx, &names, skip_offline).await?;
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
            push::distribute(ctx, &before, after, skip_offline).await?;
        }
    }
    // Remove `stonith-watchdog-timeout`, which may be too short for the new `SBD_WATCHDOG_TIMEOUT`. It can stay for the
    // embedded core without disks, which waits at least as long as the announced watchdog timeout requires.
    if !sbd::is_built_in(&ctx.app) || plan::has_disks(&plan) {
        reset_stonith_watchdog_timeout(ctx, &nodes, "remote/remove_stonith_watchdog_timeout").await?;
    }
    install(ctx, &plan, &request.sbd_options).await?;
    if !nodes.running.is_empty() {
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
    let get_config = PeerRequest::get("remote/get_sbd_config", &ctx.user);
    for (node, response) in peers::send_all(&ctx.app, &nodes, &get_config).await {
        // A node without a file keeps its planned setup.
        let Ok(text) = response else { continue };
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
    let nodes = push::query_nodes(ctx, &ctx.nodes()?, skip_offline).await?;
    reset_stonith_watchdog_timeout(ctx, &nodes, "remote/set_stonith_watchdog_timeout_to_zero").await?;
    services::control_on(ctx, &nodes.reached, Daemon::Sbd, ServiceAction::Disable).await?;
    ctx.warning(messages::cluster_restart_required_to_apply_changes());
    Ok(())
}

/// Calls the route at `path`, which removes `stonith-watchdog-timeout` or sets it to 0. One running node is enough. In
/// a stopped cluster every node is called, because each has its own CIB.
async fn reset_stonith_watchdog_timeout(ctx: &Ctx, nodes: &push::Nodes, path: &str) -> Done {
    let targets = nodes.running.get(..1).unwrap_or(&nodes.reached);
    services::send_all(ctx, targets, &PeerRequest::get(path, &ctx.user)).await.map(drop)
}

/// Plans the sbd setup of new nodes to match this node's. The plan is empty if this node does not use sbd.
pub async fn plan_new_nodes(ctx: &Ctx, nodes: &[NewNode], check_watchdogs: bool) -> Done<Plan> {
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
    Ok(plan)
}

/// Writes the nodes' files and enables sbd there. All files are derived from this node's, so that the timeouts agree.
pub async fn install(ctx: &Ctx, plan: &Plan, options: &Options) -> Done {
    const PATH: &str = "remote/set_sbd_config";
    if plan.is_empty() {
        return Ok(());
    }
    let template = local_config(ctx, Nothing {}).await?.unwrap_or_default();
    let nodes: Vec<String> = plan.keys().cloned().collect();
    let request_for = |node: &str| {
        PeerRequest::post(PATH, &ctx.user, &[("config", &plan[node].config(node, options, &template))])
    };
    for (node, _) in all_succeeded(ctx, PATH, peers::send_each(&ctx.app, &nodes, request_for).await)? {
        ctx.report(Report::info(messages::sbd_config_accepted_by_node()).on_node(node));
    }
    services::control_on(ctx, &nodes, Daemon::Sbd, ServiceAction::Enable).await
}

/// Checks that each node has sbd and its disks, and with `check_watchdogs` its watchdog.
async fn check_nodes(ctx: &Ctx, plan: &Plan, check_watchdogs: bool) -> Done {
    const PATH: &str = "remote/check_sbd";
    let nodes: Vec<String> = plan.keys().cloned().collect();
    let request_for = |node: &str| {
        let watchdog = if check_watchdogs { plan[node].watchdog.as_str() } else { "" };
        let devices = json!(plan[node].devices).to_string();
        PeerRequest::post(PATH, &ctx.user, &[("watchdog", watchdog), ("device_list", &devices)])
    };
    let mut reports = Reports::default();
    for (node, response) in all_succeeded(ctx, PATH, peers::send_each(&ctx.app, &nodes, request_for).await)? {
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
