//! What a creation needs of the cluster: its nodes in service, fencing, and a link.

use crate::detectors::probes::fencings::switching::switches_power;
use crate::run::{Ctx, Done};
use rhapsody_cib::ClusterOptions;
use rhapsody_conf::Settings;
use rhapsody_fencing::coverage::Coverage;
use rhapsody_fencing::devices::Device;
use rhapsody_procedures::View;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::{Reply, Setting};
use rhapsody_readiness::tested::usable_levels;
use rhapsody_reports::messages;
use rhapsody_requests::volume::CreateVolume;
use std::net::IpAddr;

const SECRET_BYTES: usize = 24;

pub async fn gather(ctx: &Ctx, request: &CreateVolume) -> Done<Setting> {
    let refuse = |reason: String| ctx.stop(messages::volume_refused(&reason));
    let view = ctx.view().await?;
    if let Some(node) = request.disks.keys().find(|node| !view.is_online(node)) {
        return Err(refuse(format!("{node} is not online")));
    }
    let conf = crate::local::corosync::usable(&ctx.app.paths)
        .ok_or_else(|| refuse("corosync.conf cannot be read".to_owned()))?;
    let settings = conf.settings();
    let mut secret = [0; SECRET_BYTES];
    getrandom::fill(&mut secret).map_err(|error| refuse(format!("cannot make a secret: {error}")))?;
    Ok(Setting::new(
        addresses(&settings, request).await.map_err(refuse)?,
        links(&settings, request).len() == 1,
        obstacles(&view, request, rhapsody_host::unix_seconds() as i64),
        uuid::Uuid::new_v4().to_string(),
        hex::encode(secret),
    ))
}

pub(super) fn obstacles(view: &View, request: &CreateVolume, now: i64) -> Vec<String> {
    let (options, mut obstacles) = (ClusterOptions::at(&view.cib, now), Vec::new());
    if !view.cib.have_quorum() {
        obstacles.push("the cluster has no quorum".to_owned());
    }
    if options.maintenance_mode() {
        obstacles.push("the cluster is in maintenance mode, and would not start the volume".to_owned());
    }
    for (node, state) in request.disks.keys().filter_map(|node| Some((node, view.node(node)?))) {
        if state.standby {
            obstacles.push(format!("{node} is in standby, and would not start the volume"));
        } else if state.maintenance && !options.maintenance_mode() {
            obstacles.push(format!("{node} is in maintenance, and would not start the volume"));
        }
    }
    if !options.fencing_enabled() {
        obstacles.push("fencing is disabled, and a mirror without fencing can lose writes".to_owned());
        return obstacles;
    }
    let coverage = Coverage::new(&view.cib, now);
    for node in request.disks.keys() {
        // The cluster stops at the first level that succeeds, so each must take the node down.
        let levels = usable_levels(&view.cib, &view.cluster, node);
        let takes_down = |level: &Vec<Device>| level.iter().any(switches_power);
        if !coverage.can_fence(node) || !levels.iter().all(takes_down) {
            obstacles.push(format!(
                "no power switch or watchdog fences {node}, and a mirror without that can lose writes"
            ));
        } else if levels.iter().all(|level| level.iter().any(|device| has_failed(view, &device.id)))
            && !levels.is_empty()
        {
            obstacles.push(format!("the fence devices of {node} have failed; see 'rhapsody stonith status'"));
        }
    }
    obstacles
}

/// Whether a device has failed, and runs nowhere.
fn has_failed(view: &View, id: &str) -> bool {
    let has_failures = |node: &str| view.attribute(node, &format!("fail-count-{id}#start_0")).is_some();
    view.members().any(has_failures) && !view.members().any(|node| view.is_active_on(id, node))
}

/// The links that both nodes have. The cluster prefers the last one least.
fn links(settings: &Settings, request: &CreateVolume) -> Vec<u8> {
    let is_common = |link: &u8| {
        request.disks.keys().all(|node| settings.node(node).and_then(|it| it.address(*link)).is_some())
    };
    let mut links: Vec<u8> = (0..=u8::MAX).filter(is_common).collect();
    links.sort_by_key(|link| std::cmp::Reverse(settings.link(*link).map_or(0, |link| link.priority)));
    links
}

async fn addresses(settings: &Settings, request: &CreateVolume) -> Reply<[IpAddr; 2]> {
    let links = links(settings, request);
    let link = request.link.or(links.last().copied()).unwrap_or_default();
    let mut found: Vec<Vec<IpAddr>> = Vec::new();
    for node in request.disks.keys() {
        let host = settings.node(node).and_then(|node| node.address(link));
        let host =
            host.ok_or_else(|| format!("{node} has no address on the link {link} in corosync.conf"))?;
        let lookup = tokio::time::timeout(super::IO_TIMEOUT, tokio::net::lookup_host((host, 0))).await;
        let lookup = lookup.map_err(|_| format!("the lookup of {host} has not ended"))?;
        found.push(
            lookup.map_err(|error| format!("cannot look up {host}: {error}"))?.map(|it| it.ip()).collect(),
        );
    }
    let [first, second] = &found[..] else { return Err("a volume has two nodes".to_owned()) };
    let mut pairs = first.iter().flat_map(|a| second.iter().map(move |b| [*a, *b]));
    pairs
        .find(|[a, b]| a != b && a.is_ipv4() == b.is_ipv4() && a.is_loopback() == b.is_loopback())
        .ok_or_else(|| format!("the nodes' addresses on the link {link} cannot reach each other"))
}
