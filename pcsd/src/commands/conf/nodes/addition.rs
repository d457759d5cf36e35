//! `cluster node add`.

use super::fencing::{self, OnHarm};
use super::run_on_copy;
use crate::commands::cluster::lifecycle;
use crate::commands::cluster::setup::check_hosts;
use crate::commands::conf::{self, version};
use crate::commands::quorum::{device, view};
use crate::commands::runner;
use crate::commands::stonith::sbd;
use crate::peers::known_hosts::Host;
use crate::run::{Ctx, Done, Stop};
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_conf::Conf;
use rhapsody_host::unix_seconds;
use rhapsody_ops::cluster::nodes;
use rhapsody_ops::conf::CLUSTER_NODE_ADD;
use rhapsody_procedures::files::{Ledger, Plan};
use rhapsody_readiness::Site;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::cluster::{AddNodes, NewNode};
use rhapsody_requests::declared;
use serde_json::json;
use std::collections::BTreeMap;

/// Adds nodes to the cluster. If a step fails, the cluster's files are removed from the new hosts again.
pub async fn add(ctx: &Ctx, params: AddNodes) -> Done {
    let (ledger, new) = read_ledger(ctx, &params, false).await?;
    if !ledger.resume(ctx).await? {
        check_and_run(ctx, ledger, &params, &new, false).await?;
    }
    ctx.unlock_cluster();
    lifecycle::enable_and_start(ctx, &new, params.enable, params.start, params.wait).await
}

/// The same for a host with a join token, which is not started yet. It may take the name of a node that is down.
pub async fn join(ctx: &Ctx, params: &AddNodes) -> Done {
    let (ledger, new) = read_ledger(ctx, params, true).await?;
    if ledger.resume(ctx).await? {
        Ok(())
    } else if ctx.nodes()?.iter().any(|node| new.contains(node)) {
        super::replacement::check_and_run(ctx, ledger, params, &new).await
    } else {
        check_and_run(ctx, ledger, params, &new, true).await
    }
}

/// Also returns the names of the hosts.
async fn read_ledger(ctx: &Ctx, params: &AddNodes, is_join: bool) -> Done<(Ledger, Vec<String>)> {
    let flags = &params.force_flags;
    let new: Vec<String> = params.nodes.iter().map(|node| node.name.clone()).collect();
    let mut command =
        runner::command(ctx, &declared::CLUSTER_ADD_NODES, &new, flags.force(), flags.skip_offline())?;
    command.is_join = is_join;
    // The command that the status prints has only the names.
    if params
        .nodes
        .iter()
        .any(|node| node.addrs.is_some() || node.watchdog.is_some() || node.devices.is_some())
    {
        command.details = json!(params.nodes).to_string();
    }
    Ok((conf::read_ledger(ctx, command).await, new))
}

/// For a join, the cluster must keep its quorum even if it has no services. Only then can the join be backed out.
async fn check_and_run(ctx: &Ctx, ledger: Ledger, params: &AddNodes, new: &[String], is_join: bool) -> Done {
    let flags = &params.force_flags;
    let forced = flags.force();
    let before = conf::read(ctx)?;
    check_authenticated(ctx, new, &conf::known_hosts(ctx)?)?;
    let request =
        nodes::Add { nodes: params.nodes.iter().map(NewNode::member).collect(), force_flags: flags.clone() };
    let after = run_on_copy(ctx, CLUSTER_NODE_ADD, &request, &before).await?;
    fencing::check(ctx, &after, if is_join { OnHarm::Refuse } else { OnHarm::unless(forced) }).await?;

    let admitted = ledger.admit(ctx).await?;
    let mut members = runner::nodes::query(ctx, &conf::names(&before), flags.skip_offline()).await?;
    check_hosts(ctx, new, &after, ctx.app.engine().capabilities().engine, forced).await?;
    device::check_installed(ctx, &after, new).await?;
    let sbd_files = sbd::setup::plan_new_nodes(ctx, &params.nodes, !params.no_watchdog_validation).await?;
    let after = sbd::safety::guard_conf_change(ctx, &before, after, &members.running).await?;
    if !forced
        && lacks_quorum(&after, &members.running)
        && (is_join || has_services_to_lose(ctx, &members.running).await)
    {
        let report = Report::error(messages::corosync_quorum_will_be_lost_by_adding(new));
        return Err(ctx.fail(report.forceable("FORCE")));
    }
    let after = version::with_next_version(ctx, &before, after, &members.reached).await?;
    members.reached.extend_from_slice(new);
    admitted.run(ctx, Plan::addition(&before, &after, sbd_files), members).await
}

