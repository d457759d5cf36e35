//! `volume adopt`: gives a volume that `volume create` once made its resources again. It only reads the disks.

use super::survey::{Reading, Wanted};
use super::{Command, Part, ask, setting};
use crate::commands::{cib, resource};
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_cib::Cib;
use rhapsody_host::Paths;
use rhapsody_inspect::drbd;
use rhapsody_inspect::drbd::config::Resource;
use rhapsody_inspect::drbd::metadata::Metadata;
use rhapsody_ops::resource::tree;
use rhapsody_ops::volume::{self, NewVolume};
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::volume::{
    self as procedure, Examination, Record, Reply, Signature, Site, Stage, Stamp, path_of_file,
};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::volume::{AdoptVolume, CreateVolume, VolumePlan};
use serde::{Deserialize, Serialize};

/// Where a node finds DRBD's metadata.
#[derive(Serialize, Deserialize)]
pub struct Place {
    pub disk: String,
    pub version: u8,
    /// DRBD 9 keeps generations for each peer.
    pub peer_id: usize,
}

/// One node's disk.
#[derive(Clone)]
pub(super) struct DiskCopy {
    pub node: String,
    pub metadata: Metadata,
    pub signatures: Vec<Signature>,
}

#[derive(Debug, PartialEq)]
pub(super) struct Verdict {
    /// The node with the newest data comes first.
    pub nodes: [String; 2],
    pub is_second_stale: bool,
    pub fstype: String,
}

/// An adoption against which nothing speaks.
struct Planned {
    name: String,
    mount: String,
    device: String,
    verdict: Verdict,
}

pub async fn plan(ctx: &Ctx, request: AdoptVolume) -> Done<VolumePlan> {
    Ok(prepare(ctx, &request).await?.describe())
}

pub async fn run(ctx: &Ctx, request: AdoptVolume) -> Done<VolumePlan> {
    let site = Command::publishing(ctx, rhapsody_requests::VOLUME_ADOPT.name, Some(&request.name));
    site.show("Examining the nodes and their disks".to_owned());
    let planned = prepare(ctx, &request).await?;
    let Planned { name, mount, verdict, .. } = &planned;
    for node in &verdict.nodes {
        let done: Reply = ask(ctx, node, Part::SetUp(mount.clone())).await;
        done.map_err(|reason| ctx.fail(Report::error(messages::volume_failed(&reason)).on_node(node)))?;
    }
    for attempt in commit::attempts() {
        let old = cib::whole(ctx).await?;
        let new = planned.added_to(ctx, &old)?;
        if !site.has_lock() {
            return Err(ctx.stop(messages::procedure_lost_lock()));
        }
        if commit::apply(ctx, &old, new, attempt).await? {
            break;
        }
    }
    ctx.unlock_cluster();
    site.show("Waiting for the cluster to mount the volume".to_owned());
    match super::await_instance(ctx, &format!("{name}-fs"), false).await {
        Some(node) => {
            ctx.info(messages::volume_changed(&format!("The volume {name} is mounted on {mount} on {node}.")));
        }
        None => ctx.warning(messages::volume_changed(&format!(
            "The volume {name} has its resources, but the cluster has not mounted it yet; see 'rhapsody volume list'"
        ))),
    }
    Ok(planned.describe())
}

impl Planned {
    fn added_to(&self, ctx: &Ctx, old: &Cib) -> Done<Cib> {
        let added = with_volume(old, &self.name, &self.device, &self.mount, &self.verdict);
        added.map_err(|reason| refuse(ctx, None, &reason))
    }

    fn describe(&self) -> VolumePlan {
        let Planned {
            name, mount, verdict: Verdict { nodes: [first, second], is_second_stale, fstype }, ..
        } = self;
        let steps = vec![
            format!(
                "Add the resources {name}-drbd-clone and {name}-fs, which mounts the volume's {fstype} on {mount}"
            ),
            if *is_second_stale {
                format!(
                    "Allow only {first} to be promoted until DRBD has brought {second} up to date, whose copy is stale"
                )
            } else {
                format!("Allow both {first} and {second} to be promoted, because their copies are equal")
            },
        ];
        VolumePlan::new(Vec::new(), steps, Vec::new())
    }
}

