//! Reports: what a command reports to its caller, as data.
//!
//! The JSON shape is pcs's (`report_list` of API v1 and v2), so that automation written for pcs
//! reads ours. Programs read the code and the payload; `message.message` has the text for callers
//! that only print.

use crate::code::{self, Class, Code};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The level of a report. A report of level `ERROR` makes its command fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum Level {
    Error,
    Warning,
    Deprecation,
    Info,
    Debug,
}

/// The level of a report, and the means to override an error.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Severity {
    pub level: Level,
    /// The flag that turns this error into a warning: `FORCE`, `SKIP_OFFLINE_NODES`, ...
    pub force_code: Option<String>,
}

/// The content of a report, independent of its severity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Message {
    /// Stable, `UPPER_SNAKE`; pcs's code where pcs has one for the same thing.
    pub code: String,
    /// The text for users, without a prefix such as `Error: `.
    pub message: String,
    /// The values in the sentence, by name, so that programs need not parse it.
    #[serde(default)]
    pub payload: Map<String, Value>,
}

/// The origin of a report that concerns one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Context {
    pub node: String,
}

/// An error, a warning or a notice from a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Report {
    pub severity: Severity,
    pub message: Message,
    /// The node that the report concerns, if any.
    #[serde(default)]
    pub context: Option<Context>,
}

impl Message {
    /// Creates a message with a one-sentence text. Add its fields with [`Message::with`].
    pub(crate) fn new(code: Code, text: impl Into<String>) -> Self {
        Message { code: code.as_str().to_owned(), message: text.into(), payload: Map::new() }
    }

    /// The class of its code. A code that this version does not know can only come from another node, and therefore
    /// counts as [`Class::PeerFailed`].
    pub fn class(&self) -> Class {
        code::ALL.iter().find(|(code, _)| *code == self.code).map_or(Class::PeerFailed, |(_, class)| *class)
    }

    /// Adds a field to the payload.
    pub(crate) fn with(mut self, name: &str, value: impl Serialize) -> Self {
        // Plain data with names as keys cannot fail to serialize.
        self.payload.insert(name.to_owned(), serde_json::to_value(value).unwrap_or_default());
        self
    }
}

impl Report {
    fn new(level: Level, message: Message) -> Self {
        Report { severity: Severity { level, force_code: None }, message, context: None }
    }

    pub fn error(message: Message) -> Self {
        Self::new(Level::Error, message)
    }

    pub fn warning(message: Message) -> Self {
        Self::new(Level::Warning, message)
    }

    pub fn deprecation(message: Message) -> Self {
        Self::new(Level::Deprecation, message)
    }

    /// A report for programs, which users see only on request.
    pub fn debug(message: Message) -> Self {
        Self::new(Level::Debug, message)
    }

    pub fn info(message: Message) -> Self {
        Self::new(Level::Info, message)
    }

    /// An error, or with `force` a warning.
    pub fn unless_forced(force: bool, message: Message) -> Self {
        if force { Self::warning(message) } else { Self::error(message).forceable("FORCE") }
    }

    /// Records that the flag `force_code` (usually `FORCE`) would turn this error into a warning.
    pub fn forceable(mut self, force_code: &str) -> Self {
        self.severity.force_code = Some(force_code.to_owned());
        self
    }

    /// Sets the node that the report concerns.
    pub fn on_node(mut self, node: impl Into<String>) -> Self {
        self.context = Some(Context { node: node.into() });
        self
    }

    pub fn is_error(&self) -> bool {
        self.severity.level == Level::Error
    }
}
