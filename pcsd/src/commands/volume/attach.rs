//! `volume attach`: finds the source, and has DRBD use the new disk once that has its metadata.

use super::survey::Reading;
use super::{Command, Part, ask};
use crate::commands::resource;
use crate::run::{Ctx, Done};
use rhapsody_inspect::drbd::config::Resource;
use rhapsody_inspect::drbd::state::{DISKLESS, UP_TO_DATE};
use rhapsody_ops::volume::{self, Mirror};
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::{self as procedure, Attachment, Replacement, Reply, Site};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::resource::Cleanup;
use rhapsody_requests::volume::{AttachDisk, VolumePlan};

/// An attachment against which nothing speaks.
struct Planned {
    mirror: Mirror,
    attachment: Attachment,
    plan: VolumePlan,
    /// The requests that change DRBD's file, each with its node.
    changes: Vec<(String, Part)>,
}

pub async fn plan(ctx: &Ctx, request: AttachDisk) -> Done<VolumePlan> {
    Ok(prepare(ctx, &request).await?.plan)
}

pub async fn run(ctx: &Ctx, request: AttachDisk) -> Done<VolumePlan> {
    let (site, node) =
        (Command::publishing(ctx, rhapsody_requests::VOLUME_ATTACH.name, Some(&request.node)), &request.node);
    let Planned { mirror, attachment, plan, changes } = prepare(ctx, &request).await?;
    procedure::attach_disk(&site, &attachment, &request.identities).await?;
    site.show(format!("Attaching the disk on {node}"));
    for (node, part) in changes.into_iter().chain([(node.clone(), Part::Attach(mirror.name.clone()))]) {
        if !site.has_lock() {
            return Err(ctx.stop(messages::procedure_lost_lock()));
        }
        let done: Reply = ask(ctx, &node, part).await;
        done.map_err(|reason| ctx.fail(Report::error(messages::volume_failed(&reason)).on_node(&node)))?;
    }
    // Without its disk, the agent's start has failed there.
    let view = ctx.view().await?;
    if view.failures().iter().any(|failure| failure.id == mirror.id && failure.node == *node) {
        let cleanup = Cleanup { resource: Some(mirror.id), node: Some(node.clone()), ..Cleanup::default() };
        resource::cleanup::cleanup(ctx, cleanup).await?;
    }
    let text = format!(
        "{node} has the new disk. There is one copy until the resync ends; see 'rhapsody volume list'."
    );
    ctx.info(messages::volume_changed(&text));
    Ok(plan)
}

async fn prepare(ctx: &Ctx, request: &AttachDisk) -> Done<Planned> {
    let AttachDisk { name, node, .. } = request;
    procedure::validate_attachment(request, &ctx.nodes()?)
        .map_err(|reason| ctx.stop(messages::command_invalid_payload(reason)))?;
    crate::commands::cluster::check_acls(ctx).await?;
    let refuse = |reason: String| ctx.stop(messages::volume_refused(&reason));
    let view = ctx.view().await?;
    let mirror = volume::find(&view.cib, name).ok_or_else(|| refuse(format!("there is no volume {name}")))?;
    if !view.is_online(node) {
        return Err(refuse(format!("{node} is not online")));
    }
    // A secondary that is cut off calls itself up to date too.
    let source = view
        .instances()
        .find(|it| it.id == mirror.id && it.promoted && it.node != node)
        .map(|it| it.node.to_owned());
    let source = source.ok_or_else(|| {
        refuse(format!("{name} is not promoted on another node, so no copy is known to be current"))
    })?;
    let read = async |node: &str| {
        let reading =
            ask::<[Reading; 1]>(ctx, node, Part::Read(vec![super::survey::Wanted::new(&mirror, true)]))
                .await
                .map(|[only]| only);
        reading.map_err(|reason| ctx.fail(Report::error(messages::volume_refused(&reason)).on_node(node)))
    };
    let (on_source, on_target) = (read(&source).await?, read(node).await?);
    let mut replacement = judge(&mirror, &source, &on_source, node, &on_target).map_err(refuse)?;
    let config = on_source.config.iter().flatten().next();
    replacement.old_disk = config.and_then(|it| it.host(node)?.volumes.first()?.disk.clone());
    replacement.mount =
        mirror.filesystem(&view.cib).and_then(|it| volume::parameter(&view.cib, it, "directory"));
    let (attachment, plan) = procedure::plan_attachment(&Command(ctx), request, &replacement).await?;
    let changes = changes(ctx, request, [(&source, &on_source), (node, &on_target)]).await.map_err(refuse)?;
    Ok(Planned { mirror, attachment, plan, changes })
}

