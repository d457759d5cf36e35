//! `volume promote`: puts a lone copy back into service, and accepts the loss of what the other has.
//!
//! The order is what keeps it safe. The bar is stored first, so that no later failure lets the other copy be promoted.

use super::survey::{Reading, Wanted};
use super::{Command, Part, ask, ask_or_silence};
use crate::commands::{cib, resource};
use crate::run::{Ctx, Done, commit};
use rhapsody_cib::ClusterOptions;
use rhapsody_host::Paths;
use rhapsody_inspect::drbd;
use rhapsody_inspect::drbd::config::Resource;
use rhapsody_inspect::drbd::state::{CLIENT, CONSISTENT, DISKLESS, Node, OUTDATED, State, UP_TO_DATE};
use rhapsody_ops::volume::{self, Mirror};
use rhapsody_procedures::View;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::{Reply, Site};
use rhapsody_reports::conditions::quote;
use rhapsody_reports::messages::quoted;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::resource::Refresh;
use rhapsody_requests::volume::{PromoteCopy, VolumePlan};

/// What the machine of another copy says.
#[derive(Clone)]
pub(super) enum Answer {
    Silence,
    /// Its pcsd runs, and has not said more, for this reason.
    Unreadable(String),
    /// DRBD's state there, and whether the device exists that is its disk.
    Read {
        state: Option<Box<State>>,
        has_device: bool,
    },
}

/// A promotion against which nothing speaks.
struct Planned {
    mirror: Mirror,
    /// DRBD promotes a copy that calls itself up to date without force.
    needs_force: bool,
    plan: VolumePlan,
}

pub async fn plan(ctx: &Ctx, mut request: PromoteCopy) -> Done<VolumePlan> {
    Ok(prepare(ctx, &mut request).await?.plan)
}

pub async fn run(ctx: &Ctx, mut request: PromoteCopy) -> Done<VolumePlan> {
    let site = Command::publishing(ctx, rhapsody_requests::VOLUME_PROMOTE.name, Some(&request.node));
    let Planned { mirror, needs_force, plan } = prepare(ctx, &mut request).await?;
    let PromoteCopy { name, node, accept_loss, .. } = &request;
    if !accept_loss {
        let reason = "this can lose writes, so the request must have 'accept_loss'; a dry run says which";
        return Err(ctx.stop(messages::volume_refused(reason)));
    }
    require_lock(ctx)?;
    store_bar(ctx, &mirror, node).await?;
    if needs_force {
        site.show(format!("Promoting the copy on {node}"));
        require_lock(ctx)?;
        let forced: Reply = ask(ctx, node, Part::Force(Wanted::new(&mirror, true))).await;
        forced.map_err(|reason| {
            let text =
                format!("{reason}; a constraint now allows only {node} to be promoted. Repeat the command");
            ctx.fail(Report::error(messages::volume_failed(&text)).on_node(node))
        })?;
    }
    // A probe takes the new role and score over, where a monitor would fail. It also forgets a promotion that has failed.
    if needs_force || ctx.view().await?.failures().iter().any(|it| it.id == mirror.id && it.node == *node) {
        let refresh = Refresh { resource: Some(mirror.id.clone()), node: Some(node.clone()), strict: false };
        resource::cleanup::refresh(ctx, refresh).await?;
    }
    ctx.unlock_cluster();
    site.show(format!("Waiting for the cluster to use the copy on {node}"));
    match super::await_instance(ctx, &mirror.id, true).await {
        Some(node) => ctx.info(messages::volume_changed(&format!(
            "The volume {name} is promoted on {node}, and has one copy. When the other is back, see 'rhapsody volume list'."
        ))),
        None => ctx.warning(messages::volume_changed(&format!(
            "Only {node} may have the volume {name} now, but the cluster has not promoted it yet; see 'rhapsody resource why {}'",
            mirror.clone_id
        ))),
    }
    Ok(plan)
}

fn require_lock(ctx: &Ctx) -> Done {
    if ctx.has_cluster_lock() { Ok(()) } else { Err(ctx.stop(messages::procedure_lost_lock())) }
}

