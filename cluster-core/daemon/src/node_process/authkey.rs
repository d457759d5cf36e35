//! The key of the links: where it is read from, and how a new one comes into use while the cluster runs.
//!
//! A reload on any node makes that node use the key on its disk. Its peers then receive packets that they cannot
//! open, read their own disks, and switch if the key there opens them. A key that was only written to a disk, or
//! only to some, breaks no link: see [`Sessions`](crate::links::Sessions).

use super::{LoopEvent, Shell, conf_file};
use crate::links::Secret;
use crate::{log, threads};
use anyhow::{Context, bail};
use rhapsody_conf::{Conf, defaults};
use rhapsody_host::Paths;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

/// The upper bound is Corosync's.
const KEY_BYTES: std::ops::RangeInclusive<usize> = 16..=4096;
/// Used if neither a cipher nor a hash is configured. Any host on the network can then send valid packets.
pub const NO_KEY: &[u8] = b"no authkey";
/// How often the file is read to notice a manual change.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
const STACK_BYTES: usize = 256 << 10;

/// The key that this corosync.conf names.
pub fn read(paths: &Paths, conf: &Conf) -> anyhow::Result<Vec<u8>> {
    if let Some(key) = conf.inline_key() {
        return check_length(key.as_bytes().to_vec()).context("`key` in corosync.conf");
    }
    let settings = conf.settings();
    read_file(paths, &settings.keyfile, !settings.crypto.is_none())
}

/// The key that release 0.1.0 used with this corosync.conf: it ignored `keyfile`, `key` and `crypto_hash`.
pub fn read_as_0_1_0(paths: &Paths, conf: &Conf) -> anyhow::Result<Vec<u8>> {
    read_file(paths, defaults::KEYFILE, conf.settings().crypto.cipher != "none")
}

/// Reads a key file. A missing one yields [`NO_KEY`] unless it `is_required`.
fn read_file(paths: &Paths, name: &str, is_required: bool) -> anyhow::Result<Vec<u8>> {
    let path = paths.at(name);
    let mut key = Vec::new();
    // One byte more than the limit reveals a file that is too long.
    let read_limit = *KEY_BYTES.end() as u64 + 1;
    match File::open(&path).and_then(|file| file.take(read_limit).read_to_end(&mut key)) {
        Ok(_) => check_length(key).with_context(|| path.display().to_string()),
        Err(error) if error.kind() == ErrorKind::NotFound && !is_required => Ok(NO_KEY.to_vec()),
        Err(error) => Err(error).with_context(|| {
            format!(
                "cannot read the authkey {}, which `crypto_cipher` and `crypto_hash` need \
                 (copy it from another node; take a reinstalled node back with 'rhapsody cluster destroy' and \
                 'rhapsody cluster join'; only for a new cluster, make one with corosync-keygen)",
                path.display()
            )
        }),
    }
}

fn check_length(key: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    if key.len() > *KEY_BYTES.end() {
        bail!("longer than {} bytes", KEY_BYTES.end());
    }
    if key.len() < *KEY_BYTES.start() {
        bail!("a key of {} bytes is too short", key.len());
    }
    Ok(key)
}

/// The key that the corosync.conf on this disk names. [`NO_KEY`] does not count, because a deleted key file must not
/// admit nodes that have no key.
fn key_on_disk(paths: &Paths) -> Option<Vec<u8>> {
    let text = rhapsody_host::text_file::read_settings(paths.corosync_conf()).ok()?;
    read(paths, &Conf::parse(&text).ok()?).ok().filter(|key| key != NO_KEY)
}

/// Reads the key on a thread, because the loop must not wait for a disk.
pub struct KeyReader {
    requests: SyncSender<()>,
}

