//! The figures of the `Statistics` request. They count from the start of this process.

use super::Node;
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(super) struct Counters {
    pub views_installed: u64,
    /// The views that this node has proposed.
    pub proposals: u64,
    /// The sequenced entries that this node has applied.
    pub entries: u64,
    /// The calls of the scheduler as the DC.
    pub schedules: u64,
    /// The scheduler's results that were outdated when they arrived.
    pub schedules_stale: u64,
    /// The operations that were handed to the executor.
    pub operations: u64,
    /// The operations that were requested but not executed.
    pub operations_refused: u64,
    /// The fencing operations that this node has begun.
    pub fencings: u64,
    /// The messages and forwarded requests that could not be decoded.
    pub unreadable: u64,
    /// The events that were written to the journal.
    pub events: u64,
}

impl Node {
    pub(super) fn statistics(&self) -> Value {
        // The components keep these three counts themselves.
        let counters = Counters {
            proposals: self.membership.proposals(),
            operations_refused: self.local.refused(),
            fencings: self.fencer.begun(),
            ..self.counters
        };
        let mut values = json!({"node": counters, "channels": self.transport.counters(&self.env.config)});
        if let Some(status) = self.witness_status() {
            values["witness"] = json!(status);
        }
        values
    }
}