async fn store_bar(ctx: &Ctx, mirror: &Mirror, node: &str) -> Done {
    for attempt in commit::attempts() {
        let old = cib::whole(ctx).await?;
        let mut new = old.clone();
        mirror.bar_all_but(&mut new, node);
        // Pacemaker keeps the CIB with the higher version, and the other node's may have counted further.
        if super::examination::has_pacemaker(&ctx.app) {
            let mut version = new.version();
            version.admin_epoch += 1;
            new.set_version(version);
        }
        if commit::apply(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(crate::run::Stop)
}

async fn prepare(ctx: &Ctx, request: &mut PromoteCopy) -> Done<Planned> {
    crate::commands::cluster::check_acls(ctx).await?;
    crate::commands::cluster::respell(ctx, &mut request.node);
    let PromoteCopy { name, node, .. } = &*request;
    let refuse =
        |reason: String| ctx.stop(messages::volume_refused(&rhapsody_text::printable::line(&reason)));
    let view = ctx.view().await?;
    let mirror = volume::find(&view.cib, name).ok_or_else(|| refuse(format!("there is no volume {name}")))?;
    judge_cluster(&view, &mirror, node, rhapsody_host::unix_seconds() as i64).map_err(refuse)?;

    let read = || Part::Read(vec![Wanted::new(&mirror, true)]);
    let [reading]: [Reading; 1] =
        ask(ctx, node, read()).await.map_err(|it| refuse(format!("{node}: {it}")))?;
    let (state, config) = judge_copy(name, node, &reading).map_err(refuse)?;
    let others = other_copies(config, &reading.host).map_err(refuse)?;
    for (other, disks) in &others {
        let asking = async {
            let Some(reply) = ask_or_silence::<[Reading; 1]>(ctx, other, read()).await else {
                return Ok(Answer::Silence);
            };
            let [Reading { state, .. }] = reply?;
            let state = state?.map(Box::new);
            let has_device = state.is_some() || ask(ctx, other, Part::HasDevice(disks.clone())).await?;
            Ok(Answer::Read { state, has_device })
        };
        let is_member = view.members().any(|member| member == other);
        let answer =
            if is_member { asking.await.unwrap_or_else(Answer::Unreadable) } else { Answer::Silence };
        judge_other(&view, state, other, &answer).map_err(refuse)?;
    }

    let others = others.into_iter().map(|(other, _)| other).collect::<Vec<_>>().join(" and ");
    let warning = (!config.discarding.is_empty()).then(|| {
        format!(
            "DRBD may overwrite the copy on {others} when that is back, because the mirror has {}",
            quoted(&config.discarding)
        )
    });
    let needs_force = state.disk() != UP_TO_DATE;
    let mut steps = vec![format!("Allow only {node} to be promoted, until the copies are equal again")];
    steps.push(format!("Promote the copy on {node}, which is {}", state.disk()));
    steps.push(format!(
        "Give up all writes that only {others} has. {}",
        extent_of_loss(&view, &mirror, node, state)
    ));
    let mut plan = VolumePlan::new(Vec::new(), steps, Vec::new());
    plan.warnings.extend(warning);
    Ok(Planned { mirror, needs_force, plan })
}

fn extent_of_loss(view: &View, mirror: &Mirror, node: &str, state: &State) -> &'static str {
    if state.disk() == OUTDATED || mirror.unbarred_node(&view.cib).is_some_and(|only| only != node) {
        "The volume has been in use without this copy, so expect that there are some."
    } else {
        "It is not known whether there are any."
    }
}

pub(super) fn judge_cluster(view: &View, mirror: &Mirror, node: &str, now: i64) -> Reply {
    let Mirror { name, id, clone_id, .. } = mirror;
    let state = view.node(node).ok_or_else(|| format!("'{node}' is not a node of this cluster"))?;
    if !view.cib.have_quorum() {
        Err("the cluster has no quorum; see 'rhapsody quorum status'".to_owned())
    } else if let Some(primary) = view.instances().find(|it| it.id == id && it.promoted) {
        Err(format!("{name} is promoted on {} already", primary.node))
    } else if !view.is_online(node) {
        Err(format!("{node} is not online"))
    } else if state.maintenance || ClusterOptions::at(&view.cib, now).maintenance_mode() {
        Err(format!("{node} is in maintenance, so the cluster would not use the copy"))
    } else if !view.instances().any(|it| it.id == id && it.node == node) {
        Err(format!("the cluster does not run {name} on {node}; see 'rhapsody resource why {clone_id}'"))
    } else {
        Ok(())
    }
}

pub(super) fn judge_copy<'a>(
    name: &str,
    node: &str,
    reading: &'a Reading,
) -> Reply<(&'a State, &'a Resource)> {
    let unreadable = |reason: &String| format!("DRBD cannot be read on {node}: {reason}");
    let state = reading.state.as_ref().map_err(unreadable)?.as_ref();
    let state = state.ok_or_else(|| format!("{name} is down on {node}"))?;
    let config = reading.config.as_ref().map_err(unreadable)?.as_ref();
    let config = config.ok_or_else(|| format!("DRBD's configuration on {node} has no resource {name}"))?;
    if state.is_primary() {
        return Err(format!("{name} is Primary on {node} already"));
    }
    require_whole_and_alone(state).map_err(|fault| format!("the copy on {node} {fault}"))?;
    Ok((state, config))
}