pub(super) fn with_volume(old: &Cib, name: &str, device: &str, mount: &str, verdict: &Verdict) -> Reply<Cib> {
    let uses_device = |it: &_| volume::parameter(old, *it, "device").as_deref() == Some(device);
    if let Some(user) = tree::primitives(old).into_iter().find(uses_device) {
        return Err(format!("the resource {} uses {device}; delete it first", tree::id(old, user)));
    }
    if let Some(overlap) = procedure::overlaps(old, mount).pop() {
        return Err(overlap);
    }
    let (mut cib, nodes) = (old.clone(), verdict.nodes.each_ref().map(String::as_str));
    let added = NewVolume::new(name, nodes, device, mount, &verdict.fstype)
        .add_to(&mut cib, rhapsody_host::unix_seconds() as i64);
    added.map_err(|id| format!("the volume needs the id '{id}', which is taken"))?;
    // Only a resync removes the bar, and equal copies have none.
    if let Some(mirror) = volume::find(&cib, name).filter(|_| !verdict.is_second_stale) {
        mirror.remove_bars(&mut cib);
    }
    Ok(cib)
}

fn refuse(ctx: &Ctx, node: Option<&str>, reason: &str) -> Stop {
    let report = Report::error(messages::volume_refused(&rhapsody_text::printable::line(reason)));
    ctx.fail(if let Some(node) = node { report.on_node(node) } else { report })
}

fn refuse_each(ctx: &Ctx, node: Option<&str>, reasons: &[String]) -> Done {
    for reason in reasons {
        refuse(ctx, node, reason);
    }
    crate::run::stop_unless(reasons.is_empty())
}

async fn prepare(ctx: &Ctx, request: &AdoptVolume) -> Done<Planned> {
    let name = &request.name;
    let invalid = |reason| ctx.stop(messages::command_invalid_payload(reason));
    procedure::validate_name(name).map_err(invalid)?;
    crate::commands::cluster::check_acls(ctx).await?;
    let view = ctx.view().await?;
    if let Some(mirror) = volume::find(&view.cib, name) {
        let reason = format!("the volume {name} exists already, as the resource {}", mirror.clone_id);
        return Err(refuse(ctx, None, &reason));
    }
    let online: Vec<&str> = view.members().filter(|node| view.is_online(node)).collect();
    let (disks, minor) =
        layout(name, &files(ctx, name, &online).await?, &online).map_err(|it| refuse(ctx, None, &it))?;

    // The volume must be one that a creation could make in this cluster.
    let mut creation = CreateVolume::default();
    (creation.name, creation.mount, creation.disks) =
        (name.clone(), request.mount.clone(), disks.into_iter().collect());
    let creation = procedure::validate_creation(&creation, &ctx.nodes()?).map_err(invalid)?;
    refuse_each(ctx, None, &setting::obstacles(&view, &creation, rhapsody_host::unix_seconds() as i64))?;
    let (first, second) = (read_copy(ctx, &creation, 0).await, read_copy(ctx, &creation, 1).await);
    let verdict = compare(name, [first?, second?]).map_err(|reason| refuse(ctx, None, &reason))?;

    let planned =
        Planned { name: name.clone(), mount: creation.mount, device: format!("/dev/drbd{minor}"), verdict };
    let old = cib::whole(ctx).await?;
    let new = planned.added_to(ctx, &old)?;
    resource::check_change(ctx, &old, &new).await?;
    crate::commands::engine::guard::check_change(ctx, &old, &new, false)?;
    Ok(planned)
}

/// By node: what DRBD makes of the volume's file, if the node has one.
pub(super) type Files = Vec<(String, Reply<Option<Resource>>)>;

