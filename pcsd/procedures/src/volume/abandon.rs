//! `volume abandon`: gives up an unfinished creation. It writes to no disk.

use super::{Record, Site, Step, order, refuse, stop};
use crate::{ATTEMPTS_MAX, Done, Stop};
use rhapsody_ops::volume;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::volume::{AbandonVolume, VolumePlan};

/// Unless it `is_dry_run`, the caller has the cluster lock.
pub async fn abandon(site: &impl Site, request: &AbandonVolume, is_dry_run: bool) -> Done<VolumePlan> {
    let name = &request.name;
    super::request::validate_name(name)
        .map_err(|reason| stop(site, messages::command_invalid_payload(reason)))?;
    let holders = records(site, request).await?;
    if holders.is_empty() {
        return Err(refuse(
            site,
            &format!("no node that answers has an unfinished creation of the volume {name}"),
        ));
    }
    let is_in_cib = is_in_cib(site, name, is_dry_run).await?;
    let mut plan = VolumePlan::default();
    for (node, record) in &holders {
        let step = if is_in_cib { Step::Forget(name.clone()) } else { Step::Abandon(record.clone()) };
        if !is_dry_run {
            order(site, node, &step).await?;
        }
        let disk = record.target(node).map(|target| target.disk.path).unwrap_or_default();
        plan.steps.push(if is_in_cib {
            format!("{node}: remove only the record, because the cluster has the volume")
        } else {
            format!("{node}: remove the record and {}, and leave {disk} as it is", super::path_of_file(name))
        });
    }
    Ok(plan)
}

/// The nodes that have a record. Both nodes of a record must answer, unless the request skips them.
async fn records(site: &impl Site, request: &AbandonVolume) -> Done<Vec<(String, Record)>> {
    let (mut holders, mut silent) = (Vec::new(), Vec::new());
    for node in site.nodes() {
        match site.record_on(&node, &request.name).await {
            Ok(record) => holders.extend(record.map(|record| (node, record))),
            Err(reason) => silent.push((node, reason)),
        }
    }
    silent.retain(|(node, _)| holders.iter().any(|(_, record)| record.request.disks.contains_key(node)));
    for (node, reason) in &silent {
        let message =
            messages::volume_failed(&format!("its record and its file cannot be removed: {reason}"));
        let report = if request.force_flags.skip_offline() {
            Report::warning(message)
        } else {
            Report::error(message).forceable("SKIP_OFFLINE_NODES")
        };
        site.report(report.on_node(node));
    }
    if silent.is_empty() || request.force_flags.skip_offline() { Ok(holders) } else { Err(Stop) }
}

/// The last change of an interrupted creation may still be under way. An empty change waits for it.
async fn is_in_cib(site: &impl Site, name: &str, is_dry_run: bool) -> Done<bool> {
    for attempt in 1..=ATTEMPTS_MAX {
        let cib = site.cib().await?;
        if is_dry_run || site.apply(&cib, cib.clone(), attempt < ATTEMPTS_MAX).await? {
            return Ok(volume::find(&cib, name).is_some());
        }
    }
    Err(Stop)
}
