//! The two small files in /run that the node process and the feeder share. Each has one writer.
//!
//! Unlike a socket, a file holds the latest value for a reader that was stalled or restarted. It is overwritten in
//! place, so that a full /run cannot stop it. A feeder outlives upgrades, so the fields must stay compatible between
//! versions.

use rhapsody_cib::digest::md5_hex;
use rhapsody_host::{Paths, Process, files};
use rhapsody_watchdog::Announcement;
use rhapsody_watchdog::feeder::{Lease, Memory};
use rhapsody_watchdog::sysconfig::Settings;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::{File, OpenOptions};
use std::io;
use std::marker::PhantomData;
use std::os::unix::fs::{FileExt, OpenOptionsExt};

/// A node process replaces a feeder with a lower [`State::version`].
pub const VERSION: u32 = 1;
/// Every record is padded to this size, so that a later write needs no more space.
const RECORD_BYTES: usize = 4096;

/// Written by the node process.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Grant {
    /// The node process that granted the lease.
    pub by: Process,
    pub lease: Lease,
}

/// Written by the feeder.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct State {
    /// The settings of an armed watchdog, and what the other nodes learn of them. This stays set if the feeder crashes,
    /// so that its successor continues with the same settings.
    pub armed: Option<(Settings, Announcement)>,
    /// The node process whose grant the feeder has read.
    pub serves: Option<Process>,
    /// The reason why the feeder could not arm the watchdog.
    pub error: Option<String>,
    /// The paths of the disks that cannot be read.
    pub lost_disks: Vec<String>,
    /// A poison pill has been read.
    pub fenced: bool,
    /// The state that a successor of this feeder continues from.
    pub memory: Memory,
    /// The feeder's [`VERSION`].
    pub version: u32,
}

/// A file that holds one value as JSON, with a checksum that reveals a torn write.
pub struct Record<T> {
    file: File,
    value_type: PhantomData<T>,
}

/// Opens both records, and creates them if necessary.
pub fn open(paths: &Paths) -> io::Result<(Record<Grant>, Record<State>)> {
    files::private_folder(&paths.watchdog(""))?;
    let open = |name| {
        OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .mode(0o600)
            .open(paths.watchdog(name))
    };
    Ok((Record::new(open("lease")?), Record::new(open("state")?)))
}

impl<T: Serialize + DeserializeOwned> Record<T> {
    fn new(file: File) -> Record<T> {
        Record { file, value_type: PhantomData }
    }

    pub fn write(&self, value: &T) -> io::Result<()> {
        let json = serde_json::to_string(value)?;
        let mut bytes = format!("{} {json}\n", md5_hex(json.as_bytes())).into_bytes();
        if bytes.len() > RECORD_BYTES {
            return Err(io::Error::other("the paths of the watchdog and its disks are too long"));
        }
        bytes.resize(RECORD_BYTES, b' ');
        self.file.write_all_at(&bytes, 0)
    }

    /// `None` if it was never written, or is being written.
    pub fn read(&self) -> Option<T> {
        let mut bytes = [0; RECORD_BYTES];
        self.file.read_exact_at(&mut bytes, 0).ok()?;
        let (digest, json) = str::from_utf8(&bytes).ok()?.lines().next()?.split_once(' ')?;
        serde_json::from_str(json).ok().filter(|_| md5_hex(json.as_bytes()) == digest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partly_written_record_is_not_read() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let paths = Paths::below(root);
        let (record, _) = open(&paths).unwrap();
        assert_eq!(record.read(), None);
        let grant =
            Grant { by: Process::current(), lease: Lease { quorate_until: 1999, ..Lease::default() } };
        record.write(&grant).unwrap();
        assert_eq!(record.read(), Some(grant));
        let torn = std::fs::read_to_string(paths.watchdog("lease")).unwrap().replace(":1999", ":2999");
        std::fs::write(paths.watchdog("lease"), torn).unwrap();
        assert_eq!(record.read(), None);
    }

    #[test]
    fn the_records_of_each_releases_feeder_are_read() {
        let fixtures = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures");
        for release in [
            "c8ab2d3",
            "0.3.0-witness",
            "0.4.0-witness",
            "0.5.0-witness",
            "0.6.0-witness",
            "0.7.0-witness",
            "0.8.0-witness",
            "0.9.0-witness",
        ] {
            let paths = Paths::below(fixtures.join(release));
            let file = |name| File::open(paths.watchdog(name)).unwrap();
            let grant = Record::<Grant>::new(file("lease")).read().unwrap();
            let state = Record::<State>::new(file("state")).read().unwrap();
            assert!(grant.lease.quorate_until > 0 && !grant.lease.idle);
            assert_eq!(state.serves, Some(grant.by));
            assert_eq!(
                state.armed.unwrap().1,
                Announcement { timeout_s: 20, disks: 0, slot: "n1".to_owned() }
            );
        }
    }
}
