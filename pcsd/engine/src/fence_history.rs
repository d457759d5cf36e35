//! The part of the fencing history that is the same for both engines.

use rhapsody_host::Paths;
use rhapsody_host::fence_marks::FenceMarks;
use rhapsody_reports::core::FenceEvent;

/// Removes the completed fencing operations that an administrator has hidden on this node.
pub(crate) fn without_hidden(paths: &Paths, mut events: Vec<FenceEvent>) -> Vec<FenceEvent> {
    let marks = FenceMarks::read(paths);
    events.retain(|event| !completed_ms(event).is_some_and(|time_ms| marks.hides(&event.target, time_ms)));
    events
}

fn completed_ms(event: &FenceEvent) -> Option<u64> {
    u64::try_from(event.completed?).ok()?.checked_mul(1000)
}
