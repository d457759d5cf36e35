//! The witness's persistent state, in one file for each cluster. A thread writes the files, so that a slow disk does
//! not delay the replies to heartbeats.

use crate::log;
use anyhow::{Context, Result};
use rhapsody_host::files;
use rhapsody_witness::server::{ClusterId, Memory};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::Thread;
use std::time::Duration;

/// The interval for repeating a failed write, and for checking the disk.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A file that is deleted to make room for a write to a full disk.
const RESERVE_FILE: &str = "reserve";
const RESERVE_BYTES: u64 = 64 << 10;
/// A file name has at most this many characters of the cluster's name, and this many digits of its hash.
const NAME_CHARS_MAX: usize = 40;
const HASH_DIGITS: usize = 32;

#[derive(Serialize, Deserialize)]
struct ClusterFile {
    cluster: ClusterId,
    memory: Memory,
}

/// Reads the files of all clusters. A damaged one is an error: without it, an outdated partition could get the vote.
pub fn load(directory: &Path) -> Result<Vec<(ClusterId, Memory)>> {
    let paths = json_files(directory).with_context(|| format!("cannot open {}", directory.display()))?;
    let mut clusters = Vec::new();
    for path in paths {
        let file = read(&path).with_context(|| {
            format!(
                "cannot read {} (it can be deleted while all nodes of its cluster are up)",
                path.display()
            )
        })?;
        clusters.push((file.cluster, file.memory));
    }
    Ok(clusters)
}

/// Creates the directory if necessary, and lists its JSON files.
fn json_files(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    files::private_folder(directory)?;
    let mut paths = Vec::new();
    for entry in directory.read_dir()? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "json") {
            paths.push(path);
        }
    }
    Ok(paths)
}

fn read(path: &Path) -> Result<ClusterFile> {
    Ok(serde_json::from_slice(&std::fs::read(path)?)?)
}

/// Clients choose the cluster's name, so only its harmless characters and its hash are used.
fn file_name(cluster: &ClusterId) -> String {
    let readable: String =
        cluster.name.chars().filter(char::is_ascii_alphanumeric).take(NAME_CHARS_MAX).collect();
    let hash = rhapsody_tls::fingerprint(cluster.name.as_bytes());
    let kind = if cluster.authenticated { "tls" } else { "plain" };
    format!("{kind}-{readable}-{}.json", &hash[..HASH_DIGITS])
}

/// Writes durably. After a failure it tries once more, with the space of [`RESERVE_FILE`].
fn write(directory: &Path, cluster: &ClusterId, memory: &Memory) -> Result<()> {
    let path = directory.join(file_name(cluster));
    let bytes = serde_json::to_vec(&ClusterFile { cluster: cluster.clone(), memory: memory.clone() })?;
    let attempt = || files::write_whole(&path, &bytes, 0o600);
    let written = attempt().or_else(|error| match std::fs::remove_file(directory.join(RESERVE_FILE)) {
        Ok(()) => attempt(),
        Err(_) => Err(error),
    });
    allocate_reserve(directory);
    written.with_context(|| format!("cannot write {}", path.display()))
}

fn allocate_reserve(directory: &Path) {
    if let Ok(file) = std::fs::File::options().append(true).create(true).open(directory.join(RESERVE_FILE)) {
        let _ = rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, RESERVE_BYTES);
    }
}

/// Uses `statvfs` instead of a test write, which would wear out the flash memory of a small host.
fn is_writable(directory: &Path) -> bool {
    let Ok(disk) = rustix::fs::statvfs(directory) else { return false };
    // A file system without a limit of blocks or inodes reports a total of 0.
    let has_space = disk.f_blocks == 0 || disk.f_bavail.saturating_mul(disk.f_frsize) >= RESERVE_BYTES;
    let has_inodes = disk.f_files == 0 || disk.f_favail > 0;
    has_space && has_inodes && !disk.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY)
}

/// The newest state of a cluster that is not on the disk yet.
struct PendingWrite {
    /// The server's number for this write.
    number: u64,
    memory: Memory,
}

type Queue = BTreeMap<ClusterId, PendingWrite>;

