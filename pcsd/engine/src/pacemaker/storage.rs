//! Implements [`Storage`] for Pacemaker: its CIB files, scheduler inputs and logs.

use super::{Pacemaker, import, log};
use crate::files::{modified, names_in, remove_tree};
use crate::{Checkpoint, Storage};
use anyhow::Context;
use rhapsody_cib::{Cib, Version};
use rhapsody_host::{Paths, cib_copy, files};
use rhapsody_reports::core::Event;
use std::ops::RangeInclusive;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

const SCHEDULER_INPUT_DIRECTORY: &str = "/var/lib/pacemaker/pengine";
const LOG_DIRECTORY: &str = "/var/log/pacemaker";

impl Storage for Pacemaker {
    fn checkpoints(&self) -> anyhow::Result<Vec<Checkpoint>> {
        let directory = self.paths.pacemaker_cib();
        let checkpoint = |name: String| {
            let number = name.strip_prefix("cib-")?.strip_suffix(".raw")?.parse().ok()?;
            Some(Checkpoint { number, written: modified(&directory.join(name))? })
        };
        let mut checkpoints: Vec<Checkpoint> =
            names_in(&directory).into_iter().filter_map(checkpoint).collect();
        // Sort by time, because the numbers wrap around.
        checkpoints.sort_by_key(|checkpoint| (checkpoint.written, checkpoint.number));
        Ok(checkpoints)
    }

    fn checkpoint(&self, number: u64) -> anyhow::Result<Option<String>> {
        read_optional_text(&self.paths.pacemaker_cib().join(format!("cib-{number}.raw")))
    }

    fn stored_cib(&self) -> anyhow::Result<Option<String>> {
        read_optional_text(&cib_copy::path(&self.paths))
    }

    fn store_cib(&self, xml: &str) -> anyhow::Result<()> {
        let mut cib = Cib::parse(xml).context("the CIB cannot be read")?;
        // Raise the epoch above the stored one; otherwise the copy of a node that was offline would win. A stored
        // file that cannot be parsed has no epoch to exceed, and is overwritten.
        if let Some(stored) = self.stored_cib()?.and_then(|xml| Cib::parse(&xml).ok())
            && stored.version().base() >= cib.version().base()
        {
            let (admin_epoch, epoch) = stored.version().base();
            cib.set_version(Version::new(admin_epoch, epoch + 1, 0));
        }
        self.store_old_cib(&cib.to_xml())
    }

    fn store_old_cib(&self, xml: &str) -> anyhow::Result<()> {
        let cib = import::prepare(Cib::parse(xml).context("the CIB cannot be read")?);
        let path = cib_copy::path(&self.paths);
        let write = || {
            // The CIB manager does not run as root, so the file gets the owner of its directory.
            let owner = self.paths.pacemaker_cib().metadata()?;
            // Pacemaker accepts a file without a signature, but none with a wrong one.
            files::remove(&path.with_extension("xml.sig"))?;
            files::write_whole(&path, cib.to_xml().as_bytes(), 0o600)?;
            std::os::unix::fs::chown(&path, Some(owner.uid()), Some(owner.gid()))
        };
        write().with_context(|| format!("cannot write {}", path.display()))
    }

    fn erase(&self) -> anyhow::Result<()> {
        remove_by_prefix(&self.paths.pacemaker_cib(), "cib")?;
        remove_by_prefix(&self.transitions_directory(), "pe-")?;
        remove_tree(&self.paths.node_name())
    }

    fn transitions_directory(&self) -> PathBuf {
        self.paths.at(SCHEDULER_INPUT_DIRECTORY)
    }

    fn log_directories(&self) -> Vec<PathBuf> {
        vec![
            self.paths.log(),
            self.paths.at(LOG_DIRECTORY),
            self.paths.at(self.paths.corosync_log_directory()),
        ]
    }

    fn journal(&self, period: &RangeInclusive<u64>, filter: &dyn Fn(&Event) -> bool) -> Vec<Event> {
        let mut events = Vec::new();
        self.visit_journal(period, &mut |event| events.extend(filter(&event).then_some(event)));
        events
    }

    fn visit_journal(&self, period: &RangeInclusive<u64>, visit: &mut dyn FnMut(Event)) -> Vec<String> {
        log::visit(&self.paths.at(&log_file(&self.paths)), period, visit)
    }

    fn stored_cib_with_state(&self) -> anyhow::Result<Option<(String, Option<Vec<u8>>)>> {
        Ok(self.stored_cib()?.map(|xml| (xml, None)))
    }
}

/// Removes the entries of a directory whose names begin with `prefix`.
fn remove_by_prefix(directory: &Path, prefix: &str) -> anyhow::Result<()> {
    for name in names_in(directory).into_iter().filter(|name| name.starts_with(prefix)) {
        remove_tree(&directory.join(name))?;
    }
    Ok(())
}

/// The path of the detail log: `PCMK_logfile` from Pacemaker's environment file, or else the default.
fn log_file(paths: &Paths) -> String {
    let environment =
        paths.agent_environment().iter().find_map(|path| read_optional_text(path).ok()?).unwrap_or_default();
    match environment.lines().rev().find_map(|line| line.trim().strip_prefix("PCMK_logfile=")) {
        Some(path) => path.trim_matches(['"', '\'']).to_owned(),
        None => format!("{LOG_DIRECTORY}/pacemaker.log"),
    }
}

/// Returns `None` if the file does not exist.
fn read_optional_text(path: &Path) -> anyhow::Result<Option<String>> {
    let bytes = files::read_optional(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(bytes.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}
