//! Tells an installer which fence devices the embedded core will not use, while no core runs whose status would.

use rhapsody_cib::Cib;
use rhapsody_engine::{EngineKind, Engines};
use rhapsody_fencing::assignment::{self, Assigned};
use rhapsody_host::Paths;

/// The sentences about the stored configuration. The core's start reports one that cannot be read.
pub(super) fn warnings(paths: &Paths) -> Vec<String> {
    let Some(cib) = stored_cib(paths) else { return Vec::new() };
    let devices = assignment::all(&cib, rhapsody_host::unix_seconds() as i64);
    let sentence =
        |it: Assigned| format!("The cluster will start without a fence device: {}", it.with_repair());
    devices.into_iter().filter(Assigned::is_in_doubt).map(sentence).collect()
}

/// The CIB with which the embedded core will start. After a takeover, that is Pacemaker's.
fn stored_cib(paths: &Paths) -> Option<Cib> {
    let engines = Engines::new(paths).ok()?;
    let current = engines.current();
    if current.capabilities().engine != EngineKind::Embedded || current.is_running() {
        return None;
    }
    let stored = |engine| Cib::parse(&engines.get(engine).stored_cib().ok()??).ok();
    stored(EngineKind::Embedded).or_else(|| stored(EngineKind::Pacemaker))
}
