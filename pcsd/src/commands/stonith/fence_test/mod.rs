//! `stonith test`: checks that each node can be fenced, and by what.
//!
//! The members query the devices (`probe`). `verdict` and `risks` evaluate the results without I/O.

pub mod probe;
mod reboot;
mod risks;
mod sbd;
pub mod survey;
#[cfg(test)]
mod tests;
mod verdict;

use crate::commands::{cib, cluster, runner};
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_conf::Conf;
use rhapsody_engine::node_state;
use rhapsody_fencing::FenceAction;
use rhapsody_fencing::devices::{self, Device};
use rhapsody_fencing::topology::{self, Level};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::declared;
use rhapsody_requests::fencing::{DeviceProbe, Test, TestedNode};
use std::collections::BTreeMap;

/// The configuration and the query results from which the test draws its conclusions.
struct Facts {
    cib: Cib,
    conf: Conf,
    /// The time for evaluating rules, in seconds since 1970.
    now: i64,
    /// The cluster nodes and the remote nodes.
    nodes: Vec<String>,
    /// The online cluster nodes, this one first.
    members: Vec<String>,
    /// Members that could not be asked to query devices.
    unreachable: Vec<String>,
    /// The fence devices, with the parameters that they have on this node.
    devices: Vec<Device>,
    probes: Vec<DeviceProbe>,
    /// The armed watchdogs, by node.
    watchdogs: BTreeMap<String, sbd::Watchdog>,
    /// True if the engine is Corosync and Pacemaker with the sbd daemon.
    external_daemons: bool,
    /// True to query a device even if the query could collide with its monitor.
    is_forced: bool,
}

impl Facts {
    fn new(cib: Cib, conf: Conf, nodes: Vec<String>, members: Vec<String>) -> Facts {
        let now = jiff::Timestamp::now().as_second();
        let devices = devices::devices(&cib, members.first().map_or("", String::as_str), now);
        Facts {
            cib,
            conf,
            now,
            nodes,
            members,
            unreachable: Vec::new(),
            devices,
            probes: Vec::new(),
            watchdogs: BTreeMap::new(),
            external_daemons: false,
            is_forced: false,
        }
    }

    fn options(&self) -> ClusterOptions<'_> {
        ClusterOptions::at(&self.cib, self.now)
    }

    fn device(&self, id: &str) -> Option<&Device> {
        self.devices.iter().find(|device| device.id == id)
    }

    fn levels(&self, node: &str) -> Vec<Level> {
        topology::levels(&self.cib, &self.devices, node, FenceAction::Reboot)
    }

    fn probes_of(&self, device: &str, node: &str) -> impl Iterator<Item = &DeviceProbe> {
        self.probes.iter().filter(move |probe| probe.device == device && probe.target == node)
    }

    /// The time that the cluster gives the device to fence.
    fn timeout_ms(&self, device: &Device) -> u64 {
        device.timeout_ms(self.action(), self.options().duration_ms("fencing-timeout"))
    }

    /// Whether a query cannot disturb the device's monitor. Pacemaker has no queue that a query could join. But an sbd
    /// disk has no login session, and a `pcmk_action_limit` above 1 means that the device allows several.
    fn may_query(&self, device: &Device) -> bool {
        !self.external_daemons
            || self.is_forced
            || device.limit() > 1
            || rhapsody_cib::sbd::is_sbd(&device.agent)
    }

    /// The cluster's `fencing-action`.
    fn action(&self) -> &'static str {
        FenceAction::read(self.options().choice("fencing-action")).as_str()
    }
}

pub async fn run(ctx: &Ctx, request: Test) -> Done<Vec<TestedNode>> {
    test(ctx, request, false).await
}

/// Like [`run`], but also queries devices whose monitor that could disturb, and overrides the admission check.
pub async fn run_forced(ctx: &Ctx, request: Test) -> Done<Vec<TestedNode>> {
    test(ctx, request, true).await
}

async fn test(ctx: &Ctx, request: Test, is_forced: bool) -> Done<Vec<TestedNode>> {
    cluster::check_acls(ctx).await?;
    let mut facts = Facts { is_forced, ..read_cluster(ctx).await? };
    let targets = match &request.node {
        Some(node) if facts.nodes.contains(node) => vec![node.clone()],
        Some(node) => return Err(ctx.stop(messages::node_not_found_in_cluster(&[node], &facts.nodes))),
        None => facts.nodes.clone(),
    };
    let quorum = ctx.app.engine().quorum().await.map_err(|error| ctx.refused(&error))?;
    if request.really
        && let Some(reason) = reboot::refusal(&facts.conf, &quorum, request.node.as_deref())
    {
        return Err(ctx.stop(messages::fencing_test_refused(&reason)));
    }
    facts.watchdogs = sbd::watchdogs(ctx, &facts).await?;
    probe::query_from_members(ctx, &mut facts, &targets).await;
    let mut tested: Vec<_> = targets.iter().map(|node| verdict::of_node(&facts, node)).collect();
    risks::warnings(&facts, &quorum, &tested).into_iter().for_each(|risk| ctx.warning(risk));
    for node in &mut tested {
        // It comes first, because the advice for an obstacle can be `--force`, which would override it unseen.
        if request.really {
            runner::admit(ctx, &declared::STONITH_TEST, std::slice::from_ref(&node.node), is_forced).await?;
        }
        let result = match verdict::obstacle(&facts, &node.levels) {
            Some(obstacle) => Err(obstacle.to_owned()),
            None if request.really => reboot::run(ctx, &facts, node, request.wait_seconds).await,
            None => Ok(()),
        };
        if let Err(reason) = result {
            ctx.report(Report::error(messages::fencing_test_failed(&node.node, &reason)));
        }
    }
    Ok(tested)
}

/// Collects the configuration and the membership, without querying any device.
async fn read_cluster(ctx: &Ctx) -> Done<Facts> {
    let cib = cib::current(ctx).await?;
    let conf =
        crate::local::corosync::text(&ctx.app.paths).ok().flatten().and_then(|text| Conf::parse(&text).ok());
    let conf = conf.ok_or_else(|| ctx.stop(messages::unable_to_read_corosync_config_no_cluster()))?;
    let view = ctx.app.engine().members().await.map_err(|error| ctx.refused(&error))?;
    let mut members: Vec<_> =
        view.members.iter().filter(|member| member.online).map(|member| member.name.clone()).collect();
    members.sort_by_key(|name| *name != view.local);
    let remote =
        node_state::all(&cib).filter(|(name, _)| is_remote_node(&cib, name)).map(|(name, _)| name.to_owned());
    let nodes = view.members.into_iter().map(|member| member.name).chain(remote).collect();
    let external_daemons = ctx.app.engine().capabilities().external_daemons;
    Ok(Facts { external_daemons, ..Facts::new(cib, conf, nodes, members) })
}

/// Whether the node has an `ocf:pacemaker:remote` resource. A guest node has none: it is fenced by stopping its
/// machine.
fn is_remote_node(cib: &Cib, name: &str) -> bool {
    let Some(resources) = cib.resources() else { return false };
    cib.descendants(resources)
        .any(|element| cib.attr(element, "id") == Some(name) && cib.attr(element, "type") == Some("remote"))
}
