//! Wire types shared by the CLI, pcsd and the core: data and serde, and the table of conditions. It does no I/O.
//! Start reading at [`report`].
//!
//! - [`report`]: what a command reports (code, severity, fields), the same for text, JSON and tests
//! - [`messages`]: the text and the fields of each report
//! - [`code`]: the codes, each with its class
//! - [`engine`]: types that both engines return
//! - [`readiness`]: what each failure would do to the services
//! - [`task`]: the envelope of `POST /api/v2/task/run`, shaped as pcs's own
//! - [`core`]: the protocol of the core's local socket

pub mod code;
pub mod conditions;
pub mod engine;
pub mod messages;
pub mod problems;
pub mod readiness;
pub mod report;
pub mod task;
pub mod tested;

pub use code::Class;
pub use report::{Message, Report, Severity};
pub use rhapsody_protocol as core;
