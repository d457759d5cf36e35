//! Formats results as text, JSON or commands, and reports as lines on stderr.

pub mod cmd;
pub mod constraints_cmd;
pub mod constraints_text;
pub mod json;
pub mod nvset_text;
pub mod reports;
pub mod resources_cmd;
pub mod resources_text;
pub mod step_cmd;
pub mod text_diff;
