//! The metrics of the current failover, and of the last one that ended.

use super::scrape::{Scrape, seconds};
use indexmap::IndexMap;
use rhapsody_event_log::failover::Failover;

/// Adds the metrics for `failovers`, of which the newest is the first.
pub fn add(scrape: &mut Scrape, failovers: &[Failover]) {
    let is_in_progress = failovers.iter().any(|failover| failover.duration_ms.is_none());
    scrape.gauge("rhapsody_failover_in_progress", "Whether a failover is under way", is_in_progress);

    let last_ended = failovers.iter().find_map(|failover| Some((failover, failover.duration_ms?)));
    let Some((last, duration_ms)) = last_ended else { return };
    scrape.gauge(
        "rhapsody_last_failover_timestamp_seconds",
        "When the last failover began",
        seconds(last.started_ms),
    );
    scrape.gauge(
        "rhapsody_last_failover_duration_seconds",
        "How long the last failover took",
        seconds(duration_ms),
    );

    // A phase can occur more than once.
    let mut ms_by_phase: IndexMap<&str, u64> = IndexMap::new();
    for phase in &last.phases {
        *ms_by_phase.entry(phase.name).or_default() += phase.duration_ms;
    }
    let phases =
        scrape.series("rhapsody_last_failover_phase_seconds", "How long a phase of the last failover took");
    for (phase, ms) in ms_by_phase {
        phases.add(&[("phase", phase)], seconds(ms));
    }
}
