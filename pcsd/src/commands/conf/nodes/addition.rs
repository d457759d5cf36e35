//! `cluster node add`.

use super::{DESTROY_TIMEOUT, add_known_hosts, run_on_copy};
use crate::cluster_files::Target;
use crate::commands::conf::reload::{self, ReloadError};
use crate::commands::conf::{self, push, version};
use crate::commands::setup::{check_hosts, put_files};
use crate::commands::{Ctx, Done, Stop, lifecycle, quorum_device, quorum_view, sbd};
use crate::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use crate::permissions;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_api::{Report, messages};
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_conf::Conf;
use rhapsody_host::{files, unix_seconds};
use rhapsody_ops::cluster::nodes;
use rhapsody_ops::conf::CLUSTER_NODE_ADD;
use rhapsody_readiness::Site;
use rhapsody_rest::cluster::{AddNodes, NewNode};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

type KnownHosts = BTreeMap<String, Host>;

/// Adds nodes to the cluster. If a step fails, the cluster's files are removed from the new hosts again.
pub async fn add(ctx: &Ctx, params: AddNodes) -> Done {
    let flags = &params.force_flags;
    let (forced, skip_offline) = (flags.force(), flags.skip_offline());
    let before = conf::read(ctx)?;
    let new: Vec<String> = params.nodes.iter().map(|node| node.name.clone()).collect();
    let known_hosts = conf::known_hosts(ctx)?;
    check_authenticated(ctx, &new, &known_hosts)?;
    let request =
        nodes::Add { nodes: params.nodes.iter().map(NewNode::member).collect(), force_flags: flags.clone() };
    let after = run_on_copy(ctx, CLUSTER_NODE_ADD, &request, &before).await?;

    let members = push::query_nodes(ctx, &push::names(&before), skip_offline).await?;
    check_hosts(ctx, &new, &after, ctx.app.engine().capabilities().engine, forced).await?;
    quorum_device::check_installed(ctx, &after, &new).await?;
    let sbd_plan = sbd::setup::plan_new_nodes(ctx, &params.nodes, !params.no_watchdog_validation).await?;
    let after = sbd::safety::guard_conf_change(ctx, &before, after, &members.running).await?;
    if !forced && lacks_quorum(&after, &members.running) && has_services_to_lose(ctx, &members.running).await
    {
        let report = Report::error(messages::corosync_quorum_will_be_lost_by_adding(&new));
        return Err(ctx.fail(report.forceable("FORCE")));
    }
    let after = version::with_next_version(ctx, &before, after, &members.reached).await?;

    // The checks are complete. From here on, hosts are changed.
    let previous = push::Previous::new(&members.reached, &before);
    let distribution = async {
        destroy_old_cluster(ctx, &new).await?;
        exchange_known_hosts(ctx, &new, &push::names(&after), &members.reached, &known_hosts).await?;
        send_keys_and_permissions(ctx, &new).await?;
        push::send(ctx, &new, None, &after, false).await?;
        quorum_device::distribute_certificate(ctx, &after, &new).await?;
        sbd::setup::install(ctx, &sbd_plan, &Default::default()).await?;
        push::send(ctx, &members.reached, Some(&previous), &after, skip_offline).await
    };
    if distribution.await.is_err() {
        return Err(roll_back_addition(ctx, &new).await);
    }
    // Reload before the new nodes start, so that the members expect their votes.
    match reload::or_roll_back(ctx, &members.running, &previous).await {
        Ok(()) => {}
        Err(ReloadError::Refused) => return Err(roll_back_addition(ctx, &new).await),
        Err(ReloadError::Unknown) => return Err(Stop),
    }
    ctx.unlock_cluster();
    lifecycle::enable_and_start(ctx, &new, params.enable, params.start, params.wait).await
}

