//! `volume attach`: writes DRBD's metadata to a blank disk that replaces a lost one.
//!
//! It needs no record. The stamp follows from the volume and the disk, so a repetition recognises its own writes.

use super::disk::{Stamp, identity};
use super::pair::{self, Half};
use super::{Examination, Objections, Site, Step, Target, order};
use crate::{Done, Stop};
use rhapsody_requests::volume::{AttachDisk, VolumePlan, size_text};
use serde::{Deserialize, Serialize};

/// What the source says about the volume.
pub struct Replacement {
    /// The node that is promoted and up to date.
    pub source: String,
    pub source_serial: Option<String>,
    pub source_sector_bytes: Option<u32>,
    /// The size of the volume in bytes.
    pub size: u64,
    pub minor: u32,
    /// The disk that the source's file gives the other node.
    pub old_disk: Option<String>,
    pub mount: Option<String>,
}

impl Replacement {
    /// A volume that nothing mounts.
    pub fn new(source: &str, source_serial: Option<String>, size: u64, minor: u32) -> Self {
        Replacement {
            source: source.to_owned(),
            source_serial,
            source_sector_bytes: None,
            size,
            minor,
            old_disk: None,
            mount: None,
        }
    }
}

/// The order for the node that gets the disk.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Attachment {
    pub name: String,
    pub mount: Option<String>,
    pub target: Target,
}

/// Changes nothing. The request must have passed [`super::validate_attachment`].
pub async fn plan_attachment(
    site: &impl Site,
    request: &AttachDisk,
    volume: &Replacement,
) -> Done<(Attachment, VolumePlan)> {
    let AttachDisk { name, node, disk: path, .. } = request;
    site.show("Examining the node and its disk".to_owned());
    let (mut objections, mount) = (Objections::new(site), volume.mount.clone());
    let question =
        Examination { name: name.clone(), disk: path.clone(), mount: None, fstype: None, address: None };
    let facts = objections.unwrap(node, site.examine(node, &question).await).ok_or(Stop)?;
    facts.obstacles.iter().for_each(|obstacle| objections.add(Some(node), obstacle));
    if !facts.is_defined && facts.taken_minors.contains(&volume.minor) {
        objections.add(Some(node), &format!("another resource of DRBD has /dev/drbd{}", volume.minor));
    }
    let version = objections.unwrap(node, facts.version);
    let mut disk = objections.unwrap(node, facts.disk).ok_or(Stop)?;
    disk.is_named_by_drbd |= volume.old_disk.as_ref() == Some(path);
    if disk.capacity() < volume.size {
        let lack = size_text(volume.size - disk.capacity());
        disk.flaws
            .push(format!("is too small: it lacks {lack} for the volume of {}", size_text(volume.size)));
    }
    let planned = disk.planned(node, path);
    let stamp = Stamp::of(&format!("{name} {}", identity(&planned)));
    let halves = [
        Half {
            node: &volume.source,
            serial: volume.source_serial.as_deref(),
            sector_bytes: volume.source_sector_bytes,
        },
        Half { node, serial: disk.serial.as_deref(), sector_bytes: disk.sector_bytes },
    ];
    let mut warnings = pair::compare(&mut objections, halves, &request.accept);
    warnings.extend(disk.warning(node, path));
    // The disk may be the source's own, which no advice is to erase.
    if disk.serial.is_some() && disk.serial == volume.source_serial && disk.contents(stamp, None).is_err() {
        disk.flaws.push(format!("has the serial number of the disk of {}", volume.source));
    }
    disk.judge(path, stamp, None)
        .err()
        .iter()
        .flatten()
        .for_each(|reason| objections.add(Some(node), reason));
    objections.check()?;

    let steps = vec![
        format!("Write DRBD's metadata to the disk, and name it in {}", super::path_of_file(name)),
        format!("Copy the whole volume from {} to {node} in the background", volume.source),
    ];
    let mut plan = VolumePlan::new(vec![planned.clone()], steps, vec![identity(&planned)]);
    plan.warnings = warnings;
    let target = Target { disk: planned, stamp, version: version.ok_or(Stop)?, minor: volume.minor };
    Ok((Attachment { name: name.clone(), mount, target }, plan))
}

/// The caller has held the cluster lock since before the plan. It then has DRBD use the disk.
pub async fn attach_disk(site: &impl Site, attachment: &Attachment, confirmed: &[String]) -> Done {
    let disk = &attachment.target.disk;
    super::require_confirmation(site, confirmed, &[identity(disk)])?;
    site.show(format!("Writing DRBD's metadata on {}", disk.node));
    order(site, &disk.node, &Step::Replace(attachment.clone())).await
}
