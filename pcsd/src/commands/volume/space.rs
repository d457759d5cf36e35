//! The size and the use of the volumes. They are measured only on request, because a look can keep a mount busy.

use super::{Part, ask, survey};
use crate::run::{Ctx, Done};
use futures_util::future::join_all;
use rhapsody_inspect::diagnosis::disks;
use rhapsody_inspect::drbd;
use rhapsody_ops::volume;
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::Reply;
use rhapsody_reports::conditions::{Advice, Condition, Kind};
use rhapsody_requests::Nothing;
use rhapsody_requests::volume::{Volume, VolumeSpace};
use std::time::Duration;

const NEARLY_FULL_PERCENT: u64 = 90;
/// Long enough for the DC's answer, and too short to wait for a transition.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);

/// A typed `volume list`.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Vec<Volume>> {
    let mut volumes = survey::list(ctx, Nothing {}).await?;
    for (name, space) in measure_all(ctx).await {
        let Some(volume) = volumes.iter_mut().find(|volume| volume.name == name) else { continue };
        match space {
            Ok(space) => {
                volume.problems.extend(nearly_full(&name, &space).as_ref().map(super::diagnosis::describe));
                volume.space = Some(space);
            }
            Err(reason) => volume.unmeasured = Some(reason),
        }
    }
    Ok(volumes)
}

/// For a typed check. Without a volume, it asks no node.
pub async fn renew_findings(ctx: &Ctx) {
    measure_all(&ctx.reporting_to(Default::default())).await;
}

/// Measures each volume that has a mount point, and keeps the findings for the check.
async fn measure_all(ctx: &Ctx) -> Vec<(String, Reply<VolumeSpace>)> {
    let Ok(view) = ctx.view().await else { return Vec::new() };
    let mounted = |mirror: volume::Mirror| {
        let filesystem = mirror.filesystem(&view.cib)?;
        let (id, mount) =
            (view.cib.attr(filesystem, "id")?, volume::parameter(&view.cib, filesystem, "directory")?);
        Some((mirror.name, mount, view.instances().find(|it| it.id == id).map(|it| it.node.to_owned())))
    };
    let wanted: Vec<_> = volume::mirrors(&view.cib).into_iter().filter_map(mounted).collect();
    let is_idle = wanted.iter().any(|(.., node)| node.is_some()) && ctx.await_idle(IDLE_TIMEOUT).await;
    let measuring = wanted.into_iter().map(async |(name, mount, node)| {
        let space = match node {
            None => Err("it is not mounted".to_owned()),
            Some(_) if !is_idle => Err("the cluster is in a transition".to_owned()),
            Some(node) => ask(ctx, &node, Part::Measure { name: name.clone(), mount }).await,
        };
        (name, space)
    });
    let all = join_all(measuring.collect::<Vec<_>>()).await;
    let findings = all.iter().filter_map(|(name, space)| nearly_full(name, space.as_ref().ok()?));
    super::watch::store_full(&ctx.app, findings.collect());
    all
}

pub(super) fn nearly_full(name: &str, space: &VolumeSpace) -> Option<Condition> {
    let (subject, percent) = [("space", space.used_percent()), ("inodes", space.used_inodes_percent)]
        .into_iter()
        .find(|(_, percent)| *percent >= NEARLY_FULL_PERCENT)?;
    let text = format!("The volume {name} is nearly full: it uses {percent}% of its {subject}");
    let advice = Advice::from("delete files, or grow it as the manual's page on mirrored volumes says");
    Some(Kind::VolumeFull.says(text).item(name).fix(advice))
}

/// The node's part.
pub(super) async fn measure(name: &str, mount: String) -> Reply<VolumeSpace> {
    // The look could hang until they resume, and would keep the mount busy.
    if drbd::state(name).await?.ok_or("DRBD is down")?.own.suspended.is_some() {
        return Err("DRBD has suspended its writes".to_owned());
    }
    super::blocking("the file system", move || disks::space_of_mount(&mount)).await
}
