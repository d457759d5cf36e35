//! Decides when a mirror needs a message. One can break while all nodes and services stay up, so no other would tell.

use super::summaries::STEADY_MS;
use crate::commands::volume::diagnosis::{Diagnosis, describe};
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_requests::volume::VolumeState;
use std::collections::BTreeMap;

/// Both maps are by the volume's name.
#[derive(Default)]
pub struct MirrorFaults {
    /// The fault that the recipients have last heard of.
    announced: BTreeMap<String, Kind>,
    /// Since when there has been another.
    differs_since_ms: BTreeMap<String, u64>,
}

/// A copy that is down or silent is planned, or has the message of a failover. A resync needs nobody.
fn fault(Diagnosis { volume, conditions }: &Diagnosis) -> Option<&Condition> {
    let kind = match volume.state {
        VolumeState::Split => Kind::MirrorSplit,
        VolumeState::Mirrored => Kind::MirrorBarred,
        VolumeState::Degraded if volume.copies.iter().all(|copy| copy.disk.is_some()) => Kind::MirrorDegraded,
        _ => return None,
    };
    conditions.iter().find(|condition| condition.kind == kind)
}

impl MirrorFaults {
    /// The sentences about the faults that have lasted, and about their ends. Each is returned once.
    pub fn announce(&mut self, all: &[Diagnosis], now_ms: u64) -> Vec<String> {
        let mut sentences = Vec::new();
        let earlier = std::mem::take(&mut self.differs_since_ms);
        for diagnosis in all {
            let name = &diagnosis.volume.name;
            let since_ms = earlier.get(name).copied().unwrap_or(now_ms);
            match fault(diagnosis) {
                Some(fault) if self.announced.get(name) == Some(&fault.kind) => {}
                Some(_) if now_ms < since_ms + STEADY_MS => {
                    self.differs_since_ms.insert(name.clone(), since_ms);
                }
                Some(fault) => {
                    self.announced.insert(name.clone(), fault.kind);
                    sentences.push(describe(fault));
                }
                None if diagnosis.volume.state == VolumeState::Mirrored => {
                    let ended = self.announced.remove(name);
                    sentences.extend(ended.map(|_| format!("The volume {name} is mirrored again")));
                }
                None => {}
            }
        }
        sentences
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_requests::volume::{Volume, VolumeCopy};

    /// `disk` is that of the only copy.
    fn found(state: VolumeState, disk: Option<&str>, kind: Option<Kind>) -> [Diagnosis; 1] {
        let (mut volume, mut copy) = (Volume::new("data", None, state), VolumeCopy::new("n2"));
        copy.disk = disk.map(str::to_owned);
        volume.copies.push(copy);
        [Diagnosis { volume, conditions: Vec::from_iter(kind.map(|kind| kind.says("fault".to_owned()))) }]
    }

    #[test]
    fn a_fault_that_lasts_has_one_message_and_its_end_another() {
        let diskless = found(VolumeState::Degraded, Some("Diskless"), Some(Kind::MirrorDegraded));
        let down = found(VolumeState::Degraded, None, Some(Kind::MirrorDegraded));
        let resyncing = found(VolumeState::Resyncing, Some("Inconsistent"), Some(Kind::MirrorDegraded));
        let split = found(VolumeState::Split, Some("UpToDate"), Some(Kind::MirrorSplit));
        let mirrored = found(VolumeState::Mirrored, Some("UpToDate"), None);
        let (fault, end) = (Some("fault"), Some("The volume data is mirrored again"));
        let rows = [
            (&diskless, 0, None),
            (&mirrored, 10, None),
            (&down, 20, None),
            (&down, 60, None),
            (&diskless, 70, None),
            (&diskless, 85, fault),
            (&diskless, 200, None),
            (&split, 210, None),
            (&split, 225, fault),
            (&resyncing, 230, None),
            (&resyncing, 300, None),
            (&mirrored, 310, end),
            (&mirrored, 400, None),
        ];
        let mut faults = MirrorFaults::default();
        for (all, seconds, expected) in rows {
            let sentences = faults.announce(all, seconds * 1000);
            assert_eq!(sentences.first().and_then(|text| text.split(';').next()), expected, "at {seconds} s");
        }
    }
}
