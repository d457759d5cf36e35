//! The hosts that this one is authenticated to. Those that a command has distributed are replicated as [`records`].

mod records;

use crate::replication::documents::Comparison;
use crate::replication::{self, Records, merge};
use anyhow::{Context, bail};
use rhapsody_host::files;
use rhapsody_host::known_hosts::HOSTS_MAX;
pub use rhapsody_host::known_hosts::{Destination, Host, HostsFile};
use rhapsody_host::state::{self, Damage, StateFile};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The name of the file, also in pcs's protocol.
pub const FILE_NAME: &str = "known-hosts";

/// Compares two files as pcs does: by version, then by the hash of the text.
fn is_newer(file: &HostsFile, other: &HostsFile) -> bool {
    let rank = |file: &HostsFile| (file.data_version, rhapsody_tls::fingerprint(file.text().as_bytes()));
    rank(file) > rank(other)
}

pub struct KnownHosts {
    path: PathBuf,
    /// The copy for pcs, which stands in for a damaged file.
    spare: Option<PathBuf>,
    /// Held from reading the file until writing it back.
    changing: Mutex<()>,
}

impl KnownHosts {
    pub fn new(path: PathBuf, spare: Option<PathBuf>) -> Self {
        KnownHosts { path, spare, changing: Mutex::new(()) }
    }

    /// Reads the file, or its spare copy if it is damaged. A missing file has no hosts.
    pub fn load(&self) -> Result<HostsFile, Damage> {
        HostsFile::load(&self.path).into_result().map(Option::unwrap_or_default).or_else(|damage| match self
            .spare
            .as_deref()
            .filter(|_| damage.is_replaceable())
            .map(HostsFile::load)
        {
            Some(StateFile::Intact(file)) => Ok(file),
            _ => Err(damage),
        })
    }

    /// Like [`Self::load`], but returns `None` if the content is lost, so that another file may take its place.
    fn load_unless_lost(&self) -> Result<Option<HostsFile>, Damage> {
        self.load().map(Some).or_else(|damage| if damage.is_replaceable() { Ok(None) } else { Err(damage) })
    }

    /// Reads the file for a change by a command. If its content is lost, it is set aside, and a new file is begun.
    fn load_for_change(&self) -> Result<HostsFile, Damage> {
        Ok(self.load_unless_lost()?.unwrap_or_else(|| {
            let aside = files::set_aside(&self.path);
            tracing::error!("the known hosts are damaged, and were moved to {}", aside.display());
            HostsFile::default()
        }))
    }

    pub fn damage(&self) -> Option<Damage> {
        HostsFile::load(&self.path).damage()
    }

    /// A damaged file that was set aside. While it exists, a host without a pin may have had one.
    pub fn lost_version(&self) -> Option<PathBuf> {
        state::lost_version(&self.path)
    }