/// The handle of the thread that writes the files.
pub struct Writer {
    queue: Arc<Mutex<Queue>>,
    thread: Thread,
}

impl Writer {
    /// Starts the thread. `on_stored` is called after each write, and `on_checked` regularly with whether the disk is
    /// writable.
    pub fn start(
        directory: PathBuf,
        on_stored: impl Fn(&ClusterId, u64) + Send + 'static,
        on_checked: impl Fn(bool) + Send + 'static,
    ) -> Result<Writer> {
        let queue = Arc::<Mutex<Queue>>::default();
        let thread_queue = queue.clone();
        let handle = super::thread("disk")
            .spawn(move || write_queued(&directory, &thread_queue, on_stored, on_checked))?;
        Ok(Writer { queue, thread: handle.thread().clone() })
    }

    /// Queues a write. It replaces one for the same cluster that has not begun.
    pub fn store(&self, cluster: ClusterId, number: u64, memory: Memory) {
        let write = PendingWrite { number, memory };
        self.queue.lock().unwrap_or_else(PoisonError::into_inner).insert(cluster, write);
        self.thread.unpark();
    }
}

fn write_queued(
    directory: &Path,
    queue: &Mutex<Queue>,
    on_stored: impl Fn(&ClusterId, u64),
    on_checked: impl Fn(bool),
) {
    // Between two rounds, this has the writes that have failed.
    let mut unwritten = Queue::new();
    loop {
        on_checked(unwritten.is_empty() && is_writable(directory));
        if unwritten.is_empty() {
            std::thread::park_timeout(RETRY_INTERVAL);
        } else {
            // A new write does not shorten the pause after a failure.
            std::thread::sleep(RETRY_INTERVAL);
        }
        unwritten.append(&mut queue.lock().unwrap_or_else(PoisonError::into_inner));
        unwritten.retain(|cluster, pending| {
            let result = write(directory, cluster, &pending.memory);
            match &result {
                Ok(()) => on_stored(cluster, pending.number),
                Err(error) => log::error(format!("{error:#}")),
            }
            result.is_err()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Loads the memory of the one cluster in a fixture.
    fn load_fixture(release: &str) -> Memory {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("clusters");
        let source = format!(
            "{}/../../tests/fixtures/{release}/var/lib/rhapsody-witness/clusters",
            env!("CARGO_MANIFEST_DIR")
        );
        let copied = std::process::Command::new("cp").arg("-r").arg(source).arg(&directory).status();
        assert!(copied.unwrap().success());
        let [(cluster, memory)] = &load(&directory).unwrap()[..] else { panic!("one cluster") };
        assert_eq!(cluster, &ClusterId { name: "kept".to_owned(), authenticated: true });
        memory.clone()
    }

    #[test]
    fn the_file_of_each_release_is_read() {
        let memory = load_fixture("c8ab2d3");
        assert_eq!((&memory.holders, memory.views, memory.revision.version), (&[1].into(), 18, (0, 4)));
        for (release, epoch) in
            [("0.3.0", 4), ("0.4.0", 4), ("0.5.0", 4), ("0.6.0", 3), ("0.7.0", 4), ("0.8.0", 4), ("0.9.0", 4)]
        {
            let memory = load_fixture(&format!("{release}-witness"));
            assert_eq!((&memory.holders, memory.revision.version), (&[1].into(), (0, epoch)));
        }
    }

    #[test]
    fn a_cluster_name_cannot_lead_out_of_the_directory() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("clusters");
        let cluster = ClusterId { name: "../a b".to_owned(), authenticated: true };
        let memory = Memory { views: 9, holders: [2].into(), ..Memory::default() };
        write(&directory, &cluster, &memory).unwrap();
        assert_eq!(load(&directory).unwrap(), [(cluster, memory)]);
    }

    #[test]
    fn a_damaged_file_is_an_error() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("clusters");
        let cluster = ClusterId { name: "intact".to_owned(), authenticated: true };
        write(&directory, &cluster, &Memory::default()).unwrap();
        std::fs::write(directory.join("torn.json"), "{").unwrap();
        assert!(load(&directory).unwrap_err().to_string().contains("torn.json"));
    }
}
