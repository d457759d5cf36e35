//! A node's part: the steps that it takes for a command. Each can be repeated, and reads the disk again before it writes.

use super::disk::{Contents, Disk, Stage, Stamp};
use super::{Attachment, Record, Reply, Target, Task};
use serde::{Deserialize, Serialize};

/// A request that a command sends to one node.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// Tests the file and the connection, and changes nothing. Both nodes take it at once.
    Try(Record),
    /// Stores the record, and writes DRBD's file.
    Configure(Record),
    /// Writes DRBD's metadata.
    Prepare(Record),
    Format(Record),
    /// Confirms that the cluster may use the disk, and bars any further write by a step.
    Seal(Record),
    /// Removes the record of the volume with this name.
    Forget(String),
    /// Removes this record, and its file.
    Abandon(Record),
    /// Writes the metadata to a disk that replaces a lost one.
    Replace(Attachment),
}

/// The disks, files and programs of a node. The steps of a node run one at a time.
pub trait Host: Sync {
    /// Keeps a disk open exclusively.
    type Claim: Send;

    fn node(&self) -> &str;
    fn record(&self, name: &str) -> impl Task<Reply<Option<Record>>>;
    fn store_record(&self, name: &str, record: Option<&Record>) -> impl Task<Reply>;
    fn file(&self, name: &str) -> impl Task<Reply<Option<String>>>;
    /// Has DRBD read the text beside the site's configuration.
    fn test_file(&self, name: &str, text: &str) -> impl Task<Reply>;
    /// It fails if the file exists.
    fn install_file(&self, name: &str, text: &str) -> impl Task<Reply>;
    fn remove_file(&self, name: &str) -> impl Task<Reply>;
    /// Connects to the other node's port, and accepts its connection.
    fn meet(&self, record: &Record) -> impl Task<Reply>;
    /// Loads DRBD's module, and creates the mount point.
    fn set_up(&self, mount: Option<&str>) -> impl Task<Reply>;
    /// Reads a disk. There is no claim if it is in use.
    fn open(&self, path: &str, name: &str) -> impl Task<Reply<(Disk, Option<Self::Claim>)>>;
    fn mark(&self, claim: Self::Claim, stamp: Stamp) -> impl Task<Reply>;
    /// It fails if the disk has metadata.
    fn create_metadata(&self, target: &Target) -> impl Task<Reply>;
    fn stamp(&self, target: &Target, stage: Stage) -> impl Task<Reply>;
    fn is_up(&self, name: &str) -> impl Task<Reply<bool>>;
    /// Brings the volume up as a primary, without a peer and without fencing. So no lost link can suspend its writes.
    fn promote_alone(&self, record: &Record) -> impl Task<Reply>;
    fn make_filesystem(&self, record: &Record) -> impl Task<Reply>;
    fn take_down(&self, name: &str) -> impl Task<Reply>;
    /// Whether the simulation has planted the bug of this name.
    fn has_bug(&self, _name: &str) -> bool {
        false
    }
}

pub async fn take(host: &impl Host, step: &Step) -> Reply {
    match step {
        Step::Try(record) => {
            if !has_file(host, record).await? {
                host.test_file(record.name(), &record.file()).await?;
            }
            host.meet(record).await
        }
        Step::Configure(record) => configure(host, record).await,
        Step::Prepare(record) => {
            let target = recorded_target(host, record).await?;
            release(host, record, &target).await?;
            prepare(host, record.name(), &target, Some(&record.uuid)).await
        }
        Step::Format(record) => format(host, record).await,
        Step::Seal(record) => seal(host, record).await,
        Step::Forget(name) => host.store_record(name, None).await,
        Step::Abandon(record) => abandon(host, record).await,
        Step::Replace(attachment) => {
            host.set_up(attachment.mount.as_deref()).await?;
            prepare(host, &attachment.name, &attachment.target, None).await
        }
    }
}

/// Fails if the node has another file under that name.
async fn has_file(host: &impl Host, record: &Record) -> Reply<bool> {
    match host.file(record.name()).await? {
        Some(text) if !record.has_written(&text) => Err(format!(
            "{} exists, and is not the file of this creation",
            super::path_of_file(record.name())
        )),
        found => Ok(found.is_some()),
    }
}

async fn configure(host: &impl Host, record: &Record) -> Reply {
    let has_file = has_file(host, record).await?;
    match host.record(record.name()).await? {
        Some(stored) if stored != *record => return Err(stored.describe()),
        Some(_) => {}
        None => host.store_record(record.name(), Some(record)).await?,
    }
    host.set_up(Some(&record.request.mount)).await?;
    if !has_file {
        host.test_file(record.name(), &record.file()).await?;
        host.install_file(record.name(), &record.file()).await?;
    }
    Ok(())
}

