//! `volume create`: examines both nodes, and takes the steps. A repetition takes them all again.

use super::disk::{Contents, Disk, Stamp, identity};
use super::pair::{self, Half};
use super::request::{PORTS, size_min};
use super::{Examination, Facts, Member, Objections, Record, Site, Step, order, refuse, require_lock};
use crate::copy::is_within;
use crate::{ATTEMPTS_MAX, Done, Stop};
use futures_util::future::{join, join_all};
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_ops::volume;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::volume::{CreateVolume, VolumePlan, size_text};
use std::net::{IpAddr, SocketAddr};

const MINORS_MAX: u32 = 256;
/// On the cluster's only link, a resync may use one part in this many. A full link would get a healthy node fenced.
const LINK_SHARE: u32 = 4;
/// The limit in MiB per second on such a link if its speed is not known.
const RATE_ON_UNKNOWN_LINK: u32 = 10;

/// What a creation needs to know beside its request.
pub struct Setting {
    /// The addresses for the replication, in the order of the request's disks.
    pub addresses: [IpAddr; 2],
    pub is_only_link: bool,
    /// What speaks against a volume in this cluster, as sentences.
    pub obstacles: Vec<String>,
    /// Random values, which a repetition does not use.
    pub uuid: String,
    pub secret: String,
}

impl Setting {
    pub fn new(
        addresses: [IpAddr; 2],
        is_only_link: bool,
        obstacles: Vec<String>,
        uuid: String,
        secret: String,
    ) -> Self {
        Setting { addresses, is_only_link, obstacles, uuid, secret }
    }
}

/// A creation against which nothing speaks.
pub struct Creation {
    pub record: Record,
    pub plan: VolumePlan,
    /// Whether no earlier command has begun it.
    is_new: bool,
    /// Whether only the records are left to remove.
    is_in_cib: bool,
}

/// Changes nothing. The request must be a result of [`super::validate_creation`].
pub async fn plan_creation(site: &impl Site, request: &CreateVolume, setting: &Setting) -> Done<Creation> {
    site.show("Examining the nodes and their disks".to_owned());
    let earlier = earlier_record(site, request).await?;
    let cib = site.cib().await?;
    if let Some(mirror) = volume::find(&cib, &request.name) {
        let exists =
            format!("the volume {} exists already, as the resource {}", request.name, mirror.clone_id);
        let record = earlier.ok_or_else(|| refuse(site, &exists))?;
        let plan =
            VolumePlan::new(Vec::new(), vec!["Remove the record of the creation".to_owned()], Vec::new());
        return Ok(Creation { record, plan, is_new: false, is_in_cib: true });
    }

    let mut objections = Objections::new(site);
    setting.obstacles.iter().for_each(|obstacle| objections.add(None, obstacle));
    overlaps(&cib, &request.mount).iter().for_each(|overlap| objections.add(None, overlap));
    let examining = request.disks.iter().zip(setting.addresses).map(async |((node, disk), address)| {
        let (name, mount) = (request.name.clone(), Some(request.mount.clone()));
        let fstype = Some(super::request::fstype(request).to_owned());
        (
            node,
            site.examine(
                node,
                &Examination { name, disk: disk.clone(), mount, fstype, address: Some(address) },
            )
            .await,
        )
    });
    let (mut examined, mut sides) = (join_all(examining.collect::<Vec<_>>()).await, Vec::new());
    // One node may have lost the file that names both disks, or may not have said.
    let may_be_named = examined.iter().any(|(_, facts)| {
        facts
            .as_ref()
            .map_or(true, |it| it.is_defined || it.disk.as_ref().is_ok_and(|disk| disk.is_named_by_drbd))
    });
    for disk in examined.iter_mut().filter_map(|(_, facts)| facts.as_mut().ok()?.disk.as_mut().ok()) {
        disk.is_named_by_drbd |= may_be_named;
    }
    for ((node, facts), address) in examined.into_iter().zip(setting.addresses) {
        let side = objections
            .unwrap(node, facts)
            .and_then(|facts| Side::judge(&mut objections, request, earlier.as_ref(), node, address, facts));
        sides.extend(side);
    }
    let Ok(mut sides) = <[Side; 2]>::try_from(sides) else { return Err(Stop) };
    object_to_versions(&mut objections, &sides);
    let mut warnings = pair::compare(&mut objections, sides.each_ref().map(Side::half), &request.accept);
    warnings.extend(sides.iter().filter_map(Side::warning));
    objections.check()?;

    // The source has no peer when it is formatted, so its size must be one that both disks can hold.
    let is_recorded_source =
        |side: &Side| earlier.as_ref().is_some_and(|it| it.nodes()[0] == side.member.disk.node);
    sides.sort_by_key(|side| (!is_recorded_source(side), side.member.disk.size_bytes));
    let is_new = earlier.is_none();
    let record = match earlier {
        Some(record) => record,
        None => new_record(request, setting, &cib, &sides).map_err(|reason| refuse(site, reason))?,
    };
    let contents = sides.each_ref().map(|side| side.contents);
    let has_filesystem = matches!(contents[0], Some(Contents::Stamped { has_filesystem: true, .. }));
    if !has_filesystem && contents.into_iter().flatten().any(Contents::is_sealed) {
        return Err(refuse(
            site,
            &format!(
                "the volume may have been in use, and its file system is not found on {}; nothing is formatted again. \
             Run 'rhapsody volume abandon {}', and examine the disks",
                record.nodes()[0],
                record.name()
            ),
        ));
    }
    with_volume(site, &record, &cib)?;

    let ([source, other], step) = (record.nodes(), Step::Try(record.clone()));
    let replies = join(site.take_step(source, &step), site.take_step(other, &step)).await;
    objections.unwrap(source, replies.0);
    objections.unwrap(other, replies.1);
    objections.check()?;
    let mut plan = describe(&record, has_filesystem);
    plan.warnings = warnings;
    Ok(Creation { plan, record, is_new, is_in_cib: false })
}

