//! The mount points that a service has lost while it was disabled.
//!
//! Such a loss does no harm yet, so it is not refused. Each primitive keeps it in a meta attribute, and the change that
//! enables the service is refused. The record goes when the service has its files on a mount again, or is enabled
//! regardless.

use super::Change;
use super::mounts::{self, Loss, Mounts};
use crate::nvset;
use rhapsody_cib::{Cib, Element, disabled, ties};
use rhapsody_reports::{Message, Report, messages};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The meta attribute. Spaces separate its mount points, and a space within one is written as in `/etc/fstab`.
pub(crate) const LOST_MOUNT: &str = "rhapsody-lost-mount";
const ESCAPED_SPACE: &str = r"\040";

/// Finds the services that the change enables, although they still lack a mount.
pub(super) fn enabled(&Change { old, new, .. }: &Change<'_>) -> Vec<Message> {
    let missing = missing(old, new);
    if missing.is_empty() {
        return Vec::new();
    }
    let (disabled, mounts) = (disabled::primitives(new), Mounts::new(new));
    let enabled = missing.iter().filter(|loss| !disabled.contains(&loss.1) && !mounts.is_repaired(loss));
    mounts::describe(new, enabled, messages::service_enabled_without_mount)
}

/// Brings the records in `new` up to date, and warns of those that the change has tried to drop.
///
/// It writes only what follows from this change, whose author may have no right to other resources.
pub(super) fn record(old: &Cib, new: &mut Cib) -> Vec<Report> {
    let missing = missing(old, new);
    if missing.is_empty() && mounts::mount_points(old).is_empty() {
        return Vec::new();
    }
    let disabled = disabled::primitives(new);
    let mut fresh = if disabled.is_empty() { Vec::new() } else { mounts::losses(old, new).harmful };
    fresh.retain(|(_, primitive)| disabled.contains(primitive));
    if missing.is_empty() && fresh.is_empty() {
        return Vec::new();
    }

    let mounts = Mounts::new(new);
    let mut records: BTreeMap<Element, BTreeSet<PathBuf>> = BTreeMap::new();
    let mut restored: Vec<&Loss> = Vec::new();
    for loss @ &(ref point, primitive) in &missing {
        let points = records.entry(primitive).or_insert_with(|| recorded(new, primitive));
        if !disabled.contains(&primitive) || mounts.is_repaired(loss) {
            points.remove(point);
        } else if points.insert(point.to_owned()) {
            restored.push(loss);
        }
    }
    for (point, primitive) in fresh {
        records.entry(primitive).or_insert_with(|| recorded(new, primitive)).insert(point);
    }
    let is_enabled = false;
    let warnings = mounts::describe(new, restored.into_iter(), |ids, point| {
        messages::service_without_mount(ids, point, is_enabled)
    });
    for (primitive, points) in records {
        write(new, primitive, &points);
    }
    warnings.into_iter().map(Report::warning).collect()
}

/// The records of `old` that hold there, each with its primitive in `new`. A node of an older release may have enabled
/// the service, or tied it again, and left its record.
fn missing(old: &Cib, new: &Cib) -> Vec<Loss> {
    let of_primitive = |primitive| recorded(old, primitive).into_iter().map(move |point| (point, primitive));
    let mut records = Vec::from_iter(ties::primitives(old).flat_map(of_primitive));
    if records.is_empty() {
        return records;
    }
    let (disabled, mounts, present) =
        (disabled::primitives(old), Mounts::new(old), mounts::primitives_by_id(new));
    records.retain(|loss| disabled.contains(&loss.1) && !mounts.is_repaired(loss));
    records.into_iter().filter_map(|(point, it)| Some((point, *present.get(old.attr(it, "id")?)?))).collect()
}

fn recorded(cib: &Cib, primitive: Element) -> BTreeSet<PathBuf> {
    let points =
        nvset::value(cib, primitive, "meta_attributes", LOST_MOUNT).unwrap_or_default().split_whitespace();
    points.map(|point| point.replace(ESCAPED_SPACE, " ").into()).collect()
}

fn write(cib: &mut Cib, primitive: Element, points: &BTreeSet<PathBuf>) {
    if recorded(cib, primitive) != *points {
        let escaped = |point: &Path| point.to_string_lossy().replace(' ', ESCAPED_SPACE);
        let value = Vec::from_iter(points.iter().map(|point| escaped(point))).join(" ");
        super::set_meta(cib, primitive, LOST_MOUNT, &value);
    }
}
