//! Mirrored volumes: their creation, the replacement of a disk, and their state.

use indexmap::IndexMap;
use rhapsody_ops::work::ForceFlags;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Mirrors an empty disk of each of two nodes with DRBD, formats the mirror, and has the cluster mount it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateVolume {
    pub name: String,
    /// The disk of each of the two nodes, under a name that no boot changes, such as `/dev/disk/by-id/NAME`.
    pub disks: IndexMap<String, String>,
    /// The mount point. It must be empty or absent.
    pub mount: String,
    /// `ext4`, which is the default, or `xfs`.
    pub fstype: Option<String>,
    /// The number of the cluster's link whose addresses DRBD uses. The default is the link that the cluster prefers least.
    pub link: Option<u8>,
    /// The highest rate of a resync, in MiB per second.
    pub rate: Option<u32>,
    /// Refusals that become warnings: `equal-serials` if the disks are two although they have one serial number, and
    /// `unequal-sectors` if their sectors differ in size.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accept: Vec<String>,
    /// The `identities` from a dry run. They confirm which disks are formatted.
    pub identities: Vec<String>,
}

/// Gives a node of a volume an empty disk in place of one that it has lost.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AttachDisk {
    pub name: String,
    pub node: String,
    /// A name that no boot changes, such as `/dev/disk/by-id/NAME`.
    pub disk: String,
    /// Refusals that become warnings: `equal-serials` if the disks are two although they have one serial number, and
    /// `unequal-sectors` if their sectors differ in size.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accept: Vec<String>,
    /// The `identities` from a dry run. They confirm which disk is overwritten.
    pub identities: Vec<String>,
}

impl AttachDisk {
    /// A request that confirms nothing yet.
    pub fn new(name: &str, node: &str, disk: &str) -> Self {
        AttachDisk { name: name.into(), node: node.into(), disk: disk.into(), ..AttachDisk::default() }
    }
}

/// Puts a lone copy back into service, and gives up the writes that only the other has.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PromoteCopy {
    pub name: String,
    pub node: String,
    /// It must be true, except in a dry run. That says what may be lost.
    pub accept_loss: bool,
}

/// Gives a volume that was once created its resources again. It writes to no disk.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AdoptVolume {
    pub name: String,
    /// The mount point. It must be empty or absent.
    pub mount: String,
}

/// Gives up an unfinished creation. It removes DRBD's file, and leaves the disks as they are.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AbandonVolume {
    pub name: String,
    pub force_flags: ForceFlags,
}

impl AbandonVolume {
    pub fn new(name: &str, force_flags: ForceFlags) -> Self {
        AbandonVolume { name: name.to_owned(), force_flags }
    }
}

/// What a command does to a volume, or would do.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VolumePlan {
    /// The disks that are written to.
    pub disks: Vec<PlannedDisk>,
    /// The steps, as sentences.
    pub steps: Vec<String>,
    /// What to consider before the disks are confirmed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// Identifies these disks. The command needs it in its request.
    pub identities: Vec<String>,
}

impl VolumePlan {
    pub fn new(disks: Vec<PlannedDisk>, steps: Vec<String>, identities: Vec<String>) -> Self {
        VolumePlan { disks, steps, identities, ..VolumePlan::default() }
    }
}

/// A disk that a command writes to.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct PlannedDisk {
    pub node: String,
    pub path: String,
    pub size_bytes: u64,
    pub serial: Option<String>,
}

/// A DRBD resource of the cluster, or an unfinished creation.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Volume {
    /// DRBD's name for it.
    pub name: String,
    /// The id of its clone.
    pub resource: Option<String>,
    pub mount: Option<String>,
    /// The mount points of its further file systems.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_mounts: Vec<String>,
    pub state: VolumeState,
    pub copies: Vec<VolumeCopy>,
    /// The nodes that are known to have the newest data.
    pub newest: Vec<String>,
    /// It is measured only on request.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub space: Option<VolumeSpace>,
    /// Why a measurement that was asked for has not been made.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unmeasured: Option<String>,
    /// What is wrong, and what to do about it.
    pub problems: Vec<String>,
}

impl Volume {
    /// A volume without a resource, copies or problems.
    pub fn new(name: &str, mount: Option<String>, state: VolumeState) -> Self {
        Volume { name: name.to_owned(), mount, state, ..Volume::default() }
    }

    /// The name, the mount points and the state.
    pub fn heading(&self) -> String {
        let mounts = Vec::from_iter(self.mount.iter().chain(&self.other_mounts).map(String::as_str));
        let place = if mounts.is_empty() { String::new() } else { format!(" on {}", mounts.join(", ")) };
        format!("{}{place}: {}", self.name, self.state.as_str())
    }

