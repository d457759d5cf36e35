//! Asks `drbdmeta` about the internal metadata of a disk that is not attached.
//!
//! The device UUID comes from it too, because libblkid misses metadata on a disk whose size is no multiple of
//! 4 KiB, and before util-linux 2.34 all of DRBD 9.

use super::state::Generations;
use rustix::fs::{MemfdFlags, memfd_create};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use tokio::process::Command;

/// With these, `drbdmeta` says that it has found no metadata of the format.
const NOT_FOUND: [i32; 2] = [1, 255];

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Metadata {
    pub generations: Generations,
    /// Whether the disk has the whole of one generation. During a resync its target does not.
    pub is_whole: bool,
}

impl Metadata {
    /// In the line of `get-gi`, the first flag after the identifiers says whether the data are consistent.
    pub fn parse(line: &str) -> Result<Metadata, String> {
        Ok(Metadata {
            generations: Generations::parse(line)?,
            is_whole: line.trim().split(':').nth(4) == Some("1"),
        })
    }
}

/// `end` are the last bytes of a disk of that size. The path is valid while the file is open.
///
/// `drbdmeta` opens a disk exclusively and for writing, even to read it. So it gets a sparse copy in memory, which it
/// accepts only with `--force`. With `-` for the minor number, it takes no lock.
fn copy_of(size: u64, end: &[u8]) -> Result<(File, String), String> {
    let copy = || -> std::io::Result<File> {
        let copy = File::from(memfd_create("disk", MemfdFlags::CLOEXEC)?);
        copy.write_all_at(end, size.saturating_sub(end.len() as u64)).map(|()| copy)
    };
    let copy = copy().map_err(|error| format!("cannot copy the end of the disk: {error}"))?;
    let path = format!("/proc/{}/fd/{}", std::process::id(), copy.as_raw_fd());
    Ok((copy, path))
}

/// DRBD 9 keeps the generations for each peer.
pub async fn read(size: u64, end: &[u8], version: u8, peer_id: usize) -> Result<Metadata, String> {
    let (_copy, path) = copy_of(size, end)?;
    let mut command = Command::new("drbdmeta");
    command.args(["--force", "-", &format!("v{version:02}"), &path, "internal", "get-gi"]);
    command.args((version >= 9).then(|| format!("--node-id={peer_id}")));
    Metadata::parse(
        super::run(&mut command, "", super::READ_TIMEOUT).await?.lines().last().unwrap_or_default(),
    )
}

pub async fn device_uuid(size: u64, end: &[u8]) -> Result<Option<u64>, String> {
    let (_copy, path) = copy_of(size, end)?;
    for format in ["v08", "v09"] {
        let mut command = Command::new("drbdmeta");
        command.args(["--force", "-", format, &path, "internal", "read-dev-uuid"]);
        let output = super::output(&mut command, "", super::READ_TIMEOUT).await?;
        if !output.code.is_some_and(|code| NOT_FOUND.contains(&code)) {
            let text = output.success().map_err(|error| error.to_string())?;
            let uuid = u64::from_str_radix(text.lines().last().unwrap_or_default().trim(), 16);
            return uuid.map(Some).map_err(|_| "drbdmeta has shown no device UUID".to_owned());
        }
    }
    Ok(None)
}
