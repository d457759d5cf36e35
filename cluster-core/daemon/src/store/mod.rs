//! What is on disk: configurations, inputs of transitions, the journal, the incarnation.

pub mod cib;
pub mod event_log;
pub mod fence_history;
pub mod incarnation;
pub mod journal;
pub mod log_file;
mod past;
pub mod transitions;
