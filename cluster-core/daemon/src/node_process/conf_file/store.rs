//! Records on the disk which corosync.conf is in force. These functions wait for the disk, so the loop never calls them.

use crate::log;
use crate::node_process::discovery;
use crate::node_process::setup::Setup;
use anyhow::Context;
use rhapsody_conf::{Conf, Numbering};
use rhapsody_host::text_file::read_settings;
use rhapsody_host::{Paths, files};
use rhapsody_node::config::CorosyncConf;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

pub struct ConfStore {
    paths: Paths,
    /// The [settings](Conf::unversioned) that the file on disk had when the cluster last used it. A file with other
    /// settings has been written since, and is waiting for a reload or for restarts.
    used: Option<String>,
}

impl ConfStore {
    /// Gives the `setup` of a starting node the version that its file has reached by reloads. Otherwise the version
    /// would fall at each start, and peers and the witness would take the node for outdated. `last_quorate` is the file
    /// of the node's last quorate view.
    pub fn open(paths: &Paths, setup: &mut Setup, last_quorate: Option<&CorosyncConf>) -> ConfStore {
        let mut store = ConfStore { paths: paths.clone(), used: None };
        if !setup.networks.is_empty() {
            store.used = super::settings_on_disk(paths);
            return store;
        }
        let Ok(conf) = Conf::parse(&setup.text) else { return store };
        // Release 0.3.0 has left no record, because it wrote each version into the file.
        let last_version = last_quorate.map_or(0, |last| last.version);
        let recorded = store.recorded().filter(|recorded| recorded.version() >= last_version);
        let numbering = recorded.unwrap_or(Numbering::new(last_version, last_version));
        setup.version = numbering.version_of(setup.version);
        setup.text = conf.text_as_version(setup.version);
        if setup.version >= numbering.version()
            && let Err(error) = store.record(Numbering::of(&setup.text))
        {
            log::warning(format!("{error:#}"));
        }
        let own = setup.corosync();
        let is_own = |last: &CorosyncConf| {
            (last.version, last.token_ms) == (own.version, own.token_ms) && last.counts_as(&own)
        };
        store.used = last_quorate.is_some_and(is_own).then(|| conf.unversioned());
        store
    }

    /// Records the version of a file that has come into force. If the nodes were discovered, it stores their list.
    ///
    /// The file on disk is replaced only if it is missing, or if it is [outdated](Self::is_outdated).
    pub fn store(&mut self, corosync: &CorosyncConf) -> anyhow::Result<()> {
        if let Some(found) = discovery::discovered_nodes(&corosync.text) {
            return discovery::store(&self.paths, &found);
        }
        let path = self.paths.corosync_conf();
        let (in_force, mut numbering) = (Conf::parse(&corosync.text)?, Numbering::of(&corosync.text));
        match read_settings(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => write(&path, &corosync.text)?,
            Ok(text) if self.is_outdated(&text, &in_force, numbering) => replace(&path, &text, corosync)?,
            _ => {}
        }
        let on_disk = read_settings(&path).ok().and_then(|text| Conf::parse(&text).ok());
        if let Some(conf) = on_disk.filter(|conf| conf.unversioned() == in_force.unversioned()) {
            numbering = Numbering::new(corosync.version, conf.config_version().min(corosync.version));
            self.used = Some(conf.unversioned());
        }
        self.record(numbering)
    }

    /// Whether the `text` on disk has missed a change that raised `config_version` in the file itself, as commands do.
    /// A file that another program has written since the cluster used it is never outdated.
    fn is_outdated(&self, text: &str, in_force: &Conf, numbering: Numbering) -> bool {
        let Ok(conf) = Conf::parse(text) else { return false };
        let (written, settings) = (conf.config_version(), conf.unversioned());
        let lacks_only_the_version = written == 0 && settings == in_force.unversioned();
        let is_from_command =
            || read_settings(self.paths.corosync_conf_changed()).is_ok_and(|copy| copy == text);
        !numbering.is_assigned()
            && written < numbering.version()
            && !lacks_only_the_version
            && (self.used == Some(settings) || is_from_command())
    }

    fn recorded(&self) -> Option<Numbering> {
        Numbering::parse(&read_settings(self.paths.corosync_conf_version()).ok()?)
    }

    fn record(&self, numbering: Numbering) -> anyhow::Result<()> {
        if self.recorded().unwrap_or_default() == numbering {
            return Ok(());
        }
        let path = self.paths.corosync_conf_version();
        files::write_whole(&path, numbering.to_comment().as_bytes(), 0o644)
            .with_context(|| format!("cannot write {}", path.display()))
    }
}

/// Replaces the file, and keeps the `old` text under the name that pcsd gives its backups.
fn replace(path: &Path, old: &str, corosync: &CorosyncConf) -> anyhow::Result<()> {
    let backup = path.with_file_name(format!("corosync.conf.{}", rhapsody_host::unix_seconds()));
    write(&backup, old)?;
    write(path, &corosync.text)?;
    log::warning(format!(
        "{} had missed a change, and is replaced by config_version {}; the old file is {}",
        path.display(),
        corosync.version,
        backup.display()
    ));
    Ok(())
}