/// The record of an unfinished creation that this request repeats.
async fn earlier_record(site: &impl Site, request: &CreateVolume) -> Done<Option<Record>> {
    let (nodes, mut objections) = (site.nodes(), Objections::new(site));
    let replies =
        join_all(nodes.iter().map(|node| site.record_on(node, &request.name)).collect::<Vec<_>>()).await;
    let mut records = Vec::new();
    for (node, reply) in nodes.iter().zip(replies) {
        if reply.is_ok() || request.disks.contains_key(node) {
            records.extend(objections.unwrap(node, reply).flatten());
        }
    }
    objections.check()?;
    if let Some(other) = records.iter().find(|record| record.request != *request) {
        return Err(refuse(site, &other.describe()));
    }
    if records.iter().any(|record| *record != records[0]) {
        let reason =
            format!("the nodes have different records; run 'rhapsody volume abandon {}'", request.name);
        return Err(refuse(site, &reason));
    }
    Ok(records.pop())
}

/// A sentence for each resource that mounts something above or below the mount point.
pub fn overlaps(cib: &Cib, mount: &str) -> Vec<String> {
    let mut found = Vec::new();
    for primitive in
        tree::primitives(cib).into_iter().filter(|it| cib.attr(*it, "type") == Some("Filesystem"))
    {
        let Some(directory) = volume::parameter(cib, primitive, "directory") else { continue };
        let directory = directory.trim_end_matches('/');
        if is_within(mount, directory) || is_within(directory, mount) {
            let id = tree::id(cib, primitive);
            found.push(format!("the resource {id} mounts {directory}, which overlaps with {mount}"));
        }
    }
    found
}

/// One node, as it was examined.
struct Side {
    member: Member,
    facts: Facts,
    /// It is `None` if the disk is refused.
    contents: Option<Contents>,
}

