//! The list of reports that an operation collects.

use crate::work::Stop;
use rhapsody_reports::{Message, Report};

/// The reports of one operation, in the order in which they were added.
#[derive(Debug, Default)]
pub struct Reports(Vec<Report>);

impl Reports {
    pub fn add(&mut self, report: Report) {
        self.0.push(report);
    }

    pub fn error(&mut self, message: Message) {
        self.add(Report::error(message));
    }

    pub fn warning(&mut self, message: Message) {
        self.add(Report::warning(message));
    }

    pub fn deprecation(&mut self, message: Message) {
        self.add(Report::deprecation(message));
    }

    pub fn info(&mut self, message: Message) {
        self.add(Report::info(message));
    }

    /// Adds an error, or a warning if `force` is set.
    pub fn forceable(&mut self, force: bool, message: Message) {
        self.add(Report::unless_forced(force, message));
    }

    /// Adds an error and ends the operation.
    pub fn stop<T>(&mut self, message: Message) -> Result<T, Stop> {
        self.error(message);
        Err(Stop)
    }

    /// Whether an error has been reported.
    pub fn failed(&self) -> bool {
        self.0.iter().any(Report::is_error)
    }

    /// Ends the operation if an error has been reported.
    pub fn check(&self) -> Result<(), Stop> {
        if self.failed() { Err(Stop) } else { Ok(()) }
    }

    pub fn list(&self) -> &[Report] {
        &self.0
    }

    pub fn into_list(self) -> Vec<Report> {
        self.0
    }
}