fn write(path: &Path, text: &str) -> anyhow::Result<()> {
    files::write_whole(path, text.as_bytes(), 0o600)
        .with_context(|| format!("cannot write {}", path.display()))?;
    // The same mode as pcsd gives the file.
    let mode = Conf::parse(text)?.file_mode();
    Ok(std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode))?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node_process::setup::parse;
    use std::fs;

    fn file(version: u64, token: u32) -> String {
        let version = if version == 0 { String::new() } else { format!("config_version: {version}\n") };
        let node = "node {\nring0_addr: 192.0.2.1\nname: n1\nnodeid: 1\n}";
        format!(
            "totem {{\nversion: 2\ncluster_name: c\ntoken: {token}\n{version}}}\nnodelist {{\n{node}\n}}\n"
        )
    }

    /// A file as a command distributes it.
    fn raised(version: u64, token: u32) -> CorosyncConf {
        parse(&file(version, token)).unwrap().corosync()
    }

    /// A file that a reload has given its version.
    fn reloaded(text: &str, version: u64) -> CorosyncConf {
        parse(&Conf::parse(text).unwrap().text_as_version(version)).unwrap().corosync()
    }

    struct Disk {
        paths: Paths,
        _root: tempfile::TempDir,
    }

    impl Disk {
        fn with(text: &str) -> Disk {
            let root = tempfile::tempdir().unwrap();
            let disk = Disk { paths: Paths::below(root.path()), _root: root };
            for directory in [disk.paths.at("/etc/corosync"), disk.paths.state()] {
                fs::create_dir_all(directory).unwrap();
            }
            disk.write(text);
            disk
        }

        fn write(&self, text: &str) {
            fs::write(self.paths.corosync_conf(), text).unwrap();
        }

        fn read(&self) -> String {
            fs::read_to_string(self.paths.corosync_conf()).unwrap()
        }

        /// Returns the store of a starting node, and its version.
        fn start(&self, last_quorate: Option<&CorosyncConf>) -> (ConfStore, u64) {
            let mut setup = parse(&self.read()).unwrap();
            let store = ConfStore::open(&self.paths, &mut setup, last_quorate);
            assert_eq!(parse(&setup.text).unwrap().version, setup.version, "peers read the text");
            (store, setup.version)
        }
    }

    #[test]
    fn a_reload_writes_no_file_and_its_version_outlasts_a_restart() {
        for written in [0, 1] {
            let (old, new) = (file(written, 5000), file(written, 6000));
            for on_disk in [&old, &new] {
                let disk = Disk::with(&old);
                let (mut store, _) = disk.start(Some(&raised(written, 5000)));
                disk.write(on_disk);
                let in_force = reloaded(&new, 2);
                store.store(&in_force).unwrap();
                assert_eq!(&disk.read(), on_disk);
                disk.write(&file(written, 7000));
                assert_eq!(disk.start(Some(&in_force)).1, 2);
            }
        }
    }

    #[test]
    fn a_node_that_has_missed_a_command_gets_the_file_and_keeps_a_backup() {
        for written in [0, 4] {
            let disk = Disk::with(&file(written, 5000));
            let (mut store, _) = disk.start(Some(&raised(written, 5000)));
            store.store(&raised(5, 6000)).unwrap();
            assert_eq!(disk.read(), file(5, 6000));
            let files = fs::read_dir(disk.paths.at("/etc/corosync")).unwrap();
            let mut texts = files.map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap());
            assert!(texts.any(|text| text == file(written, 5000)));
        }
    }

    #[test]
    fn a_file_that_was_written_since_it_was_used_is_kept() {
        let last_quorate = raised(4, 5000);
        for text in [file(0, 7000), file(1, 5000), file(4, 7000)] {
            for last_quorate in [Some(&last_quorate), None] {
                let disk = Disk::with(&text);
                disk.start(last_quorate).0.store(&raised(5, 6000)).unwrap();
                assert_eq!(disk.read(), text, "written before the start");
            }
        }
        for text in [file(0, 7000), file(0, 6000), "typo {".to_owned()] {
            let disk = Disk::with(&file(4, 5000));
            let (mut store, _) = disk.start(Some(&last_quorate));
            disk.write(&text);
            store.store(&raised(5, 6000)).unwrap();
            assert_eq!(disk.read(), text, "written while the node runs");
        }
    }

    #[test]
    fn without_a_record_the_last_quorate_view_has_the_version() {
        let start = |written| Disk::with(&file(written, 7000)).start(Some(&raised(4, 5000))).1;
        assert_eq!([0, 3, 4, 9].map(start), [4, 3, 4, 9]);
    }
}