/// Fails unless `host auth` has been run for all new hosts.
fn check_authenticated(ctx: &Ctx, new: &[String], known_hosts: &KnownHosts) -> Done {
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
        Err(_) => quorum_view::query(ctx, running).await.iter().any(|view| view.is_quorate),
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

/// Removes any earlier cluster from the new hosts, selects this cluster's engine there, and marks them as added.
async fn destroy_old_cluster(ctx: &Ctx, new: &[String]) -> Done {
    ctx.info(messages::cluster_destroy_started(new));
    let engine = ctx.app.engine().capabilities().engine.to_string();
    let destroy =
        PeerRequest::post("remote/cluster_destroy", &ctx.user, &[("added", "1"), ("engine", &engine)])
            .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    if lifecycle::send_and_report(ctx, new, &destroy, "CLUSTER_DESTROY_SUCCESS").await {
        Ok(())
    } else {
        Err(Stop)
    }
}

/// Lets every node authenticate to every other one: the new hosts learn `all_nodes`, and the `members` the new hosts.
async fn exchange_known_hosts(
    ctx: &Ctx,
    new: &[String],
    all_nodes: &[String],
    members: &[String],
    known_hosts: &KnownHosts,
) -> Done {
    let old: Vec<String> = members.iter().filter(|name| !new.contains(name)).cloned().collect();
    add_known_hosts(ctx, new, entries_for(all_nodes, known_hosts)).await?;
    add_known_hosts(ctx, &old, entries_for(new, known_hosts)).await
}

/// The entries of these hosts, as `known_hosts_change` takes them.
fn entries_for(names: &[String], known_hosts: &KnownHosts) -> Map<String, Value> {
    let entry = |name: &String| Some((name.clone(), serde_json::to_value(known_hosts.get(name)?).ok()?));
    names.iter().filter_map(entry).collect()
}

/// Gives the new hosts the files that a node needs, except corosync.conf.
async fn send_keys_and_permissions(ctx: &Ctx, new: &[String]) -> Done {
    let mut by_label = Map::new();
    for (label, file_type, target) in [
        ("corosync authkey", "corosync_authkey", Target::CorosyncAuthkey),
        ("pacemaker authkey", "pcmk_remote_authkey", Target::PacemakerAuthkey),
    ] {
        if let Some(key) = read_key(ctx, target)? {
            by_label
                .insert(label.to_owned(), json!({"type": file_type, "data": key, "rewrite_existing": true}));
        }
    }
    // Overwrite any permissions that the host has left from another cluster.
    let permissions = permissions::text(&ctx.app.paths)
        .map_err(|error| ctx.stop(messages::permissions_unreadable(format!("{error:#}"))))?;
    let file = json!({"type": "pcs_settings_conf", "data": permissions, "rewrite_existing": true});
    by_label.insert("permissions".to_owned(), file);
    let labels: Vec<&str> = by_label.keys().map(String::as_str).collect();
    ctx.info(messages::files_distribution_started(&labels, new));
    if put_files(ctx, new, &Value::Object(by_label)).await { Ok(()) } else { Err(Stop) }
}

/// Returns one of this node's keys in base64, or `None` if it has no such key.
fn read_key(ctx: &Ctx, target: Target<'_>) -> Done<Option<String>> {
    let path = target.path(&ctx.app);
    let key = files::read_optional(&path).map_err(|error| {
        ctx.stop(messages::file_distribution_error_unreadable(
            &path.display().to_string(),
            &error.to_string(),
        ))
    })?;
    Ok(key.map(|key| BASE64_STANDARD.encode(key)))
}

/// Rolls back a failed addition: removes this cluster's files from the new hosts.
async fn roll_back_addition(ctx: &Ctx, new: &[String]) -> Stop {
    let destroy = PeerRequest::get("remote/cluster_destroy", &ctx.user)
        .with_timeout(ctx.timeout_at_least(DESTROY_TIMEOUT));
    let mut not_cleared = Vec::new();
    for (node, response) in peers::send_all(&ctx.app, new, &destroy).await {
        not_cleared.extend(response.is_err().then_some(node));
    }
    ctx.stop(messages::cluster_node_add_failed(&not_cleared))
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
