//! One line of the log, and the formatting that all lines share.

use jiff::Timestamp;
use rhapsody_text::printable;

/// The syslog levels that the log uses, with syslog's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    Error = 3,
    Warning = 4,
    Notice = 5,
    Info = 6,
}

impl Priority {
    pub fn as_str(self) -> &'static str {
        match self {
            Priority::Error => "error",
            Priority::Warning => "warning",
            Priority::Notice => "notice",
            Priority::Info => "info",
        }
    }
}

/// One line of the log, without its time and node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub priority: Priority,
    pub text: String,
}

impl Line {
    /// Formats the line with its time and node: `Dec 17 12:20:53 n1 info: Resource web started on n3. (rc=0, 0.118 s)`
    pub fn logged(&self, wall_ms: u64, node: &str) -> String {
        let time = i64::try_from(wall_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let time = time.unwrap_or_default().to_zoned_datetime(rhapsody_cib::time::local_zone());
        format!("{} {node} {}: {}", time.strftime("%b %e %H:%M:%S"), self.priority.as_str(), self.text)
    }
}

/// Every line is created here, so that its text is escaped and no value in an event can forge another line.
pub(crate) fn line(priority: Priority, text: impl Into<String>) -> Line {
    Line { priority, text: printable::line(&text.into()).into_owned() }
}

/// Capitalizes the text and adds a full stop. A first word that looks like a name, such as `n1`, is not capitalized.
pub(crate) fn sentence(text: &str) -> String {
    let first_word = text.split(' ').next().unwrap_or_default();
    let is_plain_word = first_word.chars().all(|c| c.is_ascii_lowercase());
    let mut sentence = format!("{}.", text.trim_end_matches('.'));
    if is_plain_word {
        sentence[..1].make_ascii_uppercase();
    }
    sentence
}

/// Formats milliseconds as `0.118 s`.
pub(crate) fn seconds(ms: u64) -> String {
    format!("{}.{:03} s", ms / 1000, ms % 1000)
}
