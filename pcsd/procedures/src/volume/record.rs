//! The record of an unfinished creation. Both of its nodes store it before anything else, and it never changes.

use super::disk::Stamp;
use rhapsody_cib::Cib;
use rhapsody_ops::volume::NewVolume;
use rhapsody_requests::volume::{CreateVolume, PlannedDisk};
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The request, without its confirmation.
    pub request: CreateVolume,
    /// The first is the source, which is formatted. The other gets its data by the first resync.
    pub members: [Member; 2],
    /// The major version of DRBD.
    pub version: u8,
    pub minor: u32,
    /// The UUID of the file system, which also identifies the creation.
    pub uuid: String,
    pub secret: String,
    /// The limit of a resync in MiB per second.
    pub rate: Option<u32>,
}

/// One of the two nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Member {
    pub disk: PlannedDisk,
    pub address: SocketAddr,
}

/// A disk that gets DRBD's metadata.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Target {
    pub disk: PlannedDisk,
    pub stamp: Stamp,
    pub version: u8,
    pub minor: u32,
}

impl Record {
    pub fn name(&self) -> &str {
        &self.request.name
    }

    pub fn fstype(&self) -> &str {
        super::request::fstype(&self.request)
    }

    /// Whether the file system must be made for sectors of 4 KiB, whatever the source has.
    pub fn needs_large_blocks(&self) -> bool {
        super::pair::accepts_unequal_sectors(&self.request.accept)
    }

    pub fn device(&self) -> String {
        format!("/dev/drbd{}", self.minor)
    }

    pub fn nodes(&self) -> [&str; 2] {
        self.members.each_ref().map(|member| &*member.disk.node)
    }

    pub fn target(&self, node: &str) -> Option<Target> {
        let member = self.members.iter().find(|member| member.disk.node == node)?;
        // The stamps differ by node, so that the second node recognises a disk that both of them see.
        let stamp = Stamp::of(&format!("{} {node}", self.uuid));
        Some(Target { disk: member.disk.clone(), stamp, version: self.version, minor: self.minor })
    }

    /// The CIB with the volume's resources. Fails with an id that is taken.
    pub fn added_to(&self, cib: &Cib, now: i64) -> Result<Cib, String> {
        let (name, mount, device, mut cib) = (self.name(), &self.request.mount, &self.device(), cib.clone());
        NewVolume::new(name, self.nodes(), device, mount, self.fstype()).add_to(&mut cib, now)?;
        Ok(cib)
    }

    /// The command that finishes the creation.
    pub fn command_line(&self) -> String {
        let CreateVolume { name, disks, mount, fstype, link, rate, accept, .. } = &self.request;
        let mut words = vec![name.clone()];
        words.extend(disks.iter().map(|(node, path)| format!("disk.{node}={path}")));
        words.push(format!("mount={mount}"));
        words.extend(fstype.as_ref().map(|fstype| format!("fstype={fstype}")));
        words.extend(link.map(|link| format!("link={link}")));
        words.extend(rate.map(|rate| format!("rate={rate}")));
        words.extend((!accept.is_empty()).then(|| format!("accept={}", accept.join(","))));
        format!("rhapsody volume create {}", words.join(" "))
    }

    pub fn advice(&self) -> String {
        format!("repeat '{}', or run 'rhapsody volume abandon {}'", self.command_line(), self.name())
    }

    pub fn describe(&self) -> String {
        format!("the creation of the volume {} is unfinished; {}", self.name(), self.advice())
    }
}
