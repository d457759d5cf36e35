//! Keeps the address at which each host name has last had a working link. The resolver's cache cannot serve for that,
//! because any answer replaces it, also a wrong one.

use super::STACK_BYTES;
use crate::links::Addresses;
use crate::node_process::setup::Endpoints;
use crate::{log, threads};
use rhapsody_host::{Paths, files};
use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

type ByName = BTreeMap<String, SocketAddr>;

pub struct WorkingAddresses {
    by_name: ByName,
    path: PathBuf,
    changes: u64,
    /// The number of the last change that was written. Only the writing threads lock it.
    written: Arc<Mutex<u64>>,
}

impl WorkingAddresses {
    pub fn read(paths: &Paths) -> WorkingAddresses {
        let path = paths.link_addresses();
        let by_name = load(&path).unwrap_or_else(|error| {
            log::warning(format!(
                "cannot read {}: {error}; the links follow the name server",
                path.display()
            ));
            ByName::new()
        });
        WorkingAddresses { by_name, path, changes: 0, written: Arc::default() }
    }

    /// The addresses by node and link, as far as `ip_version` still allows them.
    pub fn of(&self, endpoints: &Endpoints) -> Addresses {
        let mut addresses = endpoints.addresses(|_| Vec::new());
        addresses.values_mut().for_each(|links| links.fill(None));
        for (link, name) in endpoints.named_links() {
            super::choice::set(&mut addresses, link, endpoints.pick(link.1, self.by_name.get(name).copied()));
        }
        addresses
    }

    /// Returns whether that is a change. It is stored in the background, because the loop must not wait for the disk.
    pub fn replace(&mut self, by_name: ByName) -> bool {
        if by_name == self.by_name {
            return false;
        }
        self.by_name.clone_from(&by_name);
        self.changes += 1;
        let (change, path, written) = (self.changes, self.path.clone(), self.written.clone());
        let write = move || {
            let mut written = written.lock().unwrap_or_else(PoisonError::into_inner);
            if *written < change {
                *written = change;
                store(&path, &by_name).unwrap_or_else(warn_unstored);
            }
        };
        if let Err(error) = threads::spawn("addresses", STACK_BYTES, write) {
            warn_unstored(error);
        }
        true
    }

    /// The value of [`DIFFERING_ATTRIBUTE`](super::DIFFERING_ATTRIBUTE).
    pub fn differences(&self, answers_for: impl Fn(&str) -> Vec<SocketAddr>) -> Option<String> {
        let word = |(name, working): (&String, &SocketAddr)| {
            let answers: Vec<_> = answers_for(name).iter().map(SocketAddr::ip).collect();
            // The lowest, because a name server may rotate its answers.
            let resolved = answers.iter().min().filter(|_| !answers.contains(&working.ip()))?;
            Some(format!("{name}={}={resolved}", working.ip()))
        };
        let words: Vec<String> = self.by_name.iter().filter_map(word).collect();
        (!words.is_empty()).then(|| words.join(" "))
    }
}

fn load(path: &Path) -> io::Result<ByName> {
    let Some(bytes) = files::read_optional(path)? else { return Ok(ByName::new()) };
    Ok(serde_json::from_slice(&bytes)?)
}

fn store(path: &Path, by_name: &ByName) -> io::Result<()> {
    files::write_whole(path, &serde_json::to_vec(by_name)?, 0o640)
}

fn warn_unstored(error: impl std::fmt::Display) {
    log::warning(format!("cannot store the addresses of the links: {error}"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_back_and_damage_is_an_error() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("addresses.json");
        let by_name = ByName::from([("n1".to_owned(), "[fe80::1%2]:5405".parse().unwrap())]);
        assert!(load(&path).unwrap().is_empty());
        store(&path, &by_name).unwrap();
        assert_eq!(load(&path).unwrap(), by_name);
        let intact = std::fs::read(&path).unwrap();
        for at in 0..intact.len() {
            for damaged in [intact[..at].to_vec(), [&intact[..at], &[0xff], &intact[at + 1..]].concat()] {
                std::fs::write(&path, damaged).unwrap();
                assert!(load(&path).is_err());
            }
        }
    }
}