    /// Which node has the newest data, unless the state says all that is known.
    pub fn describe_newest(&self) -> Option<String> {
        match (self.state, &self.newest[..]) {
            (VolumeState::Mirrored | VolumeState::Split | VolumeState::Unfinished, _)
            | (VolumeState::Stopped, []) => None,
            (_, []) => Some("It is not known which node has the newest data".to_owned()),
            (_, [node]) => Some(format!("{node} has the newest data")),
            (_, nodes) => Some(format!("{} have the newest data", nodes.join(" and "))),
        }
    }

    /// The size and the use, if they were asked for.
    pub fn describe_space(&self) -> Option<String> {
        let Some(space) = &self.space else {
            return self.unmeasured.as_ref().map(|reason| format!("Size and use are not measured: {reason}"));
        };
        let [size, used, free] = [space.size_bytes, space.used_bytes, space.available_bytes].map(size_text);
        Some(format!("Size {size}, used {used} ({}%), free {free}", space.used_percent()))
    }
}

/// The file system of a volume, as `df` shows it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VolumeSpace {
    pub size_bytes: u64,
    pub used_bytes: u64,
    /// Without the blocks that are reserved for root.
    pub available_bytes: u64,
    pub used_inodes_percent: u64,
}

impl VolumeSpace {
    /// It is 100 once only root can write.
    pub fn used_percent(&self) -> u64 {
        let usable = u128::from(self.used_bytes) + u128::from(self.available_bytes);
        (u128::from(self.used_bytes) * 100).div_ceil(usable.max(1)) as u64
    }
}

/// The state of a volume as a whole.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum VolumeState {
    /// All copies are connected and up to date.
    Mirrored,
    /// A copy is being brought up to date.
    Resyncing,
    /// A copy is missing, cut off or out of date.
    Degraded,
    /// The copies have diverged.
    Split,
    /// It runs on no node.
    Stopped,
    /// Its creation has not ended.
    Unfinished,
    /// DRBD could not be read on a node.
    #[default]
    #[serde(other)]
    Unknown,
}

impl VolumeState {
    pub const ALL: [VolumeState; 7] = {
        use VolumeState::*;
        [Mirrored, Resyncing, Degraded, Split, Stopped, Unfinished, Unknown]
    };

    pub fn as_str(self) -> &'static str {
        match self {
            VolumeState::Mirrored => "mirrored",
            VolumeState::Resyncing => "resyncing",
            VolumeState::Degraded => "degraded",
            VolumeState::Split => "split",
            VolumeState::Stopped => "stopped",
            VolumeState::Unfinished => "unfinished",
            VolumeState::Unknown => "unknown",
        }
    }
}

/// One node's copy of a volume. The states are in DRBD's words, and are absent if DRBD is down there or cannot be read.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VolumeCopy {
    pub node: String,
    /// `Primary` or `Secondary`.
    pub role: Option<String>,
    /// Such as `UpToDate`, `Inconsistent` or `Diskless`. A copy that is cut off may call itself `UpToDate`.
    pub disk: Option<String>,
    /// Such as `Connected`, `Connecting` or `StandAlone`.
    pub connection: Option<String>,
    /// Whether the copy is known to have all acknowledged writes.
    pub is_current: bool,
    /// How much of a resync to this copy is done.
    pub resync_percent: Option<f64>,
    /// Why DRBD could not be read.
    pub error: Option<String>,
}

impl VolumeCopy {
    /// A copy that is down.
    pub fn new(node: &str) -> Self {
        VolumeCopy { node: node.to_owned(), ..VolumeCopy::default() }
    }

    /// The states in one phrase.
    pub fn describe(&self) -> String {
        if self.error.is_some() {
            return "unknown".to_owned();
        }
        let resync = self.resync_percent.map(|percent| format!("resync {}%", percent.floor()));
        let states: Vec<_> =
            [&self.role, &self.disk, &self.connection, &resync].into_iter().flatten().cloned().collect();
        if states.is_empty() { "down".to_owned() } else { states.join(", ") }
    }
}

/// A size in binary units, with one decimal.
pub fn size_text(bytes: u64) -> String {
    let units = ["KiB", "MiB", "GiB", "TiB", "PiB"];
    let power = (bytes.max(1).ilog2() / 10).clamp(1, units.len() as u32);
    format!("{:.1} {}", bytes as f64 / (1_u64 << (10 * power)) as f64, units[power as usize - 1])
}

impl PlannedDisk {
    pub fn new(node: &str, path: &str, size_bytes: u64, serial: Option<String>) -> Self {
        PlannedDisk { node: node.to_owned(), path: path.to_owned(), size_bytes, serial }
    }

    pub fn describe(&self) -> String {
        let serial =
            self.serial.as_ref().map_or("no serial number".to_owned(), |it| format!("serial number {it}"));
        format!("{}: {} ({}, {serial})", self.node, self.path, size_text(self.size_bytes))
    }
}
