//! Detects and records which engine this host uses.

use crate::embedded::{self, Embedded};
use crate::pacemaker::{self, Pacemaker};
use crate::{Engine, EngineKind};
use anyhow::Context;
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, cib_copy, files};

/// The engines of this host. They connect to nothing until they are used.
pub struct Engines {
    paths: Paths,
    embedded: Embedded,
    pacemaker: Pacemaker,
}

impl Engines {
    /// Fails if the recorded engine is unknown to this version.
    pub fn new(paths: &Paths) -> anyhow::Result<Engines> {
        recorded_engine(paths)?;
        Ok(Engines { paths: paths.clone(), embedded: Embedded::new(paths), pacemaker: Pacemaker::new(paths) })
    }

    /// The engine that this host uses now; see [`detect`].
    pub fn current(&self) -> &dyn Engine {
        self.get(detect(&self.paths))
    }

    /// Returns a specific engine, for setting up a cluster and for the engine switch.
    pub fn get(&self, engine: EngineKind) -> &dyn Engine {
        match engine {
            EngineKind::Embedded => &self.embedded,
            EngineKind::Pacemaker => &self.pacemaker,
        }
    }

    /// Records `engine` as this host's engine.
    pub fn record(&self, engine: EngineKind) -> anyhow::Result<()> {
        let path = self.paths.engine_record();
        files::write_whole(&path, format!("{engine}\n").as_bytes(), 0o644)
            .with_context(|| format!("cannot write {}", path.display()))
    }

    /// Records the detected engine, unless one is recorded. It is called before this host becomes a node, so that
    /// packages installed later cannot change its engine.
    pub fn record_current(&self) -> anyhow::Result<()> {
        match recorded_engine(&self.paths)? {
            Some(_) => Ok(()),
            None => self.record(self.current().capabilities().engine),
        }
    }

    /// Starts an enabled engine at boot and restarts it after a crash, on hosts without systemd.
    pub fn supervise(&self) -> impl Future<Output = ()> + use<> {
        self.embedded.supervisor.clone().supervise()
    }
}

/// Determines the engine of this host. The first rule that applies decides:
///
/// 1. If Corosync or Pacemaker is installed and running, it is Pacemaker, unless the embedded core runs too.
/// 2. On a Pacemaker Remote node without a corosync.conf, it is Pacemaker.
/// 3. If an engine is recorded, it is that one, unless our replacement packages have taken Pacemaker's place.
/// 4. If Pacemaker is installed, and the host has a cluster that Pacemaker has run or pcs has set up, and that the
///    embedded core has never run, it is Pacemaker.
/// 5. Otherwise it is the embedded core.
///
/// A record that is unreadable or names an unknown engine counts as absent here; [`Engines::new`] reports it.
pub fn detect(paths: &Paths) -> EngineKind {
    if uses_pacemaker(paths) { EngineKind::Pacemaker } else { EngineKind::Embedded }
}

fn uses_pacemaker(paths: &Paths) -> bool {
    let recorded = recorded_engine(paths).ok().flatten();
    let is_installed = || pacemaker::check_installed(paths).is_ok();
    if pacemaker::is_running() && is_installed() {
        // Installing the Pacemaker package starts its daemons, even on a host where the embedded core runs the
        // cluster.
        return !embedded::is_running(paths);
    }
    if pacemaker::is_remote_node(paths) && !paths.corosync_conf().exists() {
        return true;
    }
    match recorded {
        // Installing our replacement packages selects the embedded core.
        Some(engine) => engine == EngineKind::Pacemaker && !pacemaker::is_replaced(),
        None => has_foreign_cluster(paths) && is_installed(),
    }
}

/// Whether this host has a cluster that the embedded core has never run, and that Pacemaker has run or pcs's own
/// daemon has set up.
fn has_foreign_cluster(paths: &Paths) -> bool {
    paths.corosync_conf().exists()
        && crate::files::names_in(&paths.cib()).is_empty()
        && (cib_copy::is_foreign(paths) || paths.at("/var/lib/pcsd/pcs_users.conf").exists())
}

fn recorded_engine(paths: &Paths) -> anyhow::Result<Option<EngineKind>> {
    Ok(read_engine_record(paths).into_result()?.flatten())
}

/// Reads the file that names this node's engine. An empty one names none, because a power cut may leave it.
pub fn read_engine_record(paths: &Paths) -> StateFile<Option<EngineKind>> {
    StateFile::read(&paths.engine_record(), |bytes| match String::from_utf8_lossy(bytes).trim() {
        "" => Ok(None),
        name => name.parse().map(Some),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stopped_pacemaker_cluster_is_known_by_its_files() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let create = |path: std::path::PathBuf| files::write_volatile(&path, b"", 0o600).unwrap();

        create(paths.corosync_conf());
        assert!(!has_foreign_cluster(&paths), "no engine has run the cluster");
        create(cib_copy::path(&paths));
        assert!(has_foreign_cluster(&paths), "only Pacemaker has run it");
        create(paths.cib().join("1.xml"));
        assert!(!has_foreign_cluster(&paths), "the embedded core has run it too");
    }

    #[test]
    fn an_unknown_engine_is_refused_by_name() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        files::write_volatile(&paths.engine_record(), b"steam\n", 0o600).unwrap();
        assert!(
            Engines::new(&paths).is_err_and(|error| error.to_string().contains("'steam' is not an engine"))
        );
    }
}