impl Side {
    fn half(&self) -> Half<'_> {
        let sector_bytes = self.facts.disk.as_ref().ok().and_then(|disk| disk.sector_bytes);
        Half { node: &self.member.disk.node, serial: self.member.disk.serial.as_deref(), sector_bytes }
    }

    fn warning(&self) -> Option<String> {
        self.facts.disk.as_ref().ok()?.warning(&self.member.disk.node, &self.member.disk.path)
    }

    fn judge(
        objections: &mut Objections<impl Site>,
        request: &CreateVolume,
        earlier: Option<&Record>,
        node: &str,
        address: IpAddr,
        facts: Facts,
    ) -> Option<Side> {
        let (name, path) = (&request.name, &request.disks[node]);
        facts.obstacles.iter().for_each(|obstacle| objections.add(Some(node), obstacle));
        let version = objections.unwrap(node, facts.version.clone());
        if earlier.is_none() && (facts.is_defined || facts.is_up) {
            let reason = format!(
                "DRBD has a resource {name} already; to use its data, run 'rhapsody volume adopt {name} mount={}', \
                 or choose another name",
                request.mount
            );
            objections.add(Some(node), &reason);
        }
        let mut disk: Disk = objections.unwrap(node, facts.disk.clone())?;
        let (planned, target) = (disk.planned(node, path), earlier.and_then(|record| record.target(node)));
        if target
            .as_ref()
            .is_some_and(|it| it.disk != planned || version.is_some_and(|found| found != it.version))
        {
            let reason = format!(
                "{path} or the version of DRBD has changed since the creation began; run 'rhapsody volume abandon {name}'"
            );
            objections.add(Some(node), &reason);
        }
        if disk.size < size_min(request) {
            let (size, least) = (size_text(disk.size), size_text(size_min(request)));
            disk.flaws.push(format!("is too small: it has {size}, and needs {least}"));
        }
        // The node takes down what an interrupted formatting has left up.
        if earlier.is_some() && facts.is_up {
            disk.uses.clear();
        }
        let stamp = target.map_or(Stamp::of(""), |target| target.stamp);
        let contents = disk.judge(path, stamp, earlier.map(|record| &*record.uuid));
        contents.as_ref().err().into_iter().flatten().for_each(|reason| objections.add(Some(node), reason));
        let member = Member { disk: planned, address: SocketAddr::new(address, 0) };
        Some(Side { member, facts, contents: contents.ok() })
    }
}

fn object_to_versions(objections: &mut Objections<impl Site>, [a, b]: &[Side; 2]) {
    let nodes = format!("{} and {}", a.member.disk.node, b.member.disk.node);
    if let (Ok(first), Ok(second)) = (&a.facts.version, &b.facts.version)
        && first != second
    {
        objections.add(None, &format!("{nodes} have different versions of DRBD, {first} and {second}"));
    }
}

fn new_record(
    request: &CreateVolume,
    setting: &Setting,
    cib: &Cib,
    sides: &[Side; 2],
) -> Result<Record, &'static str> {
    let named: Vec<String> =
        tree::primitives(cib).into_iter().filter_map(|it| volume::parameter(cib, it, "device")).collect();
    let is_free = |minor: &u32| {
        sides.iter().all(|side| !side.facts.taken_minors.contains(minor))
            && !named.contains(&format!("/dev/drbd{minor}"))
    };
    let minor = (0..MINORS_MAX).find(is_free).ok_or("no device of DRBD is free on both nodes")?;
    let port = PORTS.into_iter().find(|port| sides.iter().all(|side| !side.facts.taken_ports.contains(port)));
    let port = port.ok_or("no port for DRBD is free on both nodes")?;
    let share = |side: &Side| {
        side.facts.link_mbit.map_or(RATE_ON_UNKNOWN_LINK, |mbit| (mbit / 8 / LINK_SHARE).clamp(1, 100))
    };
    Ok(Record {
        request: request.clone(),
        members: sides.each_ref().map(|side| Member {
            address: SocketAddr::new(side.member.address.ip(), port),
            ..side.member.clone()
        }),
        version: sides[0].facts.version.clone().unwrap_or_default(),
        minor,
        uuid: setting.uuid.clone(),
        secret: setting.secret.clone(),
        rate: request.rate.or(sides.iter().map(share).min().filter(|_| setting.is_only_link)),
    })
}