impl KeyReader {
    /// Starts the thread. It sends [`LoopEvent::KeyChecked`] periodically, and [`LoopEvent::ConfOnDisk`] for the file
    /// that names the key.
    pub fn start(paths: Paths, to_loop: SyncSender<LoopEvent>) -> std::io::Result<KeyReader> {
        let (requests, waiting) = sync_channel(1);
        threads::spawn("authkey", STACK_BYTES, move || {
            loop {
                let to_event = match waiting.recv_timeout(CHECK_INTERVAL) {
                    Ok(()) => LoopEvent::KeyOnDisk,
                    Err(RecvTimeoutError::Timeout) => LoopEvent::KeyChecked,
                    Err(RecvTimeoutError::Disconnected) => return,
                };
                if let Some(key) = key_on_disk(&paths) {
                    let _ = to_loop.send(to_event(key));
                }
                let _ = to_loop.send(LoopEvent::ConfOnDisk(conf_file::settings_on_disk(&paths)));
            }
        })?;
        Ok(KeyReader { requests })
    }

    /// Requests a [`LoopEvent::KeyOnDisk`]. Does not block.
    pub fn read_again(&self) {
        let _ = self.requests.try_send(());
    }
}

impl Shell {
    /// Whether a successor of this process would start with another key.
    pub fn has_other_key_on_disk(&self) -> bool {
        let read_key = if self.setup.has_former_key { read_as_0_1_0 } else { read };
        Conf::parse(&self.setup.text)
            .is_ok_and(|conf| read_key(&self.paths, &conf).ok().as_ref() != Some(&self.setup.authkey))
    }

    /// Records the key that the links have changed to.
    pub fn on_new_key(&mut self, key: Vec<u8>) {
        if let Some(discovery) = &self.discovery {
            discovery.set_secret(Secret::new(&key, self.setup.encrypted));
        }
        self.setup.authkey = key;
        self.setup.has_former_key = false;
        self.notices.has_other_key_on_disk = false;
        self.setup.record_in_force(&self.paths);
        log::info("a new authkey is in use");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use tempfile::TempDir;

    /// A directory that serves as the root, with an empty /etc/corosync.
    fn root() -> (TempDir, Paths) {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        fs::create_dir_all(paths.at("/etc/corosync")).unwrap();
        (temp, paths)
    }

    fn conf(totem: &str) -> Conf {
        Conf::parse(&format!("totem {{\n{totem}\n}}\n")).unwrap()
    }

    fn key(paths: &Paths, totem: &str) -> Result<Vec<u8>, String> {
        read(paths, &conf(totem)).map_err(|error| format!("{error:#}"))
    }

    #[test]
    fn a_key_is_required_only_with_a_cipher_or_a_hash() {
        let (_root, paths) = root();
        assert_eq!(key(&paths, "version: 2").unwrap(), NO_KEY);
        for totem in ["crypto_hash: sha256", "secauth: on", "crypto_hash: sha256\nkeyfile: /missing"] {
            assert!(key(&paths, totem).unwrap_err().contains("cannot read the authkey"), "{totem}");
        }
        assert_eq!(read_as_0_1_0(&paths, &conf("crypto_hash: sha256")).unwrap(), NO_KEY);
    }

    #[test]
    fn corosync_conf_selects_the_source_of_the_key() {
        let (_root, paths) = root();
        fs::write(paths.corosync_authkey(), [1; 128]).unwrap();
        fs::write(paths.at("/etc/corosync/other"), [2; 128]).unwrap();
        assert_eq!(key(&paths, "crypto_hash: sha256").unwrap(), [1; 128]);
        assert_eq!(key(&paths, "key: sixteen-characters").unwrap(), b"sixteen-characters");
        assert_eq!(key(&paths, "key: sixteen-characters\nkeyfile: /etc/corosync/other").unwrap(), [2; 128]);
    }

    #[test]
    fn a_key_that_is_too_short_or_too_long_is_refused() {
        let (_root, paths) = root();
        assert!(key(&paths, "key: short").unwrap_err().contains("too short"));
        fs::write(paths.corosync_authkey(), [1; 4097]).unwrap();
        assert!(key(&paths, "version: 2").unwrap_err().contains("longer than"));
    }
}
