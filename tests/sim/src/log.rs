//! The readable log of a run.

/// The maximum number of lines. A run that logs more is broken anyway.
const LINES_MAX: usize = 200_000;

/// One line for each notable event, with its time in seconds and its source.
#[derive(Debug, Default)]
pub struct Log {
    /// Whether lines are formatted and stored at all, which slows a run down.
    pub keep: bool,
    pub lines: Vec<String>,
}

impl Log {
    /// Appends a line. `source` is usually a node's name, and `text` is called only if the line is kept.
    pub fn line(&mut self, now: u64, source: &str, text: impl FnOnce() -> String) {
        if self.keep && self.lines.len() < LINES_MAX {
            self.lines.push(format!("{:>7}.{:03} {source:<6} {}", now / 1000, now % 1000, text()));
        }
    }

    /// Removes and returns all lines.
    pub fn take(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }
}