fn with_volume(site: &impl Site, record: &Record, cib: &Cib) -> Done<Cib> {
    let added = record.added_to(cib, site.now());
    added.map_err(|id| refuse(site, &format!("the volume needs the id '{id}', which is taken")))
}

fn describe(record: &Record, has_filesystem: bool) -> VolumePlan {
    let ([source, other], name) = (record.nodes(), record.name());
    let [from, to] = record.members.each_ref().map(|member| member.address);
    let limit = record.rate.map(|rate| format!(", at up to {rate} MiB/s")).unwrap_or_default();
    let steps = vec![
        format!(
            "Write {} on both nodes, for {} between {from} and {to}",
            super::path_of_file(name),
            record.device()
        ),
        if has_filesystem {
            format!("Keep the file system that an earlier attempt has made on {source}")
        } else {
            format!(
                "Write DRBD's metadata to both disks, and format the volume with {} on {source}",
                record.fstype()
            )
        },
        format!(
            "Add the resources {name}-drbd-clone and {name}-fs, which mounts it on {}",
            record.request.mount
        ),
        format!("Copy the whole disk from {source} to {other} in the background{limit}"),
    ];
    let disks: Vec<_> = record.members.iter().map(|member| member.disk.clone()).collect();
    let identities = disks.iter().map(identity).collect();
    VolumePlan::new(disks, steps, identities)
}

/// The caller has held the cluster lock since before the plan. `confirmed` has the identities in the request.
pub async fn create(site: &impl Site, creation: &Creation, confirmed: &[String]) -> Done {
    let record = &creation.record;
    if !creation.is_in_cib {
        super::require_confirmation(site, confirmed, &creation.plan.identities)?;
        let configured = configure(site, record).await;
        if configured.is_err() && creation.is_new && undo(site, record).await {
            return Err(Stop);
        }
        if configured.is_err() || format_and_add(site, record).await.is_err() {
            return Err(super::stop(site, messages::volume_unfinished(&record.describe())));
        }
    }
    for node in record.nodes() {
        if let Err(reason) = site.take_step(node, &Step::Forget(record.name().to_owned())).await {
            let text =
                format!("the volume is complete, but its record is left ({reason}); repeat the command");
            site.report(Report::warning(messages::volume_unfinished(&text)).on_node(node));
        }
    }
    Ok(())
}

async fn configure(site: &impl Site, record: &Record) -> Done {
    site.show("Writing DRBD's file".to_owned());
    for node in record.nodes() {
        order(site, node, &Step::Configure(record.clone())).await?;
    }
    Ok(())
}

/// Removes the files and records of a creation that has not touched a disk. Returns whether all are gone.
async fn undo(site: &impl Site, record: &Record) -> bool {
    let mut is_undone = true;
    for node in record.nodes() {
        is_undone &= site.has_lock() && site.take_step(node, &Step::Abandon(record.clone())).await.is_ok();
    }
    is_undone
}

async fn format_and_add(site: &impl Site, record: &Record) -> Done {
    let nodes = record.nodes();
    if cfg!(debug_assertions) && site.has_bug("AddsEarly") {
        add(site, record).await?;
    }
    for node in nodes {
        site.show(format!("Writing DRBD's metadata on {node}"));
        order(site, node, &Step::Prepare(record.clone())).await?;
    }
    site.show(format!("Formatting the volume on {}", nodes[0]));
    order(site, nodes[0], &Step::Format(record.clone())).await?;
    site.show("Adding the resources".to_owned());
    for node in nodes {
        order(site, node, &Step::Seal(record.clone())).await?;
    }
    add(site, record).await
}

async fn add(site: &impl Site, record: &Record) -> Done {
    for attempt in 1..=ATTEMPTS_MAX {
        let old = site.cib().await?;
        if volume::find(&old, record.name()).is_some() {
            return Ok(());
        }
        let new = with_volume(site, record, &old)?;
        require_lock(site)?;
        if site.apply(&old, new, attempt < ATTEMPTS_MAX).await? {
            return Ok(());
        }
    }
    Err(Stop)
}