/// A request may arrive late, so a node writes only for a creation whose record it still has.
async fn recorded_target(host: &impl Host, record: &Record) -> Reply<Target> {
    let is_recorded = host.record(record.name()).await?.as_ref() == Some(record);
    record.target(host.node()).filter(|_| is_recorded).ok_or_else(|| "the creation has been ended".to_owned())
}

/// Reads the disk while nothing else has it, and fails unless a step may go on with it.
async fn claim<H: Host>(
    host: &H,
    name: &str,
    target: &Target,
    uuid: Option<&str>,
) -> Reply<(Contents, H::Claim)> {
    let path = &target.disk.path;
    let (disk, claim) = host.open(path, name).await?;
    if disk.planned(&target.disk.node, path) != target.disk {
        return Err(format!("{path} is no longer the disk that was confirmed"));
    }
    let mut contents = disk.judge(path, target.stamp, uuid).map_err(|reasons| reasons.join("; "));
    if cfg!(debug_assertions) && host.has_bug("TrustsExamination") {
        contents = contents.or(Ok(Contents::Blank));
    }
    Ok((contents?, claim.ok_or_else(|| format!("{path} is in use"))?))
}

/// Takes down what an interrupted formatting has left up. A sealed disk is somebody else's to take down.
async fn release(host: &impl Host, record: &Record, target: &Target) -> Reply {
    if !host.is_up(record.name()).await? {
        return Ok(());
    }
    let (disk, _) = host.open(&target.disk.path, record.name()).await?;
    match disk.contents(target.stamp, Some(&record.uuid)) {
        Ok(contents) if !contents.is_sealed() => host.take_down(record.name()).await,
        _ => Err(format!(
            "DRBD's resource {0} is up; if nothing uses it, run 'drbdadm down {0}'",
            record.name()
        )),
    }
}

async fn prepare(host: &impl Host, name: &str, target: &Target, uuid: Option<&str>) -> Reply {
    let (contents, claim) = claim(host, name, target, uuid).await?;
    match contents {
        Contents::Stamped { .. } => return Ok(()),
        Contents::Blank => host.mark(claim, target.stamp).await?,
        Contents::Marked { .. } => drop(claim),
    }
    if contents != (Contents::Marked { has_metadata: true }) {
        host.create_metadata(target).await?;
    }
    host.stamp(target, Stage::Prepared).await
}

async fn format(host: &impl Host, record: &Record) -> Reply {
    let target = recorded_target(host, record).await?;
    release(host, record, &target).await?;
    let (contents, _) = claim(host, record.name(), &target, Some(&record.uuid)).await?;
    let is_planted = cfg!(debug_assertions) && host.has_bug("FormatsAgain");
    match contents {
        _ if host.node() != record.nodes()[0] => return Err("only the source is formatted".to_owned()),
        Contents::Stamped { has_filesystem: true, .. } => return Ok(()),
        Contents::Stamped { stage, .. } if stage != Stage::Sealed || is_planted => {}
        _ => return Err(format!("{} is not in a state to be formatted", target.disk.path)),
    }
    host.stamp(&target, Stage::Formatting).await?;
    let made = match host.promote_alone(record).await {
        Ok(()) => host.make_filesystem(record).await,
        failure => failure,
    };
    let taken_down = host.take_down(record.name()).await;
    made.and(taken_down)
}

async fn seal(host: &impl Host, record: &Record) -> Reply {
    let target = recorded_target(host, record).await?;
    if !has_file(host, record).await? {
        return Err(format!("{} is gone", super::path_of_file(record.name())));
    }
    let (contents, _) = claim(host, record.name(), &target, Some(&record.uuid)).await?;
    let is_source = host.node() == record.nodes()[0];
    match contents {
        Contents::Stamped { has_filesystem: false, .. } if is_source => {
            Err(format!("{} lacks the file system", target.disk.path))
        }
        Contents::Stamped { stage: Stage::Sealed, .. } => Ok(()),
        Contents::Stamped { .. } => host.stamp(&target, Stage::Sealed).await,
        _ => Err(format!("{} lacks DRBD's metadata", target.disk.path)),
    }
}

async fn abandon(host: &impl Host, record: &Record) -> Reply {
    let name = record.name();
    if host.record(name).await?.as_ref() != Some(record) {
        return Ok(());
    }
    if let Some(target) = record.target(host.node()) {
        release(host, record, &target).await?;
    }
    // A file that somebody has edited or put in its place is theirs.
    if host.file(name).await?.is_some_and(|text| record.has_written(&text)) {
        host.remove_file(name).await?;
    }
    host.store_record(name, None).await
}
