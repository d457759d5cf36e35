//! The daemon's files: configurations, scheduler inputs, the journal and event log, the fencing history, and the
//! incarnation.

pub mod cib;
pub mod event_log;
pub mod fence_history;
pub mod incarnation;
pub mod journal;
pub mod log_file;
pub mod new_cluster;
mod old_events;
pub mod prepared;
pub mod transitions;
pub mod unused;