async fn files(ctx: &Ctx, name: &str, nodes: &[&str]) -> Done<Files> {
    let mut files = Vec::new();
    for &node in nodes {
        let reading = async {
            if let Some(record) = ask::<Option<Record>>(ctx, node, Part::Record(name.to_owned())).await? {
                return Ok(Err(record.describe()));
            }
            let Some(text) = ask::<Option<String>>(ctx, node, Part::File(name.to_owned())).await? else {
                return Ok(Ok(None));
            };
            if !procedure::is_file_of_creation(&text) {
                return Ok(Err(format!(
                    "'volume create' has not written {}; for such a mirror, create the resources yourself",
                    path_of_file(name)
                )));
            }
            let wanted = Wanted { name: name.to_owned(), config_path: None, with_state: false };
            let [reading]: [Reading; 1] = ask(ctx, node, Part::Read(vec![wanted])).await?;
            let config =
                reading.config?.ok_or(format!("/etc/drbd.conf does not include {}", path_of_file(name)));
            config.map(|config| Ok(Some(config)))
        };
        // A node that cannot be read matters only if it has a copy.
        let file = match reading.await {
            Ok(found) => Ok(found.map_err(|reason| refuse(ctx, Some(node), &reason))?),
            Err(unreadable) => Err(unreadable),
        };
        files.push((node.to_owned(), file));
    }
    Ok(files)
}

/// The disk of each node in the order of the file, and the minor number of the device.
pub(super) fn layout(name: &str, files: &Files, online: &[&str]) -> Reply<([(String, String); 2], u32)> {
    let path = path_of_file(name);
    let unreadable = |node: &str, reason: &str| format!("{path} cannot be read on {node}: {reason}");
    let Some((holder, config)) =
        files.iter().find_map(|(node, file)| Some((node, file.as_ref().ok()?.as_ref()?)))
    else {
        let failure = files.iter().find_map(|(node, file)| Some(unreadable(node, file.as_ref().err()?)));
        return Err(failure.unwrap_or(format!("no node that is online has {path}")));
    };
    let side = |host: &drbd::config::Host| match (&host.names[..], &host.volumes[..]) {
        ([node], [volume]) if volume.metadata_disk.is_none() => {
            Some(((node.clone(), volume.disk.clone()?), volume.minor?))
        }
        _ => None,
    };
    let sides: Option<Vec<_>> = config.hosts.iter().map(side).collect();
    let (disks, minor) = match sides.as_deref() {
        Some([(first, minor), (second, same)]) if minor == same => ([first.clone(), second.clone()], *minor),
        _ => return Err(format!("{path} on {holder} no longer has two nodes with one disk each")),
    };
    for (node, _) in &disks {
        match files.iter().find(|(it, _)| it == node).map(|(_, file)| file) {
            _ if !online.contains(&node.as_str()) => {
                return Err(format!(
                    "{node} has a copy of {name}, and is not online in this cluster; both nodes must answer"
                ));
            }
            Some(Ok(Some(other))) if (&other.hosts, &other.ports) == (&config.hosts, &config.ports) => {}
            Some(Ok(Some(_))) => {
                return Err(format!("{path} differs between {holder} and {node}; make it the same"));
            }
            Some(Err(reason)) => return Err(unreadable(node, reason)),
            _ => return Err(format!("{node} lacks {path}; copy it from {holder}")),
        }
    }
    Ok((disks, minor))
}

/// `index` is the node's place in DRBD's file, which is also its id in DRBD 9.
async fn read_copy(ctx: &Ctx, volume: &CreateVolume, index: usize) -> Done<DiskCopy> {
    let ((node, path), name) = (volume.disks.get_index(index).ok_or(Stop)?, &volume.name);
    let failed = |reason: String| refuse(ctx, Some(node), &reason);
    let question = Examination::of_disk(name, path, &volume.mount);
    let facts = Command(ctx).examine(node, &question).await.map_err(failed)?;
    refuse_each(ctx, Some(node), &objections(name, path, &facts))?;
    let (disk, version) = (facts.disk.map_err(failed)?, facts.version.map_err(failed)?);
    let place = Place { disk: path.clone(), version, peer_id: 1 - index };
    let metadata = ask(ctx, node, Part::Metadata(place)).await.map_err(failed)?;
    Ok(DiskCopy { node: node.clone(), metadata, signatures: disk.signatures })
}

