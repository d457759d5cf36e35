//! The witness's persistent state, in one file for each cluster. A thread writes them, so a slow disk delays no echo.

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

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// A file that is deleted to make room for a write to a full disk.
const RESERVE_FILE: &str = "reserve";
const RESERVE_BYTES: u64 = 64 << 10;

#[derive(Serialize, Deserialize)]
struct File {
    cluster: ClusterId,
    memory: Memory,
}

/// A damaged file is an error: without it, an outdated partition could get the vote.
pub fn load(directory: &Path) -> Result<Vec<(ClusterId, Memory)>> {
    let listed = files::private_folder(directory).and_then(|()| directory.read_dir()?.collect());
    let entries: Vec<std::fs::DirEntry> =
        listed.with_context(|| format!("cannot open {}", directory.display()))?;
    let read = |path: PathBuf| {
        let parse = || anyhow::Ok(serde_json::from_slice::<File>(&std::fs::read(&path)?)?);
        let context = || {
            format!(
                "cannot read {} (it can be deleted while all nodes of its cluster are up)",
                path.display()
            )
        };
        parse().map(|file| (file.cluster, file.memory)).with_context(context)
    };
    entries
        .iter()
        .map(|entry| entry.path())
        .filter(|path| path.extension() == Some("json".as_ref()))
        .map(read)
        .collect()
}

fn write(directory: &Path, cluster: &ClusterId, memory: &Memory) -> Result<()> {
    // Clients choose the name, so only its harmless characters and its hash are used.
    let readable: String = cluster.name.chars().filter(char::is_ascii_alphanumeric).take(40).collect();
    let hash = rhapsody_tls::fingerprint(cluster.name.as_bytes());
    let kind = if cluster.authenticated { "tls" } else { "plain" };
    let path = directory.join(format!("{kind}-{readable}-{}.json", &hash[..32]));
    let bytes = serde_json::to_vec(&File { cluster: cluster.clone(), memory: memory.clone() })?;
    let attempt = || files::write_whole(&path, &bytes, 0o600);
    let written = attempt().or_else(|error| match std::fs::remove_file(directory.join(RESERVE_FILE)) {
        Ok(()) => attempt(),
        Err(_) => Err(error),
    });
    reserve(directory);
    written.with_context(|| format!("cannot write {}", path.display()))
}

fn reserve(directory: &Path) {
    if let Ok(file) = std::fs::File::options().append(true).create(true).open(directory.join(RESERVE_FILE)) {
        let _ = rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, RESERVE_BYTES);
    }
}

/// Uses `statvfs` instead of a test write, which would wear out the flash memory of a small host.
fn is_writable(directory: &Path) -> bool {
    rustix::fs::statvfs(directory).is_ok_and(|disk| {
        !disk.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY)
            && (disk.f_blocks == 0 || disk.f_bavail.saturating_mul(disk.f_frsize) >= RESERVE_BYTES)
            && (disk.f_files == 0 || disk.f_favail > 0)
    })
}

type Queue = BTreeMap<ClusterId, (u64, Memory)>;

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
        let (shared, mut pending) = (queue.clone(), Queue::new());
        let thread = super::thread("disk").spawn(move || {
            loop {
                on_checked(pending.is_empty() && is_writable(&directory));
                if pending.is_empty() {
                    std::thread::park_timeout(RETRY_INTERVAL)
                } else {
                    std::thread::sleep(RETRY_INTERVAL)
                }
                pending.append(&mut shared.lock().unwrap_or_else(PoisonError::into_inner));
                pending.retain(|cluster, (number, memory)| {
                    let written = write(&directory, cluster, memory).map(|()| on_stored(cluster, *number));
                    written.inspect_err(|error| log::error(format!("{error:#}"))).is_err()
                });
            }
        })?;
        Ok(Writer { queue, thread: thread.thread().clone() })
    }

    pub fn store(&self, cluster: ClusterId, number: u64, memory: Memory) {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner).insert(cluster, (number, memory));
        self.thread.unpark();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_memory_of_c8ab2d3_is_read() {
        let fixture = "/../../tests/fixtures/c8ab2d3/var/lib/rhapsody-witness/clusters";
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("clusters");
        let source = format!("{}{fixture}", env!("CARGO_MANIFEST_DIR"));
        assert!(
            std::process::Command::new("cp")
                .arg("-r")
                .arg(source)
                .arg(&directory)
                .status()
                .unwrap()
                .success()
        );
        let [(cluster, memory)] = &load(&directory).unwrap()[..] else { panic!("one cluster") };
        assert_eq!(cluster, &ClusterId { name: "kept".to_owned(), authenticated: true });
        assert_eq!((&memory.holders, memory.views, memory.revision.version), (&[1].into(), 18, (0, 4)));
    }

    #[test]
    fn any_name_is_stored_in_the_directory_and_damage_is_reported() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path().join("clusters");
        let cluster = ClusterId { name: "../a b".to_owned(), authenticated: true };
        let memory = Memory { views: 9, holders: [2].into(), ..Memory::default() };
        write(&directory, &cluster, &memory).unwrap();
        assert_eq!(load(&directory).unwrap(), [(cluster, memory)]);
        std::fs::write(directory.join("torn.json"), "{").unwrap();
        assert!(load(&directory).unwrap_err().to_string().contains("torn.json"));
    }
}
