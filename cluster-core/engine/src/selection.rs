//! Which engine this host uses.

use crate::embedded::Embedded;
use crate::{Engine, EngineKind};
use anyhow::{Context, anyhow};
use rhapsody_host::{Paths, files};
use std::path::PathBuf;

/// The engines of this host. They connect to nothing until they are used.
pub struct Engines {
    paths: Paths,
    embedded: Embedded,
}

impl Engines {
    /// Fails if the recorded engine is unknown to this version.
    pub fn new(paths: &Paths) -> anyhow::Result<Engines> {
        recorded(paths)?;
        Ok(Engines { paths: paths.clone(), embedded: Embedded::new(paths) })
    }

    pub fn current(&self) -> &dyn Engine {
        &self.embedded
    }

    /// Makes it this host's engine.
    pub fn record(&self, engine: EngineKind) -> anyhow::Result<()> {
        let path = record_path(&self.paths);
        files::write_whole(&path, format!("{engine}\n").as_bytes(), 0o644)
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Before this host becomes a node: nothing that is installed later may change its engine.
    pub fn record_current(&self) -> anyhow::Result<()> {
        match recorded(&self.paths)? {
            Some(_) => Ok(()),
            None => self.record(self.current().capabilities().engine),
        }
    }

    /// Where there is no systemd: starts an enabled engine at boot, and again after a crash.
    pub fn supervise(&self) -> impl Future<Output = ()> + use<> {
        self.embedded.core.clone().supervise()
    }
}

fn record_path(paths: &Paths) -> PathBuf {
    paths.state().join("engine")
}

fn recorded(paths: &Paths) -> anyhow::Result<Option<EngineKind>> {
    let path = record_path(paths);
    let bytes = files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
    match String::from_utf8_lossy(&bytes.unwrap_or_default()).trim() {
        // A power cut may leave an empty file.
        "" => Ok(None),
        name => name.parse().map(Some).map_err(|error| anyhow!("{}: {error}", path.display())),
    }
}
