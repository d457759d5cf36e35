//! The hosts that this one is authenticated to. All nodes share the file, and the newer of two versions wins.

use anyhow::{Context, bail};
use rhapsody_host::files;
use rhapsody_host::known_hosts::HOSTS_MAX;
pub use rhapsody_host::known_hosts::{Destination, Host, HostsFile};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Compares two files as pcs does: by version, then by the hash of the text.
fn is_newer(file: &HostsFile, other: &HostsFile) -> bool {
    let rank = |file: &HostsFile| (file.data_version, rhapsody_tls::fingerprint(file.text().as_bytes()));
    rank(file) > rank(other)
}

pub struct KnownHosts {
    path: PathBuf,
    /// Held from reading the file until writing it back.
    changing: Mutex<()>,
}

impl KnownHosts {
    pub fn new(path: PathBuf) -> Self {
        KnownHosts { path, changing: Mutex::new(()) }
    }

    /// Reads the file. A damaged one is set aside, named in the log, and counts as empty.
    pub fn load(&self) -> anyhow::Result<HostsFile> {
        match HostsFile::read(&self.path) {
            Err(error) if matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::UnexpectedEof) => {
                let aside = files::set_aside(&self.path);
                tracing::error!(
                    "{} is damaged ({error:#}) and was moved to {}; authenticate the hosts again with \
                     'rhapsody host auth'",
                    self.path.display(),
                    aside.display()
                );
                Ok(HostsFile::default())
            }
            file => file.with_context(|| format!("cannot read {}", self.path.display())),
        }
    }

    /// Fails if the hosts were lost with a damaged file, and no new file has replaced it. [`Self::load`] cannot tell,
    /// because whichever task reads the damaged file first sets it aside.
    pub fn check_not_lost(&self) -> anyhow::Result<()> {
        if self.path.exists() {
            let read = HostsFile::read(&self.path);
            return read.map(drop).with_context(|| format!("cannot read {}", self.path.display()));
        }
        let prefix = format!("{}.bad-", self.path.display());
        let directory = self.path.parent().and_then(|directory| directory.read_dir().ok());
        let mut paths = directory.into_iter().flatten().flatten().map(|entry| entry.path());
        match paths.find(|path| path.to_string_lossy().starts_with(&prefix)) {
            Some(aside) => {
                bail!("{} is damaged; repair it and rename it to known-hosts, or remove it", aside.display())
            }
            None => Ok(()),
        }
    }

    #[cfg(test)]
    pub fn get(&self, name: &str) -> Option<Host> {
        self.load().ok()?.known_hosts.remove(name)
    }

    /// Edits the hosts and raises the version when something changed.
    pub fn change(&self, edit: impl FnOnce(&mut BTreeMap<String, Host>)) -> anyhow::Result<HostsFile> {
        let _changing = self.lock();
        let mut file = self.load()?;
        let before = file.known_hosts.clone();
        edit(&mut file.known_hosts);
        if file.known_hosts.len() > HOSTS_MAX {
            bail!("the limit of {HOSTS_MAX} known hosts is reached");
        }
        if file.known_hosts != before {
            file.data_version += 1;
            self.write(&file)?;
        }
        Ok(file)
    }

    /// Adopts a file from another node if it is newer, or with `force`. Returns whether that file is in use afterwards.
    ///
    /// Pins learned here are kept for hosts that the sender knows with the same token.
    pub fn accept(&self, mut file: HostsFile, force: bool) -> anyhow::Result<bool> {
        let _changing = self.lock();
        let current = self.load()?;
        if file == current {
            return Ok(true);
        }
        if !force && !is_newer(&file, &current) {
            return Ok(false);
        }
        for (name, host) in &mut file.known_hosts {
            if host.cert_sha256.is_none()
                && let Some(local) = current.known_hosts.get(name)
                && local.token == host.token
            {
                host.cert_sha256.clone_from(&local.cert_sha256);
            }
        }
        self.write(&file)?;
        Ok(true)
    }

    /// Pins the certificate that a host presented at the first connection, unless its token has changed since.
    pub fn pin(&self, name: &str, token: &str, fingerprint: &str) {
        self.pin_if(name, fingerprint, |host| host.token == token && host.cert_sha256.is_none());
    }

    /// Replaces the pin of a node that has proved its new certificate. The version stays the same, because every node
    /// learns the pin by itself.
    pub fn repin(&self, name: &str, fingerprint: &str) {
        tracing::info!("{name} has a new certificate, {fingerprint}, and proved it with the cluster's key");
        self.pin_if(name, fingerprint, |host| host.cert_sha256.as_deref() != Some(fingerprint));
    }

    fn pin_if(&self, name: &str, fingerprint: &str, applies: impl Fn(&Host) -> bool) {
        let _changing = self.lock();
        let Ok(mut file) = self.load() else { return };
        if let Some(host) = file.known_hosts.get_mut(name).filter(|host| applies(host)) {
            host.cert_sha256 = Some(fingerprint.to_owned());
            if let Err(error) = self.write(&file) {
                tracing::warn!("cannot remember the certificate of {name}: {error:#}");
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, file: &HostsFile) -> anyhow::Result<()> {
        file.write(&self.path).with_context(|| format!("cannot write {}", self.path.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(token: &str, pin: Option<&str>) -> Host {
        Host { dest_list: vec![], token: token.into(), cert_sha256: pin.map(str::to_owned) }
    }

    /// A file at version 1, whose only host is `n1` with the token `a` and the pin `p`.
    fn with_one_host() -> (tempfile::TempDir, KnownHosts) {
        let temp = tempfile::tempdir().unwrap();
        let hosts = KnownHosts::new(temp.path().join("known-hosts"));
        hosts.change(|hosts| drop(hosts.insert("n1".into(), host("a", Some("p"))))).unwrap();
        (temp, hosts)
    }

    #[test]
    fn only_a_real_change_raises_the_version() {
        let (_temp, hosts) = with_one_host();
        assert_eq!(hosts.load().unwrap().data_version, 1);
        assert_eq!(hosts.change(|_| ()).unwrap().data_version, 1);
    }

    #[test]
    fn an_older_file_is_accepted_only_with_force() {
        let (_temp, hosts) = with_one_host();
        let mut file = hosts.load().unwrap();
        assert!(hosts.accept(file.clone(), false).unwrap(), "the same file is fine");
        file.data_version = 0;
        assert!(!hosts.accept(file.clone(), false).unwrap());
        assert!(hosts.accept(file, true).unwrap());
    }

    #[test]
    fn a_newer_file_wins_but_keeps_the_pins_learned_here() {
        let (_temp, hosts) = with_one_host();
        let mut newer = hosts.load().unwrap();
        newer.data_version = 7;
        newer.known_hosts = BTreeMap::from([("n1".into(), host("a", None)), ("n2".into(), host("b", None))]);
        assert!(hosts.accept(newer, false).unwrap());
        assert_eq!(hosts.get("n1").unwrap().cert_sha256.as_deref(), Some("p"));
        assert_eq!(hosts.get("n2").unwrap().cert_sha256, None);
    }

    #[test]
    fn a_certificate_is_pinned_only_with_the_current_token() {
        let (_temp, hosts) = with_one_host();
        hosts.change(|hosts| drop(hosts.insert("n2".into(), host("b", None)))).unwrap();
        hosts.pin("n2", "other token", "q");
        assert_eq!(hosts.get("n2").unwrap().cert_sha256, None);
        hosts.pin("n2", "b", "q");
        assert_eq!(hosts.get("n2").unwrap().cert_sha256.as_deref(), Some("q"));
    }

    #[test]
    fn the_hosts_of_a_damaged_file_are_lost_until_it_is_replaced() {
        let temp = tempfile::tempdir().unwrap();
        let hosts = KnownHosts::new(temp.path().join("known-hosts"));
        assert!(hosts.check_not_lost().is_ok());
        std::fs::write(&hosts.path, "damaged").unwrap();
        assert!(hosts.check_not_lost().is_err());
        assert_eq!(hosts.load().unwrap(), HostsFile::default());
        assert!(hosts.check_not_lost().is_err());
        hosts.change(|hosts| drop(hosts.insert("n1".into(), host("a", None)))).unwrap();
        assert!(hosts.check_not_lost().is_ok());
    }
}