/// Fails unless `host auth` has been run for all new hosts.
fn check_authenticated(ctx: &Ctx, new: &[String], known_hosts: &BTreeMap<String, Host>) -> Done {
    let unknown: Vec<&str> =
        new.iter().filter(|name| !known_hosts.contains_key(*name)).map(String::as_str).collect();
    if unknown.is_empty() {
        return Ok(());
    }
    ctx.report(Report::error(messages::host_not_found(&unknown)));
    Err(if unknown.len() == new.len() { ctx.stop(messages::none_host_found()) } else { Stop })
}

/// Whether the running nodes lack quorum under `conf`. New nodes count as expected votes before they have started.
fn lacks_quorum(conf: &Conf, running: &[String]) -> bool {
    rhapsody_readiness::has_quorum(&Site::new(0, Some(conf)), running, running, true) != Some(true)
}

/// Whether the cluster has quorum, and would stop a resource without it. If the cluster is stopped on this node, the
/// `running` nodes are asked for their quorum.
async fn has_services_to_lose(ctx: &Ctx, running: &[String]) -> bool {
    let engine = ctx.app.engine();
    let is_quorate = match engine.quorum().await {
        Ok(quorum) => quorum.quorate,
        Err(_) => view::query(ctx, running).await.iter().any(|view| view.is_quorate),
    };
    if !is_quorate {
        return false;
    }
    let cib = engine.snapshot().await.ok().and_then(|snapshot| Cib::parse(&snapshot.cib).ok());
    services_need_quorum(cib.as_ref())
}

/// Whether a loss of quorum would stop a resource other than a fence device. That is assumed if the CIB is unknown.
fn services_need_quorum(cib: Option<&Cib>) -> bool {
    let Some(cib) = cib else { return true };
    let options = ClusterOptions::at(cib, unix_seconds() as i64);
    let mut resources = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    options.choice("no-quorum-policy") != "ignore"
        && resources
            .any(|element| cib.name(element) == "primitive" && cib.attr(element, "class") != Some("stonith"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conf_with_nodes(count: u32, quorum_option: &str) -> Conf {
        let node = |id| format!("node {{\nname: n{id}\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
        let nodes = (1..=count).map(node).collect::<Vec<_>>().concat();
        let quorum = format!("quorum {{\nprovider: corosync_votequorum\n{quorum_option}\n}}\n");
        Conf::parse(&format!("nodelist {{\n{nodes}}}\n{quorum}")).unwrap()
    }

    fn running(count: u32) -> Vec<String> {
        (1..=count).map(|id| format!("n{id}")).collect()
    }

    #[test]
    fn new_nodes_raise_the_quorum_before_they_vote() {
        assert!(!lacks_quorum(&conf_with_nodes(4, ""), &running(3)));
        assert!(lacks_quorum(&conf_with_nodes(4, ""), &running(2)));
        assert!(!lacks_quorum(&conf_with_nodes(2, "two_node: 1"), &running(1)));
    }

    #[test]
    fn an_unknown_cib_is_assumed_to_have_services() {
        assert!(services_need_quorum(None));
        assert!(!services_need_quorum(Some(&Cib::empty())));
    }
}
