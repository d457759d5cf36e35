//! Reads the CIB from the cheapest source that is current: the last snapshot, the [`Mirror`], or pacemaker-based.

use super::cib_client::Header;
use super::mirror::Mirror;
use super::{Pacemaker, hold, installation};
use crate::{Result, Snapshot, VersionKey};
use rhapsody_cib::Cib;

impl Pacemaker {
    pub(super) async fn read_snapshot(&self) -> Result<Snapshot> {
        if !installation::use_ipc() {
            // Without IPC, reading the version costs as much as reading the CIB, so nothing is cached.
            return Ok(to_snapshot(self.client.cib().await?, None));
        }
        let header = self.client.header().await?;
        let key = Some(header.key());
        let mut last = self.last_snapshot.lock().await;
        if let Some(snapshot) = last.as_ref() {
            if snapshot.key == key {
                return Ok(snapshot.clone());
            }
            // A process that reads a second version will probably read more.
            self.ensure_mirror().await?;
        }
        let snapshot = to_snapshot(self.cib_at(&header).await?, key);
        *last = Some(snapshot.clone());
        Ok(snapshot)
    }

    /// The current CIB, including the holds that a snapshot omits.
    pub(super) async fn current_cib(&self) -> Result<Cib> {
        self.cib_at(&self.client.header().await?).await
    }

    /// Returns a CIB that is at least as new as `header`.
    pub(super) async fn cib_at(&self, header: &Header) -> Result<Cib> {
        let mirror = self.mirror.lock().await.clone().filter(Mirror::is_alive);
        if let Some(mirror) = mirror
            && let Some(cib) = mirror.cib_at(header).await
        {
            return Ok(cib);
        }
        self.client.cib().await
    }

    /// Returns the mirror, and starts it if it is not running.
    pub(super) async fn ensure_mirror(&self) -> Result<Mirror> {
        let mut slot = self.mirror.lock().await;
        if let Some(mirror) = slot.clone().filter(Mirror::is_alive) {
            return Ok(mirror);
        }
        let mirror = Mirror::start(self.client.clone(), self.event_log.clone()).await?;
        *slot = Some(mirror.clone());
        Ok(mirror)
    }
}

fn to_snapshot(cib: Cib, key: Option<VersionKey>) -> Snapshot {
    Snapshot { cib: hold::without_holds(cib).to_xml().into(), key }
}