    /// Fails if the hosts were lost with a damaged file, and no new file has replaced it.
    pub fn check_not_lost(&self) -> anyhow::Result<()> {
        self.load()?;
        match self.lost_version().filter(|_| !self.path.exists()) {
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

    /// Edits the hosts on this node only, and raises the version when something changed.
    pub fn change(&self, edit: impl FnOnce(&mut BTreeMap<String, Host>)) -> anyhow::Result<()> {
        let _changing = self.lock();
        let mut file = self.load_for_change()?;
        let before = file.known_hosts.clone();
        edit(&mut file.known_hosts);
        if file.known_hosts == before {
            return Ok(());
        }
        file.data_version += 1;
        self.write(&file)
    }

    /// Stores the hosts of `changes` for all nodes. It returns the removals, which the caller has to distribute.
    pub fn publish(&self, changes: &BTreeMap<String, Option<Host>>) -> anyhow::Result<Records> {
        let _changing = self.lock();
        let mut file = self.load_for_change()?;
        let (removals, hosts): (Records, Records) =
            records::for_changes(&file, changes, replication::version_now())
                .into_iter()
                .partition(|(_, record)| record.value.is_null());
        if !hosts.is_empty() {
            records::apply(&mut file, hosts);
            // One command raises the version once, as on the other nodes. Storing the removals does that.
            file.data_version += u64::from(removals.is_empty());
            self.write(&file)?;
        }
        Ok(removals)
    }

    pub fn offer(&self) -> anyhow::Result<Records> {
        Ok(self.load_unless_lost()?.map(|file| records::replica(&file).records).unwrap_or_default())
    }

    /// Stores what is new in `theirs`, and returns whether there was any.
    pub fn merge(&self, theirs: &Records) -> anyhow::Result<bool> {
        let _changing = self.lock();
        let mut file = self.load()?;
        let has_changed = update(&mut file, theirs, 0);
        if has_changed || self.damage().is_some() {
            self.write(&file)?;
        }
        Ok(has_changed)
    }

    /// Takes the whole file of another node if this one has lost its own. Returns the records of that file.
    pub fn restore_from(&self, file: &HostsFile) -> anyhow::Result<Records> {
        let _changing = self.lock();
        if self.load_unless_lost()?.is_none_or(|own| own == HostsFile::default()) {
            self.write(file)?;
        }
        Ok(records::replica(file).records)
    }

    /// Compares the `text` of another node's file with this node's records.
    pub fn compare(&self, text: Option<&str>, offer: &Records) -> Comparison {
        let own = self.load().unwrap_or_default();
        match text.and_then(|text| HostsFile::parse(text).ok()).filter(|file| *file != HostsFile::default()) {
            Some(mut file) => {
                let theirs = records::replica(&file).records;
                Comparison { theirs, update: update(&mut file, offer, own.data_version).then(|| file.text()) }
            }
            // The node has lost its file, and needs the hosts that were never distributed too.
            None => {
                let mut file = own;
                update(&mut file, offer, 0);
                file.data_version = file.data_version.max(1);
                Comparison { theirs: Records::new(), update: Some(file.text()) }
            }
        }
    }

    /// Adopts a whole file from pcs if it is newer, or with `force`. Returns whether that file is in use
    /// afterwards.
    ///
    /// Pins learned here are kept for hosts that the sender knows with the same token.
    pub fn accept(&self, mut file: HostsFile, force: bool) -> anyhow::Result<bool> {
        let _changing = self.lock();
        let Some(current) = self.load_unless_lost()? else { return self.write(&file).map(|()| true) };
        if file == current && self.damage().is_none() {
            return Ok(true);
        }
        if !force && file != current && !is_newer(&file, &current) {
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
        records::inherit_versions(&mut file, &current, force);
        // The sender may have missed a change of another host.
        update(&mut file, &records::replica(&current).records, 0);
        self.write(&file)?;
        Ok(true)
    }

    /// Makes all hosts this node's own when it leaves its cluster, so that a removal does not apply in the next one.
    pub fn forget_versions(&self) -> anyhow::Result<()> {
        let _changing = self.lock();
        let Ok(old) = self.load() else { return Ok(()) };
        let mut file = old.clone();
        records::forget_versions(&mut file);
        if file == old { Ok(()) } else { self.write(&file) }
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
        if file.known_hosts.len() > HOSTS_MAX {
            bail!("the limit of {HOSTS_MAX} known hosts is reached");
        }
        let written = match self.damage() {
            Some(damage) => state::replace_keeping_old(&self.path, file.text().as_bytes(), 0o600)
                .inspect(|()| tracing::warn!("{damage}; it has been restored")),
            None => file.write(&self.path),
        };
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }
}

/// Applies what is new in `theirs`, and returns whether there was any. The file then has at least `data_version`.
fn update(file: &mut HostsFile, theirs: &Records, data_version: u64) -> bool {
    let news = records::replica(file).news(theirs, merge::either);
    if news.is_empty() {
        return false;
    }
    records::apply(file, news);
    file.data_version = data_version.max(file.data_version.saturating_add(1));
    true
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
        let hosts = KnownHosts::new(temp.path().join("known-hosts"), None);
        hosts.change(|hosts| drop(hosts.insert("n1".into(), host("a", Some("p"))))).unwrap();
        (temp, hosts)
    }

    #[test]
    fn only_a_real_change_raises_the_version() {
        let (_temp, hosts) = with_one_host();
        assert_eq!(hosts.load().unwrap().data_version, 1);
        hosts.change(|_| ()).unwrap();
        assert_eq!(hosts.load().unwrap().data_version, 1);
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
        let hosts = KnownHosts::new(temp.path().join("known-hosts"), None);
        assert!(hosts.check_not_lost().is_ok());
        std::fs::write(&hosts.path, "damaged").unwrap();
        assert!(hosts.check_not_lost().is_err());
        assert!(hosts.load().is_err() && hosts.offer().unwrap().is_empty());
        hosts.change(|hosts| drop(hosts.insert("n1".into(), host("a", None)))).unwrap();
        assert!(hosts.check_not_lost().is_ok() && hosts.lost_version().is_some());
    }

    fn publish(hosts: &KnownHosts, name: &str, host: Option<Host>) {
        let removals = hosts.publish(&BTreeMap::from([(name.to_owned(), host)])).unwrap();
        hosts.merge(&removals).unwrap();
    }

    #[test]
    fn a_distributed_change_keeps_the_pins_and_the_own_hosts_of_another_node() {
        let ((_one, one), (_two, two)) = (with_one_host(), with_one_host());
        two.change(|hosts| drop(hosts.insert("own".into(), host("o", None)))).unwrap();
        publish(&one, "n1", Some(host("new", None)));
        publish(&one, "n2", Some(host("b", None)));
        let stale = one.offer().unwrap();
        publish(&one, "n2", None);
        for records in [&stale, &one.offer().unwrap(), &stale] {
            two.merge(records).unwrap();
        }
        let expected =
            BTreeMap::from([("n1".into(), host("new", Some("p"))), ("own".into(), host("o", None))]);
        assert_eq!(two.load().unwrap().known_hosts, expected);
        assert_eq!(two.offer().unwrap(), one.offer().unwrap());
    }

    #[test]
    fn a_file_of_another_program_is_neither_offered_nor_undone() {
        let (_temp, hosts) = with_one_host();
        publish(&hosts, "n1", Some(host("a", None)));
        let of_others = hosts.offer().unwrap();
        let of_pcs =
            r#"{"format_version": 1, "data_version": 9, "known_hosts": {"n1": {"token": "edited"}}}"#;
        assert!(hosts.accept(HostsFile::parse(of_pcs).unwrap(), false).unwrap());
        assert!(!hosts.merge(&of_others).unwrap() && hosts.offer().unwrap().is_empty());
        assert_eq!(hosts.get("n1").unwrap().token, "edited");
    }

    #[test]
    fn another_node_restores_a_damaged_file_with_its_pins() {
        let ((_one, one), (_two, two)) = (with_one_host(), with_one_host());
        std::fs::write(&two.path, "{").unwrap();
        let update = one.compare(None, &one.offer().unwrap()).update.unwrap();
        two.restore_from(&HostsFile::parse(&update).unwrap()).unwrap();
        assert_eq!((two.get("n1"), two.lost_version()), (Some(host("a", Some("p"))), None));
    }
}