pub(super) fn objections(name: &str, path: &str, facts: &procedure::Facts) -> Vec<String> {
    let mut reasons = facts.obstacles.clone();
    if facts.is_up {
        reasons
            .push(format!("DRBD's resource {name} is up; once nothing uses it, run 'drbdadm down {name}'"));
    }
    reasons.extend(
        facts
            .disk
            .iter()
            .flat_map(|disk| disk.uses.iter().chain(&disk.flaws))
            .map(|it| format!("{path} {it}")),
    );
    reasons
}

/// Finds the copy with the newest data, as DRBD will when they connect.
pub(super) fn compare(name: &str, [a, b]: [DiskCopy; 2]) -> Reply<Verdict> {
    let unfinished = format!(
        "the creation of {name} has not ended, so the cluster has never used it; remove {} from both nodes, and create it again",
        path_of_file(name)
    );
    let (of_a, of_b) = (a.metadata.generations, b.metadata.generations);
    let (newest, other, is_stale) = match (of_a.is_newer_than(of_b), of_b.is_newer_than(of_a)) {
        _ if of_a.is_empty() && of_b.is_empty() => return Err(unfinished),
        (true, false) => (&a, &b, true),
        (false, true) => (&b, &a, true),
        _ if of_a.is_level_with(of_b) && a.metadata.is_whole => (&a, &b, !b.metadata.is_whole),
        _ if of_a.is_level_with(of_b) => (&b, &a, true),
        _ => {
            return Err(format!(
                "the copies on {} and {} have diverged, so each may have writes that the other lacks. To keep one, run \
                 'drbdadm up {name}' on both nodes, 'drbdadm disconnect {name}; drbdadm connect --discard-my-data {name}' \
                 on the node whose writes are discarded, and 'drbdadm disconnect {name}; drbdadm connect {name}' on the other. \
                 After the resync, run 'drbdadm down {name}' on both, and repeat the command",
                a.node, b.node
            ));
        }
    };
    let filesystems: Vec<&Signature> = newest.signatures.iter().filter(|it| it.kind != "drbd").collect();
    // The stamps of a creation follow from the file system's UUID. A disk that has replaced another has none of them.
    let is_unsealed = |copy: &&DiskCopy| {
        let stamps = filesystems.iter().map(|it| Stamp::of(&format!("{} {}", it.uuid, copy.node)));
        let found = copy
            .signatures
            .iter()
            .find(|it| it.kind == "drbd")
            .and_then(|it| u64::from_str_radix(&it.uuid, 16).ok());
        stamps.flat_map(|it| [it.at(Stage::Prepared), it.at(Stage::Formatting)]).any(|it| Some(it) == found)
    };
    if [newest, other].iter().any(is_unsealed) {
        return Err(unfinished);
    }
    if !newest.metadata.is_whole {
        return Err(format!("the copy on {} has the newest data, but is Inconsistent", newest.node));
    }
    match filesystems[..] {
        [only] if ["ext4", "xfs"].contains(&only.kind.as_str()) => Ok(Verdict {
            nodes: [newest.node.clone(), other.node.clone()],
            is_second_stale: is_stale,
            fstype: only.kind.clone(),
        }),
        _ => Err(format!(
            "the copy on {} has the newest data, but neither ext4 nor xfs alone is found on it",
            newest.node
        )),
    }
}

/// The node's part.
pub(super) async fn read_metadata(paths: &Paths, place: Place) -> Reply<Metadata> {
    let (size, end) = super::disks::end(paths, &place.disk).await?;
    let read = drbd::metadata::read(size, &end, place.version, place.peer_id).await;
    read.map_err(|reason| format!("DRBD's metadata on {} cannot be read: {reason}", place.disk))
}