/// An error completes a sentence about the copy.
fn require_whole_and_alone(state: &State) -> Reply {
    let is_whole = |disk: &&String| [UP_TO_DATE, CONSISTENT, OUTDATED].contains(&disk.as_str());
    if let Some(disk) = state.own.disks.iter().find(|disk| !is_whole(disk)) {
        return Err(format!(
            "is {disk}, so it has no whole file system, and nothing can force it into service"
        ));
    }
    let mut connected = state.peers.iter().filter(|peer| !peer.is_cut_off());
    if connected.any(|peer| !is_diskless(peer) || peer.role.as_deref() == Some("Primary")) {
        return Err("is connected to another, so it is not alone; see 'rhapsody volume list'".to_owned());
    }
    Ok(())
}

fn is_diskless(node: &Node) -> bool {
    !node.disks.is_empty() && node.disks.iter().all(|disk| [DISKLESS, CLIENT].contains(&disk.as_str()))
}

/// The other hosts of DRBD's file that have disks, with those.
pub(super) fn other_copies(config: &Resource, host: &str) -> Reply<Vec<(String, Vec<String>)>> {
    let mut others = Vec::new();
    for other in config.hosts.iter().filter(|it| !it.names.iter().any(|name| name == host)) {
        let disks: Vec<String> = other.volumes.iter().filter_map(|volume| volume.disk.clone()).collect();
        match &other.names[..] {
            _ if disks.is_empty() => {}
            [name] => others.push((name.clone(), disks)),
            _ => return Err("DRBD's file does not name the node of each copy".to_owned()),
        }
    }
    if others.is_empty() { Err("DRBD's file has no other copy".to_owned()) } else { Ok(others) }
}

/// Fails unless `other` is known to be down, or to have no disk. `own` is the state of the lone copy.
pub(super) fn judge_other(view: &View, own: &State, other: &str, answer: &Answer) -> Reply {
    let word = quote(other);
    let Some(node) = view.node(other) else {
        return Err(format!(
            "{other} has a copy and is no node of this cluster, so it is not known to be down"
        ));
    };
    let is_member = node.online || node.pending;
    // With fencing disabled, or without fencing at startup, the cluster only assumes that a missing node is down.
    let is_reported = node.element.is_some_and(|state| view.cib.attr(state, "in_ccm").is_some());
    if node.is_unclean() || (!is_member && (node.expected_up || !is_reported)) {
        return Err(format!(
            "{other} is not known to be down; wait for its fencing, or switch it off and run 'rhapsody stonith confirm {word}'"
        ));
    }
    let is_seen_diskless = matches!(&own.peers[..], [only] if !only.is_cut_off() && is_diskless(only));
    match answer {
        Answer::Read { state: Some(state), .. } if state.is_primary() => {
            Err(format!("the copy on {other} is Primary"))
        }
        Answer::Read { state: Some(state), .. } if is_diskless(&state.own) => Ok(()),
        Answer::Read { state: None, has_device: false } => Ok(()),
        _ if is_seen_diskless => Ok(()),
        Answer::Silence if !is_member => Ok(()),
        _ if !is_member => Err(format!(
            "{other} answers, so its copy need not be lost; start it with 'rhapsody cluster start {word}', \
             or switch it off to give its copy up"
        )),
        Answer::Read { .. } => Err(format!(
            "{other} is online and has its disk; see 'rhapsody volume list', or switch it off to give its copy up"
        )),
        Answer::Unreadable(reason) => {
            Err(format!("{other} is online, and its copy cannot be read: {reason}"))
        }
        Answer::Silence => Err(format!("{other} is online, and its pcsd does not answer")),
    }
}

/// The node's part. It reads the state again, because DRBD would also force an `Inconsistent` copy.
///
/// The copy stays `Primary`: a demotion could hit a promotion by the cluster. If the command ends here, the next monitor
/// fails, and the cluster recovers the copy, which is then up to date.
pub(super) async fn force(paths: &Paths, wanted: &Wanted) -> Reply {
    let state = drbd::state(&wanted.name).await?.ok_or("the copy is down")?;
    if state.is_primary() {
        return Ok(());
    }
    require_whole_and_alone(&state).map_err(|fault| format!("the copy {fault}"))?;
    let mut command = drbd::drbdadm(paths, wanted.config_path.as_deref());
    drbd::run(command.args(["primary", "--force", &wanted.name]), "", super::host::FORMAT_TIMEOUT)
        .await
        .map(drop)
}

/// Whether any of the devices exists.
pub(super) fn has_device(paths: &Paths, disks: &[String]) -> Reply<bool> {
    let exists =
        |disk: &String| paths.at(disk).try_exists().map_err(|error| format!("cannot read {disk}: {error}"));
    disks.iter().try_fold(false, |any, disk| Ok(any || exists(disk)?))
}