/// Fails unless the source has the data, and the target has no disk that could be a copy.
pub(super) fn judge(
    mirror: &Mirror,
    source: &str,
    on_source: &Reading,
    node: &str,
    on_target: &Reading,
) -> Reply<Replacement> {
    let name = &mirror.name;
    let state =
        on_source.state.clone().map_err(|reason| format!("DRBD cannot be read on {source}: {reason}"))?;
    let state =
        state.filter(|state| state.is_primary() && state.disk() == UP_TO_DATE && state.own.size_bytes > 0);
    let state = state
        .ok_or_else(|| format!("{name} is not Primary and UpToDate on {source}, so that is no source"))?;
    let target =
        on_target.state.as_ref().map_err(|reason| format!("DRBD cannot be read on {node}: {reason}"))?;
    if let Some(disk) = target.iter().flat_map(|state| &state.own.disks).find(|disk| *disk != DISKLESS) {
        return Err(format!(
            "{node} has a disk of {name} attached, which is {disk}; to give that up, run 'drbdadm detach {name}' there"
        ));
    }
    let config =
        on_source.config.as_ref().map_err(|reason| format!("DRBD cannot be read on {source}: {reason}"))?;
    let host = config
        .as_ref()
        .filter(|it| it.hosts.len() == 2 && mirror.config_path.is_none())
        .and_then(|it| it.host(node));
    let minor = match host.map(|host| &host.volumes[..]) {
        Some([volume]) if volume.metadata_disk.is_none() && volume.disk.is_some() => volume.minor,
        _ => None,
    };
    let minor = minor.ok_or_else(|| {
        format!("this needs {name} in /etc/drbd.conf, on {source} and {node} alone, with one volume and internal metadata")
    })?;
    let mut replacement = Replacement::new(source, on_source.serial.clone(), state.own.size_bytes, minor);
    replacement.source_sector_bytes = on_source.sector_bytes;
    Ok(replacement)
}

/// The source comes first, because a reinstalled target gets its file.
async fn changes(
    ctx: &Ctx,
    request: &AttachDisk,
    nodes: [(&String, &Reading); 2],
) -> Reply<Vec<(String, Part)>> {
    let AttachDisk { name, node: target, disk: new, .. } = request;
    let disk_in = |config: &Resource| config.host(target)?.volumes.first()?.disk.clone();
    let (mut changes, mut of_source) = (Vec::new(), None);
    for (node, reading) in nodes {
        let config =
            reading.config.clone().map_err(|reason| format!("DRBD cannot be read on {node}: {reason}"))?;
        let text: Option<String> = ask(ctx, node, Part::File(name.clone())).await?;
        let old = config.as_ref().and_then(disk_in);
        let changed = match (&old, &text) {
            (Some(old), _) => procedure::with_disk(text.as_deref().unwrap_or_default(), target, old, new),
            (None, None) if config.is_none() => {
                of_source.clone().ok_or(format!("copy DRBD's file of {name} to {node} first"))
            }
            (None, _) => Err(format!("DRBD's file on {node} gives {target} no disk of {name}")),
        };
        of_source = changed.clone().ok();
        if old.as_ref() != Some(new) {
            changes.push((node.clone(), Part::ChangeFile { name: name.clone(), old: text, new: changed? }));
        }
    }
    Ok(changes)
}
